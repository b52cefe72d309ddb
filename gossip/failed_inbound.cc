// SPDX-License-Identifier: Apache-2.0
#include "gossip/failed_inbound.h"

#include <algorithm>
#include <string>
#include <utility>

namespace weft::gossip {
namespace {

// How many are remembered, and for how long.
constexpr std::size_t kFailedInboundMax = 16;
constexpr std::chrono::minutes kFailedInboundFor{5};
// Longer than the longest back-off of a dialer, which is nine minutes.
constexpr std::chrono::minutes kRepeatedWithin{10};

// Texts may name the address that a host came from, whose port is a new one each time.
bool same_refusal(const LinkStatus& a, const LinkStatus& b) {
  if (a.address.ip != b.address.ip) return false;
  const auto cause = [](const LinkStatus& refused) {
    std::string text = refused.error;
    const std::string from = refused.address.text();
    const std::size_t at = text.find(from);
    return at == text.npos ? text : text.replace(at, from.size(), refused.address.ip.text());
  };
  return cause(a) == cause(b);
}

}  // namespace

void FailedInbound::add(TimePoint now, LinkStatus status) {
  status.first_attempt = std::ranges::none_of(failed_, [&](const Failed& old) {
    return old.status.address.ip == status.address.ip && now - old.at < kRepeatedWithin;
  });
  // Among so many, an earlier attempt may have been pushed out.
  if (failed_.size() == kFailedInboundMax && now - failed_.front().at < kRepeatedWithin)
    status.first_attempt = false;
  std::erase_if(failed_, [&](const Failed& old) { return same_refusal(old.status, status); });
  failed_.push_back({now, std::move(status)});
  if (failed_.size() > kFailedInboundMax) failed_.pop_front();
}

void FailedInbound::forget(const IpAddr& from, PeerName peer, std::string_view nickname) {
  // Several hosts may come from one address, behind NAT: one that got in says nothing of another.
  std::erase_if(failed_, [&](const Failed& failed) {
    const LinkStatus& refused = failed.status;
    return refused.peer == peer ||
           (refused.address.ip == from && (!refused.peer.known() || refused.nickname == nickname));
  });
}

void FailedInbound::on_found(const IpAddr& from, RefusedSecret secret) {
  for (auto& [at, refused] : failed_) {
    if (refused.address.ip == from && refused.refused_secret == RefusedSecret::unsure) {
      refused.refused_secret = secret;
    }
  }
}

void FailedInbound::report(TimePoint now, std::vector<LinkStatus>& links) const {
  for (const auto& failed : failed_) {
    if (now - failed.at < kFailedInboundFor) links.push_back(failed.status);
  }
}

}  // namespace weft::gossip
