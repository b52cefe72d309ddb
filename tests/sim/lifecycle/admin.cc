// SPDX-License-Identifier: Apache-2.0
#include "tests/sim/lifecycle/admin.h"

namespace weft::sim::lifecycle {

void Admin::init(bool invite_only) {
  fleet_.machines[0].installed = true;
  fleet_.machines[0].password_file = {crypto::Password("first")};
  fleet_.start(0);
  trust::MembershipDocument document = draft();
  document.join_policy = invite_only ? trust::JoinPolicy::invited : trust::JoinPolicy::secret;
  sign(std::move(document));
}

void Admin::run(const Step& step) {
  // An admin's host that was off signs before it has reconnected.
  if (!fleet_.world.up(0)) fleet_.start(0);
  if (step.verb == Verb::invite) {
    invite(step.a, {.expires = fleet_.clock_of(0) + step.b * kDay,
                    .lease_seconds = step.c != 0 ? kLease : 0,
                    .tags = {"gateway"}});
  }
  if (step.verb == Verb::replace) replace(step);
  if (step.verb == Verb::cancel) cancel(step.a);
  if (step.verb == Verb::tag) tag(step.a);
  if (step.verb == Verb::revoke || step.verb == Verb::interrupt) revoke(step);
  if (step.verb == Verb::takeover) take_over(step.a);
  if (step.verb == Verb::apply && knows(step.a)) {
    list_newcomers();
    mentioned_.insert(fleet_.machines.at(step.a).name);
  }
  if (step.verb == Verb::rotate) {
    ledger_.on_new_password(draft().number, draft().member_list, false);
    sign_with_new_password(draft());
  }
  if (step.verb == Verb::rmpeer &&
      !fleet_.world.node(0).reachable(fleet_.machines.at(step.a).name)) {
    fleet_.departed.insert(fleet_.machines.at(step.a).name);
  }
}

void Admin::invite(std::size_t id, trust::Invitation invitation) {
  if (ledger_.tokens.contains(id)) return;
  trust::Token token{.admin = key_.public_key(),
                     .ticket_seed = {Byte{1}, static_cast<Byte>(id)},
                     .expires = invitation.expires,
                     .replaces = invitation.replaces};
  invitation.ticket = token.ticket().public_key();
  trust::Roster roster = draft_roster();
  const auto stored = trust::add_invitation(roster, draft().member_list, invitation);
  if (!stored) return;
  if (token.replaces.known())
    token.retirement = trust::revocation(stored->replaced_key, key_).signature;
  list_newcomers();
  sign(roster);
  token.members_number = fleet_.members(0).document().number;
  token.roster_number = fleet_.members(0).roster_number();
  ledger_.tokens[id] = {.token = token, .ephemeral = invitation.lease_seconds != 0};
}

void Admin::replace(const Step& step) {
  const PeerName name = fleet_.machines.at(step.b).name;
  trust::Roster trial = draft_roster();
  if (fleet_.world.node(0).reachable(name) ||
      std::ranges::count(fleet_.members(0).struck_on_roll(), name) != 0 ||
      !trust::add_invitation(trial, draft().member_list, {.replaces = name}))
    return;
  for (std::size_t host = 0; host < kHostCount; ++host) {
    if (fleet_.machines.at(host).name == name) ledger_.hosts.at(host).named = true;
  }
  for (auto& [id, older] : ledger_.tokens)
    older.cancelled = older.cancelled || older.token.replaces == name;
  ledger_.reserved.erase(name);
  invite(step.a, {.expires = fleet_.clock_of(0) + kDay, .replaces = name});
}

void Admin::cancel(std::size_t id) {
  if (!ledger_.tokens.contains(id)) return;
  TokenRecord& record = ledger_.tokens.at(id);
  record.cancelled = true;
  trust::Roster roster = draft_roster();
  for (trust::Invitation& one : roster.invitations)
    one.cancelled = one.cancelled || one.ticket == record.token.ticket().public_key();
  list_newcomers();
  sign(roster);
}

void Admin::tag(std::size_t host) {
  if (!knows(host)) return;
  trust::Roster roster = draft_roster();
  Tags* tags = trust::editable_tags(roster, draft().member_list, fleet_.machines.at(host).name);
  if (tags == nullptr) return;
  tags->insert("set");
  list_newcomers();
  sign(roster);
  ledger_.hosts.at(host).tagged = fleet_.members(0).roster_number();
}

// A keeper reclaims the shares of ephemeral hosts.
void Admin::take_over(std::size_t host) {
  const Machine& machine = fleet_.machines.at(host);
  if (!knows(host) || ledger_.hosts.at(host).ephemeral() ||
      fleet_.world.node(0).reachable(machine.name))
    return;
  ledger_.on_taken_over(host, 0);
  fleet_.ask(0, ipam::TakeOver{.peer = machine.name.text()});
  fleet_.departed.insert(machine.name);
}

void Admin::revoke(const Step& step) {
  const PeerName host = fleet_.machines.at(step.a).name;
  const bool with_newcomers = step.b != 0;
  const trust::Directory directory = fleet_.directory();
  const bool unfinished = std::ranges::count(fleet_.members(0).struck_on_roll(), host) != 0;
  if (directory.find(host) == nullptr || !(directory.find(host)->belongs() || unfinished)) return;
  trust::RemovalRequest request{{host}, fleet_.machines[0].name, mentioned_};
  for (const trust::HostEntry& other : trust::newcomers_beside(directory, host, request.signer)) {
    if (with_newcomers) request.hosts.insert(other.name);
  }
  const trust::Removal removal =
      trust::draft_removal(draft_roster(), draft().member_list, directory, request);
  // A key that has a second name is not revoked, so only the last step removes its host.
  const bool takes_effect = step.verb == Verb::revoke || removal.sharing.empty();
  for (const PeerName name : request.hosts)
    note_revoked(name, removal, takes_effect);
  if (step.verb == Verb::revoke)
    ledger_.on_new_password(draft().number, removal.members, with_newcomers);
  sign(removal.handover);
  fleet_.world.run_for(std::chrono::milliseconds(300));
  trust::Revocations revocations;
  for (const crypto::HostKey& key : removal.keys)
    revocations.push_back(trust::revocation(key, key_));
  fleet_.world.call(0, [&](peer::Peer& peer, auto& out) {
    peer.on_mesh(fleet_.world.now(), out, &gossip::Node::take_revocations, revocations);
  });
  if (step.verb == Verb::interrupt) return;
  sign(removal.roster);
  trust::MembershipDocument document = draft();
  trust::restrict_members(document.member_list, removal.members, request);
  sign_with_new_password(std::move(document));
}

void Admin::note_revoked(PeerName name, const trust::Removal& removal, bool takes_effect) {
  if (takes_effect && mentioned_.contains(name)) ledger_.reserved.try_emplace(name, draft().number);
  for (std::size_t host = 0; host < kHostCount; ++host) {
    if (fleet_.machines.at(host).name != name || !knows(host)) continue;
    HostRecord& record = ledger_.hosts.at(host);
    const bool may_be_void = record.on_roster == 0 && ledger_.may_be_evicted(host);
    record.key_spared =
        !removal.sharing.empty() && !removal.keys.contains(fleet_.machines.at(host).key);
    record.named = true;
    record.revoked = record.revoked || takes_effect;
    for (auto& [id, one] : ledger_.tokens) {
      if (&one != record.token && one.token.replaces != name) continue;
      const trust::Invitation* stored = removal.roster.find(one.token.ticket().public_key());
      if (stored == nullptr || stored->cancelled) continue;
      const bool warned = removal.still_open.contains(trust::invitation_id(stored->ticket));
      ledger_.require(record.displaced || (warned && may_be_void),
                      "5, revoke leaves its token open", host);
    }
  }
  // The operator is told which ones: a forged host has a token too.
  const trust::Guest* guest = fleet_.members(0).guests().find(name);
  for (auto& [id, one] : ledger_.tokens) {
    one.cancelled = one.cancelled || one.token.replaces == name ||
                    (guest != nullptr &&
                     guest->invitation == trust::invitation_id(one.token.ticket().public_key()));
  }
}

bool Admin::knows(std::size_t host) const {
  const Machine& machine = fleet_.machines.at(host);
  if (const trust::Guest* guest = fleet_.members(0).guests().find(machine.name))
    return guest->key == machine.key;
  const trust::MemberList members = draft().member_list;
  return members.contains(machine.name) && members.at(machine.name) == machine.key;
}

trust::Roster Admin::draft_roster() const {
  return trust::draft_roster(fleet_.members(0), fleet_.directory(), fleet_.clock_of(0));
}

void Admin::list_newcomers() {
  if (!fleet_.members(0).newcomers().empty()) sign(draft());
}

void Admin::sign(trust::MembershipDocument document) {
  trust::sign(document, key_);
  ledger_.on_signed(document);
  fleet_.world.call(0, [&](peer::Peer& peer, auto& out) {
    peer.on_mesh(fleet_.world.now(), out, &gossip::Node::take_document, document).value();
  });
}

void Admin::sign_with_new_password(trust::MembershipDocument document) {
  document.secrets = {crypto::Password("password " + std::to_string(document.number))};
  sign(std::move(document));
}

void Admin::sign(const trust::Roster& roster) {
  trust::ConfigDocument document{.kind = trust::ConfigKind::roster,
                                 .number = fleet_.members(0).roster_number() + 1,
                                 .text = std::string(as_text(trust::write(roster)))};
  trust::sign(document, key_);
  ledger_.on_signed(roster, document.number);
  fleet_.world.call(0, [&](peer::Peer& peer, auto& out) {
    peer.offer_document(fleet_.world.now(), document, out).value();
  });
}

}  // namespace weft::sim::lifecycle
