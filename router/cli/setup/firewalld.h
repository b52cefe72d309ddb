// SPDX-License-Identifier: Apache-2.0
// firewalld, through its D-Bus interface. Docker puts the bridge of its network into the zone
// `docker`, which opens the host to the whole mesh, and fails if another zone has that bridge. A
// zone that matches the containers' addresses takes precedence, and does not conflict.
#pragma once

#include <string>
#include <vector>

#include "router/cli/api.h"

namespace weft::cli {

bool firewalld_runs();

// Gives `subnets` a zone, unless the host would be as open without one. With `print` nothing is
// changed. Returns what was done, or would be; empty: nothing was needed.
Result<std::string, Failure> put_firewalld_zone(const std::string& bridge,
                                                const std::vector<std::string>& subnets,
                                                bool print);

// How to close the host if Docker's zone has opened it already, or may have because firewalld does
// not answer; else empty.
std::string firewalld_warning(const std::string& bridge, const std::vector<std::string>& subnets);

}  // namespace weft::cli
