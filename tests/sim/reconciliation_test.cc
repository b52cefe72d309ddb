// SPDX-License-Identifier: Apache-2.0
// Names, documents and reports converge in a mesh of whole peers, and cost about one copy for each
// host that lacks them.
#include <doctest/doctest.h>

#include "tests/sim/world.h"
#include "tests/unit/gossip/trust/hosts.h"

using namespace weft;
using namespace weft::sim;
using namespace std::chrono_literals;

namespace {

constexpr std::size_t kRulesSize = 240'000;
constexpr std::size_t kReportSize = 2000;

WorldOptions config_mesh(WorldOptions options) {
  options.secret = trust::testing::kMade;
  options.seeds = 1;
  return options;
}

void add_names(World& world, HostId host, std::uint32_t count) {
  for (std::uint32_t i = 0; i < count; ++i) {
    const std::string name = std::string(60, 'n') + ".h" + std::to_string(host) + "-" +
                             std::to_string(i) + ".weave.local.";
    world.add_name(host, name, {0x0a200001 + i});
  }
}

void apply_rules(World& world, HostId host, std::uint64_t number) {
  trust::ConfigDocument rules{
      .kind = trust::ConfigKind::rules, .number = number, .text = std::string(kRulesSize, '#')};
  trust::sign(rules, trust::testing::admin());
  world.offer_document(host, rules);
}

void report_everywhere(World& world) {
  for (HostId host = 0; host < world.size(); ++host)
    world.set_report(host, Bytes(kReportSize));
}

// The hosts that have the given rules, and the same reports as the last host, one of each host.
std::size_t hosts_with_rules(const World& world, std::uint64_t number) {
  std::size_t count = 0;
  for (HostId host = 0; host < world.size(); ++host) {
    const peer::ConfigNews& news = world.peer(host).config_news();
    const trust::ConfigDocument* rules = news.document(trust::ConfigKind::rules);
    if (rules == nullptr || rules->number != number) continue;
    if (news.reports().size() != world.size()) continue;
    if (news.hash() == world.peer(world.size() - 1).config_news().hash()) ++count;
  }
  return count;
}

std::size_t hosts_with_names(const World& world, std::size_t names) {
  std::size_t count = 0;
  for (HostId host = 0; host < world.size(); ++host)
    if (world.peer(host).names()->table().living_count() == names) ++count;
  return count;
}

// Returns the bytes that the mesh sends in the five seconds after the host is back.
std::uint64_t restart(World& world, HostId host, bool reports) {
  world.crash(host);
  world.run_for(5s);
  const std::uint64_t before = world.bytes_sent();
  world.restart(host);
  if (reports) world.set_report(host, Bytes(kReportSize));
  world.run_for(5s);
  return world.bytes_sent() - before;
}

// Leaves only the links between hosts with consecutive numbers.
void make_chain(World& world) {
  for (HostId host = 0; host < world.size(); ++host) {
    for (HostId other = host + 2; other < world.size(); ++other)
      world.network().cut(host, other, true);
  }
}

}  // namespace

TEST_CASE("reconciliation: names: a restart costs a few copies of the table") {
  std::size_t older = 0;
  HostId restarted = 7;
  std::uint64_t copies = 3;
  SUBCASE("all hosts fetch") {}
  SUBCASE("an older host restarts") {
    older = 1;
    restarted = 0;
    copies = 8;
  }
  SUBCASE("all other hosts are older") {
    older = 7;
    copies = 14;
  }
  World world({.seed = 1, .hosts = 8, .seeds = 1, .names = true, .whole_states = older});
  world.run_for(3s);
  for (HostId host = 0; host < 8; ++host)
    add_names(world, host, 100);
  world.run_for(1s);
  REQUIRE(hosts_with_names(world, 800) == 8);
  const std::size_t table = world.peer(1).names()->state(world.now())->size();
  CHECK(restart(world, restarted, false) <= copies * table);
  CHECK(hosts_with_names(world, 800) == 8);
  CHECK_MESSAGE(world.breach().empty(), world.breach());
}

TEST_CASE("reconciliation: rules: a restart sends less than one copy of the document") {
  World world(config_mesh({.seed = 2, .hosts = 8}));
  world.run_for(3s);
  apply_rules(world, 0, 1);
  report_everywhere(world);
  world.run_for(2s);
  REQUIRE(hosts_with_rules(world, 1) == 8);
  CHECK(restart(world, 3, true) < kRulesSize);
  CHECK(hosts_with_rules(world, 1) == 8);
}

TEST_CASE("reconciliation: rules: hosts that start together receive the document once each") {
  World world(config_mesh({.seed = 3, .hosts = 12, .targets = 2, .conn_limit = 5}));
  apply_rules(world, 11, 1);
  report_everywhere(world);
  world.run_for(15s);
  CHECK(hosts_with_rules(world, 1) == 12);
  CHECK(world.bytes_sent() < 16 * kRulesSize);
}

TEST_CASE("reconciliation: partition: both sides have everything soon after it heals") {
  std::size_t older = 0;
  SUBCASE("all hosts fetch") {}
  SUBCASE("half of the hosts are older") {
    older = 3;
  }
  World world(config_mesh({.seed = 4, .hosts = 6, .names = true, .whole_states = older}));
  world.run_for(3s);
  for (const HostId even : {0U, 2U, 4U}) {
    for (const HostId odd : {1U, 3U, 5U}) {
      world.network().cut(even, odd, true);
      world.network().break_connections(even, odd);
    }
  }
  apply_rules(world, 0, 1);
  apply_rules(world, 5, 2);
  report_everywhere(world);
  for (HostId host = 0; host < 6; ++host)
    add_names(world, host, 3);
  world.run_for(12s);
  REQUIRE(hosts_with_names(world, 9) == 6);
  world.network().heal();
  for (int waited = 0; waited < 600 && !world.peer(0).node().reachable(world.name(1)); ++waited)
    world.run_for(100ms);
  world.run_for(8s);
  CHECK(hosts_with_names(world, 18) == 6);
  CHECK(hosts_with_rules(world, 2) == 6);
}

TEST_CASE("reconciliation: chain: a returning host's state crosses new and older hosts") {
  WorldOptions options{.seed = 5, .hosts = 5, .names = true};
  SUBCASE("all hosts fetch") {}
  SUBCASE("the far hosts are older") {
    options.whole_states = 2;
  }
  World world(config_mesh(options));
  make_chain(world);
  report_everywhere(world);
  for (HostId host = 0; host < 5; ++host)
    add_names(world, host, 3);
  apply_rules(world, 0, 1);
  world.run_for(10s);
  REQUIRE(hosts_with_rules(world, 1) == 5);
  world.crash(4);
  apply_rules(world, 0, 2);
  world.run_for(12s);
  REQUIRE(world.peer(0).names()->table().living_count() == 12);
  world.restart(4);
  world.set_report(4, Bytes(kReportSize));
  // The next round of periodic gossip is at 30 s.
  world.run_for(5s);
  CHECK(hosts_with_names(world, 15) == 5);
  CHECK(hosts_with_rules(world, 2) == 5);
}

TEST_CASE("reconciliation: names: changes within 50 ms share a message") {
  World world({.seed = 6, .hosts = 2, .seeds = 1, .names = true});
  world.run_for(3s);
  const std::uint64_t before = world.bytes_sent();
  add_names(world, 0, 100);
  world.run_for(200ms);
  CHECK(hosts_with_names(world, 100) == 2);
  const std::size_t table = world.peer(1).names()->state(world.now())->size();
  CHECK(world.bytes_sent() - before < table + 1000);
}
