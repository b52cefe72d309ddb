// SPDX-License-Identifier: Apache-2.0
#include "router/cli/draft_review.h"

#include <sstream>

#include <doctest/doctest.h>

#include "base/os/file.h"
#include "router/cli/admin_key.h"
#include "tests/unit/router/cli/fake_api.h"

namespace weft::cli {
namespace {

// The key has signed document 5, under the policy invited.
struct ReviewBench {
  ReviewBench() {
    draft.secrets.emplace_back("present");
    DraftReview(key_file, admin).record(context, draft);
  }
  bool approves(const trust::MembershipDocument& in_force = {}, bool chosen = false) const {
    DraftReview review(key_file, admin);
    review.consider(in_force);
    return review.approve(context, {draft, draft, chosen}).has_value();
  }

  FakeApi api;
  std::string key_file = api.folder() + "/admin.key";
  crypto::HostKeyPair admin = *make_admin_key(key_file);
  std::ostringstream said;
  Context context{.out = said, .err = said};
  trust::MembershipDocument draft{
      .number = 5, .join_policy = trust::JoinPolicy::invited, .admin = admin.public_key()};
};

}  // namespace

TEST_CASE("draft review: a weaker policy needs the operator, or a newer signed document") {
  ReviewBench bench;
  CHECK(bench.approves());
  CHECK(bench.said.str().empty());
  bench.draft.join_policy = trust::JoinPolicy::weave;
  CHECK_FALSE(bench.approves());
  CHECK(bench.approves({}, true));
  trust::MembershipDocument in_force = bench.draft;
  in_force.number = 4;
  trust::sign(in_force, bench.admin);
  CHECK_FALSE(bench.approves(in_force));
  in_force.number = 6;
  CHECK_FALSE(bench.approves(in_force));
  trust::sign(in_force, crypto::HostKeyPair::from_seed({}));
  CHECK_FALSE(bench.approves(in_force));
  trust::sign(in_force, bench.admin);
  CHECK(bench.approves(in_force));
}

TEST_CASE("draft review: new members and passwords are shown, and a terminal is asked") {
  ReviewBench bench;
  CHECK_FALSE(has(*os::read_file(bench.key_file + ".signed", 4096), "present"));
  bench.draft.member_list.emplace(*PeerName::parse("7a:00:00:00:00:03"), crypto::HostKey{});
  bench.draft.secrets.emplace_back("planted");
  CHECK(bench.approves());
  CHECK(has(bench.said.str(), "adds 7a:00:00:00:00:03"));
  CHECK(has(bench.said.str(), "proposes a password"));
  std::istringstream answers("\ny\n");
  bench.context.terminal = &answers;
  CHECK_FALSE(bench.approves());
  CHECK(bench.approves());
}

TEST_CASE("draft review: a roster gives only what was signed, and the rest is printed") {
  const ReviewBench bench;
  const PeerName known = PeerName::from_u48(1), guest = PeerName::from_u48(2);
  const trust::Invitation open{.ticket = bench.admin.public_key(), .tags = {"web"}};
  trust::Roster draft{.invitations = {open, {.cancelled = true}}, .hosts = {{known, {}}}};
  const ConfigState state{.document = {.text = std::string(as_text(trust::write(draft)))}};
  CHECK((review_roster(bench.context, state, draft) && bench.said.str().empty()));
  draft.hosts[guest] = {.invitation = trust::invitation_id(open.ticket), .tags = open.tags};
  std::vector<trust::Roster> forged(6, draft);
  forged[0].hosts[known].tags = {"web"};
  forged[1].hosts[guest].tags = {"db"};
  forged[2].hosts[guest] = {};
  forged[3].invitations[0].expires = 1;
  forged[4].invitations[1].cancelled = false;
  forged[5].invitations.push_back({.ticket = crypto::HostKeyPair::from_seed({}).public_key()});
  for (const trust::Roster& one : forged)
    CHECK_FALSE(review_roster(bench.context, state, one).has_value());
  draft.hosts.erase(known);
  draft.invitations[0].cancelled = true;
  CHECK(review_roster(bench.context, state, draft).has_value());
  for (const char* change : {":02 has joined", ":01 is gone", "is closed"})
    CHECK(has(bench.said.str(), change));
}

TEST_CASE("draft review: text is carried over only from a signed document") {
  const ReviewBench bench;
  trust::ConfigDocument before;
  const auto accepts = [&](trust::ConfigKind kind = trust::ConfigKind::routes) {
    return check_predecessor(bench.context, before, kind, bench.admin.public_key()).has_value();
  };
  CHECK(accepts());
  before.text = "planted";
  CHECK_FALSE(accepts());
  before.number = 1;
  trust::sign(before, bench.admin);
  CHECK((accepts() && bench.said.str().empty()));
  CHECK_FALSE(accepts(trust::ConfigKind::rules));
  trust::sign(before, crypto::HostKeyPair::from_seed({}));
  CHECK((accepts() && has(bench.said.str(), "another admin key")));
}

}  // namespace weft::cli
