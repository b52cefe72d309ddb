// SPDX-License-Identifier: Apache-2.0
#include "router/daemon/status/host_lookup.h"

#include <algorithm>

#include "router/daemon/status/snapshot.h"
#include "router/dns/core/domain_name.h"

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

std::set<PeerName> hosts_behind(const Snapshot& snapshot, const std::string& text) {
  std::set<PeerName> out;
  if (const auto address = IpAddr::parse(text)) {
    out.insert(host_with_address(snapshot, *address));
  } else if (snapshot.dns) {
    const std::string whole = dns::lower_case(dns::with_dot(text));
    const std::string in_domain = dns::lower_case(whole + snapshot.dns->domain);
    for (const dns::Entry& entry : snapshot.dns->entries) {
      const std::string name = dns::lower_case(entry.name);
      if (!entry.alive() || (name != whole && name != in_domain)) continue;
      // Any host can give a name to any address with `weave dns-add`.
      const PeerName owner = host_with_address(snapshot, entry.address);
      out.insert(owner.known() || entry.container == "weave:extern" ? owner : entry.origin);
    }
  }
  out.erase(PeerName());
  return out;
}

}  // namespace weft::daemon
