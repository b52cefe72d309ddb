// SPDX-License-Identifier: Apache-2.0
#include "router/rules/claims.h"

#include <algorithm>
#include <utility>

#include "router/rules/directory.h"

namespace weft::rules {
namespace {

using Claimants = std::map<IpAddr, std::vector<PeerName>>;

template <class Predicate>
void erase_addresses(Inventory& inventory, Predicate is_void) {
  std::erase_if(inventory.bridge, is_void);
  for (Container& container : inventory.containers)
    std::erase_if(container.addresses, is_void);
}

// Any member could otherwise claim the rights and the traffic of a routed network. That of an exit
// host is the internet: containers may have private addresses outside the range.
bool is_of_routed_network(const Directory& networks, const IpAddr& address) {
  const RoutedPrefix* route = networks.route_to(address);
  return route != nullptr && (route->prefix.prefix_len() != 0 || networks.at(address).on_internet);
}

void collect_claims(const Directory& networks, const RuleSet& set, Host& host, Claimants& out) {
  // A container that was given a floating address as its own is a conflict even on a listed host.
  std::erase_if(host.inventory.bridge, [&](const IpAddr& address) {
    return set.may_float(address, host.name, host.tags);
  });
  erase_addresses(host.inventory, [&](const IpAddr& address) {
    if (is_of_routed_network(networks, address)) return true;
    std::vector<PeerName>& claimants = out[address];
    // Of a host that names an address twice, the first mention counts.
    if (!claimants.empty() && claimants.back() == host.name) return true;
    claimants.push_back(host.name);
    return false;
  });
}

void erase_foreign_names(const RuleSet& set, Host& host) {
  for (Container& container : host.inventory.containers) {
    std::erase_if(container.names, [&](const std::string& name) {
      return !set.may_name(name, host.name, host.tags);
    });
  }
}

}  // namespace

std::vector<Conflict> Claims::settle(MeshView& view, const RuleSet& set, const Context& context) {
  const Directory networks(MeshView{.range = view.range, .routes = view.routes});
  Claimants claims;
  for (Host& host : view.hosts)
    collect_claims(networks, set, host, claims);
  const auto is_gone = [&](PeerName host) {
    return context.gone.contains(host);
  };
  std::map<IpAddr, PeerName> owners;
  std::vector<Conflict> conflicts;
  for (auto& [address, claimants] : claims) {
    if (!std::ranges::all_of(claimants, is_gone)) std::erase_if(claimants, is_gone);
    const PeerName owner =
        set.file.floating.contains(address) ? PeerName() : winner(address, claimants, context);
    owners.emplace_hint(owners.end(), address, owner);
    std::erase(claimants, owner);
    if (!claimants.empty()) conflicts.push_back({address, owner, std::move(claimants)});
  }
  for (Host& host : view.hosts) {
    erase_addresses(host.inventory,
                    [&](const IpAddr& address) { return owners.at(address) != host.name; });
    erase_foreign_names(set, host);
  }
  // After a start, the order in which reports arrive does not show which claim was first.
  if (view.settling) {
    std::erase_if(owners, [&](const auto& entry) { return entry.second != view.self; });
  }
  owners_ = std::move(owners);
  return conflicts;
}

PeerName Claims::winner(const IpAddr& address, const std::vector<PeerName>& claimants,
                        const Context& context) const {
  if (claimants.size() == 1) return claimants.front();
  const auto held = owners_.find(address);
  const PeerName first = held == owners_.end() ? PeerName() : held->second;
  for (const PeerName host : {context.ring_owner(address), first}) {
    if (std::ranges::count(claimants, host) != 0) return host;
  }
  return {};
}

}  // namespace weft::rules
