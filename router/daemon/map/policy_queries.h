// SPDX-License-Identifier: Apache-2.0
// What weave-npc knows of conversations, asked on its socket: the pods' names, what policies have
// refused, and why a client gets no answer. Where nobody serves the socket there are no policies.
#pragma once

#include <string>

#include "base/address_mapping.h"
#include "router/daemon/map/conversations.h"

namespace weft::daemon {

// Blocks, a second for each request at most. Adds the names of those who talk and of the
// containers here, and the conversations that were refused.
void ask_policies(const std::string& socket, const AddressMapping& mapping,
                  const std::vector<ContainerSockets>& here, Traffic& traffic);

}  // namespace weft::daemon
