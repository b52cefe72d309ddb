// SPDX-License-Identifier: Apache-2.0
#include "gossip/trust/guests.h"

#include <doctest/doctest.h>

#include "gossip/trust/drafts.h"
#include "gossip/trust/join_state.h"
#include "gossip/trust/members.h"
#include "tests/unit/gossip/trust/hosts.h"

namespace weft::trust::testing::invitations::guests_test {
namespace {

crypto::HostKeyPair keys_of(unsigned host) {
  SeededRng rng(host);
  return crypto::HostKeyPair::generate(rng);
}

// Host 1 of an invite-only mesh that also lists host 2.
struct Inviter {
  crypto::HostKeyPair keys = keys_of(1);
  Members members{{.name = name_of(1), .host = &keys, .given = {crypto::Password("x")}}};
  Token token{.admin = admin().public_key(), .ticket_seed = {Byte{7}}};
  Roster roster{
      .invitations = {{.ticket = token.ticket().public_key(), .expires = 100, .tags = {"web"}}}};

  Inviter() {
    auto list = document(1, {"x"},
                         {{name_of(1), keys.public_key()}, {name_of(2), keys_of(2).public_key()}});
    list.join_policy = JoinPolicy::invited;
    sign(list, admin());
    REQUIRE(members.offer(list));
    publish();
  }
  void publish() {
    ConfigDocument next{.kind = ConfigKind::roster,
                        .number = members.roster_number() + 1,
                        .text = std::string(as_text(write(roster)))};
    sign(next, admin());
    REQUIRE(members.offer(Credentials{.roster = next}));
  }
  Admission application(unsigned host) const {
    return apply_with(token, name_of(host), keys_of(host).public_key());
  }
  static Admission by(unsigned sponsor, Admission one) {
    countersign(one, name_of(sponsor), keys_of(sponsor));
    return one;
  }
  bool takes(const Chain& chain) { return !members.offer(GuestRecords{.chains = {chain}}).empty(); }
  Verdict verdict(unsigned host) const {
    return judge(members.knowledge(), {.name = name_of(host), .key = keys_of(host).public_key()});
  }
};

TEST_CASE("token: every changed or missing character is noticed") {
  const Token token{
      .admin = admin().public_key(), .options = {{"api-access", "root"}}, .replaces = name_of(2)};
  const std::string text = token_text(token);
  CHECK(parse_token(text).value() == token);
  for (std::size_t at = 0; at + 1 < text.size(); ++at) {
    std::string changed = text;
    changed[at] = text[at] == 'a' ? 'b' : 'a';
    CHECK((!parse_token(changed) && !parse_token(text.substr(0, at))));
  }
  CHECK_FALSE(parse_token(token_text({.options = {{"nickname", "a\"\nb"}}})));
}

TEST_CASE("token: it is found in a file as people save it") {
  for (const char* text :
       {"weft2-ab@h:443", "# for web\r\n weft2-a\r\nb@h:443\r\n\r\n", "weave join 'weft2-ab@h:443'",
        "weft2-ab@h:443\nEOF\n", "weft2-ab@h:443 # from a@b"}) {
    const JoinLine line = split_join_line(text);
    CHECK((line.secret == "weft2-ab" && line.peer == "h:443"));
  }
}

TEST_CASE_FIXTURE(Inviter, "guests: an admission needs the token, and a member's word in time") {
  Admission stolen = application(4);
  stolen.key = keys_of(5).public_key();
  Admission late = application(4);
  late.at = 100;
  Admission backdated = by(2, late);
  backdated.at = 99;
  const Admission namesake = apply_with(token, name_of(2), keys_of(4).public_key());
  for (const Admission& bad : {application(4), by(4, application(4)), by(3, application(4)),
                               by(2, stolen), by(2, late), backdated, by(1, namesake)}) {
    CHECK_FALSE(takes({bad}));
  }
  CHECK_FALSE(takes({by(3, application(4)), by(4, application(3))}));
  CHECK_FALSE(takes({by(3, application(4)), by(2, application(5))}));
  CHECK(verdict(4) == Verdict::uninvited);
  REQUIRE(takes({by(3, application(4)), by(2, application(3))}));
  CHECK(verdict(4) == Verdict::admitted);
  CHECK(members.guests().find(name_of(4))->tags == Tags{"web"});
  REQUIRE(members.offer(Revocations{revocation(keys_of(2).public_key(), admin())}));
  CHECK_FALSE(takes({by(2, application(6))}));
}

TEST_CASE_FIXTURE(Inviter,
                  "guests: those of a cancelled invitation stay, and no member can add one") {
  REQUIRE(takes({by(2, application(3))}));
  roster = draft_roster(members, {}, 0);
  roster.invitations.front().cancelled = true;
  publish();
  CHECK(verdict(3) == Verdict::admitted);
  CHECK(members.guests().roster() == roster);
  CHECK_FALSE(takes({by(2, application(4))}));
}

TEST_CASE_FIXTURE(Inviter, "guests: no more are admitted than the next roster can list") {
  roster.invitations.front().lease_seconds = 60;
  const Lease lease{.seconds = 60, .keeper = name_of(1), .witnesses = {name_of(2), name_of(3)}};
  unsigned listed = 3500;
  SUBCASE("one invitation") {}
  SUBCASE("the most invitations") {
    roster.invitations.resize(kInvitationsMax, {.replaces = name_of(2)});
    listed = 2400;
  }
  unsigned host = 10;
  while (roster.hosts.size() < listed)
    roster.hosts[name_of(host++)] = {.tags = {"web"}, .lease = lease};
  publish();
  for (; host < 4000; ++host) {
    Admission one = application(host);
    one.lease = lease;
    if (!takes({by(1, one)})) break;
  }
  CHECK(members.guests().all().size() > listed);
  CHECK(write(draft_roster(members, {}, 0)).size() <= kConfigTextMax);
}

TEST_CASE_FIXTURE(Inviter, "guests: a replacement revokes the old key, and works once") {
  roster.invitations.front().replaces = name_of(2);
  roster.invitations.front().replaced_key = keys_of(2).public_key();
  publish();
  const auto as_second = [&](unsigned host) {
    return apply_with(token, name_of(2), keys_of(host).public_key());
  };
  CHECK_FALSE(takes({by(1, as_second(3))}));
  token.retirement = revocation(keys_of(2).public_key(), admin()).signature;
  CHECK_FALSE(takes({by(1, application(3))}));
  REQUIRE(takes({by(1, as_second(3))}));
  CHECK(verdict(2) == Verdict::revoked);
  CHECK(members.draft().value().member_list.at(name_of(2)) == keys_of(3).public_key());
  CHECK(members.guests().check_application(members.knowledge(), as_second(4), 0) ==
        Verdict::token_used);
}

TEST_CASE_FIXTURE(Inviter, "guests: only the keeper or a witness ends a lease") {
  roster.invitations.front().lease_seconds = 60;
  publish();
  Admission leased = application(3);
  CHECK_FALSE(takes({by(1, leased)}));
  leased.lease = {.seconds = 60, .keeper = name_of(1)};
  REQUIRE(takes({by(1, leased)}));
  CHECK_FALSE(members.draft().value().member_list.contains(name_of(3)));
  for (const auto& [signer, key] : {std::pair(2U, 2U), std::pair(1U, 2U), std::pair(1U, 1U)}) {
    CHECK(verdict(3) == Verdict::admitted);
    Expiry expiry{
        .name = leased.name, .key = leased.key, .lease = leased.lease, .signer = name_of(signer)};
    sign(expiry, keys_of(key));
    members.offer(GuestRecords{.expiries = {expiry}});
  }
  CHECK(verdict(3) == Verdict::revoked);
  CHECK_FALSE(takes({by(1, leased)}));
}

TEST_CASE_FIXTURE(Inviter, "guests: an admission with a member's key cannot remove that member") {
  roster.invitations.front().lease_seconds = 60;
  publish();
  Admission forged = apply_with(token, name_of(9), keys_of(2).public_key());
  forged.lease = {.seconds = 60, .keeper = name_of(1)};
  REQUIRE(takes({by(1, forged)}));
  const Directory directory(members, {}, [](PeerName) { return Observation{}; });
  const Removal removal =
      draft_removal(draft_roster(members, directory, 0), members.draft().value().member_list,
                    directory, {{name_of(9)}, name_of(1)});
  CHECK(removal.keys.empty());
  CHECK(removal.sharing == std::set{name_of(2)});
  Expiry expiry{
      .name = forged.name, .key = forged.key, .lease = forged.lease, .signer = name_of(1)};
  sign(expiry, keys);
  REQUIRE_FALSE(members.offer(GuestRecords{.expiries = {expiry}}).empty());
  CHECK(verdict(2) == Verdict::admitted);
  CHECK_FALSE(members.is_locked_out(forged.key));
  CHECK(members.draft().value().member_list.contains(name_of(2)));
}

TEST_CASE_FIXTURE(Inviter, "drafts: an expired invitation is closed unless a member is missing") {
  const auto closes = [this](const Observation& seen) {
    const Directory directory(members, {}, [&seen](PeerName) { return seen; });
    return draft_roster(members, directory, 100).invitations.front().cancelled;
  };
  CHECK((closes({.online = true}) && closes({.departed = true})));
  CHECK_FALSE((closes({}) || closes({.online = true, .cut_off = true})));
}

TEST_CASE_FIXTURE(Inviter, "guests: only those who grant the new lease keep an overtaken expiry") {
  Guest& guest =
      roster.hosts[name_of(3)] = {.key = keys_of(3).public_key(), .lease = {60, name_of(2)}};
  publish();
  Expiry expiry{.name = name_of(3), .key = guest.key, .lease = guest.lease, .signer = name_of(2)};
  sign(expiry, keys_of(2));
  members.offer(GuestRecords{.expiries = {expiry}});
  for (const unsigned keeper : {2U, 1U, 4U}) {
    guest.lease.keeper = name_of(keeper);
    publish();
    CHECK((verdict(3) == Verdict::revoked) == (keeper != 4));
    CHECK((members.guests().overtaken(members.knowledge(), name_of(3)) != nullptr) ==
          (keeper == 1));
  }
}

TEST_CASE_FIXTURE(Inviter, "guests: an unlisted ephemeral host expires with its invitation") {
  roster.invitations.front().lease_seconds = 60;
  publish();
  const auto own = keys_of(3);
  Members runner({.name = name_of(3), .host = &own, .given = {crypto::Password("x")}});
  const auto has_expired = [&] {
    publish();
    runner.offer(Credentials{.members = members.document(), .roster = members.guests().document()});
    return has_ended(runner.knowledge(), name_of(3), own.public_key());
  };
  REQUIRE_FALSE(has_expired());
  Admission admission = application(3);
  admission.lease = {.seconds = 60, .keeper = name_of(2)};
  REQUIRE_FALSE(runner.offer(GuestRecords{.chains = {{by(2, admission)}}}).empty());
  CHECK_FALSE(has_expired());
  roster.invitations.front().cancelled = true;
  CHECK(has_expired());
  CHECK(std::get<StoreGuest>(runner.take_changes().back()).record.expiries.size() == 1);
}

TEST_CASE_FIXTURE(Inviter, "join state: the state file and the running host agree") {
  const StoreDocument invited = joining(crypto::Password(kMade));
  StoreDocument joined = invited;
  joined.document = write(members.document());
  for (const auto& row : std::vector<std::pair<StoredTrust, JoinState>>{
           {{}, JoinState::unencrypted},
           {{.document = StoreDocument{}}, JoinState::unencrypted},
           {{.document = invited}, JoinState::invited},
           {{.document = joining(crypto::Password(token_text(token)))}, JoinState::applying},
           {{.document = joined}, JoinState::joined}}) {
    const Members running({.name = name_of(1), .host = &keys, .given = {}, .stored = row.first});
    CHECK(join_state({}, row.first) == row.second);
    CHECK(join_state({}, running) == row.second);
    CHECK(join_state({crypto::Password("x")}, row.first) == JoinState::configured);
  }
}

TEST_CASE("directory: a departed host answers to its nickname until another has it") {
  Directory directory;
  directory.put({name_of(1), HostState::member, false, {.nickname = "web", .departed = true}});
  CHECK(directory.resolve("web").at(0).name == name_of(1));
  directory.put({name_of(2), HostState::newcomer, false, {.nickname = "web"}});
  CHECK(directory.resolve("web").at(0).name == name_of(2));
  CHECK(directory.resolve(name_of(1).text()).at(0).name == name_of(1));
  directory.put({name_of(3), HostState::stranger, false, {.nickname = "web"}});
  CHECK(directory.resolve("web").size() == 2);
  CHECK(directory.resolve("").empty());
  directory.put({name_of(4), HostState::member, false, {.nickname = name_of(5).text()}});
  CHECK(directory.resolve(name_of(5).text()).empty());
}

TEST_CASE_FIXTURE(Inviter, "guests: a new one refuses documents that are older than its token") {
  token.roster_number = 2;
  const crypto::HostKeyPair own = keys_of(3);
  Members guest({.name = name_of(3),
                 .host = &own,
                 .given = {},
                 .stored = {.document = joining(crypto::Password(token_text(token)))}});
  const auto accepts_from = [&](unsigned sponsor) {
    return guest.accept_admission(
        {members.document(), members.guests().document(), {by(sponsor, application(3))}},
        {.name = name_of(sponsor), .key = keys_of(sponsor).public_key()});
  };
  CHECK_FALSE(accepts_from(1));
  publish();
  CHECK_FALSE(accepts_from(4));
  CHECK(guest.take_changes().empty());
  CHECK(accepts_from(1));
}

}  // namespace
}  // namespace weft::trust::testing::invitations::guests_test
