// SPDX-License-Identifier: Apache-2.0
#include "gossip/refused_hosts.h"

#include <algorithm>

namespace weft::gossip {
namespace {

// How many refused hosts are remembered, and for how long.
constexpr std::size_t kRefusedHostsMax = 64;
constexpr std::chrono::minutes kRefusedHostFor{30};
// Calls back, to all hosts together.
constexpr std::uint32_t kCallsBurst = 8;
constexpr std::chrono::seconds kCallInterval{5};

}  // namespace

RefusedHosts::RefusedHosts(const trust::Members& members)
    : members_(members), calls_(kCallsBurst, kCallInterval) {}

// Only a host that was refused before has them tried on it, a few in each of our dials: a
// connection that opens costs nothing more. They are tried on when one was found: the peer sees
// how many there are.
std::vector<crypto::Password> RefusedHosts::to_try(const std::optional<crypto::HostKey>& peer,
                                                   std::size_t room) const {
  const auto& all = members_.retired();
  if (!peer) return all;
  std::vector<crypto::Password> some;
  const auto host = hosts_.find(*peer);
  if (host == hosts_.end()) return some;
  for (std::size_t i = 0; i < std::min(room, all.size()); ++i)
    some.push_back(all[(host->second.tried + i) % all.size()]);
  return some;
}

RefusedSecret RefusedHosts::on_refused(TimePoint now, const Unproved& peer) {
  Host host{.at = now, .tried = peer.tried, .earlier = peer.earlier};
  if (peer.peer) {
    std::erase_if(hosts_, [&](const auto& one) { return now - one.second.at > kRefusedHostFor; });
    const auto known = hosts_.find(*peer.peer);
    if (known != hosts_.end()) {
      // Its own dials do not keep what we found alive: it may have been given another password.
      if (peer.tried == 0) host.at = known->second.at;
      host.tried += known->second.tried;
      host.earlier = host.earlier || known->second.earlier;
    }
    if (known != hosts_.end() || hosts_.size() < kRefusedHostsMax) {
      hosts_.insert_or_assign(*peer.peer, host);
    }
  }
  if (host.earlier) return RefusedSecret::earlier;
  // Without a document we may be the ones that are late.
  const bool all_tried = host.tried >= members_.retired().size() && members_.remembers_all();
  return all_tried && members_.has_signed_document() ? RefusedSecret::foreign
                                                     : RefusedSecret::unsure;
}

// Until all were tried, whatever was found: else the calls' end would tell the peer.
bool RefusedHosts::calls_back(TimePoint now, const crypto::HostKey& peer) {
  const auto host = hosts_.find(peer);
  return host != hosts_.end() && host->second.tried < members_.retired().size() && calls_.take(now);
}

}  // namespace weft::gossip
