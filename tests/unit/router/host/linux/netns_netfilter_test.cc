// SPDX-License-Identifier: Apache-2.0
// Elements of sets, logged packets, marks of connections and br_netfilter in a real kernel.
#include <algorithm>
#include <chrono>
#include <thread>

#include "router/host/linux/bridge.h"
#include "router/host/linux/bridge_hosts.h"
#include "router/host/linux/bridge_netfilter.h"
#include "router/host/linux/flow_table.h"
#include "router/host/linux/nft_elements.h"
#include "router/host/linux/packet_log.h"
#include "test_netns.h"

namespace netns_netfilter_test {

using namespace weft;
using namespace weft::linux_net;

namespace {

struct FilterHost {
  TestNs ns{"f"};
  NetNs handle = ns.open();
  NetNsScope scope = NetNsScope::enter(handle).value();
  NftElements elements = NftElements::open().value();

  FilterHost() { shell("ip link set lo up"); }
};

Bytes address(std::uint32_t low) {
  return NftKey().ip(Ipv4Addr{(10U << 24) + low}).bytes();
}

constexpr const char* kTable =
    "table inet t {\n"
    "set s { type ipv4_addr; }\n"
    "set n { type ipv4_addr . inet_proto . inet_service; }\n"
    "map m { type ipv4_addr : verdict; }\n"
    "chain one { accept; }\n"
    "chain two { drop; }\n"
    "}\n"
    "table bridge t {\nset p { type ifname . ipv4_addr; }\n}\n";

const NftSetName kSet{.table = "t", .set = "s"};
const NftSetName kMap{.table = "t", .set = "m"};

// One datagram to ourselves.
void send_datagram(int port) {
  shell("bash -c 'echo x > /dev/udp/127.0.0.1/" + std::to_string(port) + "'");
}

template <class Done>
bool within_seconds(int seconds, Done done) {
  for (int tenth = 0; tenth < seconds * 10; ++tenth) {
    if (done()) return true;
    std::this_thread::sleep_for(std::chrono::milliseconds(100));
  }
  return false;
}

}  // namespace

TEST_CASE("nft elements: kernel: one transaction fills sets and maps of several tables") {
  if (!can_make_namespaces()) return;
  FilterHost host;
  make_foreign_rules(kTable);
  const std::vector<NftElementChange> changes{
      {.where = kSet, .elements = {{.key = address(1)}, {.key = address(2)}}},
      {.where = {.table = "t", .set = "n"},
       .elements = {{.key = NftKey().ip(Ipv4Addr{1}).protocol(17).port(53).bytes()}}},
      {.where = kMap, .elements = {{.key = address(1), .chain = "one"}}},
      {.where = {.family = NftFamily::bridge, .table = "t", .set = "p"},
       .elements = {{.key = NftKey().link("vethwepl1").ip(Ipv4Addr{0x0a000001}).bytes()}}}};
  REQUIRE(host.elements.apply(changes));
  REQUIRE(host.elements.apply(changes));  // what is there may come again
  const std::string shown = shell("nft list ruleset");
  CAPTURE(shown);
  CHECK(contains(shown, "elements = { 10.0.0.1, 10.0.0.2 }"));
  CHECK(contains(shown, "0.0.0.1 . udp . 53"));
  CHECK(contains(shown, "10.0.0.1 : goto one"));
  CHECK(contains(shown, "\"vethwepl1\" . 10.0.0.1"));
  CHECK(host.elements.elements(kMap).value() == changes[2].elements);
}

TEST_CASE("nft elements: kernel: a verdict is replaced within one transaction") {
  if (!can_make_namespaces()) return;
  FilterHost host;
  make_foreign_rules(kTable);
  const NftElement before{.key = address(1), .chain = "one"}, after{address(1), "two"};
  REQUIRE(host.elements.apply(std::vector<NftElementChange>{{kMap, false, {before}}}));
  CHECK_FALSE(host.elements.apply(std::vector<NftElementChange>{{kMap, false, {after}}}));
  REQUIRE(host.elements.apply(
      std::vector<NftElementChange>{{kMap, true, {before}}, {kMap, false, {after}}}));
  CHECK(host.elements.elements(kMap).value() == std::vector{after});
}

TEST_CASE("nft elements: kernel: one refusal undoes the whole transaction and says why") {
  if (!can_make_namespaces()) return;
  FilterHost host;
  make_foreign_rules(kTable);
  const auto refused = host.elements.apply(std::vector<NftElementChange>{
      {kSet, false, {{address(1)}}}, {kSet, true, {{address(9)}}}, {kSet, false, {{address(2)}}}});
  REQUIRE_FALSE(refused);
  CHECK(refused.error().code == Errc::not_found);
  CHECK(host.elements.elements(kSet).value().empty());
  // The answers of a refused transaction are not taken for the next one's.
  CHECK(host.elements.apply(std::vector<NftElementChange>{{kSet, false, {{address(1)}}}}));
  const NftSetName absent{.table = "t", .set = "absent"};
  const auto nowhere =
      host.elements.apply(std::vector<NftElementChange>{{absent, false, {{address(1)}}}});
  CHECK(nowhere.error().code == Errc::not_found);
}

TEST_CASE("nft elements: kernel: thirty thousand addresses go in, are listed, and come out") {
  if (!can_make_namespaces()) return;
  FilterHost host;
  make_foreign_rules(kTable);
  std::vector<NftElementChange> change{{.where = kSet}};
  for (std::uint32_t i = 0; i < 30'000; ++i)
    change[0].elements.push_back({.key = address(i)});
  REQUIRE(host.elements.apply(change));
  // While the kernel still makes room for so many it may list some twice.
  std::vector<NftElement> listed;
  for (int i = 0; i < 100 && listed != change[0].elements; ++i) {
    std::this_thread::sleep_for(std::chrono::milliseconds(20));
    listed = host.elements.elements(kSet).value();
    std::sort(listed.begin(), listed.end());
  }
  CHECK(listed == change[0].elements);
  change[0].remove = true;
  REQUIRE(host.elements.apply(change));
  CHECK(host.elements.elements(kSet).value().empty());
}

TEST_CASE("nft elements: kernel: names of sets and chains are those of one table") {
  if (!can_make_namespaces()) return;
  FilterHost host;
  make_foreign_rules(kTable);
  make_foreign_rules("table inet other {\nset x { type mark; }\nchain c {\n}\n}\n");
  auto sets = host.elements.sets(NftFamily::inet, "t").value();
  std::sort(sets.begin(), sets.end());
  CHECK(sets == std::vector<std::string>{"m", "n", "s"});
  auto chains = host.elements.chains(NftFamily::inet, "t").value();
  std::sort(chains.begin(), chains.end());
  CHECK(chains == std::vector<std::string>{"one", "two"});
  CHECK(host.elements.sets(NftFamily::inet, "absent").error().code == Errc::not_found);
}

TEST_CASE("nft elements: kernel: counters of rules and of elements are read") {
  if (!can_make_namespaces()) return;
  FilterHost host;
  make_foreign_rules(
      "table inet t {\n"
      "set seen { type inet_proto . inet_service; size 64; flags dynamic,timeout; timeout 1d; }\n"
      "chain in { type filter hook input priority 0; policy accept;\n"
      "update @seen { meta l4proto . th dport counter } counter accept;\n}\n}\n");
  send_datagram(4001);
  send_datagram(4001);
  const auto seen = host.elements.elements({.table = "t", .set = "seen"}).value();
  const auto at = std::find_if(seen.begin(), seen.end(), [](const NftElement& element) {
    return element.key == NftKey().protocol(17).port(4001).bytes();
  });
  REQUIRE(at != seen.end());
  CHECK(at->packets == 2);
  CHECK(host.elements.counts(NftFamily::inet, "t", "in").value().packets >= 2);
}

TEST_CASE("packet log: kernel: tells what a rule logs, and one program reads a group") {
  if (!can_make_namespaces()) return;
  FilterHost host;
  auto log = PacketLog::open(86);
  REQUIRE(log);
  CHECK(PacketLog::open(86).error().code == Errc::conflict);
  make_foreign_rules(
      "table inet t {\nchain in { type filter hook input priority 0; policy accept;\n"
      "udp dport 4002 log prefix \"weft d-1\" group 86 snaplen 96 drop;\n}\n}\n");
  CHECK(log->take().packets.empty());
  send_datagram(4002);
  std::vector<LoggedPacket> packets;
  CHECK(within_seconds(5, [&] {
    for (LoggedPacket& packet : log->take().packets)
      packets.push_back(std::move(packet));
    return !packets.empty();
  }));
  REQUIRE(packets.size() == 1);
  CHECK(packets[0].prefix == "weft d-1");
  CHECK(packets[0].protocol == 17);
  CHECK(packets[0].to.text() == "127.0.0.1:4002");
}

TEST_CASE("flow table: kernel: a mark is set on one connection and keeps its other bits") {
  if (!can_make_namespaces()) return;
  FilterHost host;
  make_foreign_rules(
      "table inet t {\nchain in { type filter hook input priority 0; policy accept;\n"
      "udp dport 4003 ct mark set 0x5 accept;\n}\n}\n");
  send_datagram(4003);
  send_datagram(4004);
  FlowTable table = FlowTable::open().value();
  const auto to_port = [&](std::uint16_t port) {
    std::vector<Flow> found;
    REQUIRE(table.each([&](const Flow& flow) {
      if (flow.to.port == port) found.push_back(flow);
    }));
    REQUIRE(found.size() == 1);
    return found[0];
  };
  CHECK(to_port(4003).mark == 5);
  CHECK(table.set_mark(to_port(4003), 0x00200000, 0x00200000).value());
  CHECK(to_port(4003).mark == 0x00200005);
  CHECK(to_port(4004).mark == 0);
  CHECK(table.set_mark(to_port(4003), 0, 0x00200000).value());
  CHECK(to_port(4003).mark == 5);
  Flow gone = to_port(4003);
  gone.tuple = to_port(4004).tuple;
  gone.tuple[8] = Byte{77};  // another source
  CHECK_FALSE(table.set_mark(gone, 1, 1).value());
}

TEST_CASE("bridge netfilter: kernel: is switched for one bridge, whatever the sysctl says") {
  if (!can_make_namespaces()) return;
  FilterHost host;
  if (!bridge_netfilter_loaded()) {
    MESSAGE("skipped: br_netfilter is not loaded");
    return;
  }
  Netlink nl = Netlink::open().value();
  const IfIndex bridge = create_bridge(nl, "weave").value().index;
  REQUIRE(create_bridge(nl, "other"));
  shell("sysctl -w net.bridge.bridge-nf-call-iptables=0");
  REQUIRE(set_bridge_netfilter(nl, bridge, {.ipv4 = true, .ipv6 = true}));
  CHECK(bridge_netfilter(nl, "weave").value() == BridgeNetfilter{true, true});
  CHECK(bridge_netfilter(nl, "other").value() == BridgeNetfilter{false, false});
  REQUIRE(set_bridge_netfilter(nl, bridge, {}));
  CHECK(bridge_netfilter(nl, "weave").value() == BridgeNetfilter{false, false});
  CHECK(bridge_netfilter(nl, "absent").error().code == Errc::not_found);
  CHECK(bridge_netfilter(nl, "lo").error().code == Errc::not_found);
}

TEST_CASE("bridge hosts: kernel: whoever has answered is behind the port that he answers by") {
  if (!can_make_namespaces()) return;
  FilterHost host;
  TestNs pod("p");
  Netlink nl = Netlink::open().value();
  REQUIRE(create_bridge(nl, "weave"));
  shell("ip link set weave up && ip addr add 10.32.0.1/12 dev weave");
  shell("ip link add vethwepl1 type veth peer name eth0 netns " + pod.name());
  shell("ip link set vethwepl1 master weave up");
  shell("ip -n " + pod.name() + " addr add 10.32.0.5/12 dev eth0");
  shell("ip -n " + pod.name() + " link set eth0 up");
  CHECK(bridge_hosts(nl, "weave").value().empty());
  shell("ping -c 1 -W 2 10.32.0.5");
  const std::vector<BridgeHost> expected{{"vethwepl1", *Ipv4Addr::parse("10.32.0.5")}};
  CHECK(bridge_hosts(nl, "weave").value() == expected);
  shell("ip addr add fd10::1/64 dev weave nodad && ip addr add fe80::1/64 dev weave nodad");
  for (const std::string address : {"fd10::5", "fe80::5"}) {
    shell("ip -n " + pod.name() + " addr add " + address + "/64 dev eth0 nodad");
    shell("ping -c 1 -w 20 -I weave " + address);
  }
  const std::vector<BridgeHost> both{expected[0], {"vethwepl1", *IpAddr::parse("fd10::5")}};
  CHECK(bridge_hosts(nl, "weave").value() == both);
  CHECK(bridge_hosts(nl, "absent").error().code == Errc::not_found);
}

}  // namespace netns_netfilter_test
