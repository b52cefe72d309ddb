// SPDX-License-Identifier: Apache-2.0
// Turns the hosts' settled claims into the tables of the data plane and the DNS server. Pure.
#pragma once

#include <cstddef>
#include <map>
#include <string>
#include <vector>

#include "router/dataplane/forwarding/source_check.h"
#include "router/dns/core/owned_names.h"
#include "router/rules/claims.h"

namespace weft::daemon {

// Each goes to all containers of this host, and a returning part of the mesh brings thousands.
inline constexpr std::size_t kAnnouncementsMax = 256;

using HostStations = std::map<PeerName, std::vector<rules::Station>>;

overlay::SourceCheck::Config source_owners(const rules::MeshView& view, const rules::RuleSet& set,
                                           const std::vector<rules::Conflict>& conflicts,
                                           const HostStations& stations);

// Other hosts' addresses whose MAC address has changed, followed by the new ones. Neighbor caches
// may hold an earlier claim, and the owner's own announcement may have come before its report.
std::vector<overlay::SourceCheck::Owner> owners_to_announce(const overlay::SourceCheck& before,
                                                            const overlay::SourceCheck& now,
                                                            PeerName self);

// For each other host that reports MAC addresses of this one, the first of them.
std::map<PeerName, MacAddr> duplicated_macs(const HostStations& stations, PeerName self);

dns::OwnedNames confirmed_names(const rules::MeshView& view, const rules::RuleSet& set,
                                const std::string& domain);

// The kernel's rules match addresses, so a duplicate on this host would get its owner's rights.
rules::MeshView without_local_duplicates(rules::MeshView view,
                                         const std::vector<rules::Conflict>& conflicts);

}  // namespace weft::daemon
