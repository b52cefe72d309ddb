// SPDX-License-Identifier: Apache-2.0
// nft's language in a real kernel: what we make of a text is what nft makes of it, whoever else has
// rules there, and `nft list` prints it as it was meant.
#include <algorithm>

#include <linux/netfilter.h>

#include "router/host/linux/guard_entries.h"
#include "router/host/linux/internal/nft_messages.h"
#include "router/host/linux/masquerade.h"
#include "router/host/linux/nft_transactions.h"
#include "router/host/linux/pod_guard.h"
#include "test_netns.h"
#include "tests/unit/router/host/linux/nft_vectors.h"

namespace netns_language_test {

using namespace weft;
using namespace weft::linux_net;

namespace {

struct Host {
  TestNs ns{"l"};
  NetNs handle = ns.open();
  NetNsScope scope = NetNsScope::enter(handle).value();
  Nft nft = Nft::open().value();
};

// All forms of rules of one family, and what they refer to.
std::string every_form(const std::string& family) {
  const std::string t = family + " t ";
  std::string out = "add table " + t + "\n";
  for (const char* chain : {"c", "d", "guard", "refuse"})
    out += "add chain " + t + chain + "\n";
  const auto add = [&](const char* what, const char* names, const std::string& definition) {
    for (std::string_view rest = names; !rest.empty();) {
      const std::string_view name = rest.substr(0, rest.find(' '));
      out += std::string("add ") + what + " " + t + std::string(name) + " " + definition + "\n";
      rest.remove_prefix(std::min(rest.size(), name.size() + 1));
    }
  };
  add("set", "local_ranges",
      "{ type ipv4_addr; flags interval; elements = { 10.32.0.0-10.35.255.255, 10.40.0.1 }; }");
  add("set", "s closed", "{ type ipv4_addr; }");
  add("set", "closed6", "{ type ipv6_addr; }");
  add("set", "itself", "{ type ipv4_addr . ipv4_addr; }");
  add("set", "itself6", "{ type ipv6_addr . ipv6_addr; }");
  add("set", "n", "{ type ipv4_addr . inet_proto . inet_service; }");
  add("set", "guarded", "{ type ifname; }");
  add("set", "macs", "{ type ifname . ether_addr; }");
  add("set", "addresses", "{ type ifname . ether_addr . ipv4_addr; }");
  add("set", "dropped", "{ type ifname; size 64; flags dynamic,timeout; timeout 1d; }");
  add("set", "blocked",
      "{ type inet_proto . inet_service; size 64; flags dynamic,timeout; timeout 1d; }");
  add("map", "egress_of", "{ type ipv4_addr : verdict; }");
  add("map", "egress_of6", "{ type ipv6_addr : verdict; }");
  out += "add element " + t + "guarded { \"vethwepl1\", \"a.b\" }\n";
  out += "add element " + t + "macs { \"vethwepl1\" . 0e:00:00:00:00:01 }\n";
  out += "add element " + t + "itself6 { fd10::1 . fd10::2 }\n";
  for (const test::NftVector& vector : test::kNftVectors)
    if (vector.family == family) out += "add rule " + t + "c " + std::string(vector.rule) + "\n";
  return out;
}

std::string guards_and_host_rules() {
  const PodGuard guard{.host_name = "vethwepl1",
                       .mac = MacAddr{0x0e0000000001},
                       .addresses = {Ipv4Addr{1}, *IpAddr::parse("fd10::5")}};
  HostRules rules{.exposed = {{.address = *Cidr::parse("10.32.0.1/12")},
                              {.address = *Cidr::parse("10.64.0.1/16")}},
                  .no_masq_local = true,
                  .local_ranges = {{{1}, {9}}, {{9}, {11}}, {{20}, {21}}}};
  const std::string ipv4 = render_host_rules(rules);
  rules.family = Family::ipv6;
  rules.mapping = *AddressMapping::both(*IpNet::parse("fd10::/64"));
  return render_guard_rules() + render_guard_rules6() +
         render_guard_entries({}, entries_of(guard)) + ipv4 + render_host_rules(rules);
}

// By nft in one namespace, by us in another.
void check_same(const std::string& text) {
  std::string by_nft;
  {
    Host host;
    make_foreign_rules(text);
    by_nft = shell("nft list ruleset");
  }
  Host host;
  const auto done = host.nft.apply(text);
  if (!done) FAIL(done.error().text);
  CHECK(shell("nft list ruleset") == by_nft);
  CHECK_FALSE(contains(by_nft, "\"\""));
}

// A set as an nft makes it that is newer than any we know: with notes that nobody here can read.
void make_set_of_the_future(const std::string& table) {
  auto transactions = NftTransactions::open().value();
  NftMessages out(transactions.next_sequence());
  NftAttributes set;
  set.text(NFTA_SET_TABLE, table)
      .text(NFTA_SET_NAME, "later")
      .u32(NFTA_SET_FLAGS, NFT_SET_MAP)
      .u32(NFTA_SET_KEY_TYPE, 26)
      .u32(NFTA_SET_KEY_LEN, 4)
      .u32(NFTA_SET_DATA_TYPE, NFT_DATA_VERDICT)
      .u32(NFTA_SET_DATA_LEN, 16)
      .u32(NFTA_SET_ID, out.next_set())
      .bytes(NFTA_SET_USERDATA,
             *from_hex("0004010000000104020000000310000401000000020804000000ff"));
  out.add(NFT_MSG_NEWSET, NLM_F_CREATE, NFPROTO_INET, set);
  REQUIRE(transactions.run(out.finish()));
}

}  // namespace

TEST_CASE("nft language: kernel: every form of rule is listed as if nft had made it") {
  if (!can_make_namespaces()) return;
  check_same(every_form("ip"));
  check_same(every_form("inet"));
  check_same(every_form("bridge"));
}

TEST_CASE("nft language: kernel: so are the rules of the host, with the names of interfaces") {
  if (!can_make_namespaces()) return;
  check_same(guards_and_host_rules());
  Host host;
  REQUIRE(host.nft.apply(guards_and_host_rules()));
  CHECK(contains(shell("nft list set bridge weft guarded"), "elements = { \"vethwepl1\" }"));
}

TEST_CASE("nft language: kernel: others' rules are no matter, whatever made them") {
  if (!can_make_namespaces()) return;
  Host host;
  make_foreign_rules(
      "table inet filter {\nchain input { type filter hook input priority 0; policy accept;\n"
      "ct state vmap { established : accept, invalid : drop }\n}\n}");
  make_set_of_the_future("filter");
  REQUIRE(host.nft.apply(guards_and_host_rules()));
  CHECK(list_guards(host.nft).value().guards.size() == 1);
  CHECK(host.nft.chains().value().size() == 9);
  CHECK(host.nft.rules(NftFamily::inet, "filter", "input").value().size() == 1);
  CHECK(host.nft.snapshot(NftFamily::ip, kNftTable));
  REQUIRE(remove_guards(host.nft));
  REQUIRE(remove_host_rules(host.nft));
}

}  // namespace netns_language_test
