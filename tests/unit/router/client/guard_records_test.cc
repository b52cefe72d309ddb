// SPDX-License-Identifier: Apache-2.0
#include "router/client/guard_records.h"

#include <doctest/doctest.h>

using namespace weft;
using namespace weft::attachments;

TEST_CASE("guard records: a record as the CNI plugin writes it, with rules and without") {
  const auto record = parse_guard_record(
      R"({"containerID":"c1","ifname":"eth0","network":"weave","ident":"c1","guestLink":"eth0",)"
      R"("hostLink":"vethwepl1","guard":{"hostLink":"vethwepl1","mac":"0e:00:00:00:00:01",)"
      R"("addresses":["10.32.0.5","10.32.0.6"]}})");
  REQUIRE(record);
  CHECK(record->container == "c1");
  REQUIRE(record->guard);
  CHECK(record->guard->mac.text() == "0e:00:00:00:00:01");
  CHECK(record->guard->addresses.size() == 2);
  const auto free = parse_guard_record(R"({"containerID":"c1","hostLink":"vethwepl1"})");
  REQUIRE(free);
  CHECK_FALSE(free->guard);
}

TEST_CASE(
    "guard records: what is damaged counts as no record, never as a container without rules") {
  for (const char* text : {
           "",
           "{",
           "[]",
           R"({"containerID":"c1"})",
           R"({"hostLink":"v"})",
           R"({"containerID":"c1","hostLink":"v","guard":null})",
           R"({"containerID":"c1","hostLink":"v","guard":{"hostLink":"v","mac":"x"}})",
           R"({"containerID":"c1","hostLink":"v","guard":{"hostLink":"w",)"
           R"("mac":"0e:00:00:00:00:01","addresses":[]}})",
           R"({"containerID":"c1","hostLink":"v","guard":{"hostLink":"v",)"
           R"("mac":"0e:00:00:00:00:01","addresses":["10.32.0.5","x"]}})",
       }) {
    CAPTURE(text);
    CHECK_FALSE(parse_guard_record(text));
  }
}

TEST_CASE("guard records: a container may use its addresses on all of its interfaces") {
  const auto record = [](const char* container, const char* name, std::uint32_t address) {
    return GuardRecord{.container = container,
                       .host_name = name,
                       .guard = linux_net::PodGuard{
                           .host_name = name, .mac = {1}, .addresses = {Ipv4Addr{address}}}};
  };
  const auto guards = effective_guards({record("c1", "a", 6),
                                        record("c2", "b", 7),
                                        record("c1", "c", 5),
                                        {.container = "c1", .host_name = "d", .guard = {}}});
  CHECK(guards[0].guard->addresses == std::vector<IpAddr>{Ipv4Addr{5}, Ipv4Addr{6}});
  CHECK(guards[1].guard->addresses == std::vector<IpAddr>{Ipv4Addr{7}});
  CHECK(guards[2].guard->addresses == std::vector<IpAddr>{Ipv4Addr{5}, Ipv4Addr{6}});
  CHECK_FALSE(guards[3].guard);
}
