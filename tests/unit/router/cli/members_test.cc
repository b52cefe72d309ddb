// SPDX-License-Identifier: Apache-2.0
// `weave invite`, `join` and `revoke` against a scripted daemon: what is signed and handed over,
// what is said, and what is refused.
#include <algorithm>

#include "fake_api.h"
#include "gossip/trust/membership_document.h"
#include "gossip/trust/roster.h"
#include "gossip/trust/secret_text.h"
#include "router/cli/admin_key.h"

using namespace weft;
using namespace weft::cli;

namespace {

constexpr const char* kHostThree = R"({"name":"7a:00:00:00:00:03","nickname":"h3"})";
constexpr const char* kWeavePeer = R"({"name":"7a:00:00:00:00:07","nickname":"wv7"})";

struct Told {
  std::string document = "1", join_policy = "weave", keyless, newcomers, behind;
  std::string secrets = "1", connections = "2", trouble;

  std::string text() const {
    return R"({"charter":)" + document + R"(,"door":")" + join_policy +
           R"(","adminKey":"","secrets":)" + secrets + R"(,"hosts":3,"holders":2,"behind":[)" +
           behind + R"(],"away":[],"keyless":[)" + keyless +
           R"(],"needOlder":[],"needOlderElsewhere":[],"roll":[)" + kHostThree +
           R"(],"newcomers":[)" + newcomers + R"(],"struckOnRoll":[],"connections":)" +
           connections + R"(,"connectionsNewest":2,"address":"10.99.0.1","trouble":")" + trouble +
           R"("})";
  }
};

struct MemberBench {
  MemberBench() : admin(*make_admin_key(key_file)) {
    trust::MembershipDocument document{.number = 2, .admin = admin.public_key()};
    document.secrets.emplace_back("present");
    document.member_list.emplace(*PeerName::parse("7a:00:00:00:00:03"),
                                 crypto::HostKeyPair::from_seed({}).public_key());
    api.on("GET /trust/draft", 200, std::string(as_text(trust::write(document))));
    api.on("PUT /trust/charter", 204);
    api.on("POST /trust/strikes", 204);
    api.on("POST /trust/invitation", 204);
    api.on("GET /trust/invitation", 200, kHostThree);
    api.on("DELETE /peer/7a:00:00:00:00:03", 200, "512 IPs taken over from 7a:00:00:00:00:03\n");
    now({});
  }
  void now(const Told& progress) { api.on("GET /trust", 200, progress.text()); }
  Ran run(std::vector<std::string> words, std::map<std::string, std::string> variables = {}) const {
    if (words.front() != "join") words.insert(words.begin() + 1, {"--admin-key", key_file});
    variables.emplace("WEFT_TRUST_SOCKET", api.socket());
    return api.run(words, variables);
  }
  // How often a request was made, whatever its parameters.
  std::ptrdiff_t asked(const std::string& request) {
    return std::ranges::count_if(
        api.requests(), [&](const std::string& line) { return line.starts_with(request); });
  }

  FakeApi api;
  std::string key_file = api.folder() + "/etc/admin.key";
  crypto::HostKeyPair admin;
};

}  // namespace

TEST_CASE("cli invite: prints the new host's command, then who has come") {
  MemberBench bench;
  const Ran ran = bench.run({"invite", "--for", "2m"});
  CHECK(ran.code == 0);
  CHECK(ran.out.starts_with("weave join weft1-"));
  CHECK(has(ran.out, "@10.99.0.1\nh3 (7a:00:00:00:00:03) has joined\n"));
  CHECK(has(ran.err, "within 120 seconds"));
  const std::string secret = ran.out.substr(11, 59);
  CHECK(trust::named_admin(as_bytes(secret)) == trust::fingerprint(bench.admin.public_key()));
  CHECK(trust::numbers_in(as_bytes(secret)).members != 0);
  CHECK(bench.asked("POST /trust/invitation secret=" + secret + " seconds=120") == 1);
  CHECK(bench.asked("PUT /trust/charter") == 0);
  CHECK(has(bench.run({"invite", "--address", "vpn.example:7000"}).out, "@vpn.example:7000\n"));
}

TEST_CASE("cli invite: signs if nobody has yet, and under the join policy invited") {
  MemberBench bench;
  bench.now({.document = "0"});
  CHECK(bench.run({"invite"}).code == 0);
  CHECK(bench.asked("PUT /trust/charter") == 1);
  bench.now({.join_policy = "invited"});
  CHECK(bench.run({"invite"}).code == 0);
  CHECK(bench.asked("PUT /trust/charter") == 3);  // also with the newcomer
}

TEST_CASE("cli invite: says why there can be none, and when nobody came") {
  MemberBench bench;
  bench.api.on("GET /trust/invitation", 408, "nobody has come\n");
  CHECK(has(bench.run({"invite"}).err, "expired before a host joined"));
  bench.api.on("POST /trust/invitation", 409, "another invitation is open\n");
  CHECK(has(bench.run({"invite"}).err, "another invitation is open"));
  bench.now({.secrets = "0"});
  const std::string plain = bench.run({"invite"}).err;
  CHECK(has(plain, "hosts join it with `weave connect`"));
  CHECK(has(plain, "weave secret new"));
  CHECK(bench.run({"invite", "--for", "0s"}).code == 2);
}

TEST_CASE("cli revoke: revokes the key, changes the secret, and takes the addresses") {
  MemberBench bench;
  bench.now({.newcomers = R"({"name":"7a:00:00:00:00:04","nickname":"h4"})", .behind = kHostThree});
  const Ran ran = bench.run({"revoke", "h3"});
  CHECK(ran.code == 0);
  CHECK(ran.out.size() == 60);
  CHECK(ran.err ==
        "The mesh has a new password.\n"
        "Revoked h3 (7a:00:00:00:00:03) on 2 of 2 hosts.\n"
        "Joined since the last change: h4. If h3 brought one of them in, revoke that one, too.\n"
        "This host has reclaimed its addresses.\n");
  CHECK(bench.asked("POST /trust/strikes") == 1);
  CHECK(bench.asked("PUT /trust/charter") == 1);
}

TEST_CASE("cli revoke: a nickname of several hosts is refused, also if one of them has no key") {
  MemberBench bench;
  bench.now({.keyless = R"({"name":"7a:00:00:00:00:07","nickname":"h3"})",
             .newcomers = R"({"name":"7a:00:00:00:00:04","nickname":"h3"})"});
  const Ran ran = bench.run({"revoke", "--force", "h3"});
  CHECK(ran.code == 1);
  CHECK(ran.err ==
        "weave: 3 hosts are called h3; say which one by its name:\n"
        "  weave revoke 7a:00:00:00:00:03   # connected\n"
        "  weave revoke 7a:00:00:00:00:04   # connected\n"
        "  weave revoke 7a:00:00:00:00:07   # connected\n");
  CHECK(bench.asked("POST /trust/strikes") == 0);
  CHECK(bench.run({"revoke", "--force", "7a:00:00:00:00:03"}).code == 0);
}

TEST_CASE("cli revoke: a change that somebody else signs meanwhile does not save the host") {
  MemberBench bench;
  bench.api.on("PUT /trust/charter", 409, "another change was signed a moment ago\n");
  const Ran ran = bench.run({"revoke", "h3"});
  CHECK(ran.code == 1);
  CHECK(ran.out.empty());
  CHECK(has(ran.err, "is revoked, but the remaining steps failed: another change was signed"));
  CHECK(bench.asked("PUT /trust/charter") == 4);
  CHECK(bench.asked("POST /trust/strikes") == 1);
}

TEST_CASE("cli revoke: cuts nobody else off unless told to, and names who can be revoked") {
  MemberBench bench;
  bench.now({.keyless = kWeavePeer});
  CHECK(has(bench.run({"revoke", "h3"}).err, "disconnects wv7 (Weave or an older Weft)"));
  CHECK(has(bench.run({"revoke", "wv7"}).err, "has no host key"));
  CHECK(
      has(bench.run({"revoke", "h9"}).err, "no host h9 belongs to this mesh; its members are: h3"));
  bench.now({.document = "0"});
  CHECK(has(bench.run({"revoke", "h3"}).err, "run weave secret change first"));
  CHECK(bench.asked("POST /trust/strikes") == 0);
  bench.now({.keyless = kWeavePeer});
  const Ran kept = bench.run({"revoke", "--keep-secret", "h3"});
  CHECK(kept.code == 0);
  CHECK(kept.out.empty());
  CHECK_FALSE(has(kept.err, "Disconnected"));
  CHECK(bench.asked("POST /trust/strikes") == 1);
  CHECK(has(bench.run({"revoke", "--force", "h3"}).err, "have the new password: wv7.\n"));
}

TEST_CASE("cli join: refuses what is no invitation, and says what the mesh said") {
  MemberBench bench;
  for (const char* wrong : {"weft1-x@h1", "secret@", "secret"})
    CHECK(bench.run({"join", wrong}).code == 2);
  const std::string token = bench.run({"invite"}).out.substr(11, 59);
  CHECK(has(bench.run({"join", token + "@h1"}, {{"KUBERNETES_SERVICE_HOST", "10.96.0.1"}}).err,
            "a node joins with the cluster"));
  CHECK(bench.asked("PUT /trust/membership") == 0);
}

TEST_CASE("cli join-policy: an offline owner without a host key is not locked out by mistake") {
  MemberBench bench;
  const auto exit_status = [&bench](const std::string& facts) {
    bench.api.on("GET /trust/config", 200,
                 R"({"keyReplaced":false,"document":"","hosts":[],"directory":[
                     {"name":"7a:00:00:00:00:07","nickname":"wv7","online":false,)" +
                     facts + "}]}");
    return bench.run({"secret", "join-policy", "secret"}).code;
  };
  CHECK(exit_status(R"("state":0)") == 1);
  CHECK(bench.asked("PUT /trust/charter") == 0);
  CHECK(has(bench.run({"secret", "join-policy", "--force", "secret"}).err, "wv7"));
  CHECK(bench.asked("PUT /trust/charter") == 1);
  CHECK(exit_status(R"("state":0,"departed":true)") == 0);
  CHECK(exit_status(R"("state":2)") == 0);
}

TEST_CASE("cli invite --list: a replacement stays used when its host is replaced in turn") {
  MemberBench bench;
  trust::Roster roster;
  for (const Byte key : {Byte{1}, Byte{1}, Byte{2}}) {
    trust::Invitation& one = roster.invitations.emplace_back();
    one = {.expires = UINT32_MAX, .cancelled = true, .replaces = PeerName::from_u48(3)};
    one.ticket.bytes[3] = static_cast<Byte>(roster.invitations.size());
    one.replaced_key.bytes[0] = key;
  }
  bench.api.on("GET /trust/roster", 200, std::string(as_text(trust::write(roster))));
  bench.api.on("GET /trust/config", 200, R"({"keyReplaced":false,"document":"","hosts":[]})");
  const std::string table = bench.run({"invite", "--list"}).out;
  for (const char* row : {"01   cancelled", "02   used", "03   cancelled"})
    CHECK(has(table, row));
}
