// SPDX-License-Identifier: Apache-2.0
// Remembered addresses in whole meshes: who is dialed after a restart, and what stops that.
#include <doctest/doctest.h>

#include "tests/unit/gossip/mesh_harness.h"

namespace address_book_test {

using namespace weft;
using namespace weft::gossip;
using namespace weft::gossip::testing;
using namespace std::chrono_literals;

namespace {

// As invitations make it: all hosts name the first one, which names nobody.
void start_star(Mesh& mesh, unsigned hosts, const HostOptions& options = {}) {
  mesh.start(1, options);
  for (unsigned i = 2; i <= hosts; ++i)
    mesh.start(i, options, {"10.99.0.1"});
  mesh.run_for(10s);
  REQUIRE(mesh.linked(2, hosts));
}

PeerAddresses book_of(Mesh& mesh, unsigned i) {
  return mesh.node(i).address_book().entries();
}

void boot(Mesh& mesh, unsigned i, const PeerAddresses& book, const HostOptions& options = {}) {
  mesh.start(i, options);
  mesh.act(i, [&](Node& node, Effects& out) { node.restore_addresses(mesh.now(), book, {}, out); });
}

PeerAddresses hosts(std::initializer_list<unsigned> numbers) {
  PeerAddresses out;
  for (const unsigned i : numbers)
    out.emplace(name_of(i), address_of(i));
  return out;
}

}  // namespace

TEST_CASE("address book: reboot: hosts find each other without the first, which is no problem") {
  Mesh mesh;
  start_star(mesh, 3);
  CHECK(book_of(mesh, 1) == hosts({2, 3}));
  const auto second = book_of(mesh, 2);
  const auto third = book_of(mesh, 3);
  for (const unsigned i : {1U, 2U, 3U})
    mesh.lose_power(i);
  boot(mesh, 2, second);
  boot(mesh, 3, third);
  CHECK(mesh.run_until([&] { return mesh.converged(); }, 2s));
  mesh.run_for(5s);
  CHECK(mesh.node(2).status(mesh.now()).links.size() == 1);
  CHECK(mesh.node(2).targets().empty());
}

TEST_CASE("address book: outage: a partition of ten minutes heals within seconds") {
  Mesh mesh;
  start_star(mesh, 4);
  const std::vector<std::pair<unsigned, unsigned>> across{{1, 3}, {1, 4}, {2, 3}, {2, 4}};
  for (const auto& [a, b] : across)
    mesh.cut(a, b);
  mesh.run_for(10min);
  REQUIRE_FALSE(mesh.linked(2, 3));
  for (const auto& [a, b] : across)
    mesh.heal(a, b);
  CHECK(mesh.run_until([&] { return mesh.converged(); }, 8s));
}

TEST_CASE("address book: outage: a site whose hosts see each other is back in 30 s after hours") {
  for (const Duration outage : {Duration(31min), Duration(3h)}) {
    Mesh mesh;
    start_star(mesh, 3);
    mesh.dead = {address_of(2).ip, address_of(3).ip};  // they are behind NAT
    mesh.forget(2, {"10.99.0.1"});
    mesh.cut(1, 2);
    mesh.cut(1, 3);
    mesh.run_for(outage);
    REQUIRE(mesh.linked(2, 3));
    mesh.heal(1, 3);
    CHECK(mesh.run_until([&] { return mesh.converged(); }, 30s));
  }
}

TEST_CASE("address book: outage: a long back-off ends when the other route to that peer fails") {
  Mesh mesh;
  start_star(mesh, 3);
  mesh.cut(2, 3);
  mesh.run_for(2h);
  const std::size_t dials = mesh.host(2).dials;
  mesh.run_for(1h);
  CHECK(mesh.host(2).dials - dials <= 20);
  mesh.heal(2, 3);
  mesh.kill(1);
  CHECK(mesh.run_until([&] { return mesh.linked(2, 3); }, 30s));
}

TEST_CASE("address book: a peer is found at our port after the mesh has changed its port") {
  Mesh mesh;
  mesh.start(2);
  boot(mesh, 1, {{name_of(2), address_of(2, 7000)}});
  CHECK(mesh.run_until([&] { return mesh.converged(); }, 10s));
  CHECK(book_of(mesh, 1) == hosts({2}));
}

TEST_CASE("address book: the replacement of a removed host is dialed while it is expected") {
  Mesh mesh;
  mesh.start(1);
  const auto expect = [&](const std::map<PeerName, IpAddr>& peers) {
    mesh.act(1, [&](Node& node, Effects& out) { node.expect_peers(mesh.now(), peers, out); });
  };
  expect({{name_of(2), address_of(2).ip}, {name_of(3), address_of(3).ip}});
  mesh.run_for(30min);
  mesh.start(2);
  CHECK(mesh.run_until([&] { return mesh.converged(); }, 30s));
  expect({});
  mesh.run_for(1s);
  mesh.start(3);
  CHECK_FALSE(mesh.run_until([&] { return mesh.linked(1, 3); }, 1min));
}

TEST_CASE("address book: stranger: an address that another peer has now is dropped") {
  Mesh mesh;
  mesh.start(2, {.name = name_of(9)});
  boot(mesh, 1, hosts({2}));
  mesh.run_for(1min);
  CHECK(book_of(mesh, 1).empty());
  CHECK_FALSE(mesh.linked(1, 2));
  CHECK(mesh.host(1).dials == 1);
}

TEST_CASE("address book: refusal: a host with another password is left alone after three tries") {
  Mesh mesh;
  mesh.start(2, {.password = "theirs"});
  boot(mesh, 1, hosts({2}), {.password = "ours"});
  mesh.run_for(5min);
  const std::size_t dials = mesh.host(1).dials;
  CHECK(dials >= kRefusalsMax);
  mesh.run_for(30min);
  CHECK(mesh.host(1).dials == dials);
  CHECK(book_of(mesh, 1) == hosts({2}));
}

TEST_CASE("address book: operator: forget, --replace and --no-discovery stop the dialing") {
  Mesh mesh;
  start_star(mesh, 4);
  mesh.forget(2, {"10.99.0.1", "10.99.0.3"});
  CHECK(book_of(mesh, 2) == hosts({4}));
  mesh.connect(3, {"10.99.0.1"}, true);
  CHECK(book_of(mesh, 3).empty());
  boot(mesh, 5, hosts({1}), {.discovery = false});
  mesh.run_for(10s);
  CHECK(mesh.host(5).dials == 0);
  CHECK(book_of(mesh, 5).empty());
}

TEST_CASE("address book: a connection that never carried frames is not remembered") {
  Mesh mesh;
  mesh.overlays_work = false;
  start_star(mesh, 3);
  CHECK(book_of(mesh, 2).empty());
}

TEST_CASE("address book: entries: a dialed port beats a guess, and the size is bounded") {
  AddressBook book;
  book.on_established({.peer = name_of(1), .at = address_of(1, 443), .dialed = true}, {});
  book.on_established({.peer = name_of(1), .at = address_of(1)}, {});
  CHECK(book.has(name_of(1), address_of(1, 443)));
  const std::map<PeerName, LinkId> connected{{name_of(1), LinkId{1}}};
  for (unsigned i = 2; i < 2 * kAddressBookMax; ++i)
    book.on_established({.peer = name_of(i), .at = address_of(i)}, connected);
  CHECK(book.entries().size() == kAddressBookMax);
  CHECK(book.has(address_of(1, 443)));
  CHECK(book.has(address_of(2 * kAddressBookMax - 1)));
}

TEST_CASE("connector: network change: a long back-off ends at once") {
  Mesh mesh;
  mesh.start(1, {}, {"10.99.0.2"});
  mesh.run_for(1h);
  mesh.start(2);
  mesh.act(1, [&](Node& node, Effects& out) { node.on_network_change(mesh.now(), out); });
  CHECK(mesh.run_until([&] { return mesh.linked(1, 2); }, 100ms));
}

}  // namespace address_book_test
