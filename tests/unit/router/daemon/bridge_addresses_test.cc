// SPDX-License-Identifier: Apache-2.0
#include "router/daemon/edges/bridge_addresses.h"

#include <doctest/doctest.h>

namespace bridge_addresses_test {

using namespace weft;
using namespace weft::daemon;

namespace {

const Cidr kGateway = *Cidr::parse("10.32.0.1/12");
const Cidr kVirtual = *Cidr::parse("10.32.0.100/32");

std::vector<Cidr> ours(const BridgeAddresses& sorted) {
  std::vector<Cidr> out;
  for (const Exposed& e : sorted.exposed)
    out.push_back(e.address);
  return out;
}

}  // namespace

TEST_CASE("bridge addresses: what was not exposed is left to the program that gave it") {
  StoredState stored;
  stored.exposed = {{.address = kGateway, .skip_nat = true}};
  // As an earlier version has claimed it.
  stored.allocator.owned["weave:expose"] = {kGateway, kVirtual};
  for (const bool made_by_us : {true, false}) {
    const auto sorted = sort_addresses({kVirtual, kGateway}, stored, made_by_us);
    CHECK(sorted.exposed == stored.exposed);
    CHECK(sorted.foreign == std::vector{kVirtual});
  }
}

TEST_CASE("bridge addresses: an exposed one that the bridge has lost is ours all the same") {
  StoredState stored;
  stored.exposed = {{.address = kGateway}};
  CHECK(ours(sort_addresses({}, stored, true)) == std::vector{kGateway});
}

TEST_CASE("bridge addresses: what Weave has exposed is known by its holder") {
  StoredState stored;
  SUBCASE("before our first run") {
    stored.allocator.owned["weave:expose"] = {kGateway};
  }
  SUBCASE("since our last run") {
    stored.given_by_weave["weave:expose"] = {kGateway};
  }
  const auto sorted = sort_addresses({kGateway, kVirtual}, stored, false);
  CHECK(ours(sorted) == std::vector{kGateway});
  CHECK(sorted.foreign == std::vector{kVirtual});
}

TEST_CASE("bridge addresses: where nothing is known all count as exposed") {
  StoredState stored;
  const std::vector<Cidr> both{kGateway, kVirtual};
  CHECK(ours(sort_addresses(both, stored, true)) == both);
  stored.allocator.ring = Bytes(1);
  CHECK(ours(sort_addresses(both, stored, false)) == both);
  // Our own state says that nothing was exposed.
  CHECK(sort_addresses(both, stored, true).foreign == both);
}

}  // namespace bridge_addresses_test
