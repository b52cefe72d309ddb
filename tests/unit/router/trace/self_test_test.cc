// SPDX-License-Identifier: Apache-2.0
#include "router/trace/core/self_test.h"

#include <doctest/doctest.h>

namespace weft::trace::self_test_test {

using Codes = std::vector<std::string>;

TEST_CASE("self-test: the fifth failure in a row is traced and reported, and one success ends it") {
  SelfTestSchedule schedule(1);
  std::set<std::uint64_t> seeds;
  int traces = 0;
  for (int failures = 0; failures < 30; ++failures) {
    CHECK(codes_of(schedule.conditions()) ==
          Codes{failures < 5 ? "self-test-pending" : "path-broken"});
    seeds.insert(schedule.seed());
    traces += schedule.traces() ? 1 : 0;
    schedule.on_round(SelfTestFailure{"dns", schedule.traces() ? "why" : ""});
  }
  CHECK(schedule.conditions().at(0).text == "why");
  CHECK((traces == 2 && seeds.size() == 30));
  const std::uint64_t working = schedule.seed();
  CHECK(schedule.on_round(SelfTestPassed{}) == SelfTestSchedule::kInterval);
  CHECK((schedule.conditions().empty() && schedule.seed() == working));
}

TEST_CASE("self-test: it uses no local address, and tests only ARP if all are local") {
  SelfTestSetup setup{.subnets = {*IpNet::parse("10.32.0.0/29")},
                      .in_use = {*IpNet::parse("10.32.0.4/30"), *IpNet::parse("10.32.0.2/32")}};
  const Device bridge{.mtu = 1410, .addresses = {*IpAddr::parse("10.32.0.1")}};
  SeededRng rng(1);
  const std::vector<SelfCheck> checks = plan_self_checks(setup, bridge, rng);
  REQUIRE(checks.size() == 4);
  CHECK(checks.back().probe.target.text() == "10.32.0.3");
  CHECK(checks.back().request.source.ip.text() == "10.32.0.3");
  setup.in_use = setup.subnets;
  CHECK(plan_self_checks(setup, bridge, rng).size() == 2);
}

TEST_CASE("self-test: a busy daemon and Weft's own fence are not reported as a broken path") {
  const SelfCheck check{.probe = {.kind = ProbeKind::neighbor, .target = Ipv4Addr{1}}};
  const Surroundings around{.devices = {{.index = 2, .role = Device::Role::overlay, .master = 1}},
                            .bridge = 1};
  CHECK(std::holds_alternative<SelfTestInconclusive>(
      explain_self_check(check, {.frames = {{.device = 2, .outgoing = true}}}, around)));
  Sightings seen{.hooks = {{.kind = HookSeen::Kind::drop, .rule = {"bridge", "site", "c"}}}};
  CHECK(std::holds_alternative<SelfTestFailure>(explain_self_check(check, seen, around)));
  seen.hooks[0].rule.table = "weft_fence";
  CHECK(std::holds_alternative<SelfTestPassed>(explain_self_check(check, seen, around)));
}

TEST_CASE("self-test: rounds without a result end in advice, and never in a broken path") {
  SelfTestSchedule schedule(1);
  const SelfTestInconclusive unknown{"no port"};
  std::vector<SelfTestResult> before;
  SUBCASE("it cannot run") {
    before.assign(4, unknown);
  }
  SUBCASE("the trace explains nothing") {
    before.assign(4, SelfTestFailure{});
  }
  SUBCASE("errors and losses alternate") {
    for (int i = 0; i < 4; ++i)
      before.insert(before.end(), {unknown, SelfTestFailure{}});
  }
  for (const SelfTestResult& result : before) {
    CHECK(schedule.on_round(result) == SelfTestSchedule::kRetry);
    CHECK(codes_of(schedule.conditions()) == Codes{"self-test-pending"});
  }
  schedule.on_round(unknown);
  CHECK(codes_of(schedule.conditions()) == Codes{"self-test-inconclusive"});
  CHECK(texts_of(schedule.conditions(), Severity::advice).at(0).find("no port") !=
        std::string::npos);
  schedule.on_round(SelfTestPassed{});
  schedule.on_round(unknown);
  CHECK(schedule.conditions().empty());
}

}  // namespace weft::trace::self_test_test
