// SPDX-License-Identifier: Apache-2.0
// Requests to the address allocator and their replies, as values, for clients and operators. Each
// request has exactly one reply, now or later, unless its caller cancels it.
#pragma once

#include <compare>
#include <cstdint>
#include <optional>
#include <string>
#include <variant>

#include "base/ip.h"

namespace weft::ipam {

struct RequestId {
  std::uint64_t value = 0;
  friend constexpr auto operator<=>(RequestId, RequestId) = default;
};

// Requests the lowest free address of the subnet, or the one that the owner has there already.
// Replies: Allocated; Refused if no peer has a free one.
struct Allocate {
  std::string owner;
  Cidr subnet;
};
// Requests this very address, also if its range is another peer's. Replies: Done, Refused.
struct Claim {
  std::string owner;
  Cidr address;
  // Reply Done at once if there is no peer to ask for it; the claim then continues without its
  // client.
  bool no_error_on_unknown = false;
  // An interface of this host has the address already. If another peer refuses it, it is recorded
  // all the same, so that the status shows the duplicate.
  bool in_use = false;
  // New containers would route through the address, so allocations wait for its owner's answer.
  bool is_gateway = false;
};
// Releases one address of the owner, or all, and cancels its pending requests. Replies: Done,
// Refused.
struct Release {
  std::string owner;
  std::optional<Ipv4Addr> address{};
};
// Done as soon as there is a ring (`weave prime`).
struct AwaitRing {};
// Asks peers for space until we have a free CIDR block of that many addresses in the default
// subnet. It reserves nothing. Replies: Done, Refused.
struct AwaitBlock {
  std::uint64_t size = 0;
};
// Takes over the ranges of a dead peer, given by name or nickname (`weave rmpeer`). Replies:
// TakenOver; Refused if it is alive and this is not forced, or if several hosts have the nickname.
struct TakeOver {
  std::string peer;
  bool force = false;
};
// Gives all our ranges to another peer, and cancels pending and later requests (`weave reset`).
// Replies: Done; Refused if others own ranges, too, but no peer would hear of it.
struct GiveAllAway {};

using Request =
    std::variant<Allocate, Claim, Release, AwaitRing, AwaitBlock, TakeOver, GiveAllAway>;

namespace effect {
struct Allocated {
  Cidr address;
};
struct Done {};
struct TakenOver {
  std::uint64_t addresses = 0;
};
struct Cancelled {};
struct Refused {
  std::string reason;      // Weave's text if it has one
  bool ambiguous = false;  // the request's nickname is that of several hosts
  bool unstored = false;   // what it changes cannot be stored now, so no peer may be told
};
}  // namespace effect
using Outcome = std::variant<effect::Allocated, effect::Done, effect::TakenOver, effect::Cancelled,
                             effect::Refused>;

}  // namespace weft::ipam
