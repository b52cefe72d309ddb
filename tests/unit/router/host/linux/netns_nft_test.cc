// SPDX-License-Identifier: Apache-2.0
// Our nftables table in a real kernel.
#include <sys/socket.h>

#include "router/host/linux/change_monitor.h"
#include "router/host/linux/masquerade.h"
#include "router/host/linux/nft_table_shape.h"
#include "router/host/linux/nft_watch.h"
#include "router/host/linux/owned_table.h"
#include "test_netns.h"

namespace netns_nft_test {

using namespace weft;
using namespace weft::linux_net;

namespace {

struct Host {
  TestNs ns{"h"};
  NetNs handle = ns.open();
  NetNsScope scope = NetNsScope::enter(handle).value();
  Nft nft = Nft::open().value();
};

}  // namespace

TEST_CASE("nft: transaction: a fault anywhere means that nothing is changed, and says what") {
  if (!can_make_namespaces()) return;
  Host host;
  REQUIRE(host.nft.apply("add table ip t\nadd chain ip t c\nadd rule ip t c accept\n"));
  const auto before = host.nft.snapshot(NftFamily::ip, "t");
  const auto refused = host.nft.apply("add table ip u\nadd rule ip nosuch c accept");
  REQUIRE_FALSE(refused);
  CHECK(refused.error().text.ends_with(": add rule ip nosuch c accept: No such file or directory"));
  CHECK(host.nft.snapshot(NftFamily::ip, "u").error().code == Errc::not_found);
  const auto invalid = host.nft.apply("flush chain ip t c\ngibberish");
  REQUIRE_FALSE(invalid);
  CHECK(contains(invalid.error().text, "line 2"));
  CHECK(host.nft.snapshot(NftFamily::ip, "t").value() == before.value());
  REQUIRE(host.nft.apply(""));
  REQUIRE(host.nft.delete_table(NftFamily::ip, "t"));
  REQUIRE(host.nft.delete_table(NftFamily::ip, "t"));
}

TEST_CASE("nft: snapshot: each change of a table shows, and changes elsewhere do not") {
  if (!can_make_namespaces()) return;
  Host host;
  make_foreign_rules(
      "table ip t {\nset s { type ipv4_addr; }\n"
      "chain c { type filter hook forward priority 0; policy accept; accept; drop; }\n}");
  Bytes before = host.nft.snapshot(NftFamily::ip, "t").value();
  make_foreign_rules("table ip u {\nchain c { accept; }\n}\ntable inet t {\n}");
  CHECK(host.nft.snapshot(NftFamily::ip, "t").value() == before);
  for (const char* change :
       {"add element ip t s { 10.0.0.1 }", "delete element ip t s { 10.0.0.1 }",
        "add rule ip t c accept", "add chain ip t c { policy drop; }",
        "delete rule ip t c handle 3", "add set ip t more { type mark; }"}) {
    CAPTURE(change);
    make_foreign_rules(change);
    Bytes now = host.nft.snapshot(NftFamily::ip, "t").value();
    CHECK(now != before);
    before = std::move(now);
  }
}

TEST_CASE("owned table: a fallback stands in for rules that the kernel lacks a module for") {
  if (!can_make_namespaces()) return;
  Host host;
  const std::string basic = "add table bridge t\nadd chain bridge t c\nadd rule bridge t c drop\n";
  // No kernel has this expression for bridges.
  const std::string full = basic + "add rule bridge t c masquerade\n";
  OwnedTable table(NftFamily::bridge, "t");
  CHECK_FALSE(table.keep(full));
  CHECK(table.keep(full, basic).value() == OwnedTable::Change::replaced);
  CHECK(table.keep(full, basic).value() == OwnedTable::Change::none);
  CHECK(host.nft.rules(NftFamily::bridge, "t", "c").value().size() == 1);
}

TEST_CASE("nft watch: kernel: tells who else has changed our table, and of nothing else") {
  if (!can_make_namespaces()) return;
  Host host;
  REQUIRE(host.nft.apply("add table inet t\nadd set inet t s { type ipv4_addr; }"));
  auto watch = NftWatch::open("t", host.nft.ports());
  REQUIRE(watch);
  REQUIRE(host.nft.apply("add table inet other\nadd element inet t s { 10.0.0.1 }"));
  shell("nft add chain inet other c");
  CHECK_FALSE(watch->take().foreign);
  for (const std::string change :
       {"add element inet t s { 10.0.0.2 }", "add chain inet t c", "add rule inet t c accept",
        "flush set inet t s", "delete table inet t", "add table inet t", "flush ruleset"}) {
    CAPTURE(change);
    shell("nft '" + change + "'");
    const NftWatch::News news = watch->take();
    REQUIRE(news.foreign);
    CHECK(news.foreign->process == "nft");
    CHECK_FALSE(news.lost);
  }
  CHECK_FALSE(watch->take().foreign);
}

TEST_CASE("nft watch: kernel: what did not fit into the socket is told") {
  if (!can_make_namespaces()) return;
  Host host;
  auto watch = NftWatch::open("t", host.nft.ports());
  REQUIRE(watch);
  const int small = 4096;
  REQUIRE(::setsockopt(watch->fd(), SOL_SOCKET, SO_RCVBUF, &small, sizeof small) == 0);
  std::string rules = "add table inet other\nadd chain inet other c\n";
  for (int rule = 0; rule < 4000; ++rule)
    rules += "add rule inet other c ip saddr 10.0.0.1 counter accept\n";
  REQUIRE(host.nft.apply(rules));
  CHECK(watch->take().lost);
  CHECK_FALSE(watch->take().lost);
}

TEST_CASE("nft table shape: kernel: rules by chain, and hooks that are switched off") {
  if (!can_make_namespaces()) return;
  Host host;
  Netlink nl = Netlink::open_netfilter().value();
  CHECK(nft_table_state(nl, NftFamily::inet, "t").error().code == Errc::not_found);
  shell("nft 'table inet t { chain c { accept; accept; }; chain d { }; chain e { drop; }; }'");
  shell("nft 'table bridge t { chain c { drop; }; }'");
  CHECK_FALSE(nft_table_state(nl, NftFamily::inet, "t")->dormant);
  const std::map<std::string, std::size_t> counts{{"c", 2}, {"e", 1}};
  CHECK(nft_rule_counts(nl, NftFamily::inet, "t").value() == counts);
  shell("nft 'add table inet t { flags dormant; }'");
  CHECK(nft_table_state(nl, NftFamily::inet, "t")->dormant);
  CHECK_FALSE(nft_table_state(nl, NftFamily::inet, "t")->owned);
}

TEST_CASE("change monitor: rules: ours, deleted tables, and rules of ours in others' tables") {
  if (!can_make_namespaces()) return;
  Host host;
  auto monitor = ChangeMonitor::of_rules("ours: ");
  REQUIRE(monitor);
  CHECK_FALSE(monitor->take().any());
  make_foreign_rules("table inet other {\nchain c {\naccept\naccept comment \"ours: a\"\n}\n}");
  CHECK_FALSE(monitor->take().any());
  shell("nft delete rule inet other c handle 2");
  CHECK_FALSE(monitor->take().any());
  shell("nft delete rule inet other c handle 3");
  CHECK(monitor->take().other_rules);
  REQUIRE(
      host.nft.apply(render_host_rules({.exposed = {{.address = *Cidr::parse("10.32.0.1/12")}}})));
  HostChanges told = monitor->take();
  CHECK(told.own_rules);
  CHECK_FALSE(told.other_rules);
  shell("nft flush table ip weft");
  CHECK(monitor->take().own_rules);
  shell("nft delete table inet other");
  told = monitor->take();
  CHECK_FALSE(told.own_rules);
  CHECK(told.other_rules);
  shell("nft flush ruleset");
  CHECK(monitor->take().own_rules);
  CHECK_FALSE(monitor->take().any());
}

TEST_CASE("change monitor: rules: a filter that may drop what is forwarded, and no other") {
  if (!can_make_namespaces()) return;
  Host host;
  shell(
      "nft 'add table inet known; add chain inet known f "
      "{ type filter hook forward priority 0; policy accept; }; add chain inet known more'");
  auto monitor = ChangeMonitor::of_rules("ours: ");
  REQUIRE(monitor);
  const auto heard = [&](const std::string& commands) {
    CAPTURE(commands);
    shell("nft '" + commands + "'");
    return monitor->take().other_rules;
  };
  CHECK_FALSE(heard("add rule inet known f ip saddr 10.0.0.1 drop"));
  CHECK_FALSE(heard("add rule inet known f counter accept"));
  CHECK_FALSE(heard("add chain inet known f { type filter hook forward priority 0; }"));
  CHECK(heard("add rule inet known f counter drop"));
  CHECK(heard("add rule inet known f jump more"));
  CHECK(heard("add rule inet known more reject"));
  CHECK(heard("chain inet known f { policy drop; }"));
  CHECK(heard("add table ip new; add chain ip new f { type filter hook forward priority 5; }"));
  CHECK_FALSE(heard("add chain ip new in { type filter hook input priority 5; policy drop; }"));
  CHECK(
      heard("add table ip6 new; add chain ip6 new f { type filter hook forward priority 5; "
            "policy drop; }"));
  CHECK_FALSE(
      heard("add table ip kube-proxy; add chain ip kube-proxy firewall-a; "
            "add rule ip kube-proxy firewall-a drop"));
  shell("iptables-nft -A FORWARD -j ACCEPT");
  CHECK(monitor->take().other_rules);  // the new chain
  shell("iptables-nft -I FORWARD -s 10.0.0.1 -j REJECT");
  CHECK_FALSE(monitor->take().other_rules);
  shell("iptables-nft -I FORWARD -j REJECT");
  CHECK(monitor->take().other_rules);
}

TEST_CASE("change monitor: rules: what did not fit into the socket counts as a change") {
  if (!can_make_namespaces()) return;
  Host host;
  auto monitor = ChangeMonitor::of_rules("ours: ");
  REQUIRE(monitor);
  make_foreign_rules("table inet other {\nchain c {\n}\n}");
  std::string rules;
  for (int rule = 0; rule < 4000; ++rule)
    rules += "add rule inet other c ip saddr 10.0.0.1 counter accept\n";
  REQUIRE(host.nft.apply(rules));
  const HostChanges told = monitor->take();
  CHECK(told.own_rules);
  CHECK(told.other_rules);
}

TEST_CASE("change monitor: interfaces: links, addresses and traffic control are told apart") {
  if (!can_make_namespaces()) return;
  Host host;
  shell("ip link add wfd0 type veth peer name wfd1");
  auto monitor = ChangeMonitor::of_interfaces();
  REQUIRE(monitor);
  CHECK_FALSE(monitor->take().any());
  shell("ip addr add 10.0.0.1/24 dev wfd0");
  HostChanges told = monitor->take();
  CHECK(told.addresses);
  CHECK_FALSE(told.links);
  shell("tc qdisc add dev wfd0 clsact");
  told = monitor->take();
  CHECK(told.traffic_control);
  CHECK_FALSE(told.addresses);
  shell("ip link set wfd0 mtu 1400");
  CHECK(monitor->take().links);
  CHECK_FALSE(monitor->take().any());
}

TEST_CASE("nft: listing: hooks and policies of all tables, and what rules do to all packets") {
  if (!can_make_namespaces()) return;
  Host host;
  make_foreign_rules(
      "table inet fw {\n"
      "chain a/b { type filter hook forward priority 10; policy drop;\n"
      "ct state vmap { established : accept, invalid : drop }\n"
      "ip saddr 10.0.0.1 accept\n"
      "counter log prefix \"x\" jump last comment \"on to last\"\n"
      "goto last\nreturn\naccept\ndrop\n}\n"
      "chain last { counter reject with icmpx admin-prohibited; }\n}\n"
      "table arp other {\nchain c {\n}\n}\ntable bridge other {\nchain c {\n}\n}");
  const std::vector<NftChain> chains{
      {.family = NftFamily::inet, .table = "fw", .name = "a/b", .hook = "forward", .drops = true},
      {.family = NftFamily::inet, .table = "fw", .name = "last"},
      {.family = NftFamily::bridge, .table = "other", .name = "c"}};
  CHECK(host.nft.chains().value() == chains);
  std::vector<std::pair<NftVerdict, std::string>> seen;
  const auto rules = host.nft.rules(NftFamily::inet, "fw", "a/b").value();
  for (const NftRule& rule : rules)
    seen.emplace_back(rule.verdict, rule.target);
  CHECK(seen == std::vector<std::pair<NftVerdict, std::string>>{{NftVerdict::nothing, ""},
                                                                {NftVerdict::nothing, ""},
                                                                {NftVerdict::jump, "last"},
                                                                {NftVerdict::jump, "last"},
                                                                {NftVerdict::leave, ""},
                                                                {NftVerdict::accept, ""},
                                                                {NftVerdict::drop, ""}});
  CHECK(rules[2].comment == "on to last");
  CHECK(contains(shell("nft -a list chain inet fw a/b"),
                 "goto last # handle " + std::to_string(rules[3].handle)));
  const auto last = host.nft.rules(NftFamily::inet, "fw", "last").value();
  REQUIRE(last.size() == 1);
  CHECK(last[0].verdict == NftVerdict::drop);
  CHECK(host.nft.rules(NftFamily::inet, "fw", "absent").error().code == Errc::not_found);
}

TEST_CASE("nft: listing: interfaces that a rule asks for by their whole names are told") {
  if (!can_make_namespaces()) return;
  Host host;
  make_foreign_rules(
      "table inet fw {\nchain c {\niifname \"weave\" oifname \"eth0\" drop\n"
      "iifname \"weave\" ip saddr 10.0.0.1 drop\niifname \"we*\" drop\niifname != \"a\" drop\n"
      "iifname { \"a\", \"b\" } drop\ndrop\n}\n}");
  const auto rules = host.nft.rules(NftFamily::inet, "fw", "c").value();
  REQUIRE(rules.size() == 6);
  CHECK(rules[0].in == "weave");
  CHECK(rules[0].out == "eth0");
  CHECK(rules[0].verdict == NftVerdict::drop);
  for (std::size_t i = 1; i < 5; ++i)
    CHECK(rules[i].verdict == NftVerdict::nothing);
  CHECK(rules[5].for_all());
}

TEST_CASE("host rules: kernel: rules are what was asked for, and replacing leaves nothing old") {
  if (!can_make_namespaces()) return;
  Host host;
  CHECK_FALSE(host.nft.snapshot(NftFamily::ip, kNftTable));
  HostRules rules{.exposed = {{.address = *Cidr::parse("10.32.0.1/12")}},
                  .no_masq_local = true,
                  .local_ranges = {{*Ipv4Addr::parse("10.32.0.0"), *Ipv4Addr::parse("10.36.0.0")},
                                   {*Ipv4Addr::parse("10.36.0.0"), *Ipv4Addr::parse("10.40.0.0")}}};
  const auto done = host.nft.apply(render_host_rules(rules));
  INFO((done ? "" : done.error().text));
  REQUIRE(done);
  CHECK(host.nft.snapshot(NftFamily::ip, kNftTable));
  const std::string shown = shell("nft list table ip weft");
  for (const std::string rule : {
           "elements = { 10.32.0.0/13 }",
           "ip daddr @local_ranges return",
           "ip saddr 10.32.0.0/12 ip daddr 224.0.0.0/3 return",
           "ip daddr 10.32.0.0/12 ip saddr != 10.32.0.0/12 masquerade",
           "ip saddr 10.32.0.0/12 ip daddr != 10.32.0.0/12 masquerade",
       }) {
    CAPTURE(shown);
    CAPTURE(rule);
    CHECK(contains(shown, rule));
  }
  REQUIRE(host.nft.apply(render_host_rules({})));
  const std::string less = shell("nft list table ip weft");
  CHECK_FALSE(contains(less, "masquerade"));
  REQUIRE(remove_host_rules(host.nft));
  REQUIRE(remove_host_rules(host.nft));
  CHECK_FALSE(host.nft.snapshot(NftFamily::ip, kNftTable));
}

TEST_CASE("host rules: kernel: ten thousand ranges are taken in one transaction") {
  if (!can_make_namespaces()) return;
  Host host;
  HostRules rules{.exposed = {{.address = *Cidr::parse("10.32.0.1/12")}}, .no_masq_local = true};
  for (std::uint32_t i = 0; i < 10000; ++i) {
    const Ipv4Addr start{(10U << 24) + i * 16};
    rules.local_ranges.push_back({start, start + 7});
  }
  const auto done = host.nft.apply(render_host_rules(rules));
  INFO((done ? "" : done.error().text));
  CHECK(done);
}

}  // namespace netns_nft_test
