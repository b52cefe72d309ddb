// SPDX-License-Identifier: Apache-2.0
// Whose this host's addresses are once `weave reset` has removed it: its peers', or still those of
// the host that this one is a copy of.
#pragma once

#include <string>

#include "router/cli/context.h"

namespace weft::cli {

struct Departure {
  std::string name;    // by which other hosts know this one
  bool copy = false;   // of a host that has the same name and addresses, and keeps them
  bool force = false;  // leave even if nobody takes the addresses
};

// Changes nothing, and fails if the daemon's report shows that give_addresses_away() would.
Result<void, Failure> check_departure(const Context& context, const Departure& host);
// Has weaver hand the addresses over to its peers. On failure the host must stay in the mesh.
Result<void, Failure> give_addresses_away(const Context& context, const Departure& host);
// Names the ephemeral hosts whose leases need that host.
void print_dependents(const Context& context, const std::string& host);

}  // namespace weft::cli
