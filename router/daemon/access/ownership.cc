// SPDX-License-Identifier: Apache-2.0
#include "router/daemon/access/ownership.h"

#include <algorithm>
#include <set>

#include "router/dns/core/domain_name.h"

namespace weft::daemon {
namespace {

using overlay::SourceCheck;

void add_host_addresses(const rules::Host& host, const HostStations& stations,
                        SourceCheck::Config& out) {
  std::map<IpAddr, MacAddr> macs;
  if (const auto reported = stations.find(host.name); reported != stations.end()) {
    for (const rules::Station& station : reported->second) {
      out.stations.emplace_back(station.mac, host.name);
      for (const IpAddr& address : station.addresses)
        macs.emplace(address, station.mac);
    }
  }
  const auto add = [&](const IpAddr& address) {
    out.owners.push_back({.address = address, .host = host.name, .mac = macs[address]});
  };
  std::ranges::for_each(host.inventory.bridge, add);
  for (const rules::Container& container : host.inventory.containers)
    std::ranges::for_each(container.addresses, add);
}

std::map<IpAddr, std::vector<PeerName>> floating_holders(const rules::MeshView& view,
                                                         const rules::RuleSet& set) {
  std::map<std::string_view, std::vector<PeerName>> tagged;
  for (const rules::Host& host : view.hosts) {
    for (const std::string& tag : host.tags)
      tagged[tag].push_back(host.name);
  }
  std::map<IpAddr, std::vector<PeerName>> out;
  for (const auto& [address, holders] : set.file.floating) {
    std::vector<PeerName>& hosts = out[address];
    for (const std::string& word : holders.hosts) {
      if (set.host(word).known()) hosts.push_back(set.host(word));
      std::ranges::copy(tagged[set.tag(word)], std::back_inserter(hosts));
    }
  }
  return out;
}

}  // namespace

SourceCheck::Config source_owners(const rules::MeshView& view, const rules::RuleSet& set,
                                  const std::vector<rules::Conflict>& conflicts,
                                  const HostStations& stations) {
  SourceCheck::Config out{.us = view.self,
                          .floating = floating_holders(view, set),
                          .range = view.range,
                          .strict = set.strict,
                          .exempt = set.exempt};
  for (const rules::Host& host : view.hosts) {
    out.reporting.push_back(host.name);
    add_host_addresses(host, stations, out);
  }
  for (const rules::Conflict& conflict : conflicts) {
    if (conflict.owner.known() || out.floating.contains(conflict.address)) continue;
    out.owners.push_back({.address = conflict.address, .host = PeerName()});
  }
  for (const rules::RoutedPrefix& route : view.routes)
    out.routes.push_back({route.prefix, route.gateways});
  return out;
}

rules::MeshView without_local_duplicates(rules::MeshView view,
                                         const std::vector<rules::Conflict>& conflicts) {
  std::set<IpAddr> lost;
  for (const rules::Conflict& conflict : conflicts) {
    if (std::ranges::count(conflict.losers, view.self) != 0) lost.insert(conflict.address);
  }
  const auto is_lost = [&lost](const IpAddr& address) {
    return lost.contains(address);
  };
  for (rules::Host& host : view.hosts) {
    std::erase_if(host.inventory.bridge, is_lost);
    for (rules::Container& container : host.inventory.containers)
      std::erase_if(container.addresses, is_lost);
  }
  return view;
}

std::vector<SourceCheck::Owner> owners_to_announce(const SourceCheck& before,
                                                   const SourceCheck& now, PeerName self) {
  std::vector<SourceCheck::Owner> out, added;
  for (const SourceCheck::Owner& owner : now.owners()) {
    if (owner.host == self || owner.mac == MacAddr()) continue;
    const SourceCheck::Owner* previous = before.owner_of(owner.address);
    if (previous == nullptr) {
      added.push_back(owner);
    } else if (previous->host != owner.host || previous->mac != owner.mac) {
      out.push_back(owner);
    }
  }
  out.insert(out.end(), added.begin(), added.end());
  out.resize(std::min(out.size(), kAnnouncementsMax));
  return out;
}

std::map<PeerName, MacAddr> duplicated_macs(const HostStations& stations, PeerName self) {
  const auto here = stations.find(self);
  if (here == stations.end()) return {};
  std::set<MacAddr> own;
  for (const rules::Station& station : here->second)
    own.insert(station.mac);
  std::map<PeerName, MacAddr> out;
  for (const auto& [host, reported] : stations) {
    for (const rules::Station& station : reported) {
      if (host != self && own.contains(station.mac)) out.emplace(host, station.mac);
    }
  }
  return out;
}

dns::OwnedNames confirmed_names(const rules::MeshView& view, const rules::RuleSet& set,
                                const std::string& domain) {
  dns::OwnedNames out{.domain = dns::lower_case(domain)};
  for (const auto& [name, holders] : set.file.owned_names)
    out.addresses.try_emplace(name);
  for (const rules::Host& host : view.hosts) {
    for (const auto& [name, addresses] : out.addresses) {
      if (!set.may_name(name, host.name, host.tags)) continue;
      for (const IpAddr& address : host.inventory.bridge)
        out.bridges[name].emplace(address, host.name);
    }
    for (const rules::Container& container : host.inventory.containers) {
      for (const std::string& name : container.names) {
        const auto owned = out.addresses.find(name);
        if (owned == out.addresses.end()) continue;
        owned->second.insert(container.addresses.begin(), container.addresses.end());
      }
    }
  }
  return out;
}

}  // namespace weft::daemon
