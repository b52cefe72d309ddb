// SPDX-License-Identifier: Apache-2.0
// What hosts announce of the ring by BGP: routers must find every address, by few prefixes.
#include "ipam-crdt/ring_prefixes.h"

#include <algorithm>
#include <map>

#include <doctest/doctest.h>

#include "base/rng.h"

using namespace weft;
using namespace weft::ipam;

namespace {

constexpr IpRange kPods{{0x0a200000}, {0x0a300000}};  // 10.32.0.0/12

PeerName host(std::uint64_t number) {
  return PeerName::from_u48(number);
}

std::vector<std::string> texts(const RingData& ring, std::uint64_t number) {
  std::vector<std::string> out;
  for (const Cidr prefix : prefixes_to(ring, host(number)))
    out.push_back(prefix.text());
  return out;
}

// A router's table: the announcements of all hosts.
class Router {
 public:
  Router(const RingData& ring, std::uint64_t hosts) {
    for (std::uint64_t number = 1; number <= hosts; ++number) {
      const std::vector<Cidr> prefixes = prefixes_to(ring, host(number));
      most_ = std::max(most_, prefixes.size());
      for (const Cidr prefix : prefixes)
        twice_ = !table_.emplace(prefix, host(number)).second || twice_;
    }
  }
  // By longest match; unknown: there is no route.
  PeerName next_hop(Ipv4Addr to) const {
    for (unsigned length = 33; length-- > 0;) {
      const auto route = table_.find(*Cidr::make(Cidr::make(to, length)->first(), length));
      if (route != table_.end()) return route->second;
    }
    return {};
  }
  bool any_twice() const { return twice_; }
  std::size_t size() const { return table_.size(); }
  std::size_t most_of_one_host() const { return most_; }

 private:
  std::map<Cidr, PeerName> table_;
  std::size_t most_ = 0;
  bool twice_ = false;
};

// Some addresses, as a CIDR or as Weave also takes them; entries anywhere in them.
RingData any_ring(Rng& rng, std::uint64_t hosts) {
  const Ipv4Addr start{0x0a200000 + static_cast<std::uint32_t>(rng.below(2) * rng.below(300))};
  const auto size = static_cast<std::uint32_t>(rng.below(2) == 0 ? 512 : 1 + rng.below(700));
  RingData ring{.universe = {start, start + size}, .holder = host(1), .entries = {}, .seeds = {}};
  for (std::uint32_t at = 0; at < size; ++at) {
    // Often neighbours of one another, as single addresses that were claimed.
    const std::uint64_t chance = ring.entries.empty() ? 9 : 60;
    if (rng.below(chance) != 0 && at + 1 < size) continue;
    ring.entries.push_back({.token = start + at, .peer = host(1 + rng.below(hosts))});
    if (rng.below(3) == 0 && at + 1 < size) {
      ring.entries.push_back({.token = start + ++at, .peer = host(1 + rng.below(hosts))});
    }
  }
  return ring;
}

}  // namespace

TEST_CASE("ring prefixes: any ring: the longest match of all hosts' lists is the ring's owner") {
  SeededRng rng(7);
  for (int round = 0; round < 400; ++round) {
    CAPTURE(round);
    const std::uint64_t hosts = 1 + rng.below(6);
    const RingData data = any_ring(rng, hosts);
    const Ring ring = Ring::restore(data, host(1)).value();
    const Router router(data, hosts);
    CHECK_FALSE(router.any_twice());
    const IpRange all = data.universe;
    std::size_t lost = 0;
    for (Ipv4Addr at = all.start; at < all.end; at = at + 1)
      lost += router.next_hop(at) == ring.owner(at) ? 0 : 1;
    CHECK(lost == 0);
    CHECK(router.next_hop({all.start.value - 1}) == PeerName());
    CHECK(router.next_hop(all.end) == PeerName());
  }
}

TEST_CASE("ring prefixes: a claimed address adds one prefix, and its former owner keeps his own") {
  RingData ring{.universe = kPods,
                .holder = host(1),
                .entries = {{.token = {0x0a200000}, .peer = host(3)},
                            {.token = {0x0a240000}, .peer = host(2)},
                            {.token = {0x0a280000}, .peer = host(1)}},
                .seeds = {}};
  CHECK(texts(ring, 1) == std::vector<std::string>{"10.40.0.0/13"});
  CHECK(texts(ring, 2) == std::vector<std::string>{"10.36.0.0/14"});
  CHECK(texts(ring, 3) == std::vector<std::string>{"10.32.0.0/14"});
  ring.entries.insert(ring.entries.begin() + 2, {{.token = {0x0a240707}, .peer = host(1)},
                                                 {.token = {0x0a240708}, .peer = host(2)}});
  CHECK(texts(ring, 1) == std::vector<std::string>{"10.36.7.7/32", "10.40.0.0/13"});
  CHECK(texts(ring, 2) == std::vector<std::string>{"10.36.0.0/14"});
}

TEST_CASE("ring prefixes: who has three quarters of a block announces the same with a bit more") {
  RingData ring{.universe = kPods,
                .holder = host(1),
                .entries = {{.token = {0x0a200000}, .peer = host(1)},
                            {.token = {0x0a260000}, .peer = host(2)},
                            {.token = {0x0a280000}, .peer = host(3)}},
                .seeds = {}};
  CHECK(texts(ring, 1) == std::vector<std::string>{"10.32.0.0/14", "10.36.0.0/15"});
  ring.entries.insert(ring.entries.begin() + 2, {{.token = {0x0a260707}, .peer = host(1)},
                                                 {.token = {0x0a260708}, .peer = host(2)}});
  CHECK(texts(ring, 1) == std::vector<std::string>{"10.32.0.0/14", "10.36.0.0/15", "10.38.7.7/32"});
}

TEST_CASE("ring prefixes: one host has all, and nobody has anything before there is a ring") {
  RingData ring{.universe = kPods, .holder = host(1), .entries = {}, .seeds = {}};
  CHECK(prefixes_to(ring, host(1)).empty());
  ring.entries = {{.token = {0x0a250000}, .peer = host(1)}};
  CHECK(texts(ring, 1) == std::vector<std::string>{"10.32.0.0/13", "10.40.0.0/13"});
  CHECK(prefixes_to(ring, host(2)).empty());
}

TEST_CASE("ring prefixes: 100 hosts and 50 addresses claimed elsewhere need 200 prefixes") {
  std::vector<PeerName> hosts;
  for (std::uint64_t number = 1; number <= 100; ++number)
    hosts.push_back(host(number));
  Ring ring(kPods, host(1));
  ring.claim_for_peers(hosts);
  SeededRng rng(3);
  for (int claim = 0; claim < 50; ++claim) {
    const Ipv4Addr at = kPods.start + static_cast<std::uint32_t>(rng.below(kPods.size()));
    Ring owners = Ring::restore(ring.data(), *ring.owner(at)).value();
    owners.grant({at, at + 1}, host(1 + rng.below(100)));
    ring = owners;
  }
  const Router router(ring.data(), 100);
  CHECK(router.size() <= 200);
  CHECK(router.most_of_one_host() <= 5);
}
