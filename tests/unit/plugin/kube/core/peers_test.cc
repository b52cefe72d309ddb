// SPDX-License-Identifier: Apache-2.0
// Whom to connect to, from the nodes of the cluster.
#include "plugin/kube/core/peers.h"

#include <doctest/doctest.h>

#include "tests/unit/plugin/kube/core/api_model.h"

namespace peers_test {

using namespace weft;
using namespace weft::kube;
using namespace weft::kube::test;

namespace {

Node node(const std::string& name, const std::string& internal, const std::string& external = "") {
  Node out;
  out.meta.name = name;
  if (auto addr = Ipv4Addr::parse(internal)) out.internal_ips.push_back(*addr);
  if (auto addr = Ipv4Addr::parse(external)) out.external_ips.push_back(*addr);
  return out;
}

using Texts = std::vector<std::string>;

struct Bench {
  SeededRng rng{1};
  Peers peers;
  TimePoint now = at_seconds(10);
  explicit Bench(Peers::Config config = {.own_node = "me"}) : peers(std::move(config), rng) {
    peers.on_node(node("me", "10.0.0.1"));
    peers.on_node(node("b", "10.0.0.10"));
    peers.on_node(node("a", "10.0.0.9", "203.0.113.1"));
    peers.on_node(node("c", "", "203.0.113.2"));
    peers.on_node(node("v6", ""));
  }
  template <class What>
  Effects act(What what) {
    Effects out;
    what(out);
    return out;
  }
  Effects told(bool well) {
    return act([&](Effects& out) { peers.on_told(now, well, out); });
  }
};

}  // namespace

TEST_CASE("peers: choice: InternalIP before ExternalIP, ourselves left out, sorted as numbers") {
  Bench b;
  b.peers.on_node(node("twin", "10.0.0.9"));
  CHECK(b.peers.addresses() == Texts{"10.0.0.9", "10.0.0.10", "203.0.113.2"});
  Bench other({.own_node = "renamed", .own_addresses = {*Ipv4Addr::parse("10.0.0.1")}});
  CHECK(other.peers.addresses() == Texts{"10.0.0.9", "10.0.0.10", "203.0.113.2"});
  Bench named({.own_node = "me", .named = {"gateway.example:6783", "10.0.0.9"}});
  CHECK(named.peers.addresses() ==
        Texts{"gateway.example:6783", "10.0.0.9", "10.0.0.10", "203.0.113.2"});
}

TEST_CASE(
    "peers: nothing is said before the list is complete, then all that the daemon shall know") {
  Bench b;
  CHECK(b.act([&](Effects& out) { b.peers.on_changed(out); }).empty());
  const auto first = all<Connect>(b.act([&](Effects& out) { b.peers.on_synced(out); }));
  REQUIRE(first.size() == 1);
  CHECK(first[0].replace);
  CHECK(first[0].peers == Texts{"10.0.0.9", "10.0.0.10", "203.0.113.2"});
}

TEST_CASE("peers: changes: who comes is added, who goes is forgotten, one message at a time") {
  Bench b;
  b.act([&](Effects& out) { b.peers.on_synced(out); });
  b.peers.on_node(node("d", "10.0.0.4"));
  b.peers.on_node_gone("a");
  b.peers.on_node(node("b", "10.0.0.11"));
  CHECK(b.act([&](Effects& out) { b.peers.on_changed(out); }).empty());
  const auto more = all<Connect>(b.told(true));
  REQUIRE(more.size() == 1);
  CHECK(!more[0].replace);
  CHECK(more[0].peers == Texts{"10.0.0.11", "10.0.0.4"});
  const auto fewer = all<Forget>(b.told(true));
  REQUIRE(fewer.size() == 1);
  CHECK(fewer[0].peers == Texts{"10.0.0.10", "10.0.0.9"});
  CHECK(b.told(true).empty());
  CHECK(b.act([&](Effects& out) { b.peers.on_synced(out); }).empty());
}

TEST_CASE("peers: daemon: what it may not have heard is said again, as a whole") {
  Bench b;
  b.act([&](Effects& out) { b.peers.on_synced(out); });
  CHECK(b.told(false).empty());
  REQUIRE(b.peers.next_deadline());
  b.now = *b.peers.next_deadline();
  const auto again = all<Connect>(b.act([&](Effects& out) { b.peers.on_deadline(b.now, out); }));
  REQUIRE(again.size() == 1);
  CHECK(again[0].replace);
  b.told(true);
  const auto anew = all<Connect>(b.act([&](Effects& out) { b.peers.on_daemon_started(out); }));
  REQUIRE(anew.size() == 1);
  CHECK(anew[0].replace);
}

TEST_CASE("peers: the last other node that goes leaves nobody to connect to") {
  Bench b;
  b.act([&](Effects& out) { b.peers.on_synced(out); });
  b.told(true);
  for (const char* name : {"a", "b", "c"})
    b.peers.on_node_gone(name);
  const auto gone = all<Forget>(b.act([&](Effects& out) { b.peers.on_changed(out); }));
  REQUIRE(gone.size() == 1);
  CHECK(gone[0].peers.size() == 3);
}

TEST_CASE("peers: choice: IPv6 only where two nodes do not both have IPv4") {
  const auto peers_of = [](const std::string& own) {
    SeededRng rng{1};
    Peers peers({.own_node = own}, rng);
    Node both = node("both", "10.0.0.2");
    both.internal_ips6 = {*IpAddr::parse("fd99::2")};
    Node six = node("six", "");
    six.external_ips6 = {*IpAddr::parse("fd99::3")};
    for (const Node& one : {node("four", "10.0.0.1"), both, six})
      peers.on_node(one);
    return peers.addresses();
  };
  CHECK(peers_of("four") == Texts{"10.0.0.2"});
  CHECK(peers_of("both") == Texts{"10.0.0.1", "fd99::3"});
  CHECK(peers_of("six") == Texts{"fd99::2"});
}

namespace {

// This node, and a node "a" whose InternalIP is 10.0.0.9.
struct Sites {
  SeededRng rng{1};
  Peers peers;
  TimePoint now = at_seconds(10);
  explicit Sites(const std::string& external, std::set<std::string> remote = {})
      : peers({.own_node = "me", .remote_nodes = std::move(remote)}, rng) {
    Node other = node("a", "10.0.0.9", external);
    other.conditions = {{.type = "NetworkUnavailable", .reason = "WeaveIsUp"}};
    peers.on_node(other);
  }
  // The targets after weaver has reported this state of the InternalIP for so many seconds.
  Texts after(int seconds, const std::string& state, const std::string& seen_at = "") {
    const auto report = parse_report(
        R"({"Router":{"Name":"7a:00:00:00:00:01","Connections":[{"Address":"10.0.0.9:6783",)"
        R"("Outbound":true,"State":")" +
        state +
        R"("}],"Peers":[{"Name":"7a:00:00:00:00:02","Connections":[{"NickName":"a","Address":")" +
        seen_at + R"(:6783"}]}]}})");
    Effects out;
    for (int i = 0; i < seconds; ++i, now += std::chrono::seconds(1))
      peers.on_report(now, *report, out);
    return peers.addresses();
  }
};

}  // namespace

TEST_CASE("peers: fallback: the ExternalIP replaces an InternalIP only for as long as it must") {
  Sites sites("203.0.113.1");
  sites.peers.on_encrypted();
  const Texts both{"10.0.0.9", "203.0.113.1"};
  CHECK(sites.after(3, "failed") == Texts{"10.0.0.9"});
  CHECK(sites.after(100, "retrying") == both);
  CHECK(sites.after(25, "failed", "203.0.113.1") == both);
  CHECK(sites.after(10, "failed", "203.0.113.1") == Texts{"203.0.113.1"});
  CHECK(sites.after(100, "", "203.0.113.1") == Texts{"203.0.113.1"});

  Sites restarted("203.0.113.1", sites.peers.remote_nodes());
  restarted.peers.on_encrypted();
  CHECK(restarted.peers.addresses() == both);
  CHECK(restarted.after(1, "failed", "203.0.113.1") == Texts{"203.0.113.1"});

  CHECK(sites.after(1, "") == both);
  CHECK(sites.after(1, "established", "10.0.0.9") == Texts{"10.0.0.9"});
  CHECK(sites.peers.remote_nodes().empty());
}

TEST_CASE("peers: fallback: it ends when a node returns through other peers") {
  Sites sites("203.0.113.1");
  sites.peers.on_encrypted();
  CHECK(sites.after(100, "failed").size() == 2);
  CHECK(sites.after(1, "", "10.0.0.9") == Texts{"10.0.0.9"});
}

TEST_CASE("peers: fallback: there is none without encryption, or before Weft has run there") {
  CHECK(Sites("203.0.113.1", {"a"}).after(100, "failed") == Texts{"10.0.0.9"});
  Sites joining("203.0.113.1");
  joining.peers.on_encrypted();
  joining.peers.on_node(node("a", "10.0.0.9", "203.0.113.1"));
  CHECK(joining.after(100, "failed") == Texts{"10.0.0.9"});
}

TEST_CASE("peers: fallback: a node behind NAT is not dialed, but one behind a firewall is") {
  CHECK(Sites("").after(100, "failed", "198.51.100.1").empty());
  CHECK(Sites("").after(100, "failed", "10.0.0.9") == Texts{"10.0.0.9"});
}

TEST_CASE("peers: fallback: only trouble costs reports, and they are paced") {
  Bench b;
  const Conditions trouble{{.code = "target-unreachable"}};
  CHECK_FALSE(b.peers.report_is_due(b.now, {}));
  CHECK(b.peers.report_is_due(b.now, trouble));
  CHECK_FALSE(b.peers.report_is_due(b.now, trouble));
}

}  // namespace peers_test
