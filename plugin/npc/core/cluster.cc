// SPDX-License-Identifier: Apache-2.0
#include "plugin/npc/core/cluster.h"

#include <algorithm>
#include <tuple>

namespace weft::npc {

namespace {

using Source = KnownPod::Source;

// Ranks pods that claim the same address: the greatest value wins.
auto claim_of(const KnownPod& known) {
  return std::tuple(known.source, !known.pod.leaving, std::string_view(known.pod.created),
                    std::string_view(known.pod.name_space), std::string_view(known.pod.name));
}

auto sort_key(const Policy& policy) {
  return std::tuple(policy.tier, policy.priority, std::string_view(policy.name));
}

// Sets or erases an entry of a map. Returns false if that changed nothing.
template <class Map, class Value>
bool replace(Map& map, const std::string& key, std::optional<Value> value) {
  auto at = map.find(key);
  if (!value) {
    if (at == map.end()) return false;
    map.erase(at);
    return true;
  }
  if (at != map.end() && at->second == *value) return false;
  map.insert_or_assign(key, std::move(*value));
  return true;
}

}  // namespace

const std::vector<IpAddr>& KnownPod::claims() const {
  static const std::vector<IpAddr> kNone;
  if (pod.host_network || pod.ended || detached) return kNone;
  return source == Source::none ? pod.addresses : given;
}

const KnownPod* Cluster::find(const std::string& key) const {
  auto at = pods_.find(key);
  return at == pods_.end() ? nullptr : &at->second;
}

std::vector<std::string> Cluster::touched_by(const std::string& key, const KnownPod* next) const {
  std::vector<std::string> out{key};
  for (const KnownPod* pod : {find(key), next}) {
    if (pod == nullptr) continue;
    for (const IpAddr& address : pod->claims()) {
      auto rivals = claimants_.find(address);
      if (rivals == claimants_.end()) continue;
      for (const KnownPod* rival : rivals->second) {
        std::string other = rival->pod.key();
        if (std::find(out.begin(), out.end(), other) == out.end()) out.push_back(std::move(other));
      }
    }
  }
  return out;
}

void Cluster::put(const std::string& key, const KnownPod* next) {
  if (auto at = pods_.find(key); at != pods_.end()) {
    if (at->second.source == Source::announced) --announced_count_;
    for (const IpAddr& address : at->second.claims()) {
      auto claimants = claimants_.find(address);
      std::erase(claimants->second, &at->second);
      if (claimants->second.empty()) claimants_.erase(claimants);
    }
    if (next == nullptr) pods_.erase(at);
  }
  local_.erase(key);
  if (next == nullptr) return;
  KnownPod& known = pods_.insert_or_assign(key, *next).first->second;
  if (known.source == Source::announced) ++announced_count_;
  for (const IpAddr& address : known.claims())
    claimants_[address].push_back(&known);
  if (local(known)) local_.insert(key);
}

const KnownPod* Cluster::owner(const IpAddr& address) const {
  auto claimants = claimants_.find(address);
  if (claimants == claimants_.end()) return nullptr;
  return *std::max_element(
      claimants->second.begin(), claimants->second.end(),
      [](const KnownPod* a, const KnownPod* b) { return claim_of(*a) < claim_of(*b); });
}

std::vector<std::string> Cluster::claimants(const IpAddr& address) const {
  std::vector<std::string> out;
  auto found = claimants_.find(address);
  if (found == claimants_.end()) return out;
  for (const KnownPod* pod : found->second)
    out.push_back(pod->pod.key());
  return out;
}

std::vector<IpAddr> Cluster::addresses_of(const KnownPod& pod) const {
  std::vector<IpAddr> out;
  for (const IpAddr& address : pod.claims())
    if (owner(address) == &pod) out.push_back(address);
  return out;
}

bool Cluster::local(const KnownPod& known) const {
  if (known.pod.host_network || known.pod.ended || known.detached) return false;
  return known.source == Source::attached || known.pod.node == node_name_;
}

Labels Cluster::labels_of(const std::string& name_space) const {
  auto at = namespaces_.find(name_space);
  return at == namespaces_.end() ? labels_of_unknown(name_space) : at->second;
}

std::vector<std::string> Cluster::pods_in(const std::string& name_space) const {
  std::vector<std::string> out;
  const auto end = pods_.lower_bound(name_space + "0");
  for (auto at = pods_.lower_bound(name_space + "/"); at != end; ++at)
    out.push_back(at->first);
  return out;
}

bool Cluster::put_namespace(const std::string& name, std::optional<Labels> labels) {
  return replace(namespaces_, name, std::move(labels));
}

const Node* Cluster::node(const std::string& name) const {
  auto at = nodes_.find(name);
  return at == nodes_.end() ? nullptr : &at->second;
}

bool Cluster::put_node(const std::string& name, std::optional<Node> node) {
  return replace(nodes_, name, std::move(node));
}

bool Cluster::is_address_of(const std::string& name, const IpAddr& address) const {
  const Node* known = node(name);
  return (known != nullptr && known->has(address)) ||
         (name == node_name_ && host_addresses_.contains(address));
}

bool Cluster::put_policy(Policy policy) {
  if (policy.tier == Tier::network_policy) {
    const std::string key = policy.title();
    return replace(network_policies_, key, std::optional(std::move(policy)));
  }
  auto same = std::find_if(cluster_policies_.begin(), cluster_policies_.end(),
                           [&](const Policy& p) { return p.name == policy.name; });
  if (same != cluster_policies_.end()) {
    if (*same == policy) return false;
    cluster_policies_.erase(same);
  }
  auto place =
      std::upper_bound(cluster_policies_.begin(), cluster_policies_.end(), policy,
                       [](const Policy& a, const Policy& b) { return sort_key(a) < sort_key(b); });
  cluster_policies_.insert(place, std::move(policy));
  return true;
}

bool Cluster::erase_policy(Tier tier, const std::string& key) {
  if (tier == Tier::network_policy) return network_policies_.erase(key) != 0;
  return std::erase_if(cluster_policies_, [&](const Policy& p) { return p.name == key; }) != 0;
}

}  // namespace weft::npc
