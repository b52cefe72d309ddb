// SPDX-License-Identifier: Apache-2.0
// Signed topology records: nobody speaks for another host, as long as no host is let in that cannot
// sign.
#include <doctest/doctest.h>

#include "gossip/signed_record.h"
#include "tests/unit/gossip/mesh_harness.h"
#include "tests/unit/result_text.h"

namespace mesh_records_test {

using namespace weft;
using namespace weft::gossip;
using weft::gossip::testing::address_of;
using weft::gossip::testing::Mesh;
using weft::gossip::testing::name_of;
using namespace std::chrono_literals;

namespace {

PeerRecord record_of_h2(const crypto::HostKeyPair& host) {
  PeerRecord record{.name = name_of(2),
                    .nickname = "h2",
                    .uid = PeerUid{7},
                    .version = 5,
                    .short_id = ShortId::make(0x123)};
  record.connections = {{.peer = name_of(1),
                         .remote_address = Endpoint{address_of(1)},
                         .outbound = true,
                         .established = true},
                        {.peer = name_of(3), .remote_address = "elsewhere"}};
  record.signer = {.key = host.public_key(), .abilities = Signer::kPairs};
  sign(record, host);
  return record;
}

// A host with the password, and a will of its own: the test writes what it says.
class Member {
 public:
  Member(Mesh& mesh, unsigned at, const std::string& password)
      : mesh_(mesh), at_(at), host_(crypto::HostKeyPair::generate(mesh.rng())) {
    LinkOptions options{.outbound = true, .security = LinkSecurity{}, .features = {}};
    options.security->secrets.emplace_back(password);
    options.security->keys = crypto::KeyPair::generate(mesh.rng());
    options.security->host = &host_;
    options.security->rng = &mesh.rng();
    options.features = to_features({.name = name_of(99),
                                    .nickname = "member",
                                    .uid = PeerUid{99},
                                    .conn_id = 99,
                                    .overlays = {"sleeve"},
                                    .delta = true,
                                    .signatures = true});
    id_ = *mesh.punch(at, address_of(99, 5'000));
    Bytes hello;
    link_.emplace(mesh.now(), std::move(options), hello);
    tell(hello);
  }

  void say(const RecordDelta& record) {
    Bytes message{Byte{static_cast<std::uint8_t>(Tag::delta)}};
    append(message, write_delta(Records{.records = {record}}));
    Bytes framed;
    REQUIRE(link_->send(message, framed));
    tell(framed);
  }

 private:
  // Hands over `bytes`, and goes on as long as there are answers.
  void tell(Bytes bytes) {
    while (!bytes.empty()) {
      mesh_.act(at_,
                [&](Node& node, Effects& out) { node.on_bytes(mesh_.now(), id_, bytes, out); });
      bytes.clear();
      auto& answer = mesh_.host(at_).to_strangers[id_];
      link_->feed(std::exchange(answer, {}));
      while (link_->next(mesh_.now(), bytes)) {
      }
      REQUIRE_MESSAGE(!link_->failed(), link_->error());
    }
  }

  Mesh& mesh_;
  unsigned at_;
  crypto::HostKeyPair host_;
  LinkId id_{};
  std::optional<Link> link_;
};

void require_invitations(Mesh& mesh, trust::JoinPolicy join_policy) {
  static const auto kAdmin = crypto::HostKeyPair::from_seed({});
  auto document = *mesh.node(1).members().draft();
  document.join_policy = join_policy;
  trust::sign(document, kAdmin);
  mesh.act(1, [&](Node& node, Effects& out) {
    REQUIRE(node.take_document(mesh.now(), std::move(document), out));
  });
}

RecordDelta whole(const PeerRecord& record) {
  RecordDelta delta{.name = record.name,
                    .uid = record.uid,
                    .version = record.version,
                    .short_id = record.short_id,
                    .nickname = record.nickname,
                    .signer = record.signer,
                    .signature = record.signature};
  for (const auto& connection : record.connections)
    delta.changes.push_back({.connection = connection});
  return delta;
}

// As host 1 knows host 2.
PeerRecord known_h2(Mesh& mesh) {
  for (const PeerStatus& peer : mesh.node(1).status(mesh.now()).peers) {
    if (peer.name != name_of(2)) continue;
    return {.name = peer.name, .nickname = peer.nickname, .uid = peer.uid, .version = peer.version};
  }
  return {};
}

void start_pair(Mesh& mesh) {
  mesh.start(1, {.password = "p", .discovery = false});
  mesh.start(2, {.password = "p", .discovery = false}, {"10.99.0.1"});
  REQUIRE(mesh.run_until([&] { return mesh.converged(); }, 15s));
}

}  // namespace

TEST_CASE("records: the example of docs/wire/gossip-delta.md") {
  crypto::Secret<32> seed;
  std::ranges::fill(seed.fill(), Byte{1});
  const auto host = crypto::HostKeyPair::from_seed(std::move(seed));
  CHECK(to_hex(*record_of_h2(host).signature) ==
        "a80ad4e1f2fb7296745319130518bc31aca8d7e78abdae83085355c473ec61b9"
        "a9a7134947b6bf085ce3e9077986595b49fc20c0b4fdcb9b91d4efe9e407a204");
}

TEST_CASE("records: a signature holds for all that the record says") {
  SeededRng rng(1);
  const auto host = crypto::HostKeyPair::generate(rng);
  const auto good = record_of_h2(host);
  CHECK(is_signed(good));
  const auto changed = [&](auto change) {
    auto record = good;
    change(record);
    return is_signed(record);
  };
  CHECK_FALSE(changed([](auto& r) { r.name = name_of(3); }));
  CHECK_FALSE(changed([](auto& r) { r.uid = PeerUid{8}; }));
  CHECK_FALSE(changed([](auto& r) { ++r.version; }));
  CHECK_FALSE(changed([](auto& r) { r.nickname = "h3"; }));
  CHECK_FALSE(changed([](auto& r) { r.short_id.reset(); }));
  CHECK_FALSE(changed([](auto& r) { r.signer->abilities = 0; }));
  CHECK_FALSE(changed([](auto& r) { r.connections.pop_back(); }));
  CHECK_FALSE(changed([](auto& r) { r.connections[0].established = false; }));
  CHECK_FALSE(changed([](auto& r) { r.connections[1].remote_address = "nowhere"; }));
  CHECK_FALSE(
      changed([&](auto& r) { r.signer->key = crypto::HostKeyPair::generate(rng).public_key(); }));
}

TEST_CASE("records: with the door closed a member cannot speak for another host") {
  Mesh mesh;
  start_pair(mesh);
  require_invitations(mesh, trust::JoinPolicy::secret);
  const auto refused = [&](const auto& vouch) {
    mesh.run_for(61s);  // or it would not be told again
    const auto before = known_h2(mesh);
    REQUIRE(before.version > 0);
    auto forged = before;
    forged.version += 100;
    vouch(forged);
    mesh.host(1).log.clear();
    Member(mesh, 1, "p").say(whole(forged));
    const auto& log = mesh.host(1).log;
    const bool named = std::any_of(log.begin(), log.end(), [](const LogLine& line) {
      return line.peer.contains("member") &&
             line.text.contains("a topology record of 7a:00:00:00:00:02(host2)");
    });
    return named && known_h2(mesh).version == before.version;
  };
  CHECK(refused([](PeerRecord&) {}));
  const auto other = crypto::HostKeyPair::generate(mesh.rng());
  CHECK(refused([&](PeerRecord& record) {
    record.signer = {.key = other.public_key()};
    sign(record, other);
  }));
  // With the right key, and a signature of something else.
  CHECK(refused([&](PeerRecord& record) {
    record.signer = {.key = other.public_key()};
    sign(record, other);
    record.signer->key = *mesh.node(2).host_key();
  }));
  mesh.run_for(10s);
  CHECK(mesh.linked(1, 2));
}

TEST_CASE("records: with the door closed nobody but a host itself may bring its unsigned record") {
  Mesh mesh;
  start_pair(mesh);
  require_invitations(mesh, trust::JoinPolicy::secret);
  mesh.run_for(5s);
  // A host that nobody has heard of, so nothing says that it signs.
  PeerRecord unknown{.name = name_of(7), .nickname = "h7", .uid = PeerUid{7}, .version = 5};
  unknown.connections = {{.peer = name_of(1), .remote_address = Endpoint{address_of(1)}}};
  Member member(mesh, 1, "p");
  member.say(whole(unknown));
  CHECK_FALSE(mesh.node(1).knows(name_of(7)));
  unknown.name = name_of(99);
  member.say(whole(unknown));
  REQUIRE(mesh.node(1).knows(name_of(99)));
  CHECK(mesh.node(1).topology().find(name_of(99))->nickname == "h7");
}

TEST_CASE("records: a host that comes back with another key outbids what its old one has signed") {
  for (const auto join_policy : {trust::JoinPolicy::weave, trust::JoinPolicy::secret}) {
    Mesh mesh;
    mesh.start(1, {.password = "p", .discovery = false});
    for (unsigned i = 2; i <= 4; ++i)
      mesh.start(i, {.password = "p", .discovery = false}, {address_of(i - 1).ip.text()});
    REQUIRE(mesh.run_until([&] { return mesh.converged(); }, 30s));
    require_invitations(mesh, join_policy);
    // Host 5 is on no member list. Its record reaches a high version.
    mesh.start(5, {.password = "p", .discovery = false}, {"10.99.0.4"});
    for (int i = 0; i < 6; ++i) {
      mesh.run_for(5s);
      mesh.cut(4, 5);
      mesh.run_for(70s);
      mesh.heal(4, 5);
    }
    REQUIRE(mesh.run_until([&] { return mesh.converged(); }, 5min));
    // Host 1 does not hear that it was away.
    mesh.cut(1, 2);
    mesh.kill(5);
    mesh.run_for(15s);
    mesh.start(5, {.password = "p", .discovery = false}, {"10.99.0.4"});
    mesh.run_for(5s);
    mesh.heal(1, 2);
    const auto uid_at_1 = [&] {
      for (const PeerStatus& peer : mesh.node(1).status(mesh.now()).peers) {
        if (peer.name == name_of(5)) return peer.uid;
      }
      return PeerUid{};
    };
    CHECK(mesh.run_until([&] { return uid_at_1() == mesh.host(5).uid && mesh.converged(); }, 3min));
  }
}

TEST_CASE("records: with the door open to Weave unsigned ones count, as those that pass Weave") {
  Mesh mesh;
  start_pair(mesh);
  Member member(mesh, 1, "p");
  auto passed = known_h2(mesh);
  passed.version += 100;
  member.say(whole(passed));
  CHECK(known_h2(mesh).version == passed.version);
  // Its host hears of it, and speaks again.
  CHECK(mesh.run_until([&] { return known_h2(mesh).version > passed.version; }, 5s));
}

TEST_CASE("records: one that came unsigned first is completed, also far away") {
  Mesh mesh;
  // Host 2 tells nobody differences, so its neighbours have its record without a signature.
  mesh.start(1, {.password = "p", .discovery = false});
  mesh.start(2, {.password = "p", .discovery = false, .delta = false}, {"10.99.0.1"});
  mesh.start(3, {.password = "p", .discovery = false, .pairs = true}, {"10.99.0.2"});
  mesh.start(4, {.password = "p", .discovery = false, .pairs = true}, {"10.99.0.1"});
  REQUIRE(mesh.run_until([&] { return mesh.converged(); }, 60s));
  CHECK_FALSE(mesh.node(4).pairing_hosts().contains(name_of(3)));
  mesh.connect(3, {"10.99.0.1"});
  CHECK(mesh.run_until([&] { return mesh.node(4).pairing_hosts().contains(name_of(3)); }, 30s));
  CHECK(mesh.run_until([&] { return mesh.node(3).pairing_hosts().contains(name_of(4)); }, 30s));
}

TEST_CASE("records: a member that strips a signature does not turn end-to-end encryption off") {
  for (const auto join_policy : {trust::JoinPolicy::weave, trust::JoinPolicy::secret}) {
    Mesh mesh;
    const gossip::testing::HostOptions options{.password = "p", .discovery = false, .pairs = true};
    mesh.start(1, options);
    mesh.start(2, options, {"10.99.0.1"});
    mesh.start(3, options, {"10.99.0.2"});
    REQUIRE(mesh.run_until([&] { return mesh.converged(); }, 30s));
    require_invitations(mesh, join_policy);
    mesh.run_for(5s);
    PeerRecord stripped = *mesh.node(1).topology().find(name_of(3));
    const Signer genuine = *stripped.signer;
    stripped.uid = PeerUid{2};
    stripped.version += 100;
    stripped.signer.reset();
    stripped.signature.reset();
    mesh.cut(2, 3);  // or host 3 would correct its record
    Member(mesh, 1, "p").say(whole(stripped));
    mesh.run_for(2s);
    CHECK(mesh.node(1).topology().find(name_of(3))->signer.has_value() ==
          (join_policy == trust::JoinPolicy::secret));
    REQUIRE(mesh.node(1).pairing_hosts().contains(name_of(3)));
    CHECK(mesh.node(1).pairing_hosts().at(name_of(3)) == genuine);
  }
}

}  // namespace mesh_records_test
