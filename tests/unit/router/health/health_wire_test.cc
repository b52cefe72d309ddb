// SPDX-License-Identifier: Apache-2.0
#include "router/health/health_wire.h"

#include <doctest/doctest.h>

namespace weft::health {

TEST_CASE("health field: has the documented layout, and later additions are ignored") {
  HostHealth health{.version = "1.0", .containers = 2, .admin = true};
  set_conditions(health, {Condition::problem("route-down"_code, "no", "x")});
  Bytes bytes = write(health);
  CHECK(to_hex(bytes) == "010000000203312e300000000001010a726f7574652d646f776e017800026e6f");
  CHECK(parse_health(ByteView(bytes).first(bytes.size() - 1)) == std::nullopt);
  bytes.resize(100'000);
  CHECK(parse_health(bytes) == health);
}

TEST_CASE(
    "health field: conditions beyond its size are counted, and each problem's code comes first") {
  Conditions all(1000, Condition::advice("api-open"_code, std::string(2000, 'a')));
  all.resize(2000, Condition::problem("route-down"_code, std::string(2000, 'b')));
  all.push_back(Condition::problem("range-full"_code, "full", std::string(2000, 'c')));
  all.push_back(Condition::problem("peer-unreachable"_code, "another host's state"));
  all.back().secondhand = true;
  HostHealth health{.version = std::string(kShortTextMax, 'v')};
  set_conditions(health, all);
  CHECK(codes_of(health.conditions) == std::vector<std::string>{"route-down", "range-full"});
  CHECK(health.conditions.size() + health.omitted_problems == 1001);
  CHECK(health.omitted_advice == 1000);
  CHECK(write(health).size() <= kHealthBytesMax);
  CHECK(parse_health(write(health)) == health);
}

TEST_CASE("health field: another host's text cannot steer a terminal, and its codes are checked") {
  HostHealth hostile{.version = "\x1b[2J",
                     .conditions = {Condition::problem("notice"_code, "a\nb\xc2\x9b", "\x9b")}};
  const HostHealth read = parse_health(write(hostile)).value_or(HostHealth{});
  CHECK(read.version == "?[2J");
  CHECK(read.conditions == Conditions{Condition::problem("notice"_code, "a?b?", "?")});
  hostile.conditions.front().code = "x\"} 1";
  CHECK(parse_health(write(hostile)) == std::nullopt);
}

TEST_CASE("departures field: holds at most its limit, and an invalid one is empty") {
  const std::vector<PeerName> names(kDeparturesMax + 1, PeerName::from_u48(7));
  const Bytes bytes = write_departures(names);
  CHECK(parse_departures(bytes).size() == kDeparturesMax);
  CHECK(parse_departures(ByteView(bytes).first(bytes.size() - 1)).empty());
  CHECK(to_hex(write_departures({names.front()})) == "0001000000000007");
}

}  // namespace weft::health
