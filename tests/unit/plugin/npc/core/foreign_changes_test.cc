// SPDX-License-Identifier: Apache-2.0
// Tables that others have flushed, edited or restored: what counts is their content, and closed
// pods are closed by the first transaction.
#include <algorithm>

#include <doctest/doctest.h>

#include "tests/unit/plugin/npc/core/letters.h"

namespace foreign_changes_test {

using namespace weft;
using namespace weft::npc;
using namespace weft::npc::test;
using namespace std::chrono_literals;

namespace {

const std::string kOnlyB = ingress(pod_is("a"), "[" + from(pods(pod_is("b"))) + "]");

// Node 1, where x/a lives, and what others do to its kernel.
struct Repaired {
  Letters w;
  World::Host& host = w.world.host(0);

  bool open(const char* source, const char* target = "x/a") const {
    return host.kernel
        .pass("ingress",
              {.from = w.world.address_of(source), .to = w.world.address_of(target), .port = 80})
        .accepted;
  }
  void others(const std::string& commands) {
    const std::string problem = host.kernel.apply(RunNft{commands});
    REQUIRE_MESSAGE(problem.empty(), problem);
  }
  // Lists the tables once, and gives the steps that follow. Fails unless they come at once.
  std::vector<Step> steps_now() {
    for (int i = 0; i < 3; ++i) {
      const auto due = host.policy->next_deadline();
      REQUIRE(due.has_value());
      if (*due > w.world.now()) return {};
      auto steps = host.policy->update(w.world.now()).steps;
      if (steps.empty()) continue;
      const auto* list = std::get_if<ListTables>(&steps.front());
      if (list == nullptr) return steps;
      host.policy->on_listed(w.world.now(), host.kernel.list(list->elements));
    }
    return {};
  }
  void repair() {
    CHECK(host.policy->tables_intact());
    host.policy->on_tables_changed(w.world.now());
    CHECK_FALSE(host.policy->tables_intact());
    w.world.settle(host);
    CHECK(host.policy->tables_intact());
  }
};

std::string chain_of(const KernelModel& kernel, const std::string& rule) {
  const std::string text = kernel.text();
  const std::size_t start = text.rfind("\nchain ", text.find(rule)) + 7;
  return text.substr(start, text.find(' ', start) - start);
}

}  // namespace

TEST_CASE("foreign changes: restored: a pod that was open then is closed by the first steps") {
  Repaired m;
  m.w.world.settle();
  const KernelModel saved = m.host.kernel;
  m.w.policy("x", "only-b", kOnlyB);
  m.w.world.settle();
  const std::string right = m.host.kernel.text();
  m.host.kernel = saved;
  CHECK(m.open("y/a"));
  m.host.policy->on_tables_changed(m.w.world.now());
  for (const Step& step : m.steps_now())
    REQUIRE(m.host.kernel.apply(step).empty());
  CHECK_FALSE(m.open("y/a"));
  CHECK(m.open("x/b"));
  m.w.world.settle(m.host);
  CHECK(m.host.kernel.text() == right);
}

TEST_CASE("foreign changes: restored: a pod that was closed then is open again") {
  Repaired m;
  m.w.policy("x", "only-b", kOnlyB);
  m.w.world.settle();
  const KernelModel saved = m.host.kernel;
  m.w.world.forget(Kind::network_policies, "x/only-b");
  m.w.world.settle();
  m.host.kernel = saved;
  CHECK_FALSE(m.open("y/a"));
  m.repair();
  CHECK(m.open("y/a"));
}

TEST_CASE("foreign changes: restored: a pod that has lost the label is no peer again") {
  Repaired m;
  m.w.policy("x", "only-b", kOnlyB);
  m.w.label("x", "c", "{'pod':'b'}");
  m.w.world.settle();
  const KernelModel saved = m.host.kernel;
  m.w.label("x", "c", "{'pod':'c'}");
  m.w.world.settle();
  m.host.kernel = saved;
  CHECK(m.open("x/c"));
  m.repair();
  CHECK_FALSE(m.open("x/c"));
}

TEST_CASE("foreign changes: rules: what others write or take away is undone in one transaction") {
  Repaired m;
  m.w.policy("x", "only-b", kOnlyB);
  m.w.policy("y", "web",
             ingress(pod_is("c"), "[" +
                                      from("{'ipBlock':{'cidr':'10.0.0.0/9'}},"
                                           "{'ipBlock':{'cidr':'12.0.0.0/9'}}") +
                                      "]"));
  m.w.world.settle();
  const std::string right = m.host.kernel.text();
  const std::string drops = chain_of(m.host.kernel, "log prefix");
  const std::string peers = chain_of(m.host.kernel, "ip saddr @s-");
  const std::string networks = right.substr(right.find("set c-") + 4, 26);
  const std::string in_chain = " chain inet weft-policy ",
                    to = "add rule inet weft-policy " + peers;
  const std::vector<std::string> changes{
      "flush" + in_chain + "ingress\n",
      "flush" + in_chain + drops + "\n",
      "flush" + in_chain + peers + "\n" + to + " accept\n",
      to + " accept\n",
      "flush set inet weft-policy " + networks + "\n",
      "flush table inet weft-policy\nflush table bridge weft-policy\n"};
  for (const std::string& others : changes) {
    CAPTURE(others);
    m.others(others);
    CHECK(m.host.kernel.text() != right);
    m.repair();
    CHECK(m.host.kernel.text() == right);
  }
}

TEST_CASE("foreign changes: unsure: tables that are as they should be are left alone") {
  Repaired m;
  m.w.policy("x", "only-b", kOnlyB);
  m.w.world.settle();
  m.host.policy->on_tables_unsure(m.w.world.now());
  CHECK(m.steps_now().empty());
  CHECK(m.host.policy->tables_intact());
  m.others("flush chain inet weft-policy ingress\n");
  m.host.policy->on_tables_unsure(m.w.world.now());
  CHECK_FALSE(m.steps_now().empty());
}

TEST_CASE("foreign changes: refused: tables that do not take our rules are recreated, soon") {
  Repaired m;
  m.w.policy("x", "only-b", kOnlyB);
  m.w.world.settle();
  const TimePoint start = m.w.world.now();
  m.host.policy->on_tables_changed(start);
  std::string last;
  for (int refusals = 0; refusals < 3; ++refusals) {
    const auto steps = m.steps_now();
    REQUIRE_FALSE(steps.empty());
    last = std::get<RunNft>(steps.front()).commands;
    if (refusals == 2) break;
    m.host.policy->on_refused(m.w.world.now());
    m.w.world.pass(*m.host.policy->next_deadline() - m.w.world.now());
  }
  CHECK(last.find("delete table inet weft-policy") != std::string::npos);
  CHECK(m.w.world.now() - start < 1s);
  REQUIRE(m.host.kernel.apply(RunNft{last}).empty());
  CHECK_FALSE(m.open("y/a"));
  m.w.world.settle(m.host);
  CHECK(m.open("x/b"));
}

}  // namespace foreign_changes_test
