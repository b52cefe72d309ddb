// SPDX-License-Identifier: Apache-2.0
#include "router/routes/planner.h"

#include <doctest/doctest.h>

namespace weft::routes::planner_test {
namespace {

using namespace std::chrono_literals;

IpNet net(std::string_view text) {
  return IpNet::parse(text).value_or(IpNet());
}

PeerName name_of(std::uint32_t number) {
  return PeerName::from_u48(number);
}

IpAddr bridge_of(std::uint32_t number) {
  return Ipv4Addr{0x0a200000 + number};
}

const OwnRoute kLan{.to = net("192.168.2.0/24"), .device = "lan"};

// Host 1 is a client. The others have tag:gw, and are on the LAN. All see each other's reports.
class Mesh {
 public:
  struct Member {
    Planner planner;
    std::string nickname;
    std::vector<OwnRoute> routes{{.to = net("0.0.0.0/0"), .device = "eth0"}};
    std::map<IpNet, IpAddr> installed{};
    std::vector<Protected> seen_peers{};
    bool runs = true, closed = false, departed = false;
  };

  Mesh(std::uint32_t size, std::string_view routes) : lines_(parse_route_list(routes).lines) {
    for (std::uint32_t number = 2; number <= size; ++number)
      tagged_["tag:gw"].push_back(name_of(number).text());
    for (std::uint32_t number = 1; number <= size; ++number)
      start(number, "h" + std::to_string(number));
    run(10s);
  }

  Member& start(std::uint32_t number, const std::string& nickname, const RouteMemory& memory = {}) {
    Member member{.planner = {now_, name_of(number), nickname, memory}, .nickname = nickname};
    member.planner.set_routes(now_, lines_, {}, tagged_);
    if (number != 1) member.routes.push_back(kLan);
    return members_.insert_or_assign(number, std::move(member)).first->second;
  }

  Member& operator[](std::uint32_t number) { return members_.at(number); }
  const Decision& route() const { return members_.at(1).planner.decisions().front(); }

  // Returns whether any decision may have changed.
  bool run(Duration time) {
    bool changed = false;
    for (const TimePoint end = now_ + time; now_ < end; now_ += 500ms) {
      for (auto& [number, member] : members_)
        changed = (member.runs && member.planner.update(now_, inputs_of(number))) || changed;
    }
    return changed;
  }

 private:
  Inputs inputs_of(std::uint32_t self) const {
    const Member& own = members_.at(self);
    Inputs out{.host = {.ranges = {net("10.32.0.0/12")},
                        .bridge_addresses = {net(bridge_of(self).text() + "/12")},
                        .routes = own.routes},
               .seen_peers = own.seen_peers,
               .kernel = {.forwards_ipv4 = true, .addresses = {bridge_of(self)}},
               .closed = own.closed,
               .installed = own.installed};
    out.has_departed = [this](PeerName name) {
      return members_.at(static_cast<std::uint32_t>(name.value())).departed;
    };
    for (const auto& [number, member] : members_) {
      if (!member.runs) continue;
      out.hosts[name_of(number)] = {member.nickname, true, Reach::reachable,
                                    member.planner.report()};
    }
    return out;
  }

  TimePoint now_{};
  std::vector<RouteLine> lines_;
  TaggedHosts tagged_;
  std::map<std::uint32_t, Member> members_;
};

TEST_CASE("planner: a tag's gateway is not listed once it has departed and is gone") {
  Mesh mesh(3, "192.168.2.0/24 via tag:gw");
  mesh[2].departed = mesh[3].departed = true;
  for (const std::uint32_t number : {2U, 3U}) {
    mesh[number].runs = false;
    mesh.run(10s);
    REQUIRE(mesh.route().wanted.via.size() == 1);
    CHECK(mesh.route().wanted.via.front().label == (number == 2 ? "h3" : "tag:gw"));
  }
}

TEST_CASE("planner: a connection over a lost LAN does not turn a subnet route off") {
  const Protected peer{net("192.168.2.2/32").addr(), Role::connected_peer};
  for (const std::string prefix : {"192.168.2.0/24", "192.168.0.0/16"}) {
    CAPTURE(prefix);
    Mesh mesh(2, prefix + " via h2");
    mesh[1].routes.push_back(kLan);
    mesh[1].seen_peers = {peer};
    mesh.run(1s);
    mesh[1].routes.pop_back();
    mesh.run(3s);
    CHECK(mesh.route().state == State::active);
    CHECK(captures(mesh.route().pieces, mesh[1].routes, net("192.168.2.50/32").addr()));
    CHECK_FALSE(captures(mesh.route().pieces, mesh[1].routes, peer.address));

    // A new connection has taken the default route, which therefore leads to that network.
    mesh[1].seen_peers = {{peer.address, Role::peer}};
    mesh.run(1s);
    mesh[1].seen_peers = {peer};
    mesh.run(1s);
    CHECK(mesh.route().state == State::local);
  }
}

TEST_CASE("planner: a peer counts as one of a lost LAN until the default route has reached it") {
  const IpAddr address = net("192.168.2.2/32").addr();
  Mesh mesh(2, "192.168.2.0/24 via h2");
  mesh.start(1, "h1");  // a peer that appears behind an installed route is ignored
  const auto see = [&](Role role) {
    mesh[1].seen_peers = {{address, role}};
    mesh.run(1s);
    return mesh.route().spared;
  };
  const std::vector<Protected> plain{{address, Role::peer}}, on_lan{{address, Role::lan_peer}};
  CHECK(see(Role::peer) == plain);
  mesh[1].routes.push_back(kLan);
  see(Role::connected_peer);
  mesh[1].routes.pop_back();
  CHECK(see(Role::connected_peer) == on_lan);
  CHECK(see(Role::peer) == on_lan);
  mesh.start(1, "h1", mesh[1].planner.memory());
  CHECK(see(Role::peer) == on_lan);
  see(Role::connected_peer);
  CHECK(see(Role::peer) == plain);
}

TEST_CASE("planner: a passing route does not make a host doubt a connection by its default route") {
  Mesh mesh(2, "192.168.2.0/24 via h2");
  mesh.start(1, "h1");  // a peer that appears behind an installed route is ignored
  mesh[1].seen_peers = {{net("192.168.2.2/32").addr(), Role::connected_peer}};
  mesh.run(5s);
  mesh[1].routes.push_back({.to = net("192.168.0.0/16"), .device = "vpn"});
  mesh.run(5s);
  mesh[1].routes.pop_back();
  mesh.run(500ms);
  CHECK(mesh.route().state == State::local);
}

TEST_CASE("planner: a connection that survives the loss of a LAN counts after any timeout") {
  Mesh mesh(2, "192.168.2.0/24 via h2");
  mesh.start(1, "h1");  // a peer that appears behind an installed route is ignored
  mesh[1].seen_peers = {{net("192.168.2.2/32").addr(), Role::connected_peer}};
  mesh.run(1s);  // the connection appears before its route has been noticed
  mesh[1].routes.push_back(kLan);
  mesh.run(5min);
  mesh[1].routes.pop_back();
  mesh.run(70s);
  CHECK(mesh.route().state == State::active);
  mesh.run(10s);
  CHECK(mesh.route().state == State::local);
}

TEST_CASE("planner: a host keeps its own way when a static route through its uplink is deleted") {
  Mesh mesh(2, "192.168.2.0/24 via h2");
  mesh[1].routes.push_back({.to = kLan.to, .device = "eth0"});
  mesh[1].seen_peers = {{net("192.168.2.2/32").addr(), Role::connected_peer}};
  mesh.run(1s);
  mesh[1].routes.pop_back();
  for (int update = 0; update < 3; ++update) {
    mesh.run(500ms);
    CHECK(mesh.route().state == State::local);
  }
}

TEST_CASE("planner: a gateway that loses a later LAN inside the prefix yields to another one") {
  for (const bool has_standby : {true, false}) {
    Mesh mesh(3, has_standby ? "192.168.0.0/16 via h2,h3" : "192.168.0.0/16 via h2");
    std::vector<OwnRoute>& routes = mesh.start(2, "h2").routes;
    routes.pop_back();
    mesh.run(5s);
    routes.push_back(kLan);
    mesh.run(5s);
    REQUIRE(mesh.route().next_hop == bridge_of(2));
    routes.pop_back();
    mesh.run(5s);
    CHECK(mesh.route().next_hop == bridge_of(has_standby ? 3 : 2));
  }
}

TEST_CASE("planner: the one working gateway of a large tag is used, however the others fail") {
  constexpr std::uint32_t kLast = 20;
  Mesh mesh(kLast, "192.168.2.0/24 via tag:gw");
  CHECK(mesh.route().next_hop == bridge_of(2));
  CHECK_FALSE(mesh[kLast].planner.report().has_value());
  std::function<void(Mesh::Member&)> fail;
  SUBCASE("offline") {
    fail = [](Mesh::Member& host) {
      host.runs = false;
    };
  }
  SUBCASE("without a lease") {
    fail = [](Mesh::Member& host) {
      host.closed = true;
    };
  }
  SUBCASE("unplugged") {
    fail = [](Mesh::Member& host) {
      host.routes.back().usable = false;
    };
  }
  for (std::uint32_t number = 2; number < kLast; ++number)
    fail(mesh[number]);
  mesh.run(5s);
  CHECK(mesh.route().next_hop == bridge_of(kLast));
  CHECK(mesh.route().wanted.via.size() == kGatewaysMax);
  CHECK(mesh[1].planner.applied_detail() == Bytes{Byte{1}, Byte{kGatewaysMax}});
  CHECK_FALSE(mesh.run(5s));
}

TEST_CASE("planner: a gateway keeps its place and its clients while its weaver restarts") {
  Mesh mesh(12, "192.168.2.0/24 via tag:gw");
  mesh[2].runs = false;
  mesh.run(1s);
  CHECK(mesh.route().next_hop == bridge_of(2));
  mesh.start(2, "h2").closed = true;
  mesh.run(2s);
  CHECK(mesh.route().next_hop == bridge_of(2));
  mesh.run(2s);
  CHECK(mesh.route().next_hop == bridge_of(3));
  CHECK(mesh[1].planner.applied_detail() == Bytes{Byte{1}, Byte{1}});
}

TEST_CASE("planner: a client that restarts keeps the gateway that the kernel has") {
  Mesh mesh(3, "192.168.2.0/24 via h2,h3");
  mesh.start(1, "h1").installed = {{kLan.to, bridge_of(3)}};
  mesh.run(10s);
  CHECK(mesh.route().next_hop == bridge_of(3));
}

TEST_CASE("planner: a namesake does not end a host's exit route") {
  Mesh mesh(2, "default via h2 for h1");
  mesh.start(3, "h1");
  mesh.run(5s);
  CHECK(mesh.route().next_hop == bridge_of(2));
  mesh.start(4, "h2");
  mesh.run(5s);
  CHECK(mesh.route().state == State::unreachable);
}

TEST_CASE("planner: a client whose own interface has no carrier uses the mesh") {
  Mesh mesh(2, "192.168.2.0/24 via h2");
  mesh[1].routes.push_back(kLan);
  mesh.run(1s);
  CHECK(mesh.route().state == State::local);
  mesh[1].routes.back().usable = false;
  mesh.run(1s);
  CHECK(mesh.route().next_hop == bridge_of(2));
  CHECK(mesh.route().pieces == std::vector{net("192.168.2.0/25"), net("192.168.2.128/25")});
  mesh[1].routes.back().usable = true;
  mesh.run(1s);
  CHECK(mesh[1].planner.routed_prefixes().empty());
}

TEST_CASE("planner: a default route serves a network only on a named gateway that never had more") {
  for (const std::string via : {"h2", "tag:gw"}) {
    Mesh mesh(2, "192.168.2.0/24 via " + via);
    mesh.start(2, "h2", mesh[2].planner.memory()).routes.pop_back();
    mesh.run(5s);
    CHECK(mesh.route().state == State::unreachable);
    CHECK(mesh[2].planner.hints().contains(kLan.to));
    mesh.start(2, "h2").routes.pop_back();
    mesh.run(5s);
    CHECK(mesh.route().next_hop.has_value() == (via == "h2"));
  }
}

TEST_CASE("planner: an exit host recognizes a reinstalled client, also after its own restart") {
  Mesh mesh(2, "default via " + name_of(2).text() + " for " + name_of(1).text());
  mesh.start(3, "h1");
  mesh.run(1s);
  CHECK(mesh[2].planner.replaced_clients().empty());
  mesh[1].runs = false;
  mesh.start(2, "h2", mesh[2].planner.memory());
  mesh.run(1s);
  CHECK(mesh[2].planner.replaced_clients().contains(name_of(3)));
}

TEST_CASE("planner: only the administrator ends a host's exit route") {
  RouteMemory memory;
  std::string clients = "tag:web";
  const auto uses_exit = [&](std::uint32_t self, bool tagged, bool closed) {
    Planner planner({}, name_of(self), "runner", memory);
    planner.set_routes({}, parse_route_list("default via exit for " + clients).lines, {},
                       tagged ? TaggedHosts{{"tag:web", {name_of(self).text()}}} : TaggedHosts());
    planner.update({}, {.host = {.ranges = {net("10.32.0.0/12")}}, .closed = closed});
    memory = planner.memory();
    return planner.decisions().at(0).is_our_exit();
  };
  CHECK_FALSE(uses_exit(1, false, true));
  CHECK(uses_exit(1, true, false));
  CHECK(uses_exit(1, false, true));   // it has expired
  CHECK(uses_exit(2, false, false));  // and has returned without the tag
  SUBCASE("by removing its tag") {
    CHECK(uses_exit(2, true, false));
  }
  SUBCASE("by changing the route") {
    clients = "tag:db";
  }
  CHECK_FALSE(uses_exit(2, false, false));
  CHECK(memory.exit_word.empty());
}

}  // namespace
}  // namespace weft::routes::planner_test
