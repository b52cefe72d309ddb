// SPDX-License-Identifier: Apache-2.0
// Finds service names that several Compose projects use, so that clients of one get addresses of
// the other. Pure.
#pragma once

#include <string>
#include <vector>

#include "router/dns/core/table.h"

namespace weft::daemon {

// A sentence of advice; empty: there are none.
std::string shared_service_names(const std::vector<dns::Entry>& entries, const std::string& domain);

}  // namespace weft::daemon
