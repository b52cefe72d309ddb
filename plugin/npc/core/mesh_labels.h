// SPDX-License-Identifier: Apache-2.0
// Label selectors for access rules. An address of the mesh becomes a Pod with its names and host as
// labels, so sources and targets are the same sets as a NetworkPolicy's peers.
#pragma once

#include <string>

#include "plugin/npc/core/policy.h"
#include "router/rules/directory.h"

namespace weft::npc {

std::string mesh_pod_key(const IpAddr& address);
Pod mesh_pod(const rules::End& end);

// Whether it means containers or a host, and so only addresses that some host reports.
bool is_named(const rules::Party& party);
// `party` is named, and from a rules::RuleIndex.
PodSelection selection_of(const rules::Party& party);
Peers reported_by_others(PeerName self);

}  // namespace weft::npc
