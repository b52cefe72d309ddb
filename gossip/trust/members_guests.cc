// SPDX-License-Identifier: Apache-2.0
// The part of Members that deals with stored invitations.
#include <algorithm>
#include <iterator>

#include "gossip/trust/members.h"

namespace weft::trust {

void Members::restore_guests(const StoredTrust& stored) {
  guests_ = Guests(name_, host_->public_key(), stored.guests);
  if (stored.roster) guests_.set_roster(*stored.roster);
  guests_.review(knowledge());
}

bool Members::set_roster(const ConfigDocument& roster) {
  if (!guests_.set_roster(roster)) return false;
  guests_.review(knowledge());
  return true;
}

GuestRecords Members::offer(const GuestRecords& records) {
  GuestRecords news;
  for (const Chain& chain : records.chains) {
    if (!guests_.offer(knowledge(), chain)) continue;
    news.chains.push_back(chain);
    const Invitation& invitation = *guests_.roster().find(chain.front().ticket);
    if (invitation.replaces.known()) {
      offer(Revocations{{.key = invitation.replaced_key, .signature = chain.front().retirement}});
    }
  }
  for (const Expiry& expiry : records.expiries) {
    if (!guests_.offer(knowledge(), expiry)) continue;
    news.expiries.push_back(expiry);
    met_.erase(expiry.name);
  }
  return news;
}

bool Members::offer(const Credentials& credentials) {
  bool changed = credentials.members && offer(*credentials.members);
  const auto& roster = credentials.roster;
  if (roster && roster->kind == ConfigKind::roster && has_signed_document() &&
      roster->admin == document_.admin && roster->number > roster_number() &&
      !predates_invitation(*roster) && is_signed(*roster)) {
    changed = set_roster(*roster) || changed;
  }
  return changed;
}

// Anybody with a token of this mesh can send these, so the token is given up only for a valid set.
bool Members::accept_admission(const Credentials& credentials, const Applicant& sponsor) {
  if (!token_ || !sponsor.key) return false;
  Members next = *this;
  next.offer(credentials);
  if (!next.has_signed_document() || next.document_.number < token_->members_number ||
      next.roster_number() < token_->roster_number) {
    return false;
  }
  next.note(sponsor.name, {.key = *sponsor.key, .secret = next.secrets_.front()});
  next.offer(GuestRecords{.chains = {credentials.chain}});
  if (!is_member(next.knowledge(), name_, host_->public_key())) return false;
  *this = std::move(next);
  token_.reset();
  return true;
}

// A token names the roster, and the roster the other documents.
bool Members::predates_invitation(const ConfigDocument& document) const {
  DocumentNumbers least = invited_at_;
  if (guests_.is_current()) {
    least.routes = std::max(least.routes, guests_.roster().routes_number);
    least.rules = std::max(least.rules, guests_.roster().rules_number);
  }
  return (document.kind == ConfigKind::routes && document.number < least.routes) ||
         (document.kind == ConfigKind::rules && document.number < least.rules) ||
         (document.kind == ConfigKind::roster && document.number < least.roster);
}

Chain Members::own_chain() const {
  if (!token_) return guests_.chain_of(name_);
  return {apply_with(*token_, name_, host_->public_key())};
}

std::uint64_t Members::roster_number() const {
  return guests_.is_current() ? guests_.document().number : 0;
}

// Ephemeral hosts would fill the list.
MemberList Members::next_members() const {
  MemberList out = next_member_list(knowledge(), newest_);
  for (const auto& [name, guest] : guests_.all()) {
    if (guest.ephemeral()) {
      out.erase(name);
    } else if (guests_.is_current() && out.size() < kHostsMax) {
      out.insert_or_assign(name, guest.key);
    }
  }
  return out;
}

bool Members::is_locked_out(const crypto::HostKey& key) const {
  const auto has_key = [&key](const auto& entry) {
    return entry.second.key == key;
  };
  return struck_.contains(key) ||
         (std::ranges::any_of(guests_.expiries(), has_key) && !recognises(knowledge(), key));
}

std::vector<Change> Members::take_changes() {
  std::ranges::move(guests_.take_changes(), std::back_inserter(changes_));
  return std::exchange(changes_, {});
}

}  // namespace weft::trust
