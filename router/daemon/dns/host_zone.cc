// SPDX-License-Identifier: Apache-2.0
#include "router/daemon/dns/host_zone.h"

#include <algorithm>
#include <utility>

#include "gossip/node.h"
#include "router/daemon/edges/host_network.h"
#include "router/daemon/status/format.h"

namespace weft::daemon {

const dns::HostNames& HostZone::names() const {
  const trust::Guests& guests = parts_.node.members().guests();
  std::vector<IpAddr> own;
  for (const IpNet& address : parts_.network.exposed_addresses())
    own.push_back(address.addr());
  const Stamp stamp{parts_.table.revision(), guests.all().size(), own};
  if (std::exchange(stamp_, stamp) == stamp) return names_;
  const PeerName self = parts_.node.name();
  std::vector<dns::NamedHost> hosts{{self, parts_.options.nickname, own}};
  for (const auto& [peer, host] : parts_.table.hosts()) {
    if (peer == self || parts_.table.has_departed(peer)) continue;
    hosts.push_back({.peer = peer,
                     .nickname = host.nickname,
                     .addresses = host.mesh_addresses,
                     .online = host.presence != health::Presence::offline});
  }
  for (dns::NamedHost& host : hosts) {
    host.ephemeral = guests.is_ephemeral(host.peer);
    std::erase_if(host.addresses, [this](const IpAddr& one) { return !is_in_range(one); });
  }
  names_ = dns::HostNames(hosts);
  return names_;
}

PeerName HostZone::self() const {
  return parts_.node.name();
}

bool HostZone::is_in_range(const IpAddr& address) const {
  const auto& ipam = parts_.options.ipam;
  const auto number = ipam ? ipam->mapping.number_of(address) : std::nullopt;
  return ipam && number && ipam->range.contains(*number);
}

std::string HostZone::full_name(const std::string& label) const {
  const std::string& domain = parts_.options.dns.domain;
  return label + "." + std::string(dns::kHostsZone) + domain.substr(0, domain.size() - 1);
}

std::string HostZone::own_name() const {
  const std::string label = dns::host_label(parts_.options.nickname);
  const dns::HostNames::Name* name = names().find(label);
  const bool resolves =
      name != nullptr && !name->addresses.empty() && name->holders.front() == parts_.node.name();
  return resolves ? full_name(label) : "";
}

std::string HostZone::obstacle() const {
  constexpr std::string_view kRename = "set another nickname in weaver.conf and restart weaver";
  if (!parts_.options.ipam) return "a host's name needs an address range; set ipalloc-range";
  const std::string label = dns::host_label(parts_.options.nickname);
  const dns::HostNames::Name* name = names().find(label);
  if (name == nullptr) {
    return "the nickname \"" + printable(parts_.options.nickname) +
           "\" is not a valid DNS name, which has only letters, digits and hyphens; " +
           std::string(kRename);
  }
  const auto other = std::ranges::find_if(
      name->holders, [this](PeerName peer) { return peer != parts_.node.name(); });
  if (other == name->holders.end()) return "";
  return "the name " + full_name(label) + " is also claimed by the host " +
         peer_label(*other, parts_.table.nickname(*other)) + "; on either host, " +
         std::string(kRename) + ", or remove that host with weave rmpeer if it is gone for good";
}

std::string HostZone::hidden_entry(const dns::Directory& registered) const {
  if (!registered.has_below(std::string(dns::kHostsZone) + parts_.options.dns.domain)) return "";
  for (const auto& [label, name] : names().all()) {
    const auto* addresses = name.is_in_use ? registered.addresses(full_name(label) + ".") : nullptr;
    if (addresses == nullptr) continue;
    for (const auto& [address, count] : *addresses) {
      if (std::ranges::count(name.addresses, address) == 0)
        return full_name(label) + " (" + address.text() + ")";
    }
  }
  return "";
}

}  // namespace weft::daemon
