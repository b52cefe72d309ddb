// SPDX-License-Identifier: Apache-2.0
// Rate limits for strangers: accepted connections, and answers to guesses at our secrets. No single
// address can use up a limit, so a flood from one keeps no other out. A /64 of IPv6 counts as one
// address, since whoever has one of them has all.
#pragma once

#include <cstddef>
#include <deque>
#include <optional>
#include <vector>

#include "base/ip_addr.h"
#include "gossip/link_id.h"
#include "gossip/token_bucket.h"

namespace weft::gossip {

// Accepted connections: 20 at once, then one every 50 ms (Weave's numbers).
inline constexpr std::uint32_t kAcceptBurst = 20;
inline constexpr std::chrono::milliseconds kAcceptInterval{50};
// An address with this many connections within a second leaves half of the burst to others.
inline constexpr std::size_t kBusyAccepts = 5;
inline constexpr std::uint32_t kAcceptReserve = kAcceptBurst / 2;

class AcceptLimit {
 public:
  bool take(TimePoint now, const IpAddr& from);

 private:
  struct Accepted {
    TimePoint at;
    IpAddr from;
  };
  TokenBucket bucket_{kAcceptBurst, kAcceptInterval};
  std::deque<Accepted> recent_;  // of the last second, oldest first
};

// Limits of answers within a second that no right proof has followed (docs/wire/link.md): in all,
// and to peers at one address. A peer can test three secrets with each answer, so three times this
// is the rate of guesses.
inline constexpr std::size_t kUnprovedMax = 10;
inline constexpr std::size_t kUnprovedFromOneMax = kUnprovedMax / 2;

class GuessLimit {
 public:
  bool allows(TimePoint now, const IpAddr& from);
  void on_answer(TimePoint now, LinkId link, const IpAddr& from);
  // Returns true if an answer to the link still counted: there is room for another one.
  bool on_proof(LinkId link);
  // When it is worth asking again.
  std::optional<TimePoint> next() const;

 private:
  struct Unproved {
    TimePoint at;
    LinkId link;
    IpAddr from;
  };
  std::deque<Unproved> unproved_;  // oldest first
};

// Inbound connections whose peer is not admitted yet.
inline constexpr std::size_t kUnfinishedLinksMax = 256;

struct UnfinishedLink {
  LinkId link;
  IpAddr from;
};
// The oldest connection of the address that has the most. `links` is not empty, and oldest first.
LinkId link_to_evict(const std::vector<UnfinishedLink>& links);

}  // namespace weft::gossip
