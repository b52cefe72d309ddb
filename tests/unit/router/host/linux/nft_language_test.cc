// SPDX-License-Identifier: Apache-2.0
// nft's language as netlink messages. What the kernel makes of them is in netns_language_test.cc.
#include "router/host/linux/nft_language.h"

#include <doctest/doctest.h>

#include "router/host/linux/guard_entries.h"
#include "router/host/linux/masquerade.h"
#include "router/host/linux/nft_listing.h"
#include "router/host/linux/pod_guard.h"
#include "tests/unit/router/host/linux/nft_print.h"
#include "tests/unit/router/host/linux/nft_vectors.h"

using namespace weft;
using namespace weft::linux_net;

namespace {

NftScript compiled(const std::string& text) {
  auto script = compile_nft(text, 1);
  if (!script) FAIL(script.error().text);
  return *script;
}

std::string refused(std::string_view text) {
  const auto script = compile_nft(text, 1);
  REQUIRE_FALSE(script.has_value());
  return script.error().text;
}

}  // namespace

TEST_CASE("nft language: rules: each form is the expressions that nft makes of it") {
  for (const test::NftVector& vector : test::kNftVectors) {
    const std::string command =
        "add rule " + std::string(vector.family) + " t c " + std::string(vector.rule);
    CAPTURE(command);
    CHECK(test::print_rules(compiled(command).batch) == vector.expressions.substr(1));
  }
}

// nft would load both ports at once.
TEST_CASE("nft language: rules: a protocol is asked for once, and each port by itself") {
  CHECK(test::print_rules(compiled("add rule inet t c udp sport 68 udp dport 67").batch) ==
        "[ meta load l4proto => reg 1 ]\n"
        "[ cmp eq reg 1 0x00000011 ]\n"
        "[ payload load 2b @ transport header + 0 => reg 1 ]\n"
        "[ cmp eq reg 1 0x00004400 ]\n"
        "[ payload load 2b @ transport header + 2 => reg 1 ]\n"
        "[ cmp eq reg 1 0x00004300 ]\n");
}

TEST_CASE("nft language: rules: place and comment are told beside the expressions") {
  const NftScript script =
      compiled("insert rule inet \"a b\" \"c/d\" handle 4294967297 accept comment \"for \\ pods\"");
  const std::string message = to_hex(script.batch.messages);
  CHECK(message.find(to_hex(as_bytes("a b"))) != std::string::npos);
  CHECK(message.find("0c0006000000000100000001") != std::string::npos);  // NFTA_RULE_POSITION
  const auto rule = parse_nft_rule(ByteView(script.batch.messages).subspan(20));
  REQUIRE(rule);
  CHECK(rule->chain == "c/d");
  CHECK(rule->comment == "for \\ pods");
  CHECK(rule->verdict == NftVerdict::accept);
}

TEST_CASE("nft language: sets: flags, sizes and elements are those of nft") {
  CHECK(test::print_sets(
            compiled("add set ip t s { type ipv4_addr; flags interval; "
                     "elements = { 10.40.0.0-10.40.0.5, 10.32.0.0/14 }; }\n"
                     "add set inet t b { type inet_proto . inet_service; size 4096; "
                     "flags dynamic,timeout; timeout 1d; }\n"
                     "add map inet t m { type ipv6_addr : verdict; }\n"
                     "add element bridge t a { \"vethwepl1\" . 0e:00:00:00:00:01 . 10.32.0.5 }\n")
                .batch) ==
        "s t 4\n"
        "b t 30 timeout 86400000ms size 4096\n"
        "m t 8\n"
        "element 00000000 : 1\n"
        "element 0000200a : 0\n"
        "element 0000240a : 1\n"
        "element 0000280a : 0\n"
        "element 0600280a : 1\n"
        "element 68746576 6c706577 00000031 00000000 0000000e 00000100 0500200a : 0\n");
}

TEST_CASE("nft language: sets: intervals that overlap or touch are one, up to the last value") {
  CHECK(test::print_sets(compiled("add set ip t s { type inet_service; flags interval; "
                                  "elements = { 80-90, 0-5, 85, 91-95, 65000-65535, 65535 }; }")
                             .batch) ==
        "s t 4\n"
        "element 00000000 : 0\n"
        "element 00000600 : 1\n"
        "element 00005000 : 0\n"
        "element 00006000 : 1\n"
        "element 0000e8fd : 0\n");
}

TEST_CASE("nft language: sets: a rule's own set is made before the rule") {
  const NftScript script = compiled("add rule inet t c tcp dport { 80, 443 } accept");
  CHECK(script.batch.last == script.batch.first + 3);  // the set, its elements, the rule
  CHECK(test::print_sets(script.batch) ==
        "__set%d t 3 size 2\nelement 00005000 : 0\nelement 0000bb01 : 0\n");
}

TEST_CASE("nft language: sets: many elements go into several messages") {
  std::string text = "add element ip t s { 10.0.0.0";
  for (std::uint32_t i = 1; i < 10'000; ++i)
    text += ", " + Ipv4Addr{(10U << 24) + i}.text();
  const NftScript script = compiled(text + " }");
  CHECK(script.batch.last == script.batch.first + 4);
  CHECK(script.line_of == std::vector<std::uint32_t>{0, 1, 1, 1, 1});
}

TEST_CASE("nft language: messages: each knows the line that it came from") {
  const NftScript script =
      compiled("add table ip t\n\nadd chain ip t c\nadd rule ip t c ip saddr { 10.0.0.1 } drop\n");
  CHECK(script.line_of == std::vector<std::uint32_t>{0, 1, 3, 4, 4, 4});
  const NftScript nothing = compiled("\n  \n");
  CHECK(nothing.batch.first == nothing.batch.last);
}

TEST_CASE("nft language: Weft's own: every text that the host's rules can be is known") {
  compiled(render_guard_rules());
  compiled(render_guard_rules6());
  const PodGuard one{
      .host_name = "vethwepl1", .mac = MacAddr{0x0e0000000001}, .addresses = {Ipv4Addr{1}}};
  const PodGuard two{
      .host_name = "a-b.c", .mac = MacAddr{2}, .addresses = {Ipv4Addr{1}, *IpAddr::parse("fd::2")}};
  compiled(render_guard_entries(entries_of(one), entries_of(two)));
  for (const char* address : {"10.32.0.1/12", "10.32.0.1/16", "10.0.0.1/8", "10.1.2.1/30"}) {
    HostRules rules{.exposed = {{.address = *Cidr::parse(address)}}};
    compiled(render_host_rules(rules));
    rules.no_masq_local = true;
    compiled(render_host_rules(rules));
    rules.local_ranges = {{{1}, {9}}, {{20}, {21}}};
    compiled(render_host_rules(rules));
  }
  compiled(render_host_rules({}));
}

TEST_CASE("nft language: refusals: they name the line, and the word") {
  CHECK(refused("add table ip t\n\nadd rule ip t c ip saddr 10.0.0 drop") ==
        "line 3: no ipv4_addr: 10.0.0");
  CHECK(refused("gibberish") == "line 1: something is missing at the end");
  CHECK(refused("list ruleset now and") == "line 1: an unknown command: list");
  CHECK(refused("add table arp t") == "line 1: an unknown family: arp");
}

TEST_CASE("nft language: refusals: what would mean something else than it says") {
  for (const std::string rule : {"",
                                 "accept;",
                                 "jump",
                                 "ip saddr",
                                 "ip saddr @",
                                 "ip saddr !=",
                                 "th dport 65536 accept",
                                 "th dport 90-80 accept",
                                 "ip saddr 10.0.0.0/33 accept",
                                 "ip saddr { } accept",
                                 "ip saddr { 10.0.0.1 10.0.0.2 } accept",
                                 "iifname \"*\" accept",
                                 "iifname \"e*h*\" accept",
                                 "iifname { \"eth*\" } accept",
                                 "iifname \"sixteen-letters-\" accept",
                                 "iifname \"\" accept",
                                 "iifname \"a accept",
                                 "ip saddr . ip daddr 10.0.0.1 accept",
                                 "ip saddr 10.0.0.1 ip6 saddr ::1 accept",
                                 "meta l4proto udp tcp dport 80 accept",
                                 "arp saddr ip 10.0.0.1 accept",
                                 "ip saddr set 10.0.0.1",
                                 "meta mark set ip saddr",
                                 "meta mark and 5 accept",
                                 "limit rate 5",
                                 "limit rate 0/second",
                                 "log snaplen 5",
                                 "update @s { counter }",
                                 "update s { iifname counter }",
                                 "meta skuid { 0-5 } accept",
                                 "tcp flags (syn accept",
                                 "accept comment",
                                 "\"accept\"",
                                 "handle x accept",
                                 "accept \x01"}) {
    CAPTURE(rule);
    CHECK_FALSE(refused("add rule inet t c " + rule).empty());
  }
  for (const std::string text :
       {"add set ip t s", "add set ip t s { }", "add set ip t s { type ipv4; }",
        "add set ip t s { type ipv4_addr; flags none; }", "add set ip t s { type ipv4_addr }",
        "add set ip t s { type ipv4_addr; timeout 5; }", "add set ip t s { type mark; size x; }",
        "add set ip t s { type ipv4_addr; elements = { 10.0.0.0/8 }; }",
        "add set ip t s { type ipv4_addr; } x", "add element ip t s { 80 }",
        "add element ip t s { 10.0.0.1",
        "add chain ip t c { type filter hook nowhere priority 0; }",
        "add chain ip t c { type filter hook input priority high; policy drop; }",
        "add chain ip t c { type filter hook input priority 0; policy maybe; }",
        "delete rule ip t c", "flush table ip t now"}) {
    CAPTURE(text);
    CHECK_FALSE(refused(text).empty());
  }
}

TEST_CASE("nft language: limits: what does not fit into a message is refused") {
  std::string rule = "add rule ip t c";
  for (int i = 0; i < 5000; ++i)
    rule += " counter";
  CHECK(refused(rule + " accept") == "line 1: too long for nftables");
  CHECK(refused("add table ip " + std::string(70'000, 't')) == "line 1: too long for nftables");
  CHECK(refused("add rule ip t c accept comment \"" + std::string(128, 'x') + "\"")
            .starts_with("line 1: too long a comment"));
}
