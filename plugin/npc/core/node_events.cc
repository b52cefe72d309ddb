// SPDX-License-Identifier: Apache-2.0
// The input side of NodePolicy: what the API server and the mesh report of pods, namespaces, nodes
// and policies updates the cluster's model, and makes an update due.
#include <algorithm>

#include "plugin/npc/core/internal/node_state.h"

namespace weft::npc {

namespace {

using Source = KnownPod::Source;

// Limits of announcements that wait until the API server knows their pods: how long, and how many.
constexpr std::chrono::minutes kPendingTime{10};
constexpr std::size_t kPendingMax = 65'536;

void take_out(std::vector<IpAddr>& from, const std::vector<IpAddr>& what) {
  std::erase_if(from, [&](const IpAddr& address) { return std::ranges::contains(what, address); });
}

// Whether the API server names all that was announced. Weaver writes each number in both families,
// also for a pod that has one, so either form will do.
bool is_told(const std::vector<IpAddr>& announced, const std::vector<IpAddr>& named) {
  return std::all_of(announced.begin(), announced.end(), [&](const IpAddr& address) {
    return std::any_of(named.begin(), named.end(), [&](const IpAddr& other) {
      return other.last_32_bits() == address.last_32_bits() &&
             std::ranges::contains(announced, other);
    });
  });
}

// Takes over what is known of a pod from other sources than its object. Of another node's pod it
// ends when the API server names new addresses itself.
void carry_over(const KnownPod& known, bool here, KnownPod& next) {
  next.lost = known.lost;
  take_out(next.pod.addresses, next.lost);
  const bool named = !next.pod.addresses.empty() && next.pod.addresses != known.pod.addresses;
  if (named && !here && known.source != Source::attached) return;
  next.detached = known.detached;
  next.source = known.source;
  next.given = known.given;
}

// The shortest text that can be parsed again.
std::string policy_text(Kind kind, const Policy& policy, const Json& object) {
  Json meta{{"name", policy.name}, {"uid", policy.uid}};
  if (!policy.name_space.empty()) meta["namespace"] = policy.name_space;
  const Json* spec = kube::member(object, "spec");
  return kube::print({{"kind", std::string(to_string(kind))},
                      {"metadata", std::move(meta)},
                      {"spec", spec != nullptr ? *spec : Json::object()}});
}

std::string text_key(Kind kind, std::string_view key) {
  return std::string(to_string(kind)) + " " + std::string(key);
}

}  // namespace

std::vector<IpAddr> distinct_addresses(std::vector<IpAddr> addresses) {
  std::sort(addresses.begin(), addresses.end());
  addresses.erase(std::unique(addresses.begin(), addresses.end()), addresses.end());
  if (addresses.size() > kPodAddressesMax) addresses.resize(kPodAddressesMax);
  return addresses;
}

Result<> NodePolicy::State::put_object(TimePoint now, Kind kind, const Json& object) {
  std::string key;
  if (kind == Kind::pods) {
    auto pod = parse_pod(object);
    if (!pod) return pod.error();
    key = pod->key();
    put_pod(now, std::move(*pod));
  } else if (kind == Kind::namespaces) {
    auto name_space = parse_namespace(object);
    if (!name_space) return name_space.error();
    key = name_space->name;
    change_namespace(now, key, std::move(name_space->labels));
  } else if (kind == Kind::nodes) {
    auto node = parse_node(object);
    if (!node) return node.error();
    key = node->name;
    change_node(now, key, std::move(*node));
  } else {
    const bool cluster_wide = kind == Kind::cluster_network_policies;
    auto policy =
        cluster_wide ? parse_cluster_network_policy(object) : parse_network_policy(object);
    if (!policy) return policy.error();
    key = cluster_wide ? policy->name : policy->title();
    if (!cluster_wide || !keep_readable_version(*policy)) {
      policy_texts[text_key(kind, key)] = policy_text(kind, *policy, object);
      put_policy(now, std::move(*policy));
    } else {
      touch(now);  // for the notice
    }
  }
  unconfirmed[static_cast<std::size_t>(kind)].erase(key);
  return {};
}

// Without its subject a ClusterNetworkPolicy would protect nobody.
bool NodePolicy::State::keep_readable_version(const Policy& next) {
  if (next.subject) {
    without_subject.erase(next.name);
    return false;
  }
  const bool is_news = without_subject.insert(next.name).second;
  const bool kept = std::ranges::any_of(cluster.cluster_policies(), [&](const Policy& known) {
    return known.name == next.name && known.uid == next.uid && known.subject;
  });
  if (kept && is_news) {
    notices.push_back({.cluster_wide = true,
                       .policy = {.name_space = "", .name = next.name, .uid = next.uid},
                       .reason = "PolicyNotUnderstood",
                       .text = "spec.subject is not supported; the last readable version of the "
                               "policy stays in force"});
  }
  return kept;
}

// Addresses from this node or the mesh stay, as long as it is the same pod.
void NodePolicy::State::put_pod(TimePoint now, Pod pod) {
  const std::string key = pod.key();
  KnownPod next{.pod = std::move(pod)};
  const KnownPod* known = cluster.find(key);
  bool same = known != nullptr && known->pod.uid == next.pod.uid;
  if (known != nullptr && !same && lives_here(*known)) {
    if (next.pod.created < known->pod.created) return;  // late news of the one before it
    // The object of a static pod is recreated while the pod runs on.
    same = std::any_of(
        next.pod.addresses.begin(), next.pod.addresses.end(),
        [&](const IpAddr& address) { return std::ranges::contains(known->claims(), address); });
    if (!same) {
      set_aside(now, key);
      known = nullptr;
    }
  }
  if (known == nullptr) recall_given(next);
  if (same) {
    carry_over(*known, next.pod.node == options.node_name, next);
  } else if (auto waiting = pending.find(key); waiting != pending.end()) {
    if (same_pod(waiting->second.announcement.pod, next.pod) && next.source == Source::none &&
        next.pod.addresses.empty()) {
      next.source = Source::announced;
      next.given = waiting->second.announcement.addresses;
    }
    pending.erase(waiting);
  }
  give_ipv6(next);
  if (known == nullptr || *known != next) change_pod(now, key, &next);
}

void NodePolicy::State::change_pod(TimePoint now, const std::string& key, const KnownPod* next) {
  const std::vector<std::string> touched = cluster.touched_by(key, next);
  auto local = [&] {
    return std::any_of(touched.begin(), touched.end(),
                       [&](const std::string& pod) { return cluster.local_pods().contains(pod); });
  };
  const Members::Share before = members.share_of(cluster, touched);
  const bool was_local = local();
  cluster.put(key, next);
  const Members::Share after = members.share_of(cluster, touched);
  members.replace(before, after);
  if (was_local || local()) {
    stale = true;
  } else if (before == after) {
    return;
  }
  touch(now);
}

void NodePolicy::State::take_from_others(TimePoint now, const IpAddr& address, const PodRef& to) {
  const std::string key = to.key();
  std::vector<std::string> losers;
  for (const std::string& pod : cluster.claimants(address)) {
    const KnownPod& known = *cluster.find(pod);
    const bool is_it = pod == key && same_pod(to, known.pod);
    if (!is_it && !cluster.local(known)) losers.push_back(pod);
  }
  for (const std::string& pod : losers) {
    KnownPod next = *cluster.find(pod);
    std::erase(next.given, address);
    std::erase(next.pod.addresses, address);
    if (next.source == Source::announced && next.given.empty()) {
      next.source = Source::none;
      next.detached = true;
    }
    if (next.lost.size() >= kPodAddressesMax) next.lost.erase(next.lost.begin());
    next.lost.push_back(address);
    change_pod(now, pod, &next);
  }
}

// The change may put all pods of the namespace into sets, or take them out.
void NodePolicy::State::change_namespace(TimePoint now, const std::string& name,
                                         std::optional<Labels> labels) {
  const std::vector<std::string> pods = cluster.pods_in(name);
  const Members::Share before = members.share_of(cluster, pods);
  if (!cluster.put_namespace(name, std::move(labels))) return;
  members.replace(before, members.share_of(cluster, pods));
  stale = true;
  touch(now);
}

void NodePolicy::State::change_node(TimePoint now, const std::string& name,
                                    std::optional<Node> node) {
  if (!cluster.put_node(name, std::move(node))) return;
  compiler.forget();
  stale = true;
  touch(now);
}

void NodePolicy::State::put_policy(TimePoint now, Policy policy) {
  const bool cluster_wide = policy.tier != Tier::network_policy;
  const PodRef ref{policy.name_space, policy.name, policy.uid};
  const std::vector<std::string> unsupported = policy.unsupported;
  if (!cluster.put_policy(std::move(policy))) return;
  counts.unsupported += unsupported.size();
  for (const std::string& what : unsupported) {
    notices.push_back({.cluster_wide = cluster_wide,
                       .policy = ref,
                       .reason = "PolicyNotUnderstood",
                       .text = what + "; that part of the policy allows nothing"});
  }
  compiler.forget();
  stale = true;
  touch(now);
}

void NodePolicy::State::erase(TimePoint now, Kind kind, const std::string& key) {
  unconfirmed[static_cast<std::size_t>(kind)].erase(key);
  switch (kind) {
    case Kind::pods:
      return erase_pod(now, key);
    case Kind::namespaces:
      return change_namespace(now, key, std::nullopt);
    case Kind::nodes:
      return change_node(now, key, std::nullopt);
    case Kind::network_policies:
    case Kind::cluster_network_policies:
      policy_texts.erase(text_key(kind, key));
      without_subject.erase(key);
      const Tier tier = kind == Kind::network_policies ? Tier::network_policy : Tier::admin;
      if (!cluster.erase_policy(tier, key)) return;
      compiler.forget();
      stale = true;
      touch(now);
      return;
  }
}

void NodePolicy::State::remember_gone(TimePoint now, const std::string& uid) {
  while (!deleted.empty() &&
         (deleted.front().first + kPendingTime < now || deleted.size() >= kPendingMax)) {
    deleted_uids.erase(deleted.front().second);
    deleted.pop_front();
  }
  if (!uid.empty() && deleted_uids.insert(uid).second) deleted.emplace_back(now, uid);
}

void NodePolicy::State::drop_unconfirmed(TimePoint now, Kind kind) {
  const std::set<std::string> gone = unconfirmed[static_cast<std::size_t>(kind)];
  for (const std::string& key : gone)
    erase(now, kind, key);
}

bool NodePolicy::State::synced() const {
  return std::all_of(kind_synced.begin(), kind_synced.end(), [](bool done) { return done; });
}

Result<> NodePolicy::on_object(TimePoint now, Kind kind, const Json& object) {
  return state_->put_object(now, kind, object);
}

void NodePolicy::on_deleted(TimePoint now, Kind kind, std::string_view key) {
  state_->erase(now, kind, std::string(key));
}

void NodePolicy::on_synced(TimePoint now, Kind kind) {
  state_->drop_unconfirmed(now, kind);
  if (kind == Kind::pods) state_->given_before.clear();
  state_->kind_synced[static_cast<std::size_t>(kind)] = true;
  if (state_->synced()) state_->touch(now);
}

void NodePolicy::on_announced(TimePoint now, const Announcement& announcement) {
  State& s = *state_;
  if (s.deleted_uids.contains(announcement.pod.uid)) return;
  Announcement said{announcement.pod, distinct_addresses(announcement.addresses)};
  // Of pods that run here we know better.
  std::erase_if(said.addresses, [&](const IpAddr& address) {
    const KnownPod* owner = s.cluster.owner(address);
    return owner != nullptr && s.cluster.local(*owner);
  });
  if (said.addresses.empty()) return;
  for (const IpAddr& address : said.addresses)
    s.take_from_others(now, address, said.pod);
  const std::string key = said.pod.key();
  std::erase_if(s.pending, [&](const auto& entry) {
    const std::vector<IpAddr>& theirs = entry.second.announcement.addresses;
    return entry.first == key || entry.second.heard + kPendingTime < now ||
           std::any_of(theirs.begin(), theirs.end(), [&](const IpAddr& address) {
             return std::ranges::contains(said.addresses, address);
           });
  });
  const KnownPod* known = s.cluster.find(key);
  if (known == nullptr || !same_pod(said.pod, known->pod)) {
    if (s.pending.size() < kPendingMax) s.pending.emplace(key, State::Pending{said, now});
    return;
  }
  if (known->source == Source::attached) return;
  KnownPod next = *known;
  take_out(next.lost, said.addresses);
  // The API server may have been faster.
  const bool told = is_told(said.addresses, next.pod.addresses);
  next.source = told ? Source::none : Source::announced;
  next.given = told ? std::vector<IpAddr>() : std::move(said.addresses);
  next.detached = false;
  if (*known == next) return;
  s.change_pod(now, key, &next);
  s.hurry(now);
}

}  // namespace weft::npc
