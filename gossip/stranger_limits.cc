// SPDX-License-Identifier: Apache-2.0
#include "gossip/stranger_limits.h"

#include <algorithm>

namespace weft::gossip {
namespace {

constexpr std::chrono::seconds kCountedFor{1};
constexpr unsigned kSubnetOfOne = 64;  // prefix length, of IPv6

template <class Events>
void forget_old(TimePoint now, Events& events) {
  while (!events.empty() && now - events.front().at >= kCountedFor)
    events.pop_front();
}

template <class Events>
std::size_t count_from(const Events& events, const IpAddr& from) {
  const IpNet same = from.is_ipv4() ? IpNet::single(from) : *IpNet::make(from, kSubnetOfOne);
  return static_cast<std::size_t>(
      std::ranges::count_if(events, [&](const auto& event) { return same.contains(event.from); }));
}

}  // namespace

bool AcceptLimit::take(TimePoint now, const IpAddr& from) {
  forget_old(now, recent_);
  const bool busy = count_from(recent_, from) >= kBusyAccepts;
  if (!bucket_.take(now, busy ? kAcceptReserve : 0)) return false;
  recent_.push_back({.at = now, .from = from});
  return true;
}

bool GuessLimit::allows(TimePoint now, const IpAddr& from) {
  forget_old(now, unproved_);
  return unproved_.size() < kUnprovedMax && count_from(unproved_, from) < kUnprovedFromOneMax;
}

void GuessLimit::on_answer(TimePoint now, LinkId link, const IpAddr& from) {
  unproved_.push_back({.at = now, .link = link, .from = from});
}

bool GuessLimit::on_proof(LinkId link) {
  return std::erase_if(unproved_, [&](const Unproved& one) { return one.link == link; }) != 0;
}

std::optional<TimePoint> GuessLimit::next() const {
  if (unproved_.empty()) return std::nullopt;
  return unproved_.front().at + kCountedFor;
}

LinkId link_to_evict(const std::vector<UnfinishedLink>& links) {
  std::vector<std::size_t> counts;
  counts.reserve(links.size());
  for (const UnfinishedLink& one : links)
    counts.push_back(count_from(links, one.from));
  return links[static_cast<std::size_t>(std::ranges::max_element(counts) - counts.begin())].link;
}

}  // namespace weft::gossip
