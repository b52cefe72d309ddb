// SPDX-License-Identifier: Apache-2.0
#include <doctest/doctest.h>

#include "router/daemon/access/own_inventory.h"
#include "router/daemon/access/ownership.h"
#include "router/daemon/status/rules_format.h"

namespace weft::daemon::access_rules_test {
namespace {

constexpr PeerName kFirst = PeerName::from_u48(2), kSecond = PeerName::from_u48(4);

IpAddr ip(const char* text) {
  return *IpAddr::parse(text);
}

Snapshot with_rules() {
  Snapshot out;
  out.access_rules.count = 3;
  out.access_rules.hosts = {{kFirst, "h1", true, ""}, {kSecond, "h2", true, ""}};
  return out;
}

std::vector<std::string> rules_texts(const Snapshot& snapshot,
                                     Severity severity = Severity::problem) {
  Conditions out;
  add_access_rules_conditions(snapshot, out);
  return texts_of(out, severity);
}

TEST_CASE("own inventory: beyond the limit, only the excess of unnamed addresses is left out") {
  rules::Inventory inventory{.containers = {{}, {.addresses = {Ipv4Addr{1}}, .names = {"db"}}}};
  for (std::uint32_t i = 0; i < rules::kInventoryAddressesMax + 2; ++i)
    inventory.containers[0].addresses.emplace_back(Ipv4Addr{0x0a200000 + i});
  CHECK(rules::fit_inventory(inventory, 200'000) == 3);
  REQUIRE(inventory.containers.size() == 2);
  CHECK(inventory.containers[1].addresses.size() == 1);
}

TEST_CASE("own inventory: names count only for addresses of this host's containers") {
  const rules::Inventory made = own_inventory({.bridge = {ip("10.32.0.1"), ip("fe80::1")},
                                               .addresses = {ip("10.32.0.1"), ip("10.32.0.2")},
                                               .names = {{ip("10.32.0.1"), "host.weave.local."},
                                                         {ip("10.32.0.2"), "a.weave.local.", true},
                                                         {ip("10.32.0.2"), "Web.weave.local."},
                                                         {ip("10.40.0.2"), "db.weave.local."}},
                                               .domain = "weave.local."});
  CHECK(made == rules::Inventory{{ip("10.32.0.1")}, {{{ip("10.32.0.2")}, {"web", "a"}}}});
}

TEST_CASE("access rules: the status is degraded unless every online host enforces them") {
  Snapshot snapshot = with_rules();
  CHECK(rules_texts(snapshot).empty());
  snapshot.access_rules.hosts[1].problem = "weave-npc is missing";
  CHECK(access_rules_summary(snapshot.access_rules) == "3 (enforced on 1 of 2 hosts)");
  REQUIRE(rules_texts(snapshot).size() == 1);
  CHECK(rules_texts(snapshot)[0].ends_with("on h2: weave-npc is missing"));
}

TEST_CASE("ownership: changed addresses are announced before new ones, up to the limit") {
  using overlay::SourceCheck;
  const SourceCheck before({.owners = {{ip("10.40.0.1"), kSecond, MacAddr{2}}}});
  SourceCheck::Config config;
  for (std::uint32_t i = 0; i < kAnnouncementsMax; ++i)
    config.owners.push_back({Ipv4Addr{0x0a200000 + i}, kSecond, MacAddr{4}});
  config.owners.push_back({ip("10.40.0.1"), kSecond, MacAddr{6}});
  const SourceCheck now(config);
  const auto announced = owners_to_announce(before, now, kFirst);
  REQUIRE(announced.size() == kAnnouncementsMax);
  CHECK(announced[0].mac == MacAddr{6});
  CHECK(owners_to_announce(now, now, kFirst).empty());
  CHECK(owners_to_announce(before, now, kSecond).empty());
}

TEST_CASE("ownership: a floating address may be used by the hosts with its tag") {
  const rules::MeshView view{.hosts = {{kFirst, "h1", {}}, {kSecond, "h2", {}, {"lb"}}}};
  const auto set = rules::parse_rule_set("mode enforce\n\nfloating 10.47.0.1 @tag:lb\n");
  CHECK(source_owners(view, set, {}, {}).floating.at(ip("10.47.0.1")) == std::vector{kSecond});
}

TEST_CASE("access rules: a host that lacks the rules of the others is degraded") {
  Snapshot snapshot;
  snapshot.access_rules.missing = true;
  CHECK(rules_texts(snapshot).size() == 1);
}

TEST_CASE("access rules: reports beyond a size limit make the status degraded") {
  Snapshot snapshot = with_rules();
  snapshot.access_rules.dropped_reports = 2;
  snapshot.access_rules.too_large_for_older = true;
  snapshot.access_rules.older_report_bytes_max = 6U << 20U;
  REQUIRE(rules_texts(snapshot).size() == 2);
  CHECK(rules_texts(snapshot)[0].starts_with("the newest reports of 2 hosts were dropped"));
  CHECK(rules_texts(snapshot)[1].find("only 6 MiB") != std::string::npos);
}

TEST_CASE("access rules: traffic that relays can read is reported as dropped") {
  for (const bool audit : {false, true}) {
    Snapshot snapshot = with_rules();
    snapshot.access_rules.audit = audit;
    snapshot.relayed.emplace_back().peer = kSecond;
    snapshot.relayed.back().readable = true;
    CHECK(rules_texts(snapshot).size() == (audit ? 0 : 1));
    CHECK(rules_texts(snapshot, Severity::advice).size() == (audit ? 1 : 0));
  }
}

}  // namespace
}  // namespace weft::daemon::access_rules_test
