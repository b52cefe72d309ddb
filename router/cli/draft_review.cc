// SPDX-License-Identifier: Apache-2.0
#include "router/cli/draft_review.h"

#include <algorithm>
#include <cstdio>
#include <istream>

#include "base/os/file.h"
#include "base/printable.h"
#include "base/text.h"
#include "crypto/hash.h"
#include "gossip/trust/rules.h"

namespace weft::cli {
namespace {

constexpr const char* kRecordSuffix = ".signed";

bool lists_password(const trust::MembershipDocument& document, const crypto::Password& wanted) {
  return std::ranges::any_of(document.secrets, [&](const crypto::Password& one) {
    return crypto::equal_tags(one.reveal(), wanted.reveal());
  });
}

std::string name_in_full(const ConfigState& state, PeerName name) {
  return full_name({name.text(), printable(host_label(state, name))});
}

std::string key_change(const Context& context, const trust::MembershipDocument& last,
                       PeerName name) {
  const auto state = roster_state(context);
  const auto replaces_it = [&](const trust::Invitation& one) {
    return one.replaces == name && one.replaced_key == last.member_list.at(name) && !one.cancelled;
  };
  if (state && state->document.admin == last.admin && trust::is_signed(state->document) &&
      std::ranges::any_of(roster_in(*state).invitations, replaces_it)) {
    return "has the replacement that you invited for " + name_in_full(*state, name);
  }
  return "changes the key of " + name.text();
}

// An invitation may only have been closed, and a new host has what its invitation gives.
bool gives_no_more(const trust::Roster& before, const trust::Roster& draft) {
  for (trust::Invitation one : draft.invitations) {
    const trust::Invitation* known = before.find(one.ticket);
    if (known == nullptr) return false;
    if (one.cancelled) one.cancelled = known->cancelled;
    if (one != *known) return false;
  }
  return std::ranges::all_of(draft.hosts, [&before](const auto& host) {
    const trust::Guest& guest = host.second;
    const auto known = before.hosts.find(host.first);
    if (known != before.hosts.end() && known->second.key == guest.key)
      return known->second == guest;
    return std::ranges::any_of(before.invitations, [&](const trust::Invitation& one) {
      return !one.cancelled && trust::invitation_id(one.ticket) == guest.invitation &&
             one.tags == guest.tags && one.lease_seconds == guest.lease.seconds &&
             (!one.replaces.known() || one.replaces == host.first);
    });
  });
}

// A new admin key's first roster keeps only the hosts that have the new password. It takes their
// tags from the previous key, which a thief may have used.
Result<void, Failure> review_first_roster(const Context& context, const ConfigState& before,
                                          const trust::Roster& draft) {
  std::vector<std::string> missing;
  for (const auto& [name, guest] : roster_in(before).hosts) {
    const trust::HostEntry* host = before.directory.find(name);
    if (!draft.hosts.contains(name) && !guest.ephemeral() && host != nullptr &&
        !host->is_former() && !host->seen.nickname.empty()) {
      missing.push_back(name_in_full(before, name));
    }
  }
  if (!missing.empty()) {
    return Failure{"nothing was signed, because these hosts would lose their tags: " +
                   listed(std::move(missing)) +
                   ". Connect them with the new password, or remove them with weave rmpeer"};
  }
  for (const auto& [name, guest] : draft.hosts) {
    if (guest.tags.empty()) continue;
    context.err << "The previous admin key gave " << name_in_full(before, name) << " the tags "
                << join({guest.tags.begin(), guest.tags.end()}, ", ") << ".\n";
  }
  return {};
}

// By peer name and in full, because nicknames come from weaver too.
void print_member_changes(const Context& context, const trust::MembershipDocument& last,
                          const trust::MemberList& after) {
  const trust::MemberList& before = last.member_list;
  std::vector<std::string> changes;
  for (const auto& [name, key] : after) {
    const auto known = before.find(name);
    if (known != before.end() && known->second == key) continue;
    if (trust::is_placeholder(key)) {
      changes.push_back("reserves the name " + name.text());
    } else if (known == before.end()) {
      changes.push_back("adds " + name.text());
    } else {
      changes.push_back(key_change(context, last, name));
    }
  }
  for (const auto& [name, key] : before) {
    if (!after.contains(name)) changes.push_back("removes " + name.text());
  }
  if (!changes.empty()) context.err << "The new member list " << join(changes, ", ") << ".\n";
}

}  // namespace

DraftReview::DraftReview(const std::string& key_file, const crypto::HostKeyPair& admin)
    : path_(key_file + kRecordSuffix), admin_(admin) {
  auto recorded = trust::parse_document(as_bytes(os::text_or_empty(path_)));
  if (recorded && recorded->admin == admin_.public_key()) last_ = std::move(*recorded);
}

void DraftReview::consider(const trust::MembershipDocument& in_force) {
  if (in_force.admin != admin_.public_key() || !trust::is_signed(in_force)) return;
  if (!last_ || in_force.number >= last_->number) last_ = with_digests(in_force);
}

Result<void, Failure> DraftReview::approve(const Context& context, const Change& change) const {
  if (!last_) return {};
  if (!change.policy_chosen && change.next.join_policy < last_->join_policy) {
    const std::string policy(trust::to_string(last_->join_policy));
    return Failure{"nothing was signed: weaver proposes the join policy " +
                   std::string(trust::to_string(change.next.join_policy)) +
                   ", but this key last signed " + policy +
                   ". If you have replaced the password files or the state since, run `weave "
                   "secret join-policy " +
                   policy + "`. Otherwise this host may be compromised"};
  }
  print_member_changes(context, *last_, change.next.member_list);
  const auto is_unsigned = [&](const crypto::Password& one) {
    return lists_password(change.draft, one) && !lists_password(*last_, digest(one));
  };
  if (std::ranges::none_of(change.next.secrets, is_unsigned)) return {};
  context.err
      << "weaver proposes a password that the last signed document does not have. Unless "
         "you have replaced the password files or the state, this host may be compromised.\n";
  if (may_continue(context)) return {};
  return Failure{.text = "nothing was signed", .cause = {.code = Errc::refused}};
}

void DraftReview::record(const Context& context, const trust::MembershipDocument& document) const {
  const auto written =
      os::replace_file(path_, as_text(trust::write(with_digests(document))), {.concurrent = true});
  if (written) return;
  context.err << path_ << " " << to_string(written.error())
              << ", so the next change cannot be compared with this one.\n";
}

// The record outlives passwords that another copy of the key retires.
crypto::Password DraftReview::digest(const crypto::Password& password) const {
  return crypto::Password(
      to_hex(crypto::hmac_sha256(admin_.seed().reveal(), password.reveal()).reveal()));
}

trust::MembershipDocument DraftReview::with_digests(trust::MembershipDocument document) const {
  for (crypto::Password& password : document.secrets)
    password = digest(password);
  document.signature = {};  // it would allow guessing a password
  return document;
}

Result<void, Failure> check_predecessor(const Context& context, const trust::ConfigDocument& before,
                                        trust::ConfigKind kind, const crypto::HostKey& admin) {
  if (before == trust::ConfigDocument()) return {};
  if (before.kind != kind || !trust::is_signed(before)) {
    return Failure{
        "the change was not signed: the previous document from weaver has no valid signature, so "
        "this host may be compromised"};
  }
  if (before.admin == admin) return {};
  context.err
      << "Warning: this change builds on a document that another admin key has signed. Check the "
         "result. Unless you have replaced the key, this host may be compromised.\n";
  if (may_continue(context)) return {};
  return Failure{"the change was not signed"};
}

trust::Roster roster_in(const ConfigState& state) {
  auto roster = trust::parse_roster(as_bytes(state.document.text));
  return roster ? std::move(*roster) : trust::Roster();
}

Result<void, Failure> review_roster(const Context& context, const ConfigState& before,
                                    const trust::Roster& draft) {
  const trust::Roster last = roster_in(before);
  if (!gives_no_more(last, draft)) {
    return Failure{
        "nothing was signed: weaver proposes invitations, tags or leases that the admin key has "
        "not signed. Try again; if that fails too, this host may be compromised"};
  }
  if (before.key_replaced) {
    if (auto done = review_first_roster(context, before, draft); !done) return done;
  }
  std::vector<std::string> changes;
  for (const auto& [name, guest] : draft.hosts) {
    if (last.hosts.contains(name) && last.hosts.at(name) == guest) continue;
    changes.push_back(name_in_full(before, name) + " has joined with " +
                      trust::invitation_text(guest.invitation));
  }
  for (const auto& [name, guest] : last.hosts) {
    if (!draft.hosts.contains(name)) changes.push_back(name_in_full(before, name) + " is gone");
  }
  for (const trust::Invitation& one : last.invitations) {
    const trust::Invitation* next = draft.find(one.ticket);
    if (one.cancelled || (next != nullptr && !next->cancelled)) continue;
    changes.push_back("the invitation " + trust::invitation_text(trust::invitation_id(one.ticket)) +
                      " is closed");
  }
  if (!changes.empty()) context.err << "This change also records: " << join(changes, ", ") << ".\n";
  return {};
}

bool may_continue(const Context& context) {
  if (context.terminal == nullptr) return true;
  context.err << "Continue? [y/N] " << std::flush;
  std::string answer;
  std::getline(*context.terminal, answer);
  return answer.starts_with('y') || answer.starts_with('Y');
}

void forget_signed_document(const std::string& key_file) {
  std::remove((key_file + kRecordSuffix).c_str());
}

}  // namespace weft::cli
