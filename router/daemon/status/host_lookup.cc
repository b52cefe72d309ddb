// SPDX-License-Identifier: Apache-2.0
#include "router/daemon/status/host_lookup.h"

#include <algorithm>

#include "base/printable.h"
#include "router/daemon/status/snapshot.h"

namespace weft::daemon {

PeerName host_with_address(const Snapshot& snapshot, const IpAddr& address) {
  const auto number = snapshot.mapping.number_of(address);
  if (number && snapshot.ipam && snapshot.ipam->universe.contains(*number) &&
      !snapshot.ipam->entries.empty()) {
    const auto& ring = snapshot.ipam->entries;
    const auto next = std::ranges::upper_bound(ring, *number, {}, &ipam::RingEntryStatus::token);
    return std::prev(next == ring.begin() ? ring.end() : next)->peer;
  }
  for (const health::Host& host : snapshot.hosts) {
    if (host.health && std::ranges::count(host.health->addresses, address) != 0) return host.name;
  }
  return {};
}

PeerName host_with_mac(const Snapshot& snapshot, MacAddr mac) {
  const auto learned = std::ranges::find(snapshot.macs, mac, &dataplane::MacStatus::mac);
  if (learned != snapshot.macs.end()) return learned->peer;
  const PeerName bridge = PeerName::from_u48(mac.value);
  return std::ranges::count(snapshot.hosts, bridge, &health::Host::name) != 0 ? bridge : PeerName();
}

std::string host_display_name(const Snapshot& snapshot, PeerName host) {
  const auto listed = std::ranges::find(snapshot.hosts, host, &health::Host::name);
  const bool has_nickname =
      listed != snapshot.hosts.end() && !listed->nickname.empty() &&
      std::ranges::count(snapshot.hosts, listed->nickname, &health::Host::nickname) == 1;
  return has_nickname ? printable(listed->nickname) : host.text();
}

}  // namespace weft::daemon
