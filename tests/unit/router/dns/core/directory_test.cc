// SPDX-License-Identifier: Apache-2.0
#include "router/dns/core/directory.h"

#include <doctest/doctest.h>

namespace directory_test {

using namespace weft;
using namespace weft::dns;

namespace {

constexpr IpAddr kOne = Ipv4Addr{1}, kTwo = Ipv4Addr{2};

}  // namespace

TEST_CASE("directory: a name has its addresses until the last container that gave one is gone") {
  Directory all;
  all.add("web.x.", kTwo);
  all.add("web.x.", kOne);
  all.add("web.x.", kOne);
  REQUIRE(all.addresses("web.x.") != nullptr);
  CHECK(*all.addresses("web.x.") == Directory::Addresses{{kOne, 2}, {kTwo, 1}});
  all.remove("web.x.", kOne);
  CHECK(*all.addresses("web.x.") == Directory::Addresses{{kOne, 1}, {kTwo, 1}});
  all.remove("web.x.", kOne);
  CHECK(*all.addresses("web.x.") == Directory::Addresses{{kTwo, 1}});
  all.remove("web.x.", kTwo);
  CHECK(all.addresses("web.x.") == nullptr);
  CHECK(all.name_of(kTwo) == nullptr);
}

TEST_CASE("directory: an address has the first of its names") {
  Directory all;
  all.add("web.x.", kOne);
  all.add("api.x.", kOne);
  REQUIRE(all.name_of(kOne) != nullptr);
  CHECK(*all.name_of(kOne) == "api.x.");
  all.remove("api.x.", kOne);
  CHECK(*all.name_of(kOne) == "web.x.");
}

TEST_CASE("directory: a name exists as long as there are names below it") {
  Directory all;
  all.add("a.b.x.", kOne);
  all.add("zb.x.", kOne);
  CHECK(all.has_below("b.x."));
  CHECK(all.has_below("x."));
  CHECK_FALSE(all.has_below("a.b.x."));
  CHECK_FALSE(all.has_below("y."));
  all.remove("a.b.x.", kOne);
  CHECK_FALSE(all.has_below("b.x."));
  CHECK(all.has_below("x."));
}

}  // namespace directory_test
