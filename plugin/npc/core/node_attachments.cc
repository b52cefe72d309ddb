// SPDX-License-Identifier: Apache-2.0
// Pods whose interfaces are on this node, as its CNI plugin and its bridge tell them. They keep
// their addresses and policies for as long as an interface is there: the API server names addresses
// late, forgets pods that run on, and calls several pods of a StatefulSet by one name.
#include <algorithm>
#include <set>

#include "plugin/npc/core/internal/node_state.h"

namespace weft::npc {

namespace {

using Source = KnownPod::Source;

}  // namespace

bool NodePolicy::State::lives_here(const KnownPod& known) const {
  const std::vector<IpAddr>& claims = known.claims();
  return cluster.local(known) &&
         std::any_of(claims.begin(), claims.end(),
                     [&](const IpAddr& address) { return ports.contains(address); });
}

void NodePolicy::State::take_from(TimePoint now, const std::string& key,
                                  const std::vector<IpAddr>& addresses) {
  KnownPod next = *cluster.find(key);
  if (next.source == Source::attached) {
    std::erase_if(next.given, [&](const IpAddr& given) {
      return std::find(addresses.begin(), addresses.end(), given) != addresses.end();
    });
    if (!next.given.empty()) return change_pod(now, key, &next);
  }
  if (next.unlisted) return forget_pod(now, key);
  next.detached = true;
  next.source = Source::none;
  next.given.clear();
  change_pod(now, key, &next);
}

void NodePolicy::State::erase_pod(TimePoint now, const std::string& key) {
  const KnownPod* known = cluster.find(key);
  if (known == nullptr) return;
  if (!lives_here(*known)) return forget_pod(now, key);
  KnownPod next = *known;
  next.unlisted = true;
  change_pod(now, key, &next);
}

void NodePolicy::State::forget_pod(TimePoint now, const std::string& key) {
  remember_gone(now, cluster.find(key)->pod.uid);
  change_pod(now, key, nullptr);
}

void NodePolicy::State::set_aside(TimePoint now, const std::string& key) {
  KnownPod aside = *cluster.find(key);
  aside.unlisted = true;
  aside.pod.name += "~" + aside.pod.uid;  // no object has such a name
  change_pod(now, key, nullptr);
  change_pod(now, aside.pod.key(), &aside);
}

void NodePolicy::State::recall_given(KnownPod& next) {
  const auto before = given_before.find(next.pod.uid);
  if (before == given_before.end() || next.pod.node != options.node_name) return;
  const auto had = [&](const IpAddr& address) {
    return std::any_of(before->second.begin(), before->second.end(),
                       [&](const Given& one) { return one.address == address; });
  };
  // The API server names no address yet, or only the first interface's. Of those an older version
  // has saved IPv4's alone.
  const std::vector<IpAddr>& named = next.pod.addresses;
  const bool some = std::any_of(named.begin(), named.end(), had);
  const auto fits = [&](const IpAddr& address) {
    return had(address) || (some && !address.is_ipv4());
  };
  if (std::all_of(named.begin(), named.end(), fits)) give(next, before->second);
}

void NodePolicy::State::give_ipv6(KnownPod& next) {
  const std::vector<IpAddr>& named = next.pod.addresses;
  const auto is_ipv4 = [](const IpAddr& address) {
    return address.is_ipv4();
  };
  const bool lacks = std::all_of(next.given.begin(), next.given.end(), is_ipv4);
  if (next.source != Source::attached || !lacks) return;
  const auto both =
      std::find_first_of(named.begin(), named.end(), next.given.begin(), next.given.end());
  const auto ipv6 = std::find_if_not(named.begin(), named.end(), is_ipv4);
  if (both == named.end() || ipv6 == named.end()) return;
  if (const auto port = ports.find(*both); port != ports.end()) ports[*ipv6] = port->second;
  next.given.push_back(*ipv6);
  next.given = distinct_addresses(std::move(next.given));
}

void NodePolicy::State::give(KnownPod& next, const std::vector<Given>& given) {
  std::vector<IpAddr> addresses;
  for (const Given& one : given) {
    if (!one.interface.empty()) {
      const bool there = !interfaces || interfaces->contains(one.interface);
      if (!there) continue;
      const bool router = interfaces && interfaces->at(one.interface);
      ports[one.address] = {one.interface, router, true};
    }
    addresses.push_back(one.address);
  }
  if (addresses.empty()) return;
  next.source = Source::attached;
  next.given = distinct_addresses(std::move(addresses));
}

Readiness NodePolicy::on_attached(TimePoint now, const Attachment& attachment) {
  State& s = *state_;
  if (!s.synced()) return Readiness::not_synced;
  const std::string key = attachment.pod.key();
  const KnownPod* known = s.cluster.find(key);
  if (known == nullptr || !same_pod(attachment.pod, known->pod)) return Readiness::unknown_pod;
  KnownPod next = *known;
  std::erase_if(s.ports,
                [&](const auto& port) { return port.second.interface == attachment.interface; });
  // The pod keeps what it has behind other interfaces.
  std::vector<IpAddr> given = attachment.addresses;
  for (const IpAddr& address : known->claims())
    if (s.ports.contains(address)) given.push_back(address);
  next.source = Source::attached;
  next.given = distinct_addresses(std::move(given));
  next.detached = false;
  for (const IpAddr& address : attachment.addresses) {
    // The former owner here has left, and nobody has reported it.
    const KnownPod* former = s.cluster.owner(address);
    if (former != nullptr && former->pod.key() != key && s.cluster.local(*former)) {
      s.take_from(now, former->pod.key(), {address});
    }
    s.ports[address] = {attachment.interface, attachment.router, true};
  }
  s.change_pod(now, key, &next);
  s.announcements.push_back({{next.pod.name_space, next.pod.name, next.pod.uid}, next.given});
  s.due_by(now);
  return Readiness::ready;
}

void NodePolicy::on_detached(TimePoint now, std::string_view interface) {
  State& s = *state_;
  std::map<std::string, std::vector<IpAddr>> lost;  // by pod
  for (auto at = s.ports.begin(); at != s.ports.end();) {
    if (at->second.interface != interface) {
      ++at;
      continue;
    }
    const KnownPod* owner = s.cluster.owner(at->first);
    if (owner != nullptr && s.cluster.local(*owner)) lost[owner->pod.key()].push_back(at->first);
    at = s.ports.erase(at);
  }
  for (const auto& [key, addresses] : lost)
    s.take_from(now, key, addresses);
}

void NodePolicy::on_ports(TimePoint now, const std::vector<PodPort>& found) {
  State& s = *state_;
  s.interfaces.emplace();
  for (const PodPort& port : found)
    s.interfaces->emplace(port.interface, port.router);
  // Interfaces that went while the CNI plugin could not report it. Of pods that it has not reported
  // either, the API server says whether they are there.
  std::set<std::string> gone;
  for (const auto& [address, port] : s.ports) {
    const KnownPod* owner = s.cluster.owner(address);
    const bool ours = port.attached ||
                      (owner != nullptr && (owner->source == Source::attached || owner->unlisted));
    if (ours && !s.interfaces->contains(port.interface)) gone.insert(port.interface);
  }
  for (const std::string& interface : gone)
    on_detached(now, interface);
  std::erase_if(s.ports, [](const auto& port) { return !port.second.attached; });
  for (const PodPort& port : found) {
    for (const IpAddr& address : port.addresses)
      s.ports.try_emplace(address, State::Port{port.interface, port.router, false});
  }
  s.stale = true;
  s.touch(now);
}

}  // namespace weft::npc
