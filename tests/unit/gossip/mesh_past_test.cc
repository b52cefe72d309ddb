// SPDX-License-Identifier: Apache-2.0
// What a mesh knows of secrets that do not count: who came late is told which it has had, who
// signed a change that another undid is told so, and a refused host's secret is known for an
// earlier one.
#include <algorithm>

#include <doctest/doctest.h>

#include "tests/unit/gossip/mesh_harness.h"
#include "tests/unit/result_text.h"

namespace mesh_past_test {

using namespace weft;
using namespace weft::gossip;
using weft::gossip::testing::HostOptions;
using weft::gossip::testing::Mesh;
using namespace std::chrono_literals;

namespace {

const crypto::HostKeyPair& signer() {
  static const auto kPair = crypto::HostKeyPair::from_seed({});
  return kPair;
}

HostOptions with(const std::string& password, unsigned host, trust::StoredTrust stored = {}) {
  HostOptions options{.password = password, .discovery = false, .key = host};
  options.stored = std::move(stored);
  return options;
}

trust::MembershipDocument drafted(Mesh& mesh, unsigned host,
                                  const std::vector<std::string>& secrets) {
  auto document = *mesh.node(host).members().draft();
  document.secrets.clear();
  for (const auto& secret : secrets)
    document.secrets.emplace_back(secret);
  trust::sign(document, signer());
  return document;
}

Result<> hand_over(Mesh& mesh, unsigned host, const trust::MembershipDocument& document) {
  Result<> taken;
  mesh.act(host, [&](Node& node, Effects& out) {
    taken = node.take_document(mesh.now(), document, out);
  });
  return taken;
}

std::uint64_t number_at(Mesh& mesh, unsigned host) {
  return mesh.node(host).members().document().number;
}

// Hosts 1 to n in a line; the password has been changed from "old" to "new", unless it is only one.
void start_changed(Mesh& mesh, unsigned hosts) {
  mesh.start(1, with("old", 1));
  for (unsigned i = 2; i <= hosts; ++i)
    mesh.start(i, with("old", i), {"10.99.0." + std::to_string(i - 1)});
  mesh.run_for(10s);
  REQUIRE(hand_over(mesh, 1, drafted(mesh, 1, {"new", "old"})));
  mesh.run_for(2s);
  REQUIRE(hand_over(mesh, 1, drafted(mesh, 1, {"new"})));
  mesh.run_for(2s);
  REQUIRE(number_at(mesh, hosts) == 2);
}

// The host is restarted with what it had stored, and the password of before in its file.
bool stays_with_old(Mesh& mesh, unsigned host, const std::string& at) {
  const auto stored = mesh.host(host).stored;
  mesh.kill(host);
  mesh.run_for(1s);
  mesh.start(host, with("old", host, stored), {at});
  return mesh.run_until([&] { return mesh.linked(host, 2); }, 10s) && number_at(mesh, host) == 2;
}

RefusedSecret refused(Mesh& mesh, unsigned host, unsigned stranger, bool outbound = true) {
  for (const auto& link : mesh.node(host).status(mesh.now()).links) {
    if (link.address.ip == testing::address_of(stranger).ip && link.outbound == outbound) {
      return link.refused_secret;
    }
  }
  return RefusedSecret::none;
}

std::uint64_t undone(Mesh& mesh, unsigned host) {
  return mesh.node(host).secret_status().undone;
}

}  // namespace

TEST_CASE("past: a host that came after the change knows its mesh by the password of before") {
  Mesh mesh;
  start_changed(mesh, 2);
  mesh.start(3, with("new", 3), {"10.99.0.2"});
  REQUIRE(mesh.run_until([&] { return number_at(mesh, 3) == 2; }, 5s));
  mesh.run_for(1s);
  CHECK(stays_with_old(mesh, 3, "10.99.0.2"));
}

TEST_CASE("past: a host whose weaver did not know of traces asks for them, and passes them on") {
  Mesh mesh;
  start_changed(mesh, 2);
  mesh.start(3, with("new", 3), {"10.99.0.2"});
  mesh.start(4, with("new", 4), {"10.99.0.3"});
  REQUIRE(mesh.run_until([&] { return number_at(mesh, 4) == 2; }, 10s));
  for (const unsigned host : {4U, 3U}) {
    auto stored = mesh.host(host).stored;
    mesh.kill(host);
    stored.document->traces.clear();
    mesh.start(host, with("new", host, stored), {"10.99.0." + std::to_string(host - 1)});
  }
  mesh.run_for(10min);
  CHECK(stays_with_old(mesh, 3, "10.99.0.2"));
  CHECK(stays_with_old(mesh, 4, "10.99.0.2"));
}

TEST_CASE("past: two admins at once: one of the two changes counts, and the other's host says so") {
  for (std::uint64_t seed = 1; seed <= 4; ++seed) {
    Mesh mesh(seed);
    start_changed(mesh, 3);
    const auto one = drafted(mesh, 1, {"one", "new"});
    const auto other = drafted(mesh, 3, {"other", "new"});
    REQUIRE(hand_over(mesh, 1, one));
    CHECK(mesh.node(1).secret_status().spreading == 1);
    REQUIRE(hand_over(mesh, 3, other));
    mesh.run_for(2s);
    CHECK(mesh.node(1).secret_status().spreading == 0);
    CHECK(undone(mesh, 1) + undone(mesh, 3) == 3);
    const unsigned loser = undone(mesh, 1) != 0 ? 1 : 3;
    CHECK(mesh.node(loser).status(mesh.now()).undone);
    mesh.act(loser, [&](Node& node, Effects& out) { node.on_undone_told(mesh.now(), out); });
    CHECK(undone(mesh, loser) == 0);
  }
}

TEST_CASE("past: what was drafted before another change came is refused, and undoes nothing") {
  Mesh mesh;
  start_changed(mesh, 2);
  const auto late = drafted(mesh, 2, {"late", "new"});
  REQUIRE(hand_over(mesh, 1, drafted(mesh, 1, {"first", "new"})));
  mesh.run_for(1s);
  CHECK(hand_over(mesh, 2, late).error().code == Errc::conflict);
  mesh.run_for(1s);
  CHECK(undone(mesh, 1) == 0);
  // What is built on it is no undoing.
  REQUIRE(hand_over(mesh, 2, drafted(mesh, 2, {"first"})));
  mesh.run_for(1s);
  REQUIRE(hand_over(mesh, 2, drafted(mesh, 2, {"second", "first"})));
  mesh.run_for(1s);
  CHECK(number_at(mesh, 1) == 5);
  CHECK(undone(mesh, 1) == 0);
}

TEST_CASE("past: a parted mesh: when it heals the side whose change was undone is told") {
  Mesh mesh;
  start_changed(mesh, 2);
  mesh.cut(1, 2);
  mesh.run_for(2min);
  REQUIRE(hand_over(mesh, 1, drafted(mesh, 1, {"one", "new"})));
  REQUIRE(hand_over(mesh, 2, drafted(mesh, 2, {"other", "new"})));
  REQUIRE(hand_over(mesh, 2, drafted(mesh, 2, {"other"})));
  mesh.run_for(1min);
  CHECK(undone(mesh, 1) == 0);
  mesh.heal(1, 2);
  REQUIRE(mesh.run_until([&] { return mesh.linked(1, 2) && number_at(mesh, 1) == 4; }, 10min));
  CHECK(undone(mesh, 1) == 3);
  CHECK(undone(mesh, 2) == 0);
  mesh.run_for(25h);
  CHECK_FALSE(mesh.node(1).status(mesh.now()).undone);
}

TEST_CASE("past: a member calls a refused host back, as often whatever password that has") {
  Mesh mesh;
  mesh.start(1, {.password = "0", .key = 1});
  for (const char* next : {"1", "2", "3"}) {
    REQUIRE(hand_over(mesh, 1, drafted(mesh, 1, {next})));
    mesh.run_for(1s);
  }
  unsigned stranger = 3;
  for (const std::string password : {"0", "2", "foreign"}) {
    const std::size_t before = mesh.host(1).dials;
    ++stranger;
    mesh.start(stranger, with(password, stranger), {"10.99.0.1"});
    mesh.run_for(2min);
    const auto wanted = password == "foreign" ? RefusedSecret::foreign : RefusedSecret::earlier;
    CHECK(refused(mesh, 1, stranger, false) == wanted);
    CHECK(mesh.host(1).dials - before == 2);                   // three of before, two in each call
    CHECK(refused(mesh, 1, stranger) == RefusedSecret::none);  // it has not become a target
    CHECK(refused(mesh, stranger, 1) == RefusedSecret::unsure);
    mesh.kill(stranger);
  }
}

TEST_CASE("past: a refused host that is given another password is judged again") {
  Mesh mesh;
  mesh.start(1, {.password = "old", .key = 1});
  REQUIRE(hand_over(mesh, 1, drafted(mesh, 1, {"new"})));
  mesh.start(4, with("mistyped", 4), {"10.99.0.1"});
  mesh.run_for(1min);
  REQUIRE(refused(mesh, 1, 4, false) == RefusedSecret::foreign);
  mesh.kill(4);
  mesh.start(4, with("old", 4), {"10.99.0.1"});
  CHECK(
      mesh.run_until([&] { return refused(mesh, 1, 4, false) == RefusedSecret::earlier; }, 45min));
}

TEST_CASE("past: without discovery nobody is called back") {
  Mesh mesh;
  start_changed(mesh, 2);
  const std::size_t before = mesh.host(1).dials;
  mesh.start(4, with("old", 4), {"10.99.0.1"});
  mesh.run_for(1min);
  CHECK(refused(mesh, 1, 4, false) == RefusedSecret::unsure);
  CHECK(mesh.host(1).dials == before);
}

TEST_CASE("past: a refused host's password: the member knows an earlier one from a foreign one") {
  Mesh mesh;
  start_changed(mesh, 2);
  mesh.start(4, with("old", 4), {"10.99.0.1"});
  mesh.start(5, with("foreign", 5), {"10.99.0.1"});
  mesh.connect(1, {"10.99.0.4", "10.99.0.5"});
  CHECK(mesh.run_until([&] { return refused(mesh, 1, 4) == RefusedSecret::earlier; }, 1min));
  CHECK(mesh.run_until([&] { return refused(mesh, 1, 5) == RefusedSecret::foreign; }, 1min));
  // The host itself learns neither.
  for (const unsigned stranger : {4U, 5U}) {
    CHECK(refused(mesh, stranger, 1) == RefusedSecret::unsure);
    CHECK(mesh.error(stranger, 1) == kNoCommonSecret);
  }
}

}  // namespace mesh_past_test
