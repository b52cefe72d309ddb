// SPDX-License-Identifier: Apache-2.0
// Why a link has failed, for code that acts on it. The text beside it is only for people.
#pragma once

#include <cstdint>

namespace weft::trust {

// trust.sock carries the numbers.
enum class LinkCause : std::uint8_t {
  other = 0,
  unresolved = 1,
  proxy_failed = 2,
  // The dial has failed:
  dial_failed = 3,
  port_closed = 4,
  timed_out = 5,
  no_route = 6,
  // The peer rejects this host:
  wrong_password = 7,
  token_refused = 8,
  revoked = 9,
  not_admitted = 10,  // its name is another host's, or it is not invited
  name_collision = 11,
  token_expired = 12,  // by the peer's clock
  // The peer is this host:
  own_address = 13,
  // The dial has failed, because a firewall has answered it with an ICMP error:
  firewall = 14,
  // A member that has dialed this host lacks its invitation, but another member may have it:
  token_not_spread = 15,
};

constexpr bool is_dial_failure(LinkCause cause) {
  return (cause >= LinkCause::dial_failed && cause <= LinkCause::no_route) ||
         cause == LinkCause::firewall;
}
constexpr bool is_rejection(LinkCause cause) {
  return cause >= LinkCause::wrong_password && cause <= LinkCause::token_expired;
}
constexpr bool is_token_refusal(LinkCause cause) {
  return cause == LinkCause::token_refused || cause == LinkCause::token_expired;
}

}  // namespace weft::trust
