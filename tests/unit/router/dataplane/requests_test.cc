// SPDX-License-Identifier: Apache-2.0
// ARP and neighbor discovery across whole hosts, with packet workers and without.
#include <doctest/doctest.h>

#include "tests/unit/router/dataplane/address_frames.h"
#include "tests/unit/router/dataplane/swift_line.h"

using namespace weft;
using namespace weft::test;

namespace {

// Four hosts in a line. Host 0 asks; in address_frames.h it is number 1.
struct Resolving : Line {
  explicit Resolving(bool workers) : Line(std::vector<bool>(4, workers)) {
    world.introduce_all();
    for (std::size_t i = 0; i < world.size(); ++i) {
      world.host(i).plane.on_address_owners(shares_of(4));
      world.settle(i);
    }
  }
  static IpAddr own(const IpAddr& like) { return like.is_ipv4() ? ipv4_on(1) : ipv6_on(1); }
  Hosts ask(const IpAddr& target) {
    world.capture(0, who_has(target, own(target), mac(1)));
    return reached(30ms);
  }
  Hosts answer(std::size_t from, const IpAddr& address) {
    world.capture(from, is_at(address, mac(from + 1), own(address), mac(1)), 1);
    return reached(30ms);
  }
  // The hosts whose bridges get a frame in this time.
  Hosts reached(Duration time) {
    world.run_for(time);
    Hosts hosts;
    for (std::size_t i = 0; i < world.size(); ++i)
      hosts.insert(hosts.end(), std::exchange(world.host(i).injected, {}).size(), i);
    return hosts;
  }
};

}  // namespace

TEST_CASE("address requests: swift: only the owner gets one, whether it is a neighbor or not") {
  Resolving line(true);
  for (const std::uint32_t owner : {1U, 2U, 3U}) {
    for (const IpAddr& target : {ipv4_on(owner + 1), ipv6_on(owner + 1)}) {
      CAPTURE(target.text());
      CHECK(line.ask(target) == Line::Hosts{owner});
      CHECK(line.answer(owner, target) == Line::Hosts{0});
      CHECK(line.reached(2s).empty());
    }
  }
}

TEST_CASE("address requests: sleeve: the owner gets one, and so does its subtree") {
  Resolving line(false);
  CHECK(line.ask(ipv4_on(3)) == Line::Hosts{2, 3});
  CHECK(line.answer(2, ipv4_on(3)) == Line::Hosts{0});
  CHECK(line.reached(2s).empty());
}

TEST_CASE("address requests: an address outside its host's share is found after 100 ms") {
  for (const bool workers : {true, false}) {
    for (const std::uint32_t share : {1U, 4U}) {
      CAPTURE(workers);
      CAPTURE(share);
      Resolving line(workers);
      CHECK(line.ask(ipv4_on(share, 9)) == (share == 1 ? Line::Hosts{} : Line::Hosts{3}));
      CHECK(line.reached(80ms) == Line::Hosts{1, 2, 3});
      CHECK(line.answer(2, ipv4_on(share, 9)) == Line::Hosts{0});
      CHECK(line.world.host(0).plane.counters().fallback_requests == 1);
    }
  }
}

TEST_CASE("address requests: one for a container on the same host goes nowhere, until repeated") {
  for (const bool workers : {true, false}) {
    Resolving line(workers);
    line.world.host(0).plane.find_local_addresses_by([](Ipv4Addr) { return true; });
    CHECK(line.ask(ipv4_on(1, 2)).empty());
    CHECK(line.reached(1s).empty());
    CHECK(line.ask(ipv4_on(1, 2)) == Line::Hosts{1, 2, 3});
  }
}
