// SPDX-License-Identifier: Apache-2.0
// When the status reports a host or a connection that traffic does not pass.
#include <algorithm>

#include <doctest/doctest.h>

#include "router/daemon/status/degraded.h"
#include "router/daemon/status/mesh_conditions.h"

namespace weft::daemon::degraded_paths_test {

TEST_CASE("degraded: a pending connection is this host's problem only if its peer is reachable") {
  Snapshot s;
  s.uptime = kStartGrace;
  const PeerName peer = PeerName::from_u48(2);
  s.mesh.links = {{.link = gossip::LinkId{1},
                   .address = Endpoint::parse("10.0.0.2:6783").value_or(Endpoint()),
                   .state = gossip::LinkState::pending,
                   .peer = peer}};
  s.overlays[gossip::LinkId{1}].waiting_for = "no answer over UDP";
  for (const auto presence : {health::Presence::online, health::Presence::unreachable}) {
    s.hosts = {{.name = peer, .presence = presence}};
    const Conditions found = diagnose(s);
    const auto pending = std::ranges::find(found, "connection-pending", &Condition::code);
    REQUIRE(pending != found.end());
    CHECK(pending->secondhand == (presence == health::Presence::unreachable));
  }
}

TEST_CASE("degraded: weaver is starting until it has routes to the hosts that it has heard of") {
  Snapshot s;
  s.uptime = std::chrono::seconds(1);
  for (const auto presence : {health::Presence::unreachable, health::Presence::online}) {
    s.hosts = {{.name = PeerName::from_u48(2), .presence = presence}};
    const bool starting = std::ranges::count(diagnose(s), "starting", &Condition::code) != 0;
    CHECK(starting == (presence == health::Presence::unreachable));
  }
}

TEST_CASE("degraded: a missed host stays a problem when gossip brings it back without a route") {
  Snapshot s;
  s.hosts = {{.name = PeerName::from_u48(2),
              .presence = health::Presence::unreachable,
              .last_seen = s.now,
              .owner = true}};
  CHECK(std::ranges::count(diagnose(s), "peer-unrouted", &Condition::code) == 0);
  s.now += std::chrono::seconds(10);
  CHECK(std::ranges::count(diagnose(s), "peer-unrouted", &Condition::code) == 1);
}

TEST_CASE("degraded: a host behind a silent ephemeral relay is reported") {
  const PeerName host = PeerName::from_u48(2);
  const PeerName relay = PeerName::from_u48(3);
  Snapshot s;
  s.uptime = kStartGrace;
  s.mesh.links = {{.link = gossip::LinkId{1}, .peer = relay}};
  s.unicast_routes = {{host, relay}, {relay, relay}};
  for (const PeerName name : {host, relay}) {
    s.hosts.push_back({.name = name,
                       .presence = health::Presence::unreachable,
                       .last_seen = s.now,
                       .owner = true});
  }
  s.hosts.back().lease = std::chrono::hours(1);
  s.now += std::chrono::seconds(10);
  std::vector<std::string> unrouted;
  for (const Condition& one : diagnose(s)) {
    if (one.code == "peer-unrouted") unrouted.push_back(one.subject);
  }
  CHECK(unrouted == std::vector{host.text()});
}

TEST_CASE("degraded: a new connection is no problem for 3 s, if relays reach its peer") {
  Snapshot s;
  s.uptime = kStartGrace;
  const PeerName peer = PeerName::from_u48(2);
  s.mesh.links = {{.link = gossip::LinkId{1}, .peer = peer, .opened_at = s.now}};
  s.overlays[gossip::LinkId{1}].waiting_for = "no answer over UDP";
  const auto is_reported = [&s] {
    return std::ranges::count(diagnose(s), "connection-pending", &Condition::code) != 0;
  };
  CHECK(is_reported());
  s.unicast_routes[peer] = PeerName::from_u48(3);
  CHECK_FALSE(is_reported());
  s.now += std::chrono::seconds(3);
  CHECK(is_reported());
}

}  // namespace weft::daemon::degraded_paths_test
