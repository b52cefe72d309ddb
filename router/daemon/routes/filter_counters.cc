// SPDX-License-Identifier: Apache-2.0
#include "router/daemon/routes/filter_counters.h"

#include "router/host/linux/forward_rules.h"
#include "router/host/linux/masquerade.h"

namespace weft::daemon {
namespace {

// Longer than the back-off of a client that keeps retrying.
constexpr std::chrono::minutes kDropIsRecent{10};

}  // namespace

FilterCounters::FilterCounters() {
  for (const std::string_view reason : linux_net::kFilterDropReasons)
    totals_.emplace(reason, 0);
}

void FilterCounters::read(TimePoint now, Family family) {
  std::erase_if(dropped_at_, [now](const auto& one) { return now - one.second > kDropIsRecent; });
  const auto seen = seen_.find(family);
  if (seen == seen_.end()) return;
  for (const char* chain : linux_net::kFilterDropChains) {
    for (const linux_net::NftRule& rule : rules_of(family, chain)) {
      const auto total = totals_.find(rule.comment);
      if (total == totals_.end()) continue;
      const std::uint64_t before = std::exchange(seen->second[rule.handle], rule.packets);
      if (rule.packets <= before) continue;
      total->second += rule.packets - before;
      if (rule.comment == linux_net::kFromDocker) dropped_at_[{rule.in, family}] = now;
    }
  }
}

std::set<std::string> FilterCounters::read_docker_bridges() {
  std::set<std::string> out;
  for (const linux_net::NftRule& rule : rules_of(Family::ipv4, linux_net::kDockerDropChain))
    out.insert(rule.in);
  return out;
}

std::set<Ipv4Addr> FilterCounters::read_published_static() {
  std::set<Ipv4Addr> out;
  for (const linux_net::NftRule& rule : rules_of(Family::ipv4, "postrouting"))
    if (const auto address = Ipv4Addr::parse(rule.comment)) out.insert(*address);
  return out;
}

// The table's own check reports it if nftables fails.
std::vector<linux_net::NftRule> FilterCounters::rules_of(Family family, const char* chain) {
  if (!nft_) {
    auto opened = linux_net::Nft::open();
    if (!opened) return {};
    nft_ = std::move(*opened);
  }
  auto rules = nft_->rules(linux_net::nft_family(family), linux_net::kNftTable, chain);
  return rules ? std::move(*rules) : std::vector<linux_net::NftRule>();
}

}  // namespace weft::daemon
