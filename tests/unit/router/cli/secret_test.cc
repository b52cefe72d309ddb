// SPDX-License-Identifier: Apache-2.0
// `weave secret` against a scripted daemon: what it says, what it refuses, and which key signs.
#include <algorithm>
#include <fstream>

#include "fake_api.h"
#include "gossip/trust/membership_document.h"
#include "gossip/trust/secret_text.h"
#include "router/cli/admin_key.h"

using namespace weft;
using namespace weft::cli;

namespace {

constexpr const char* kCalm =
    R"({"charter":CHARTER,"door":"weave","adminKey":"","secrets":2,"hosts":3,"holders":3,
        "behind":[],"away":[{"name":"7a:00:00:00:00:06","nickname":"h6"}],"keyless":[KEYLESS],
        "needOlder":[OLDER],"needOlderElsewhere":[],"roll":[],"newcomers":[],"struckOnRoll":[],
        "connections":2,"connectionsNewest":2,"address":"10.99.0.1","trouble":""})";
constexpr const char* kUndone = R"({"undone":2,"spreading":1,)";
constexpr const char* kWeave = R"({"name":"7a:00:00:00:00:07","nickname":"wv7"})";

std::string progress(const std::string& document, const std::string& keyless = "",
                     const std::string& older = "") {
  std::string text = kCalm;
  for (const auto& [mark, value] :
       {std::pair("CHARTER", document), std::pair("KEYLESS", keyless), std::pair("OLDER", older)}) {
    text.replace(text.find(mark), std::string(mark).size(), value);
  }
  return text;
}

struct Bench {
  FakeApi api;
  std::string key_file = api.folder() + "/etc/admin.key";

  Ran run(std::vector<std::string> words, std::map<std::string, std::string> variables = {}) const {
    words.insert(words.begin(), {"secret", "--admin-key", key_file});
    variables.emplace("WEFT_TRUST_SOCKET", api.socket());
    return api.run(words, variables);
  }
  void draft(const crypto::HostKey& admin, const std::vector<std::string>& secrets) {
    trust::MembershipDocument document{.number = 2, .admin = admin};
    for (const auto& secret : secrets)
      document.secrets.emplace_back(secret);
    api.on("GET /trust/draft", 200, std::string(as_text(trust::write(document))));
    drafted = std::move(document);
  }
  trust::MembershipDocument drafted;
  bool handed_over() { return std::ranges::count(api.requests(), "PUT /trust/charter") != 0; }
};

}  // namespace

TEST_CASE("cli secret: the progress is told in a few lines, or as the daemon's JSON") {
  Bench bench;
  bench.api.on("GET /trust", 200, progress("1", kWeave, kWeave));
  const Ran ran = bench.run({});
  CHECK(ran.out ==
        "accepted   newest   held by 3 of 3 hosts; 2 of 2 connections of this host\n"
        "           older    needed by wv7 here\n"
        "door       weave\n"
        "admin key  none yet: `weave secret change` creates it\n");
  CHECK(bench.run({"-o", "json"}).out == progress("1", kWeave, kWeave));
}

TEST_CASE("cli secret change: the first makes the key, and only the secret is printed") {
  Bench bench;
  bench.draft({}, {"old"});
  bench.api.on("PUT /trust/charter", 204);
  bench.api.on("GET /trust", 200, progress("2", kWeave));
  const Ran ran = bench.run({"change"});
  CHECK(ran.code == 0);
  const auto found = read_admin_key(bench.key_file);
  REQUIRE(found.has_value());
  const auto& key = *found;
  REQUIRE(key.has_value());
  CHECK(trust::named_admin(as_bytes(ran.out.substr(0, 59))) ==
        trust::fingerprint(key->public_key()));
  CHECK(ran.out.size() == 60);
  CHECK(
      has(ran.err,
          "The new password is on 3 of 3 hosts. Offline hosts will receive it when they reconnect: "
          "h6. Restart the hosts that run Weave or an older Weft with the new password: wv7"));
  CHECK(bench.handed_over());
  CHECK(has(ran.err, "Created the admin key " + bench.key_file + ". Whoever has it"));
  bench.draft(key->public_key(), {"old"});
  CHECK_FALSE(has(bench.run({"change"}).err, "admin key"));
}

TEST_CASE("cli secret: a draft that weakens the signed join policy is not signed") {
  Bench bench;
  bench.draft({}, {"old"});
  bench.api.on("PUT /trust/charter", 204);
  bench.api.on("GET /trust", 200, progress("2"));
  CHECK(bench.run({"join-policy", "invited"}).code == 0);
  CHECK(has(bench.run({"change"}).err, "nothing was signed"));
  CHECK(std::ranges::count(bench.api.requests(), "PUT /trust/charter") == 1);
  CHECK(bench.run({"join-policy", "weave"}).code == 0);
  CHECK(bench.run({"change"}).code == 0);
}

TEST_CASE("cli secret: whoever was overtaken by another admin is told, and given no secret") {
  Bench bench;
  const auto admin = make_admin_key(bench.key_file);
  bench.draft(admin->public_key(), {"new", "old"});
  bench.api.on("PUT /trust/charter", 204);
  bench.api.on("DELETE /trust/undone", 204);
  bench.api.on("GET /trust", 200, kUndone + progress("2").substr(1));
  for (const auto& words :
       {std::vector<std::string>{"change"}, {"finish"}, {"join-policy", "weave"}}) {
    const Ran ran = bench.run(words);
    CHECK(ran.code == 1);
    CHECK(ran.out.empty());
    CHECK(has(ran.err, "another change was signed at the same moment and replaced this one"));
    CHECK(has(ran.err, "was discarded") == (words.front() == "change"));
  }
  CHECK(std::ranges::count(bench.api.requests(), "DELETE /trust/undone") == 3);
  // An older weaver does not say so, but its next draft shows it.
  bench.api.on("GET /trust", 200, progress("3"));
  trust::MembershipDocument next{.number = 4, .admin = admin->public_key()};
  next.secrets.emplace_back("somebody else's");
  const std::string before(as_text(trust::write(bench.drafted)));
  bench.api.on("GET /trust/draft", 200, std::string(as_text(trust::write(next))));
  bench.api.once("GET /trust/draft", 200, before);
  const Ran older = bench.run({"change"});
  CHECK(older.code == 1);
  CHECK(older.out.empty());
  CHECK(has(older.err, "was discarded"));
  bench.api.on("PUT /trust/charter", 409, "another change was signed a moment ago\n");
  bench.api.on("GET /trust", 200, progress("2"));
  const Ran late = bench.run({"change"});
  CHECK(late.code == 1);
  CHECK(late.out.empty());
  CHECK(has(late.err, "a moment ago. The new password was discarded"));
}

TEST_CASE("cli secret change: without the right key, or on Kubernetes, nothing is handed over") {
  Bench bench;
  const auto admin = crypto::HostKeyPair::from_seed({});
  bench.draft(admin.public_key(), {"old"});
  CHECK(has(bench.run({"change"}).err, "is not on this host"));
  CHECK_FALSE(std::filesystem::exists(bench.key_file));
  REQUIRE(make_admin_key(bench.key_file).has_value());
  CHECK(has(bench.run({"change"}).err, "holds a different key"));
  CHECK(has(failure_of(make_admin_key(bench.key_file)), "File exists"));
  std::ofstream(bench.key_file) << "no key\n";
  CHECK(has(bench.run({"change"}).err, "not an admin key"));
  CHECK(has(bench.run({"change"}, {{"KUBERNETES_SERVICE_HOST", "10.96.0.1"}}).err, "weave-passwd"));
  bench.draft({}, {"c", "b", "a"});
  bench.api.on("GET /trust", 200, progress("0"));
  std::filesystem::remove(bench.key_file);
  CHECK(has(bench.run({"change"}).err, "`weave secret finish` first"));
  CHECK_FALSE(bench.handed_over());
}

TEST_CASE("cli secret finish, join-policy: they cut nobody off without --force") {
  Bench bench;
  bench.draft({}, {"new", "old"});
  bench.api.on("PUT /trust/charter", 204);
  bench.api.on("GET /trust", 200, progress("0"));
  CHECK(has(bench.run({"finish"}).err, "there is nothing to finish"));
  bench.api.on("GET /trust", 200, progress("1", kWeave, kWeave));
  const Ran refused = bench.run({"finish"});
  CHECK(refused.code == 1);
  CHECK(
      refused.err.ends_with("weave: 1 host still uses the older password: wv7 here. Give them the "
                            "newest password, or use --force\n"));
  CHECK(has(bench.run({"join-policy", "secret"}).err, "this would disconnect wv7"));
  CHECK_FALSE(bench.handed_over());
  const Ran finished = bench.run({"finish", "--force"});
  CHECK(finished.code == 0);
  CHECK(has(finished.err, "Disconnected until they have it: wv7 here.\n"));
  const Ran closed = bench.run({"join-policy", "secret", "--force"});
  CHECK(closed.code == 0);
  CHECK(has(closed.err, "Disconnected: wv7.\n"));
  CHECK_FALSE(has(bench.run({"join-policy", "weave"}).err, "Disconnected"));
  CHECK(bench.handed_over());
  CHECK(bench.run({"join-policy", "ajar"}).code == 2);
}

TEST_CASE("cli secret join-policy: the former name works the same, but is not listed") {
  for (const std::string name : {"join-policy", "door"}) {
    CAPTURE(name);
    Bench bench;
    bench.draft({}, {"old"});
    bench.api.on("PUT /trust/charter", 204);
    bench.api.on("GET /trust", 200, progress("1", kWeave));
    CHECK(has(bench.run({name, "invited"}).err, "this would disconnect wv7"));
    CHECK_FALSE(bench.handed_over());
    CHECK(bench.run({name, "invited", "--force"}).code == 0);
    CHECK(bench.handed_over());
    CHECK(has(bench.api.run({"help", "secret", name}).out, "Usage: weave secret join-policy "));
  }
  const FakeApi api;
  for (const Ran& ran : {api.run({"help", "secret"}), api.run({"completion", "bash"})}) {
    CHECK(has(ran.out, "join-policy"));
    CHECK_FALSE(has(ran.out, "door"));
  }
}

TEST_CASE("cli secret: no daemon, or one that refuses: a sentence says so") {
  Bench bench;
  CHECK(has(bench.run({}, {{"WEFT_TRUST_SOCKET", bench.api.folder() + "/none"}}).err,
            "weaver does not answer at"));
  bench.api.on("GET /trust/draft", 409, "this host has no password\n");
  CHECK(bench.run({"show"}).err == "weave: this host has no password\n");
}
