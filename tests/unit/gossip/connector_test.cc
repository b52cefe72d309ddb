// SPDX-License-Identifier: Apache-2.0
#include "gossip/connector.h"

#include <algorithm>

#include <doctest/doctest.h>

namespace connector_test {

using namespace weft;
using namespace weft::gossip;
using namespace std::chrono_literals;

namespace {

const TimePoint kStart{Duration(1h)};

Endpoint at(std::uint32_t host, std::uint16_t port = 6783) {
  return {Ipv4Addr{10U << 24 | host}, port};
}
PeerName name(std::uint64_t number) {
  return PeerName::from_u48(number);
}
std::vector<Target> targets(const std::vector<std::string>& texts) {
  std::vector<Target> out;
  for (const auto& text : texts)
    out.push_back(Target::parse(text).value());
  return out;
}

struct Fixture {
  SeededRng rng{1};
  Connector connector{{.port = 6783, .conn_limit = 10}, rng};
  Connector::Surroundings around{};
  std::map<Endpoint, PeerName> discovered;

  std::vector<Endpoint> dials(TimePoint now) {
    around.discovered = &discovered;
    return connector.plan(now, around).dial;
  }
  LinkStatus only() {
    std::vector<LinkStatus> all;
    connector.report(all);
    REQUIRE(all.size() == 1);
    return all[0];
  }
};

}  // namespace

TEST_CASE("connector: direct: is dialled at once, then quickly, then with growing pauses") {
  Fixture f;
  f.connector.add(kStart, targets({"10.0.0.1"}), false);
  TimePoint now = kStart;
  std::vector<Duration> pauses;
  for (int i = 0; i < 30; ++i) {
    REQUIRE(f.dials(now) == std::vector{at(1)});
    CHECK(f.dials(now).empty());
    f.connector.on_dial_failed(now, at(1), "connection refused");
    auto next = f.connector.next_deadline();
    REQUIRE(next.has_value());
    pauses.push_back(*next - now);
    now = *next;
  }
  for (std::size_t i = 0; i < 4; ++i)
    CHECK(pauses[i] == kQuickRetries[i]);
  CHECK(pauses[4] >= 1s);
  CHECK(pauses[4] <= 3s);
  CHECK(pauses.back() >= 3min);
  CHECK(pauses.back() <= 9min);
}

TEST_CASE("connector: proxy: a target that has answered is retried like a stored address") {
  SeededRng rng{1};
  Connector connector{{.http_proxy = true}, rng};
  const std::map<Endpoint, PeerName> discovered;
  Connector::Surroundings around{};
  around.discovered = &discovered;
  connector.add(kStart, targets({"10.0.0.1:443"}), false);
  REQUIRE(connector.plan(kStart, around).dial == std::vector{at(1, 443)});
  connector.on_connected(at(1, 443), name(2));
  connector.on_terminated(kStart, at(1, 443), {.error = "reset", .peer = name(2)});
  std::vector<Duration> pauses;
  TimePoint now = connector.next_deadline().value_or(kStart);
  while (pauses.size() < kMemberRetries + 20) {
    REQUIRE(connector.plan(now, around).dial == std::vector{at(1, 443)});
    connector.on_dial_failed(now, at(1, 443), "502 Bad Gateway");
    pauses.push_back(connector.next_deadline().value_or(now) - now);
    now += pauses.back();
  }
  CHECK(*std::max_element(pauses.begin(), pauses.begin() + kMemberRetries) <= 6s);
  // `ufw limit` stays closed until dials are more than 10 s apart.
  CHECK(*std::min_element(pauses.begin() + 35, pauses.end()) > 10s);
  CHECK(pauses.back() >= 3min);
}

TEST_CASE("connector: outage: 200 dead targets are each dialed every 30 s, at a bounded rate") {
  for (const Duration timeout : {0s, 10s}) {
    Fixture f;
    f.around.within_reach = [](Endpoint, PeerName) {
      return false;
    };
    std::vector<std::string> texts;
    for (std::uint32_t i = 1; i <= 200; ++i)
      texts.push_back(at(i).ip.text());
    f.connector.add(kStart, targets(texts), false);
    std::multimap<TimePoint, Endpoint> failing;
    std::map<Endpoint, TimePoint> last;
    Duration longest{};
    int dials = 0;
    for (TimePoint now = kStart; now < kStart + 10min; now += 500ms) {
      for (; !failing.empty() && failing.begin()->first <= now; failing.erase(failing.begin()))
        f.connector.on_dial_failed(now, failing.begin()->second, "no answer");
      for (const Endpoint to : f.dials(now)) {
        failing.emplace(now + timeout, to);
        const TimePoint before = std::exchange(last[to], now);
        if (now < kStart + 5min) continue;
        longest = std::max(longest, now - before);
        ++dials;
      }
    }
    CHECK(longest <= 30s);
    CHECK(dials >= 200 * 300 / 30);
    CHECK(dials <= 10 * 300);
  }
}

TEST_CASE("connector: lived long: an old connection is tried again at once, a young one later") {
  Fixture f;
  f.connector.add(kStart, targets({"10.0.0.1"}), false);
  f.dials(kStart);
  f.connector.on_connected(at(1), name(1));
  f.connector.on_terminated(kStart + 61s, at(1), {.error = "reset"});
  CHECK(f.dials(kStart + 61s).size() == 1);
  f.connector.on_connected(at(1), name(1));
  f.connector.on_terminated(kStart + 62s, at(1), {.error = "reset"});
  CHECK(f.dials(kStart + 62s).empty());
  CHECK(f.only().error == "reset");
  CHECK(f.only().state == LinkState::failed);
}

TEST_CASE("connector: never: a hopeless target waits for the operator's word") {
  Fixture f;
  f.connector.add(kStart, targets({"10.0.0.1", "10.0.0.2"}), false);
  f.dials(kStart);
  f.connector.on_terminated(kStart, at(1), {.error = "ourself", .retry = Retry::never});
  CHECK(f.connector.active_count() == 1);
  f.connector.on_connected(at(2), name(2));
  CHECK(f.only().retry_never);
  CHECK(f.dials(kStart + 24h).empty());
  f.connector.add(kStart + 24h, targets({"10.0.0.1"}), false);
  CHECK(f.dials(kStart + 24h) == std::vector{at(1)});
}

TEST_CASE("connector: inbound: a peer that dialled us is not dialled, unless a port was given") {
  Fixture f;
  f.around.inbound_ips = {at(1).ip};
  f.around.connections = 1;
  f.connector.add(kStart, targets({"10.0.0.1"}), false);
  CHECK(f.dials(kStart).empty());
  f.connector.add(kStart, targets({"10.0.0.1:6784"}), false);
  CHECK(f.dials(kStart) == std::vector{at(1, 6784)});
  // Once it is known who answers there, a connection with that peer the other way round will do.
  f.connector.on_terminated(kStart, at(1, 6784), {.error = "duplicate", .peer = name(1)});
  f.around.peers = {name(1)};
  CHECK(f.dials(kStart + 1h).empty());
  CHECK_FALSE(f.connector.next_deadline().has_value());
  f.around = {};
  CHECK(f.dials(kStart + 1h).size() == 2);
}

TEST_CASE("connector: discovery: reported addresses are dialled, and forgotten when connected") {
  Fixture f;
  f.discovered = {{at(5), name(5)}, {at(6), name(6)}};
  CHECK(f.dials(kStart).size() == 2);
  f.connector.on_dial_failed(kStart, at(5), "refused");
  f.connector.on_connected(at(6), name(6));
  CHECK_FALSE(f.connector.is_direct(at(5)));
  f.around.peers = {name(5), name(6)};
  f.dials(kStart);
  std::vector<LinkStatus> all;
  f.connector.report(all);
  CHECK(all.empty());
}

TEST_CASE("connector: discovery: a flood of reports is dialled a few at a time") {
  Fixture f;
  for (std::uint32_t i = 1; i <= 10'000; ++i)
    f.discovered.emplace(at(i), name(i));
  std::vector<Endpoint> silent;
  for (int turn = 0; turn < 20; ++turn) {
    const auto dials = f.dials(kStart + turn * kHandshakeTurn);
    CHECK(dials.size() <= kHandshakesMax);
    silent.insert(silent.end(), dials.begin(), dials.end());
  }
  CHECK(silent.size() == kDiallingMax);
  for (auto to : silent)
    f.connector.on_dial_failed(kStart + 20s, to, "refused");
  CHECK(f.dials(kStart + 20s).size() == kHandshakesMax);
  std::vector<LinkStatus> all;
  f.connector.report(all);
  CHECK(all.size() <= kDiscoveredMax);
}

TEST_CASE("connector: limit: with a full table nothing is dialled, and the reason is shown") {
  Fixture f;
  f.around.connections = 10;
  f.connector.add(kStart, targets({"10.0.0.1"}), false);
  CHECK(f.dials(kStart).empty());
  CHECK(f.only().error == "connection limit (10) reached on this host");
  f.around.connections = 9;
  CHECK(f.dials(kStart + 5s).size() == 1);
}

TEST_CASE("connector: limit: with a full table those are dialled of whom nothing is heard") {
  Fixture f;
  f.around.connections = 10;
  std::vector<PeerName> asked;
  f.around.within_reach = [&](Endpoint to, PeerName peer) {
    asked.push_back(peer);
    return to == at(1);
  };
  f.discovered = {{at(3), name(3)}};
  f.connector.add(kStart, targets({"10.0.0.1", "10.0.0.2"}), false);
  CHECK(f.dials(kStart) == std::vector{at(2), at(3)});
  CHECK(asked == std::vector{PeerName(), PeerName(), name(3)});
}

TEST_CASE("connector: list: adding, replacing and forgetting say whether it changed") {
  Fixture f;
  CHECK(f.connector.add(kStart, targets({"10.0.0.1", "10.0.0.2"}), false));
  CHECK_FALSE(f.connector.add(kStart, targets({"10.0.0.2"}), false));
  CHECK(f.connector.add(kStart, targets({"10.0.0.2", "10.0.0.3"}), true));
  CHECK(f.connector.texts() == std::vector<std::string>{"10.0.0.2", "10.0.0.3"});
  CHECK_FALSE(f.connector.add(kStart, targets({"10.0.0.2", "10.0.0.3"}), true));
  CHECK_FALSE(f.connector.forget({"10.0.0.1"}));
  CHECK(f.connector.forget({"10.0.0.3"}));
  CHECK(f.dials(kStart) == std::vector{at(2)});
}

TEST_CASE(
    "connector: list: an address that was forgotten is known as such until it is added again") {
  Fixture f;
  f.connector.add(kStart, targets({"10.0.0.1", "10.0.0.2"}), false);
  f.connector.forget({"10.0.0.1", "10.0.0.9"});
  CHECK(f.connector.was_given_up(at(1)));
  CHECK_FALSE(f.connector.was_given_up(at(2)));
  CHECK_FALSE(f.connector.was_given_up(at(9)));
  f.connector.add(kStart, targets({"10.0.0.1"}), false);
  CHECK_FALSE(f.connector.was_given_up(at(1)));
}

TEST_CASE("connector: list: a target is forgotten by what status shows of it") {
  Fixture f;
  f.connector.add(kStart, targets({"10.0.0.1", "Host2", "peers", "10.0.0.4:7000"}), false);
  static_cast<void>(f.connector.plan(kStart, f.around));
  f.connector.on_resolved(kStart, "Host2", {at(2)}, "");
  f.connector.on_resolved(kStart, "peers", {at(3), at(4)}, "");
  CHECK_FALSE(f.connector.forget({"10.0.0.3:6783"}));  // one of several that the name stands for
  CHECK_FALSE(f.connector.forget({"10.0.0.4", "10.0.0.1:7000", "http://peers"}));
  CHECK(f.connector.forget({"10.0.0.1:6783"}));
  CHECK(f.connector.forget({"10.0.0.2:6783"}));
  CHECK(f.connector.forget({"PEERS:6783"}));
  CHECK(f.connector.texts() == std::vector<std::string>{"10.0.0.4:7000"});
}

TEST_CASE("connector: names: are looked up before each attempt, and each address is dialled") {
  Fixture f;
  f.connector.add(kStart, targets({"peers:7000"}), false);
  auto plan = f.connector.plan(kStart, f.around);
  CHECK(plan.resolve == std::vector<std::string>{"peers"});
  CHECK(plan.dial.empty());
  CHECK(f.connector.plan(kStart, f.around).resolve.empty());
  CHECK(f.only().state == LinkState::connecting);
  CHECK(f.only().target == "peers:7000");
  f.connector.on_resolved(kStart, "peers", {at(2), at(1), at(2)}, "");
  CHECK(f.dials(kStart) == std::vector{at(1, 7000), at(2, 7000)});
  f.connector.on_connected(at(1, 7000), name(1));
  f.connector.on_dial_failed(kStart, at(2, 7000), "refused");
  auto due = *f.connector.next_deadline();
  plan = f.connector.plan(due, f.around);
  CHECK(plan.resolve.size() == 1);
  CHECK(plan.dial.empty());
  // While the name server is away, the old address is better than none.
  f.connector.on_resolved(due, "peers", {}, "timed out");
  CHECK(f.dials(due) == std::vector{at(2, 7000)});
}

TEST_CASE("connector: names: one that cannot be resolved is shown with the reason, and retried") {
  Fixture f;
  f.connector.add(kStart, targets({"nowhere"}), false);
  f.connector.plan(kStart, f.around);
  f.connector.on_resolved(kStart, "nowhere", {}, "no such host");
  CHECK(f.only().error == "cannot resolve 'nowhere': no such host");
  CHECK(f.only().state == LinkState::failed);
  CHECK(f.connector.active_count() == 1);
  auto due = f.connector.next_deadline();
  REQUIRE(due.has_value());
  CHECK(*due > kStart);
  CHECK(f.connector.plan(*due, f.around).resolve.size() == 1);
}

TEST_CASE("connector: names: IPv6 is dialled when IPv4 has failed, and then serves alone") {
  Fixture f;
  const Endpoint six = *Endpoint::parse("[fd99::1]:6783");
  f.connector.add(kStart, targets({"both"}), false);
  CHECK(f.dials(kStart).empty());
  f.connector.on_resolved(kStart, "both", {six, at(1)}, "");
  CHECK(f.connector.active_count() == 1);
  CHECK(f.dials(kStart) == std::vector{at(1)});
  CHECK(f.dials(kStart + 5s).empty());
  const TimePoint later = kStart + 10s;
  f.connector.on_dial_failed(later, at(1), "timed out");
  CHECK(f.dials(later).empty());
  f.connector.on_resolved(later, "both", {six, at(1)}, "");
  CHECK(f.dials(later) == std::vector{six});
  f.connector.on_connected(six, name(1));
  f.around.remotes = {six};
  f.around.peers = {name(1)};
  const auto plan = f.connector.plan(later + 1h, f.around);
  CHECK((plan.dial.empty() && plan.resolve.empty()));
}

}  // namespace connector_test
