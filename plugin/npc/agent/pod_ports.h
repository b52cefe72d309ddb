// SPDX-License-Identifier: Apache-2.0
// Finds the interfaces of pods, also of those that are older than this process. Their addresses
// come from the anti-spoofing guard, or else from the hosts seen behind the bridge's ports.
#pragma once

#include <set>
#include <string>
#include <vector>

#include "plugin/npc/core/events.h"
#include "router/host/linux/nft.h"

namespace weft::npc {

Result<std::vector<PodPort>> find_pod_ports(linux_net::Nft& nft, const std::string& bridge);

// All addresses by which pods may mean this node: also the link-local ones of IPv6.
std::set<IpAddr> find_node_addresses();

}  // namespace weft::npc
