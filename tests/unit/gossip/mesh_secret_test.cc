// SPDX-License-Identifier: Apache-2.0
// The password of a running mesh changes: who is given the new one, who keeps their links, and who
// is shut out.
#include <algorithm>

#include <doctest/doctest.h>

#include "tests/unit/gossip/mesh_harness.h"
#include "tests/unit/result_text.h"

namespace mesh_secret_test {

using namespace weft;
using namespace weft::gossip;
using weft::gossip::testing::address_of;
using weft::gossip::testing::HostOptions;
using weft::gossip::testing::Mesh;
using weft::gossip::testing::name_of;
using namespace std::chrono_literals;

namespace {

const crypto::HostKeyPair& admin() {
  static const auto kPair = crypto::HostKeyPair::from_seed({});
  return kPair;
}

HostOptions with_old(unsigned host) {
  return {.password = "old", .discovery = false, .key = host};
}

// As `weave secret change` and `finish` do it.
Result<> sign_on(Mesh& mesh, unsigned host, const std::vector<std::string>& secrets) {
  auto document = *mesh.node(host).members().draft();
  document.secrets.clear();
  for (const auto& secret : secrets)
    document.secrets.emplace_back(secret);
  trust::sign(document, admin());
  Result<> taken;
  mesh.act(host, [&](Node& node, Effects& out) {
    taken = node.take_document(mesh.now(), document, out);
  });
  return taken;
}

std::uint64_t document_at(Mesh& mesh, unsigned host) {
  return mesh.node(host).members().document().number;
}

bool all_hold(Mesh& mesh, unsigned hosts, std::uint64_t number) {
  for (unsigned i = 1; i <= hosts; ++i) {
    const auto status = mesh.node(i).secret_status();
    if (document_at(mesh, i) != number || status.hosts != hosts || status.holders != hosts) {
      return false;
    }
  }
  return true;
}

// Hosts 1 to n, each connected with the next.
void start_line(Mesh& mesh, unsigned hosts) {
  for (unsigned i = 1; i <= hosts; ++i) {
    std::vector<std::string> targets;
    if (i > 1) targets.push_back(address_of(i - 1).ip.text());
    mesh.start(i, with_old(i), targets);
  }
  REQUIRE(mesh.run_until([&] { return mesh.converged() && all_hold(mesh, hosts, 0); }, 15s));
}

std::size_t lost_links(Mesh& mesh, unsigned hosts) {
  std::size_t lost = 0;
  for (unsigned i = 1; i <= hosts; ++i)
    lost += mesh.host(i).gone.size();
  return lost;
}

}  // namespace

TEST_CASE("secret: change: a line of hosts has it within seconds, and no link ends") {
  for (std::uint64_t seed = 1; seed <= 10; ++seed) {
    Mesh mesh(seed);
    start_line(mesh, 5);
    REQUIRE(sign_on(mesh, 1, {"new", "old"}));
    CHECK(mesh.run_until([&] { return all_hold(mesh, 5, 1); }, 3s));
    REQUIRE(sign_on(mesh, 1, {"new"}));
    CHECK(mesh.run_until([&] { return all_hold(mesh, 5, 2); }, 3s));
    mesh.run_for(60s);
    CHECK(lost_links(mesh, 5) == 0);
    CHECK(mesh.node(3).members().document().member_list.size() == 5);
  }
}

TEST_CASE("secret: away: a host comes back by its key and is given the new one") {
  Mesh mesh;
  start_line(mesh, 3);
  const auto stored = mesh.host(3).stored;
  mesh.kill(3);
  mesh.run_for(30s);
  REQUIRE(sign_on(mesh, 1, {"new", "old"}));
  mesh.run_for(1s);
  REQUIRE(sign_on(mesh, 1, {"new"}));
  mesh.run_for(1s);
  auto options = with_old(3);
  options.stored = stored;
  mesh.start(3, options, {"10.99.0.2"});
  CHECK(mesh.run_until([&] { return all_hold(mesh, 3, 2); }, 5s));
  CHECK(mesh.node(2).status(mesh.now()).links.back().trust == LinkTrust::member_list);
  // With another password file it begins again, and what was given does not count.
  const auto later = mesh.host(3).stored;
  mesh.kill(3);
  options = with_old(3);
  options.password = "another";
  options.stored = later;
  mesh.start(3, options, {"10.99.0.2"});
  mesh.run_for(5s);
  CHECK_FALSE(mesh.linked(3, 2));
  CHECK(mesh.error(3, 2) == kNoCommonSecret);
  CHECK(document_at(mesh, 3) == 0);
  CHECK(mesh.node(3).members().draft()->number == 3);
}

TEST_CASE("secret: restart: what a host says of itself soon after counts at once") {
  for (std::uint64_t seed = 1; seed <= 20; ++seed) {
    Mesh mesh(seed);
    start_line(mesh, 3);
    REQUIRE(sign_on(mesh, 1, {"second", "old"}));
    REQUIRE(mesh.run_until([&] { return all_hold(mesh, 3, 1); }, 3s));
    REQUIRE(sign_on(mesh, 1, {"second"}));
    mesh.run_for(1s);
    auto options = with_old(3);
    options.stored = mesh.host(3).stored;
    mesh.kill(3);
    mesh.start(3, options, {"10.99.0.2"});
    REQUIRE(mesh.run_until([&] { return mesh.linked(3, 2); }, 5s));
    mesh.run_for(std::chrono::milliseconds(100 * seed));
    REQUIRE(sign_on(mesh, 1, {"third", "second"}));
    CHECK(mesh.run_until([&] { return all_hold(mesh, 3, 3); }, 2s));
  }
}

TEST_CASE("secret: a leaked one: who comes in by it is not given the new one, and goes with it") {
  Mesh mesh;
  start_line(mesh, 2);
  REQUIRE(sign_on(mesh, 1, {"new", "old"}));
  mesh.run_for(1s);
  mesh.start(3, with_old(3), {"10.99.0.2"});
  CHECK(mesh.run_until([&] { return mesh.linked(3, 2); }, 2s));
  mesh.run_for(60s);
  CHECK(document_at(mesh, 3) == 0);
  CHECK(mesh.node(1).secret_status().behind == std::vector{name_of(3)});
  REQUIRE(sign_on(mesh, 1, {"new"}));
  mesh.run_for(1s);
  CHECK_FALSE(mesh.linked(2, 3));
  CHECK_FALSE(mesh.linked(3, 2));
  mesh.run_for(10s);
  CHECK(mesh.error(3, 2) == kNoCommonSecret);
  CHECK(mesh.linked(1, 2));
}

TEST_CASE("secret: a split: the side that had not heard is given the newest when it heals") {
  Mesh mesh;
  start_line(mesh, 4);
  mesh.cut(2, 3);
  REQUIRE(sign_on(mesh, 1, {"new", "old"}));
  mesh.run_for(2min);  // both ends give the link up
  CHECK_FALSE(mesh.linked(2, 3));
  CHECK(document_at(mesh, 4) == 0);
  REQUIRE(sign_on(mesh, 1, {"new"}));
  mesh.heal(2, 3);
  REQUIRE(mesh.run_until([&] { return mesh.linked(2, 3); }, 10min));
  CHECK(mesh.run_until([&] { return document_at(mesh, 3) == 2 && document_at(mesh, 4) == 2; }, 5s));
  // Whom a host compares with, to know of all that they have it, is up to chance.
  CHECK(mesh.run_until([&] { return all_hold(mesh, 4, 2); }, 5min));
}

TEST_CASE("secret: another admin key: its charter is refused") {
  Mesh mesh;
  start_line(mesh, 2);
  REQUIRE(sign_on(mesh, 1, {"new", "old"}));
  auto document = *mesh.node(1).members().draft();
  trust::sign(document, crypto::HostKeyPair::generate(mesh.rng()));
  mesh.act(1, [&](Node& node, Effects& out) {
    CHECK(node.take_document(mesh.now(), document, out).error().code == Errc::refused);
  });
  CHECK(document_at(mesh, 1) == 1);
}

TEST_CASE("secret: revoked: its links end on both sides, and it reads why") {
  Mesh mesh;
  start_line(mesh, 3);
  REQUIRE(sign_on(mesh, 1, {"new"}));
  REQUIRE(mesh.run_until([&] { return all_hold(mesh, 3, 1); }, 3s));
  const auto key = mesh.node(2).members().document().member_list.at(name_of(3));
  mesh.act(1, [&](Node& node, Effects& out) {
    CHECK(node.take_revocations(mesh.now(), {trust::revocation(key, admin())}, out));
  });
  CHECK(mesh.run_until([&] { return !mesh.linked(2, 3) && !mesh.linked(3, 2); }, 1s));
  CHECK(mesh.error(3, 2) == "this host was revoked");
  mesh.run_for(60s);
  CHECK_FALSE(mesh.linked(3, 2));
  for (const LinkStatus& link : mesh.node(2).status(mesh.now()).links)
    CHECK((link.outbound || link.error.empty()));

  // A member that still dials it must not advise handing the password over.
  mesh.act(2, [&](Node& node, Effects& out) {
    CHECK(node.connect(mesh.now(), {"10.99.0.3"}, false, out));
  });
  mesh.run_for(60s);
  CHECK(mesh.error(2, 3).ends_with("was revoked; run weave forget for it"));
  for (const LinkStatus& link : mesh.node(2).status(mesh.now()).links)
    CHECK(link.refused_secret == RefusedSecret::none);
}

TEST_CASE("secret: a cluster's password that counts in two forms is one secret") {
  for (const auto join_policy : {trust::JoinPolicy::weave, trust::JoinPolicy::secret}) {
    Mesh mesh;
    mesh.start(1, with_old(1));
    trust::MembershipDocument document{.join_policy = join_policy};
    for (const auto* form : {"new", "new\n", "old"})
      document.secrets.emplace_back(form);
    mesh.act(1, [&](Node& node, Effects& out) {
      node.follow_cluster(mesh.now(), std::move(document), 2, out);
    });
    CHECK(mesh.node(1).secret_status().secrets == 2);
  }
}

TEST_CASE("secret: a cluster's door that was opened again is open after a restart, too") {
  Mesh mesh;
  mesh.start(1, with_old(1));
  const auto follow = [&](trust::JoinPolicy join_policy) {
    trust::MembershipDocument document{.join_policy = join_policy};
    document.secrets.emplace_back("old");
    mesh.act(1, [&](Node& node, Effects& out) {
      node.follow_cluster(mesh.now(), std::move(document), 1, out);
    });
  };
  const auto join_policy_after_restart = [&] {
    auto options = with_old(1);
    options.stored = mesh.host(1).stored;
    mesh.kill(1);
    mesh.start(1, options);
    return mesh.node(1).secret_status().join_policy;
  };
  follow(trust::JoinPolicy::invited);
  CHECK(join_policy_after_restart() == trust::JoinPolicy::invited);
  follow(trust::JoinPolicy::weave);
  CHECK(join_policy_after_restart() == trust::JoinPolicy::weave);
}

TEST_CASE("secret: halves that meet know of each host what it has, in whichever way they compare") {
  for (const bool sums : {false, true}) {
    CAPTURE(sums);
    Mesh mesh;
    constexpr unsigned kHosts = 16;
    for (unsigned i = 1; i <= kHosts; ++i) {
      auto options = with_old(i);
      options.delta = sums;  // without it they speak as older versions, of statements, too
      const unsigned first = i <= kHosts / 2 ? 1 : kHosts / 2 + 1;
      mesh.start(i, options, {address_of(first).ip.text()});
    }
    mesh.run_for(60s);
    CHECK(mesh.node(2).secret_status().hosts == kHosts / 2);
    mesh.connect(kHosts, {address_of(2).ip.text()});
    // Whom a host compares with is up to chance.
    CHECK(mesh.run_until([&] { return all_hold(mesh, kHosts, 0); }, 5min));
  }
}

}  // namespace mesh_secret_test
