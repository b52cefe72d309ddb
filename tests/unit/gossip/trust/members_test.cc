// SPDX-License-Identifier: Apache-2.0
// What one host makes of what it had stored, and of what others say to mislead it.
#include "gossip/trust/members.h"

#include <limits>

#include <doctest/doctest.h>

#include "tests/unit/gossip/trust/hosts.h"

namespace members_test {

using namespace weft;
using namespace weft::trust;
using namespace weft::trust::testing;

namespace {

constexpr std::uint64_t kGreatest = std::numeric_limits<std::uint64_t>::max();

// A host that can be restarted with other passwords in its files.
struct Host {
  explicit Host(std::vector<crypto::Password> given) { start(std::move(given)); }

  void start(std::vector<crypto::Password> given) {
    store();
    members.emplace(Members::Options{
        .name = name_of(1), .host = &dialler(), .given = std::move(given), .stored = stored});
  }
  void store() {
    if (!members) return;
    for (Change& change : members->take_changes()) {
      if (auto* document = std::get_if<StoreDocument>(&change))
        stored.document = std::move(*document);
      if (auto* met = std::get_if<StoreMet>(&change)) stored.met[met->name] = met->met;
    }
  }
  Members* operator->() { return &*members; }

  StoredTrust stored;
  std::optional<Members> members;
};

std::vector<crypto::Password> passwords(std::initializer_list<std::string_view> texts) {
  return {texts.begin(), texts.end()};
}

bool everybody(PeerName) {
  return true;
}

Statement statement(const crypto::HostKeyPair& by, unsigned name, std::uint64_t version,
                    std::string_view secret) {
  Statement out{.name = name_of(name), .key = by.public_key(), .version = version};
  out.secret = secret_id(crypto::Password(secret), out.name, out.key);
  sign(out, by);
  return out;
}

}  // namespace

TEST_CASE("members: restart: any secret that the mesh has had is no fresh start") {
  Host host(passwords({"s0"}));
  REQUIRE(host->offer(document(1, {"s1", "s0"})));
  REQUIRE(host->offer(document(2, {"s2"})));
  REQUIRE(host->offer({revocation(acceptor().public_key(), admin())}));
  for (const std::string_view known : {"s0", "s1", "s2", "s1"}) {
    host.start(passwords({known}));
    CHECK(host->document().number == 2);
    CHECK(host->revocations().size() == 1);
    CHECK_FALSE(host->may_have(name_of(2), acceptor().public_key()));
  }
  REQUIRE(host->offer(document(3, {"s3"})));
  host.start(passwords({"s1"}));
  CHECK(host->document().number == 3);
  host.start(passwords({"the way out"}));
  CHECK(host->document().number == 0);
  CHECK(host->revocations().empty());
  CHECK(host->draft()->number == 4);
}

TEST_CASE("members: the way out is open though somebody signed the greatest number") {
  Host host(passwords({"s0"}));
  REQUIRE(host->offer(document(kGreatest, {"s0"})));
  host.start(passwords({"another"}));
  MembershipDocument next = host->draft().value();
  sign(next, acceptor());
  CHECK(parse_document(write(next)));
  CHECK(host->offer(std::move(next)));
}

TEST_CASE("members: our name: what somebody else says in it is answered once") {
  Host host(passwords({"s0"}));
  REQUIRE(host->state_own(0));
  const auto hear = [&](std::uint64_t version) {
    CHECK(host->offer(Statements{.all = {statement(acceptor(), 1, version, "s0")}}, everybody)
              .empty());
    return host->state_own(0);
  };
  CHECK(hear(7));
  CHECK(host->statements().at(name_of(1)).version == 8);
  CHECK_FALSE(host->state_own(0));
  for (const std::uint64_t version : {kGreatest, kGreatest - 1, kGreatest / 2}) {
    CHECK_FALSE(hear(version));
    CHECK(host->statements().at(name_of(1)).version == 8);
  }
}

TEST_CASE("members: the door for the invited: a secret and a name bring nobody onto the roll") {
  Host host(passwords({"s0"}));
  MembershipDocument closed = document(1, {"s0"});
  closed.join_policy = JoinPolicy::invited;
  sign(closed, admin());
  REQUIRE(host->offer(std::move(closed)));
  CHECK(host->offer(Statements{.all = {statement(acceptor(), 9, 1, "s0")}}, everybody).empty());
  CHECK(host->newcomers().empty());
  host->note(name_of(3), {.key = acceptor().public_key(), .secret = digest("s0")});  // invited
  CHECK(host->newcomers() == std::vector{name_of(3)});
}

TEST_CASE("members: a cluster's word takes the place of strikes that somebody had signed") {
  Host host(passwords({"s0"}));
  REQUIRE(host->offer(document(kGreatest, {"s0"})));
  REQUIRE(host->offer({revocation(acceptor().public_key(), admin())}));
  MembershipDocument word{.join_policy = JoinPolicy::secret};
  word.secrets = passwords({"s0"});
  word.member_list[name_of(2)] = acceptor().public_key();
  CHECK(host->follow(std::move(word), 1));
  CHECK(host->revocations().empty());
  CHECK(host->may_have(name_of(2), acceptor().public_key()));
  host.start(passwords({"s0"}));
  CHECK(host->document().join_policy == JoinPolicy::secret);
  CHECK(host->may_have(name_of(2), acceptor().public_key()));
}

}  // namespace members_test
