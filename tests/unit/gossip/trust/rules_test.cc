// SPDX-License-Identifier: Apache-2.0
// Who is let in, which document counts, and who is given it.
#include "gossip/trust/rules.h"

#include <doctest/doctest.h>

#include "tests/unit/gossip/trust/hosts.h"

namespace rules_test {

using namespace weft;
using namespace weft::trust;
using namespace weft::trust::testing;

namespace {

const crypto::HostKey kH1 = dialler().public_key();
const crypto::HostKey kH2 = acceptor().public_key();

struct Host {
  MembershipDocument held = document(1, {"new", "old"}, {{name_of(1), kH1}});
  Struck struck{};
  Notes met{};

  Knowledge knowledge() const { return {.document = held, .struck = struck, .met = met}; }
  Verdict judges(const Applicant& who) const { return judge(knowledge(), who); }
};

}  // namespace

TEST_CASE("judge: hosts with a key: the roll, a secret or a noted proof lets them in") {
  Host host;
  CHECK(host.judges({.name = name_of(1), .key = kH1}) == Verdict::admitted);
  CHECK(host.judges({.name = name_of(2), .key = kH2}) == Verdict::no_secret);
  CHECK(host.judges({.name = name_of(2), .key = kH2, .secret = digest("old")}) ==
        Verdict::admitted);
  CHECK(host.judges({.name = name_of(2), .key = kH2, .secret = digest("gone")}) ==
        Verdict::no_secret);
  host.met[name_of(2)] = {.key = kH2, .secret = digest("old")};
  CHECK(host.judges({.name = name_of(2), .key = kH2}) == Verdict::admitted);
  CHECK(recognises(host.knowledge(), kH2));
  host.held = document(2, {"new"}, host.held.member_list);  // the proof does not outlive its secret
  CHECK(host.judges({.name = name_of(2), .key = kH2}) == Verdict::no_secret);
  CHECK_FALSE(recognises(host.knowledge(), kH2));
  host.held.join_policy = JoinPolicy::invited;
  CHECK(host.judges({.name = name_of(2), .key = kH2, .secret = digest("new")}) ==
        Verdict::uninvited);
  CHECK(host.judges({.name = name_of(1), .key = kH1}) == Verdict::admitted);
}

TEST_CASE("judge: names: one on the roll is its key's, one that was met only while it is in use") {
  Host host;
  Applicant other{.name = name_of(1), .key = kH2, .secret = digest("new")};
  CHECK(host.judges(other) == Verdict::taken);
  host.struck = {kH1};
  CHECK(host.judges(other) == Verdict::admitted);
  host.struck = {kH2};
  CHECK(host.judges(other) == Verdict::revoked);
  host.struck = {};
  host.met[name_of(3)] = {.key = kH1, .secret = digest("new")};
  other.name = name_of(3);
  CHECK(host.judges(other) == Verdict::admitted);
  other.name_in_use = true;
  CHECK(host.judges(other) == Verdict::taken);
  host.held.number = 0;  // a host that lost its key comes back as before there were documents
  CHECK(host.judges(other) == Verdict::admitted);
}

TEST_CASE("judge: keyless peers: only through the open door, and not as a host that is alive") {
  Host host;
  Applicant weave{.name = name_of(9), .secret = digest("old")};
  CHECK(host.judges(weave) == Verdict::admitted);
  weave.secret = digest("gone");
  CHECK(host.judges(weave) == Verdict::no_secret);
  weave = {.name = name_of(1), .secret = digest("old"), .name_in_use = true};
  CHECK(host.judges(weave) == Verdict::taken);
  weave.name_in_use = false;  // the way back to Weave
  CHECK(host.judges(weave) == Verdict::admitted);
  host.held.join_policy = JoinPolicy::secret;
  CHECK(host.judges(weave) == Verdict::keyless);
}

TEST_CASE("take: signature, admin key and number decide") {
  const MembershipDocument none{.secrets = {crypto::Password("s3cr3t")}};
  const MembershipDocument first = document(1, {"a"});
  const MembershipDocument second = document(2, {"a"});
  CHECK(take(none, first));
  CHECK(take(first, second));
  CHECK(take(second, first).error().code == Errc::conflict);
  CHECK(take(first, first).error().code == Errc::conflict);
  const MembershipDocument twin =
      document(1, {"b"});  // the same at all hosts: one of the two replaces
  CHECK(take(first, twin).has_value() != take(twin, first).has_value());
  MembershipDocument forged = second;
  forged.join_policy = JoinPolicy::invited;
  CHECK(take(first, forged).error().code == Errc::refused);
  MembershipDocument foreign = second;
  sign(foreign, dialler());
  CHECK(take(none, foreign));
  CHECK(take(first, foreign).error().code == Errc::refused);
  const MembershipDocument named{.secrets = {crypto::Password(kMade)}};
  CHECK(take(named, second));
  CHECK(take(named, foreign).error().code == Errc::refused);
}

TEST_CASE("may follow: each command changes one thing; what changes more knew nothing of it") {
  const MemberList both{{name_of(1), kH1}, {name_of(2), kH2}};
  const MemberList one{{name_of(1), kH1}};
  const MembershipDocument held = document(5, {"b", "a"}, both);
  const auto follows = [&](MembershipDocument next, JoinPolicy join_policy = JoinPolicy::weave) {
    next.join_policy = join_policy;
    return may_follow(held, next);
  };
  CHECK(follows(document(6, {"c", "b", "a"}, both)));                 // change
  CHECK(follows(document(6, {"b"}, both)));                           // finish
  CHECK(follows(document(6, {"b", "a"}, both), JoinPolicy::secret));  // join policy
  CHECK(follows(document(6, {"c"}, one)));                            // revoke
  CHECK(follows(document(5, {"b", "a"}, both)));                      // the same by two admins
  CHECK(follows(document(7, {"d"}, both)));                           // nobody can tell
  CHECK_FALSE(follows(document(5, {"c", "a"}, both)));                // two changes at once
  CHECK_FALSE(follows(document(5, {"b"}, both)));  // finish, concurrent with a join policy change
  CHECK_FALSE(follows(document(5, {"b", "a"}, both), JoinPolicy::secret));
  CHECK_FALSE(follows(document(5, {"b", "a"}, one)));  // an invited host is left out
  CHECK_FALSE(follows(document(6, {"c"}, both)));      // change and finish elsewhere
  CHECK_FALSE(follows(document(6, {"c", "a"}, both), JoinPolicy::secret));
  CHECK(may_follow(MembershipDocument{}, document(1, {"a"})));
}

TEST_CASE("gives: only who is on the roll or has the newest secret sees a charter") {
  Host host;
  CHECK(gives(host.knowledge(), name_of(1), kH1));
  CHECK_FALSE(gives(host.knowledge(), name_of(1), kH2));
  host.met[name_of(2)] = {.key = kH2, .secret = digest("old")};
  CHECK_FALSE(gives(host.knowledge(), name_of(2), kH2));
  host.met[name_of(2)].secret = digest("new");
  CHECK(gives(host.knowledge(), name_of(2), kH2));
  host.struck = {kH1, kH2};
  CHECK_FALSE(gives(host.knowledge(), name_of(1), kH1));
  CHECK_FALSE(gives(host.knowledge(), name_of(2), kH2));
}

TEST_CASE("next roll: who has proved the newest secret joins, the struck leave") {
  Host host;
  host.met[name_of(2)] = {.key = kH2, .secret = digest("new")};
  host.met[name_of(3)] = {.key = key_of(3).public_key(), .secret = digest("old")};
  const std::set<SecretDigest> newest{digest("new")};
  CHECK(next_member_list(host.knowledge(), newest) ==
        MemberList{{name_of(1), kH1}, {name_of(2), kH2}});
  host.struck = {kH1};
  CHECK(next_member_list(host.knowledge(), newest) == MemberList{{name_of(2), kH2}});
}

}  // namespace rules_test
