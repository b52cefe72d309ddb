// SPDX-License-Identifier: Apache-2.0
#include "router/rules/rule_index.h"

#include <algorithm>
#include <iterator>
#include <utility>

namespace weft::rules {

namespace {

constexpr std::size_t kCachedBytesMax = 16UL << 20;
constexpr std::size_t kCacheEntryBytes = 96;  // without its ports

}  // namespace

PortSet::PortSet(std::vector<Ports> ports) : everything_(ports.empty()) {
  std::ranges::sort(ports);
  for (const Ports& next : ports) {
    if (!ranges_.empty() && ranges_.back().protocol == next.protocol &&
        next.first <= ranges_.back().last + 1) {
      ranges_.back().last = std::max(ranges_.back().last, next.last);
    } else {
      ranges_.push_back(next);
    }
  }
}

PortSet PortSet::union_of(const std::vector<const PortSet*>& sets) {
  std::vector<Ports> all;
  for (const PortSet* set : sets) {
    if (set->everything_) return *set;
    all.insert(all.end(), set->ranges_.begin(), set->ranges_.end());
  }
  return all.empty() ? PortSet() : PortSet(std::move(all));
}

bool PortSet::contains(std::optional<Protocol> protocol, std::uint16_t port) const {
  if (everything_ || !protocol) return everything_;
  const auto after = std::ranges::upper_bound(ranges_, Ports{.protocol = *protocol, .first = port});
  return after != ranges_.begin() && std::prev(after)->protocol == *protocol &&
         port <= std::prev(after)->last;
}

RuleIndex::PartyIds distinct(RuleIndex::PartyIds ids) {
  std::ranges::sort(ids);
  ids.erase(std::unique(ids.begin(), ids.end()), ids.end());
  return ids;
}

RuleIndex::RuleIndex(const RuleSet& set) : multicast_(set.file.multicast) {
  for (const Rule& rule : set.file.rules)
    lines_.push_back({intern(set, rule.sources), intern(set, rule.targets), PortSet(rule.ports)});
  as_source_.resize(parties_.size());
  as_target_.resize(parties_.size());
  for (std::uint32_t number = 0; number < lines_.size(); ++number) {
    for (const PartyId id : lines_[number].sources)
      as_source_[id].push_back(number);
    for (const PartyId id : lines_[number].targets)
      as_target_[id].push_back(number);
  }
}

RuleIndex::PartyIds RuleIndex::intern(const RuleSet& set, const std::vector<Party>& parties) {
  PartyIds out;
  for (Party party : parties) {
    party.implied = false;
    if (!party.host.empty() && set.tag(party.host).empty()) {
      party.host = set.host(party.host).text();
    }
    if (party.kind == Party::Kind::block) prefix_lengths_.insert(party.block.prefix_len());
    const auto [at, added] = ids_.try_emplace(party, static_cast<PartyId>(parties_.size()));
    if (added) parties_.push_back(std::move(party));
    out.push_back(at->second);
  }
  return distinct(std::move(out));
}

void RuleIndex::add_if_known(const Party& party, PartyIds& out) const {
  if (const auto found = ids_.find(party); found != ids_.end()) out.push_back(found->second);
}

RuleIndex::PartyIds RuleIndex::naming(const End& end) const {
  PartyIds out;
  if (!end.host.known()) return out;
  const auto add_on = [&](const std::string& host) {
    if (!host.empty())
      add_if_known({end.is_host ? Party::Kind::host : Party::Kind::containers, "", host}, out);
    for (const std::string& name : end.names)
      add_if_known({Party::Kind::containers, name, host}, out);
  };
  add_on("");
  add_on(end.host.text());
  for (const std::string& tag : end.tags)
    add_on(tag_word(tag));
  return distinct(std::move(out));
}

RuleIndex::PartyIds RuleIndex::matching(const End& end, const std::vector<IpNet>& range) const {
  PartyIds out = naming(end);
  add_if_known({.kind = Party::Kind::anything}, out);
  if (end.on_internet) add_if_known({.kind = Party::Kind::internet}, out);
  for (const unsigned length : prefix_lengths_) {
    const auto net = IpNet::make(end.address, length);
    if (net && block_means(net->subnet(), end.address, range)) {
      add_if_known({.kind = Party::Kind::block, .block = net->subnet()}, out);
    }
  }
  return distinct(std::move(out));
}

const PortSet& RuleIndex::ports_between(PartyId source, PartyId target) const {
  if (cached_bytes_ > kCachedBytesMax) {
    cache_.clear();
    cached_bytes_ = 0;
  }
  const auto [at, added] = cache_.try_emplace(std::uint64_t{source} << 32 | target);
  if (!added) return at->second;
  const LineNumbers* few = &as_source_[source];
  const LineNumbers* many = &as_target_[target];
  if (few->size() > many->size()) std::swap(few, many);
  std::vector<const PortSet*> common;
  for (const std::uint32_t number : *few) {
    if (std::ranges::binary_search(*many, number)) common.push_back(&lines_[number].ports);
  }
  at->second = PortSet::union_of(common);
  cached_bytes_ += kCacheEntryBytes + at->second.ranges().size() * sizeof(Ports);
  return at->second;
}

bool RuleIndex::allows(const Attempt& attempt, const std::vector<IpNet>& range) const {
  if (const auto verdict = verdict_without_lines(attempt, multicast_)) return verdict->allowed;
  const PartyIds targets = matching(attempt.to, range);
  for (const PartyId source : matching(attempt.from, range)) {
    if (as_source_[source].empty()) continue;
    for (const PartyId target : targets) {
      if (ports_between(source, target).contains(attempt.protocol, attempt.port)) return true;
    }
  }
  return false;
}

}  // namespace weft::rules
