// SPDX-License-Identifier: Apache-2.0
// The part of ConfigNews that decides what is sent to Weave and to older versions of Weft, which
// relay the channel unread. They pass on every copy that they get, so they get as few as possible.
#include <algorithm>

#include "gossip/trust/report_fields.h"
#include "router/peer/config_news.h"

namespace weft::peer {

// Whether every host reads the channel or is the neighbor of one that does, with only readers
// between it and us.
bool ConfigNews::readers_reach_all() const {
  std::set<PeerName> reached{topology_.self().name};
  std::vector<const gossip::PeerRecord*> readers{&topology_.self()};
  std::vector<const gossip::PeerRecord*> relays;
  while (!readers.empty()) {
    const gossip::PeerRecord& reader = *readers.back();
    readers.pop_back();
    for (const gossip::ConnectionRecord& connection : reader.connections) {
      if (!reached.insert(connection.peer).second) continue;
      const gossip::PeerRecord* record = topology_.find(connection.peer);
      if (record != nullptr) (announces_config(*record) ? readers : relays).push_back(record);
    }
  }
  return std::ranges::all_of(relays, [&](const gossip::PeerRecord* relay) {
    return std::ranges::all_of(relay->connections, [&](const gossip::ConnectionRecord& connection) {
      return reached.contains(connection.peer);
    });
  });
}

bool ConfigNews::leads_further(PeerName neighbor) const {
  const gossip::PeerRecord* record = topology_.find(neighbor);
  if (record == nullptr) return false;
  std::set<PeerName> near{topology_.self().name};
  for (const gossip::ConnectionRecord& connection : topology_.self().connections)
    near.insert(connection.peer);
  return std::ranges::any_of(record->connections, [&](const gossip::ConnectionRecord& connection) {
    return !near.contains(connection.peer);
  });
}

// Such a neighbor cannot compare for the hosts behind it.
std::vector<PeerName> ConfigNews::unread_relays() const {
  std::vector<PeerName> out;
  for (const gossip::ConnectionRecord& connection : topology_.self().connections) {
    const gossip::PeerRecord* record = topology_.find(connection.peer);
    if (record == nullptr || announces_config(*record)) continue;
    if (leads_further(connection.peer)) out.push_back(connection.peer);
  }
  if (!out.empty() && readers_reach_all()) out.clear();
  return out;
}

bool ConfigNews::is_needed_by(PeerName neighbor) const {
  if (key_ != nullptr) {
    const gossip::PeerRecord* record = topology_.find(neighbor);
    if (record != nullptr && announces_config(*record)) return true;
    return leads_further(neighbor) && !readers_reach_all();
  }
  // Unsigned records do not say who reads the channel. No host that cannot fetch reads health.
  const bool has_gateways = std::ranges::any_of(reports_, [](const auto& entry) {
    return entry.second.report.fields.contains(trust::kGatewayTag);
  });
  return has_gateways || leads_further(neighbor);
}

}  // namespace weft::peer
