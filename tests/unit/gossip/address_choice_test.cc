// SPDX-License-Identifier: Apache-2.0
#include "gossip/address_choice.h"

#include <tuple>

#include <doctest/doctest.h>

namespace address_choice_test {

using namespace weft;
using namespace weft::gossip;

namespace {

Endpoint at(const char* text) {
  return {IpAddr::parse(text).value_or(IpAddr()), 6783};
}

using Dials = std::vector<Endpoint>;

Dials dials(const LinkPath& current) {
  return choose_address({.current = current,
                         .private_addresses = {{at("10.0.0.2"), at("192.0.2.2").ip}},
                         .public_addresses = {at("192.0.2.2")},
                         .targets = {at("192.0.2.2"), at("2001:db8::2")}})
      .dial;
}

Keep keep(const LinkPath& current, const PeerPaths::Newcomer& newcomer) {
  return choose_address({.current = current, .newcomer = newcomer}).keep;
}

}  // namespace

TEST_CASE("address choice: a working link moves only from the public address into the LAN") {
  CHECK(dials({.remote = at("192.0.2.2").ip}) == Dials{at("10.0.0.2")});
  CHECK(dials({.remote = at("10.0.0.2").ip, .near = true}).empty());
  CHECK(dials({.remote = at("10.8.0.2").ip}).empty());
}

TEST_CASE("address choice: silence alone dials nothing, since the peer may only be paused") {
  CHECK(dials({.remote = at("10.0.0.2").ip, .near = true, .silent = true}).empty());
}

TEST_CASE("address choice: beside a cut link, every other address is dialed once") {
  CHECK(dials({.remote = at("10.0.0.2").ip, .near = true, .silent = true, .cut = true}) ==
        Dials{at("192.0.2.2"), at("2001:db8::2")});
  CHECK(dials({.remote = at("2001:db8::2").ip, .silent = true, .cut = true}) ==
        Dials{at("10.0.0.2"), at("192.0.2.2")});
}

TEST_CASE("address choice: a private link without UDP returns to the public address") {
  CHECK(dials({.remote = at("10.0.0.2").ip, .near = true, .lacks_udp = true}) ==
        Dials{at("192.0.2.2")});
}

TEST_CASE("address choice: a link is given up only if it is both cut and rerouted") {
  for (const bool cut : {false, true}) {
    for (const bool rerouted : {false, true}) {
      const LinkPath current{.remote = {}, .silent = true, .cut = cut, .rerouted = rerouted};
      CHECK(choose_address({.current = current}).keep ==
            (cut && rerouted ? Keep::neither : Keep::current));
    }
  }
}

TEST_CASE("address choice: a link that names the current one wins, and no other number does") {
  const LinkPath current{.remote = at("10.0.0.2").ip, .conn_uid = 1, .near = true};
  const LinkPath other{.remote = at("192.0.2.2").ip, .conn_uid = 2};
  CHECK(keep(current, {.path = other, .replaces = 1}) == Keep::newcomer);
  CHECK(keep(current, {.path = other, .replaces = 3}) == Keep::current);
  CHECK(keep({.remote = {}, .conn_uid = 0}, {.path = other}) == Keep::current);
}

TEST_CASE("address choice: otherwise the tie-break is that of 0.4.0, and of Weave outside a LAN") {
  for (unsigned bits = 0; bits < 32; ++bits) {
    CAPTURE(bits);
    const auto bit = [bits](unsigned n) {
      return ((bits >> n) & 1U) != 0;
    };
    const LinkPath one{
        .remote = {}, .conn_uid = bit(0) ? 1U : 3U, .near = bit(1), .lacks_udp = bit(2)};
    const LinkPath two{.remote = {}, .conn_uid = 2, .near = bit(3), .lacks_udp = bit(4)};
    const bool two_wins = std::tuple(two.lacks_udp, !two.near, two.conn_uid) <
                          std::tuple(one.lacks_udp, !one.near, one.conn_uid);
    CHECK(keep(one, {.path = two}) == (two_wins ? Keep::newcomer : Keep::current));
    // The other end may see them in the other order.
    CHECK(keep(two, {.path = one}) == (two_wins ? Keep::current : Keep::newcomer));
  }
  const LinkPath same{.remote = {}, .conn_uid = 7};
  CHECK(keep(same, {.path = same}) == Keep::neither);
}

TEST_CASE("address choice: another run at another address is a second host, whatever it names") {
  LinkPath current{.remote = at("10.0.0.2").ip, .conn_uid = 1, .run = {1}};
  const LinkPath other{.remote = at("192.0.2.2").ip, .conn_uid = 2, .run = {2}};
  CHECK(keep(current, {.path = other, .replaces = 1}) == Keep::current_of_two_hosts);
  CHECK(keep(current, {.path = other, .same_host = true}) == Keep::newcomer);
  current.silent = true;
  CHECK(keep(current, {.path = other}) == Keep::newcomer);
}

}  // namespace address_choice_test
