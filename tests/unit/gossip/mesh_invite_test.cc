// SPDX-License-Identifier: Apache-2.0
// Hosts join by an invitation, and are revoked: whom that lets in or shuts out, and for how long.
#include <algorithm>

#include <doctest/doctest.h>

#include "tests/unit/gossip/mesh_harness.h"
#include "tests/unit/result_text.h"

namespace mesh_invite_test {

using namespace weft;
using namespace weft::gossip;
using weft::gossip::testing::HostOptions;
using weft::gossip::testing::Mesh;
using weft::gossip::testing::name_of;
using namespace std::chrono_literals;

namespace {

constexpr const char* kPassword = "a password";

const crypto::HostKeyPair& admin() {
  static const auto kPair = crypto::HostKeyPair::from_seed({});
  return kPair;
}

Result<> sign_on(Mesh& mesh, unsigned host,
                 const std::function<void(trust::MembershipDocument&)>& change) {
  auto document = *mesh.node(host).members().draft();
  change(document);
  trust::sign(document, admin());
  Result<> taken;
  mesh.act(host, [&](Node& node, Effects& out) {
    taken = node.take_document(mesh.now(), document, out);
  });
  return taken;
}

HostOptions member(unsigned host) {
  return {.password = kPassword, .discovery = false, .key = host};
}

// As `weave join` leaves a host, and weaver starts it again.
HostOptions joining(const std::string& token, std::uint64_t key) {
  HostOptions options{.discovery = false, .key = key};
  options.stored.document = trust::joining(crypto::Password(token));
  return options;
}

// Hosts 1 and 2 with a membership document. Host 3 is for the test.
void start_pair(Mesh& mesh, trust::JoinPolicy join_policy = trust::JoinPolicy::weave) {
  mesh.start(1, member(1));
  mesh.start(2, member(2), {"10.99.0.1"});
  REQUIRE(mesh.run_until([&] { return mesh.linked(1, 2); }, 5s));
  mesh.run_for(2s);
  REQUIRE(sign_on(
      mesh, 1, [&](trust::MembershipDocument& document) { document.join_policy = join_policy; }));
  mesh.run_for(2s);
}

std::string invite(Mesh& mesh, unsigned host, Duration valid = 10min) {
  std::string token = trust::make_secret(admin().public_key(), mesh.rng());
  mesh.act(host, [&](Node& node, Effects& out) {
    CHECK(node.invite(mesh.now(), crypto::Password(token), valid, out));
  });
  return token;
}

bool is_member(Mesh& mesh, unsigned host) {
  const auto& ours = mesh.node(1).members().document();
  const auto& theirs = mesh.node(host).members().document();
  return theirs.number == ours.number && ours.number != 0;
}

}  // namespace

TEST_CASE("invite: who has the token joins, is given the secrets, and comes back by them") {
  Mesh mesh;
  start_pair(mesh);
  mesh.start(3, joining(invite(mesh, 1), 3), {"10.99.0.1"});
  REQUIRE(mesh.run_until([&] { return is_member(mesh, 3); }, 3s));
  CHECK(mesh.host(1).joined == std::vector{name_of(3)});
  CHECK(mesh.node(3).members().document().secrets.front().reveal().size() ==
        std::string_view(kPassword).size());
  // With what it has stored it gets in anywhere, and onto the next member list.
  const auto stored = mesh.host(3).stored;
  mesh.kill(3);
  HostOptions again{.discovery = false, .key = 3};
  again.stored = stored;
  mesh.start(3, again, {"10.99.0.2"});
  CHECK(mesh.run_until([&] { return mesh.linked(2, 3); }, 3s));
  REQUIRE(sign_on(mesh, 1, [](trust::MembershipDocument&) {}));
  CHECK(mesh.node(1).members().document().member_list.contains(name_of(3)));
}

TEST_CASE("invite: a token serves once, for a while, on one host, and until it is withdrawn") {
  Mesh mesh;
  start_pair(mesh);
  const auto refused = [&](const std::string& token, std::uint64_t key, const std::string& at) {
    mesh.start(3, joining(token, key), {at});
    mesh.run_for(10s);
    const bool out = !mesh.linked(1, 3) && !mesh.linked(2, 3) && !is_member(mesh, 3);
    CHECK(mesh.error(3, at == "10.99.0.1" ? 1 : 2) == kNoCommonSecret);
    mesh.kill(3);
    return out;
  };
  const std::string used = invite(mesh, 1);
  CHECK(refused(used, 3, "10.99.0.2"));
  mesh.start(3, joining(used, 3), {"10.99.0.1"});
  REQUIRE(mesh.run_until([&] { return is_member(mesh, 3); }, 3s));
  mesh.kill(3);
  mesh.run_for(1s);
  CHECK(refused(used, 4, "10.99.0.1"));
  const std::string late = invite(mesh, 1, 2s);
  mesh.run_for(2s);
  CHECK(refused(late, 5, "10.99.0.1"));
  const std::string withdrawn = invite(mesh, 1);
  mesh.act(1, [&](Node& node, Effects& out) { node.withdraw_invitation(mesh.now(), out); });
  CHECK(refused(withdrawn, 6, "10.99.0.1"));
}

TEST_CASE("invite: only one at a time, and only where somebody signs") {
  Mesh mesh;
  mesh.start(1, member(1));
  const auto attempt = [&] {
    Result<> done;
    mesh.act(1, [&](Node& node, Effects& out) {
      done = node.invite(mesh.now(), crypto::Password("token"), 1min, out);
    });
    return done;
  };
  CHECK_FALSE(attempt());
  REQUIRE(sign_on(mesh, 1, [](trust::MembershipDocument&) {}));
  CHECK(attempt());
  CHECK_FALSE(attempt());
  mesh.run_for(1min);
  CHECK(attempt());
}

TEST_CASE("invite: through a door that is open to the roll alone the newcomer gets onto it") {
  Mesh mesh;
  start_pair(mesh, trust::JoinPolicy::invited);
  mesh.start(3, joining(invite(mesh, 1), 3), {"10.99.0.1"});
  REQUIRE(mesh.run_until([&] { return !mesh.host(1).joined.empty(); }, 3s));
  CHECK(mesh.node(1).members().newcomers() == std::vector{name_of(3)});
  REQUIRE(sign_on(mesh, 1, [](trust::MembershipDocument&) {}));
  CHECK(mesh.run_until([&] { return is_member(mesh, 3) && is_member(mesh, 2); }, 3s));
  mesh.connect(3, {"10.99.0.2"});
  CHECK(mesh.run_until([&] { return mesh.linked(2, 3); }, 3s));
  CHECK(mesh.linked(1, 3));
}

TEST_CASE("revoke: neither its key nor any secret that it had lets it in again") {
  Mesh mesh;
  start_pair(mesh);
  mesh.start(3, member(3), {"10.99.0.1", "10.99.0.2"});
  REQUIRE(mesh.run_until([&] { return is_member(mesh, 3); }, 3s));
  mesh.run_for(2s);
  REQUIRE(sign_on(mesh, 1, [](trust::MembershipDocument&) {}));
  mesh.run_for(2s);
  const auto key = mesh.node(1).members().document().member_list.at(name_of(3));
  mesh.act(1, [&](Node& node, Effects& out) {
    CHECK(node.take_revocations(mesh.now(), {trust::revocation(key, admin())}, out));
  });
  REQUIRE(sign_on(mesh, 1, [](trust::MembershipDocument& document) {
    CHECK(trust::is_placeholder(document.member_list.at(name_of(3))));
    document.member_list.erase(name_of(3));
    document.secrets = {crypto::Password("another")};
  }));
  CHECK(mesh.run_until([&] { return !mesh.linked(1, 3) && !mesh.linked(2, 3); }, 1s));
  mesh.run_for(1min);
  CHECK(mesh.error(3, 1) == kRevoked);
  CHECK(mesh.node(3).members().document().secrets.front().reveal().size() != 7);
  // A new key, and all that it ever knew.
  mesh.kill(3);
  mesh.start(3, member(33), {"10.99.0.1", "10.99.0.2"});
  mesh.run_for(1min);
  CHECK_FALSE(mesh.linked(1, 3));
  CHECK_FALSE(mesh.linked(2, 3));
  CHECK(mesh.linked(1, 2));
}

TEST_CASE("revoke: on both sides of a cut: both stay out, and the next charter forgets them") {
  Mesh mesh;
  for (unsigned i = 1; i <= 4; ++i)
    mesh.start(i, member(i), {"10.99.0.1", "10.99.0.2"});
  REQUIRE(mesh.run_until([&] { return mesh.converged(); }, 15s));
  mesh.run_for(5s);
  REQUIRE(sign_on(mesh, 1, [](trust::MembershipDocument&) {}));
  mesh.run_for(2s);
  REQUIRE(mesh.node(2).members().document().member_list.size() == 4);
  mesh.cut(1, 2);
  const auto revoke = [&](unsigned on, unsigned whom) {
    const auto key = mesh.node(on).members().document().member_list.at(name_of(whom));
    mesh.act(on, [&](Node& node, Effects& out) {
      CHECK(node.take_revocations(mesh.now(), {trust::revocation(key, admin())}, out));
    });
    REQUIRE(sign_on(mesh, on, [&](trust::MembershipDocument& document) {
      document.member_list.erase(name_of(whom));
      document.secrets = {crypto::Password("by " + std::to_string(on))};
    }));
  };
  // Each is connected with one side only.
  mesh.cut(1, 4);
  mesh.cut(2, 3);
  mesh.cut(3, 4);
  mesh.run_for(2min);
  revoke(1, 3);
  revoke(2, 4);
  for (const auto& [a, b] : {std::pair(1U, 2U), {1U, 4U}, {2U, 3U}, {3U, 4U}})
    mesh.heal(a, b);
  REQUIRE(mesh.run_until([&] { return mesh.linked(1, 2); }, 10min));
  mesh.run_for(1min);
  for (const unsigned on : {1U, 2U}) {
    CHECK_FALSE(mesh.linked(on, 3));
    CHECK_FALSE(mesh.linked(on, 4));
    CHECK(mesh.node(on).status(mesh.now()).struck_on_roll.size() == 1);
  }
  REQUIRE(sign_on(mesh, 1, [](trust::MembershipDocument&) {}));
  mesh.run_for(2s);
  CHECK(mesh.node(2).status(mesh.now()).struck_on_roll.empty());
}

TEST_CASE("invite: a guest refuses documents that are older than its invitation") {
  Mesh mesh;
  start_pair(mesh);
  const std::string secret = trust::make_invitation(
      admin().public_key(), {.members = 2, .routes = 3, .rules = 70'000, .roster = 5}, mesh.rng());
  mesh.act(1, [&](Node& node, Effects& out) {
    CHECK(node.invite(mesh.now(), crypto::Password(secret), 10min, out).has_value());
  });
  mesh.start(3, joining(secret, 3), {"10.99.0.1"});
  mesh.run_for(5s);
  const trust::Members& guest = mesh.node(3).members();
  CHECK_FALSE(guest.has_signed_document());
  REQUIRE(sign_on(mesh, 1, [](trust::MembershipDocument&) {}).has_value());
  CHECK(mesh.run_until([&] { return is_member(mesh, 3); }, 30s));
  for (const auto& [kind, least] :
       {std::pair(trust::ConfigKind::routes, 3U), std::pair(trust::ConfigKind::rules, 4095U),
        std::pair(trust::ConfigKind::roster, 5U)}) {
    trust::ConfigDocument document;
    document.kind = kind;
    document.number = least;
    CHECK_FALSE(guest.predates_invitation(document));
    --document.number;
    CHECK(guest.predates_invitation(document));
  }
}

TEST_CASE("invite: a generated password has no document numbers") {
  Mesh mesh;
  for (int i = 0; i < 100; ++i) {
    const std::string secret = trust::make_secret(admin().public_key(), mesh.rng());
    CHECK(trust::numbers_in(as_bytes(secret)) == trust::DocumentNumbers{});
  }
}

TEST_CASE("invite: an invite-only mesh ignores a member's guest until the admin key lists it") {
  Mesh mesh;
  start_pair(mesh, trust::JoinPolicy::invited);
  mesh.start(3, joining(invite(mesh, 2), 3), {"10.99.0.2"});
  const auto routed = [&] {
    return mesh.node(1).routes().unicast().contains(name_of(3));
  };
  CHECK_FALSE(mesh.run_until(routed, 70s));
  CHECK(mesh.node(1).status(mesh.now()).forged_records == 0);
  for (const unsigned host : {2U, 3U})
    CHECK(mesh.node(host).status(mesh.now()).unlisted == std::vector{name_of(3)});
  REQUIRE(sign_on(mesh, 2, [](trust::MembershipDocument&) {}));
  CHECK(mesh.run_until(routed, 3s));
}

TEST_CASE("invite: after an upgrade, an unlisted host is reported, and stays until a change") {
  Mesh mesh;
  start_pair(mesh, trust::JoinPolicy::invited);
  mesh.start(3, joining(invite(mesh, 2), 3), {"10.99.0.2"});
  HostOptions upgraded = member(1);
  upgraded.stored = mesh.host(1).stored;
  upgraded.stored.document->tolerates_unlisted = true;
  mesh.kill(1);
  mesh.start(1, upgraded, {"10.99.0.2"});
  const auto routed = [&] {
    return mesh.node(1).routes().unicast().contains(name_of(3));
  };
  REQUIRE(mesh.run_until(routed, 10s));
  CHECK(mesh.node(1).status(mesh.now()).unlisted == std::vector{name_of(3)});
  REQUIRE(sign_on(mesh, 1, [](trust::MembershipDocument&) {}));
  mesh.run_for(5s);
  CHECK_FALSE(mesh.run_until(routed, 70s));
  CHECK_FALSE(mesh.host(1).stored.document->tolerates_unlisted);
}

}  // namespace mesh_invite_test
