// SPDX-License-Identifier: Apache-2.0
// Connections leave a dead path, and peers' addresses outlast restarts.
#include <doctest/doctest.h>

#include "gossip/link_problem.h"
#include "tests/unit/gossip/mesh_harness.h"

namespace mesh_paths_test {

using namespace weft;
using namespace weft::gossip;
using namespace weft::gossip::testing;

namespace {

void report(Mesh& mesh, unsigned to, unsigned peer, Endpoint outside) {
  const LanNeighbor neighbor{.outside = outside.ip, .inside = private_address_of(peer)};
  mesh.act(to, [&](Node& node, Effects& out) {
    node.set_lan_addresses(mesh.now(), {{name_of(peer), {neighbor}}}, out);
  });
}

const LinkReady& link_of(Mesh& mesh, unsigned host) {
  REQUIRE(mesh.host(host).ready.size() == 1);
  return mesh.host(host).ready.begin()->second;
}

// Hosts 1 and 2 have met at their public addresses, and moved to the private ones.
void start_servers(Mesh& mesh, const HostOptions& first = {}) {
  mesh.start(1, first);
  mesh.start(2, {}, {"198.18.0.1"});
  mesh.run_for(5s);
  report(mesh, 1, 2, public_address_of(2));
  report(mesh, 2, 1, public_address_of(1));
  mesh.run_for(5s);
  REQUIRE(link_of(mesh, 2).remote.ip == private_address_of(1).ip);
}

void cut(Mesh& mesh, unsigned host, bool rerouted = false) {
  mesh.act(host, [&, id = link_of(mesh, host).link](Node& node, Effects& out) {
    node.on_overlay_answering(mesh.now(), id, false, out);
    node.on_overlay_cut(mesh.now(), id, rerouted, out);
  });
}

void restart(Mesh& mesh, const std::vector<unsigned>& hosts, const HostOptions& options = {}) {
  std::map<unsigned, std::tuple<std::vector<std::string>, PeerAddresses, OtherAddresses>> disks;
  for (const unsigned i : hosts) {
    const Node& node = mesh.node(i);
    disks[i] = {node.targets(), node.address_book().entries(), node.other_addresses()};
  }
  for (const unsigned i : hosts)
    mesh.kill(i);
  for (const auto& [i, disk] : disks) {
    mesh.start(i, options, std::get<0>(disk));
    mesh.act(i, [&mesh, &stored = disk](Node& node, Effects& out) {
      node.restore_addresses(mesh.now(), std::get<1>(stored), std::get<2>(stored), out);
    });
  }
  mesh.run_for(10s);
}

IpAddr advertised(Mesh& mesh, unsigned by, unsigned peer) {
  const auto* connection = mesh.node(by).topology().connection(name_of(by), name_of(peer));
  REQUIRE(connection != nullptr);
  return connection->remote_address.endpoint().value_or(Endpoint()).ip;
}

std::size_t rows(Mesh& mesh, unsigned host) {
  return mesh.node(host).status(mesh.now()).links.size();
}

bool has_problem(Mesh& mesh, unsigned host) {
  const MeshStatus status = mesh.node(host).status(mesh.now());
  return std::ranges::any_of(status.links, [&](const LinkStatus& link) {
    return problem_of(link, status, {}) != LinkProblem::none;
  });
}

}  // namespace

TEST_CASE("paths: a cut link is replaced at once, whichever ends notice, and again and again") {
  for (unsigned seed = 1; seed <= 12; ++seed) {
    CAPTURE(seed);
    Mesh mesh(seed);
    start_servers(mesh);
    for (int round = 0; round < 4; ++round) {
      mesh.broken = {private_address_of(1).ip, private_address_of(2).ip};
      if (seed % 3 != 0) cut(mesh, 1);
      if (seed % 3 != 1) cut(mesh, 2);
      mesh.run_for(200ms);
      CHECK(link_of(mesh, 2).remote.ip == public_address_of(1).ip);
      CHECK(link_of(mesh, 1).conn_uid == link_of(mesh, 2).conn_uid);
      CHECK(rows(mesh, 1) + rows(mesh, 2) == 2);
      mesh.broken.clear();
      mesh.run_for(20s);
      REQUIRE(link_of(mesh, 2).remote.ip == private_address_of(1).ip);
    }
  }
}

TEST_CASE("paths: a dial is dropped if the cut link answers before it connects") {
  Mesh mesh;
  start_servers(mesh);
  const LinkId id = link_of(mesh, 2).link;
  const std::size_t dials = mesh.host(2).dials;
  cut(mesh, 2);
  REQUIRE(mesh.host(2).dials == dials + 1);
  mesh.act(2,
           [&](Node& node, Effects& out) { node.on_overlay_answering(mesh.now(), id, true, out); });
  mesh.run_for(1min);
  CHECK(link_of(mesh, 2).link == id);
  CHECK_FALSE(has_problem(mesh, 1));
  CHECK_FALSE(has_problem(mesh, 2));
}

TEST_CASE("paths: a cut link moves to the operator's second target, also without discovery") {
  Mesh mesh;
  mesh.start(1, {.discovery = false});
  mesh.start(2, {.discovery = false}, {"198.18.0.1", "198.19.0.1"});
  mesh.run_for(5s);
  const IpAddr first = link_of(mesh, 2).remote.ip;
  mesh.broken = {first};
  cut(mesh, 2);
  mesh.run_for(200ms);
  CHECK(link_of(mesh, 2).remote.ip != first);
  CHECK(link_of(mesh, 1).conn_uid == link_of(mesh, 2).conn_uid);
  CHECK(rows(mesh, 2) == 1);
}

TEST_CASE("paths: a public address outlasts any restart, even while no public link can form") {
  for (const auto& hosts : {std::vector{1U}, {2U}, {1U, 2U}}) {
    Mesh mesh;
    start_servers(mesh);
    mesh.broken = {public_address_of(1).ip, public_address_of(2).ip};
    restart(mesh, hosts);
    mesh.run_for(1h);
    CHECK(advertised(mesh, 1, 2) == public_address_of(2).ip);
    CHECK(advertised(mesh, 2, 1) == public_address_of(1).ip);
    CHECK(rows(mesh, 1) + rows(mesh, 2) == 2);
    // Both addresses may have changed.
    mesh.run_for(26h);
    CHECK(advertised(mesh, 1, 2) == private_address_of(2).ip);
  }
}

TEST_CASE("paths: hosts that were joined by their private addresses keep advertising those") {
  Mesh mesh;
  mesh.start(1);
  mesh.start(2, {}, {private_address_of(1).ip.text()});
  mesh.run_for(5s);
  report(mesh, 1, 2, public_address_of(2));
  report(mesh, 2, 1, public_address_of(1));
  mesh.run_for(2h);
  CHECK(advertised(mesh, 1, 2) == private_address_of(2).ip);
  CHECK(advertised(mesh, 2, 1) == private_address_of(1).ip);
}

TEST_CASE("paths: a changed public address is learned within the hour, and no link is disturbed") {
  Mesh mesh;
  start_servers(mesh);
  const std::size_t gone = mesh.host(1).gone.size();
  const auto ended = mesh.node(1).status(mesh.now()).termination_count;
  mesh.broken = {public_address_of(2).ip};
  mesh.public_sources[2] = public_address_of(2, 19).ip;
  mesh.run_for(61min);
  CHECK(advertised(mesh, 1, 2) == public_address_of(2, 19).ip);
  CHECK(mesh.node(1).other_addresses().outside.at(name_of(2)) == public_address_of(2, 19));
  // A host that sees its address go need not wait.
  mesh.broken.insert(public_address_of(2, 19).ip);
  mesh.public_sources[2] = public_address_of(2, 20).ip;
  mesh.act(2, [&](Node& node, Effects& out) { node.on_public_address_lost(mesh.now(), out); });
  mesh.run_for(2s);
  CHECK(advertised(mesh, 1, 2) == public_address_of(2, 20).ip);
  CHECK(mesh.host(1).gone.size() == gone);
  CHECK(mesh.node(1).status(mesh.now()).termination_count == ended);
}

TEST_CASE("paths: hosts that dial from other addresses than their own keep those that answer") {
  Mesh mesh;
  start_servers(mesh);
  for (const unsigned i : {1U, 2U})
    mesh.public_sources[i] = public_address_of(i, 19).ip;
  const std::size_t dials = mesh.host(1).dials;
  mesh.run_for(10h + 30min);
  CHECK(advertised(mesh, 1, 2) == public_address_of(2).ip);
  CHECK(mesh.host(1).dials - dials <= 11);
}

TEST_CASE("paths: a stored public address is dropped when another host answers there") {
  Mesh mesh;
  mesh.start(1);
  mesh.start(9);
  mesh.start(2, {}, {"172.31.0.1"});
  mesh.act(2, [&](Node& node, Effects& out) {
    node.restore_addresses(mesh.now(), {{name_of(1), private_address_of(1)}},
                           {.outside = {{name_of(1), public_address_of(9)}}}, out);
  });
  mesh.run_for(10s);
  CHECK(advertised(mesh, 2, 1) == private_address_of(1).ip);
  CHECK(mesh.node(2).other_addresses().outside.empty());
}

TEST_CASE("paths: an older peer gets no checks, which it would take for connections") {
  Mesh mesh;
  start_servers(mesh, {.delta = false});
  const std::size_t dials = mesh.host(2).dials;
  mesh.run_for(3h);
  CHECK(mesh.host(2).dials == dials);
  CHECK(advertised(mesh, 2, 1) == public_address_of(1).ip);
}

TEST_CASE("paths: after a restart, a dead target is a problem only while its peer is missing") {
  for (const char* target : {"198.18.0.1", "hub"}) {
    CAPTURE(target);
    Mesh mesh;
    mesh.names["hub"] = {public_address_of(1)};
    mesh.start(1);
    mesh.start(2, {}, {target});
    mesh.run_for(5s);
    mesh.broken = {public_address_of(1).ip};
    mesh.names.clear();
    mesh.connect(1, {"10.99.0.2"});
    restart(mesh, {1, 2});
    REQUIRE(mesh.linked(2, 1));
    CHECK(rows(mesh, 2) == 1);
    mesh.kill(1);
    mesh.run_for(1s);
    CHECK(has_problem(mesh, 2));
    mesh.forget(2, {target});
    CHECK(mesh.node(2).other_addresses().targets.empty());
  }
}

TEST_CASE("paths: after a restart, a target is still dialed, because a new host may be there") {
  Mesh mesh;
  mesh.start(1);
  mesh.start(2, {}, {"10.99.0.1", "10.99.0.3"});
  mesh.act(2, [&](Node& node, Effects& out) {
    node.restore_addresses(mesh.now(), {},
                           {.targets = {{{"10.99.0.3", address_of(3).ip}, name_of(1)}}}, out);
  });
  mesh.run_for(1min);
  CHECK_FALSE(has_problem(mesh, 2));
  mesh.start(3);
  CHECK(mesh.run_until([&] { return mesh.linked(2, 3); }, 10min));
}

TEST_CASE("paths: a dial by mistake is no problem for either mesh, but a wrong password is") {
  for (const char* password : {"theirs", ""}) {
    CAPTURE(password);
    Mesh mesh;
    mesh.start(1, {.password = "ours"});
    mesh.start(2, {.password = "ours"}, {"198.18.0.1"});
    mesh.start(9, {.password = password});
    mesh.run_for(5s);
    const LanNeighbor guess{.outside = public_address_of(1).ip, .inside = private_address_of(9)};
    mesh.act(2, [&](Node& node, Effects& out) {
      node.set_lan_addresses(mesh.now(), {{name_of(1), {guess}}}, out);
    });
    CHECK_FALSE(mesh.run_until([&] { return has_problem(mesh, 9) || has_problem(mesh, 2); }, 30s));
    CHECK(rows(mesh, 9) == 1);
    mesh.start(3, {.password = "wrong"}, {"172.31.0.9"});
    CHECK(mesh.run_until([&] { return has_problem(mesh, 9); }, 4s));
  }
}

}  // namespace mesh_paths_test
