// SPDX-License-Identifier: Apache-2.0
#include "router/peer/pod_news.h"

#include <algorithm>
#include <set>
#include <string_view>

namespace weft::peer {
namespace {

using gossip::PodAddress;

// Versions above it are nobody's: ours could grow no more.
constexpr std::uint64_t kVersionMax = std::uint64_t{1} << 62;

bool is_old(TimePoint now, TimePoint announced) {
  return announced + kPodNewsTime <= now;
}

}  // namespace

std::uint64_t PodNews::next_number(TimePoint now) {
  const auto since_1970 = wall_.wall(now).time_since_epoch();
  const auto ms = std::chrono::duration_cast<std::chrono::milliseconds>(since_1970).count();
  last_number_ = std::max(last_number_ + 1, static_cast<std::uint64_t>(std::max<long>(ms, 1)));
  if (first_number_ == 0) first_number_ = last_number_;
  return last_number_;
}

Result<Bytes> PodNews::announce(TimePoint now, const AnnouncedPod& pod) {
  if (pod.addresses.empty() || pod.addresses.size() > kAnnouncedAddressesMax) {
    return Error{Errc::bad_value, 0, "a pod has 1 to 16 addresses"};
  }
  const std::uint64_t version = next_number(now);
  std::vector<PodAddress> said;
  said.reserve(pod.addresses.size());
  for (Ipv4Addr address : pod.addresses) {
    said.push_back({.origin = self_,
                    .version = version,
                    .address = address,
                    .uid = pod.uid,
                    .name_space = pod.name_space,
                    .name = pod.name});
  }
  if (!gossip::names_a_pod(said.front())) {
    return Error{Errc::bad_value, 0, "uid, namespace and name are not those of a pod"};
  }
  drop_old(now);
  for (const PodAddress& one : said) {
    entries_.insert_or_assign({self_, one.address}, Entry{one, now, 0, true});
    make_room(self_);
  }
  return gossip::write_pod_addresses(said);
}

bool PodNews::merge(TimePoint now, ByteView message, bool passing_on) {
  auto all = gossip::parse_pod_addresses(message);
  // Whoever sent it may only have relayed it, so the link is not to blame.
  if (!all) return false;
  drop_old(now);
  bool pass_on = false;
  for (PodAddress& said : *all) {
    const TimePoint at = now - std::chrono::seconds(said.age);
    if (is_old(now, at) || said.version > kVersionMax) continue;
    // Our clock may have been put back since we announced this in an earlier run.
    if (said.origin == self_) last_number_ = std::max(last_number_, said.version);
    const Key key{said.origin, said.address};
    auto found = entries_.find(key);
    if (found == entries_.end() || found->second.said.version < said.version) {
      const PeerName origin = said.origin;
      entries_.insert_or_assign(key, Entry{std::move(said), at});
      make_room(origin);
      found = entries_.find(key);
      if (found == entries_.end()) continue;  // it was the oldest
    } else if (found->second.said.version > said.version) {
      continue;
    }
    if (passing_on && !std::exchange(found->second.passed_on, true)) pass_on = true;
  }
  return pass_on;
}

void PodNews::make_room(PeerName origin) {
  const auto older = [](const auto& a, const auto& b) {
    return a.second.at < b.second.at;
  };
  const auto first = entries_.lower_bound({origin, Ipv4Addr{0}});
  const auto last = std::find_if(first, entries_.end(),
                                 [&](const auto& entry) { return entry.first.first != origin; });
  if (static_cast<std::size_t>(std::distance(first, last)) > kPodNewsOfOnePeerMax) {
    entries_.erase(std::min_element(first, last, older));
  }
  if (entries_.size() > kPodNewsMax) {
    entries_.erase(std::min_element(entries_.begin(), entries_.end(), older));
  }
}

void PodNews::drop_old(TimePoint now) {
  std::erase_if(entries_, [&](const auto& entry) { return is_old(now, entry.second.at); });
}

bool PodNews::confirm(TimePoint now, const RangeOwner& owner) {
  bool any = false;
  for (auto& [key, entry] : entries_) {
    const auto& [origin, address] = key;
    if (entry.confirmed != 0 || origin == self_ || owner(address) != origin) continue;
    entry.confirmed = next_number(now);
    any = true;
  }
  return any;
}

PodNews::News PodNews::news(TimePoint now, std::uint64_t since, const RangeOwner& owner) const {
  // The number may be that of an earlier run, whose news is not ours.
  if (since < first_number_ || since > last_number_) since = 0;
  if (since == last_number_) return {.next = last_number_, .pods = {}};
  // Only these origins have news, and a pod's addresses all have the same origin.
  std::set<PeerName> origins;
  for (const auto& [key, entry] : entries_)
    if (entry.confirmed > since) origins.insert(key.first);
  // A pod may have been restarted, with another address: only the last announcement counts.
  struct Latest {
    std::uint64_t version = 0, confirmed = 0;
    AnnouncedPod pod;
  };
  std::map<std::pair<PeerName, std::string_view>, Latest> pods;
  for (const auto& [key, entry] : entries_) {
    if (!origins.contains(key.first)) continue;
    const PodAddress& said = entry.said;
    const bool believed = entry.confirmed != 0 && owner(said.address) == said.origin;
    if (!believed || is_old(now, entry.at)) continue;
    Latest& latest = pods[{said.origin, said.uid}];
    if (latest.version > said.version) continue;
    if (latest.version < said.version) {
      latest = {.version = said.version, .pod = {said.uid, said.name_space, said.name, {}}};
    }
    latest.confirmed = std::max(latest.confirmed, entry.confirmed);
    latest.pod.addresses.push_back(said.address);
  }
  News out{.next = last_number_};
  for (auto& [key, latest] : pods)
    if (latest.confirmed > since) out.pods.push_back(std::move(latest.pod));
  return out;
}

std::optional<Bytes> PodNews::state(TimePoint now) const {
  std::vector<PodAddress> all;
  for (const auto& [key, entry] : entries_) {
    if (is_old(now, entry.at)) continue;
    PodAddress said = entry.said;
    // Rounded up, so that no announcement grows younger on its way from peer to peer.
    const auto age = std::chrono::duration_cast<std::chrono::seconds>(now - entry.at).count() + 1;
    said.age = static_cast<std::uint16_t>(age);
    all.push_back(std::move(said));
  }
  if (all.empty()) return std::nullopt;
  return gossip::write_pod_addresses(all);
}

std::optional<std::uint64_t> PodNews::hash(TimePoint now) const {
  std::optional<std::uint64_t> out;
  for (const auto& [key, entry] : entries_) {
    if (is_old(now, entry.at)) continue;
    // FNV-1a of what tells announcements apart.
    std::uint64_t hash = out.value_or(0xcbf29ce484222325);
    for (std::uint64_t part :
         {key.first.value(), std::uint64_t{key.second.value}, entry.said.version}) {
      for (int i = 0; i < 8; ++i, part >>= 8)
        hash = (hash ^ (part & 0xff)) * 0x100000001b3;
    }
    out = hash;
  }
  return out;
}

}  // namespace weft::peer
