// SPDX-License-Identifier: Apache-2.0
#include "gossip/trust/guests.h"

#include <algorithm>
#include <iterator>
#include <tuple>

namespace weft::trust {
namespace {

constexpr unsigned kDigestNameShift = 16;

std::uint64_t guest_digest(const Chain& chain) {
  return chain.front().name.value() << kDigestNameShift | load_u16(chain.front().by_sponsor);
}

template <class Map>
bool has_host(const Map& hosts, PeerName name, const crypto::HostKey& key) {
  const auto found = hosts.find(name);
  return found != hosts.end() && found->second.key == key;
}

// The next roster must fit a document, or a token's holder could prevent its cancellation.
bool has_room_for_guest(const Roster& roster, const std::map<PeerName, Guest>& guests) {
  constexpr std::size_t kReserve = 4096, kInvitationSize = 84, kGuestSize = 66;
  const auto size_of = [](const Tags& tags) {
    std::size_t sum = 0;
    for (const std::string& tag : tags)
      sum += 1 + tag.size();
    return sum;
  };
  std::size_t size = kReserve;
  for (const Invitation& one : roster.invitations)
    size += kInvitationSize + size_of(one.tags);
  for (const auto& [name, guest] : guests)
    size += kGuestSize + size_of(guest.tags);
  return size <= kConfigTextMax;
}

// Whether the keeper has no valid key, so that `weave revoke` has passed its leases on.
bool has_lost_keeper(const Knowledge& known, const Lease& lease) {
  if (known.guests != nullptr && known.guests->contains(lease.keeper)) return false;
  const auto listed = known.document.member_list.find(lease.keeper);
  if (listed != known.document.member_list.end())
    return is_placeholder(listed->second) || known.struck.contains(listed->second);
  const auto met = known.met.find(lease.keeper);
  return met == known.met.end() || known.struck.contains(met->second.key);
}

}  // namespace

Guests::Guests(PeerName self, const crypto::HostKey& key, const std::vector<StoreGuest>& stored)
    : self_(self), key_(key) {
  for (const auto& [name, record] : stored) {
    if (!record.chains.empty()) chains_[name] = record.chains.front();
    if (!record.expiries.empty()) expiries_[name] = record.expiries.front();
  }
}

bool Guests::set_roster(const ConfigDocument& document) {
  auto roster = parse_roster(as_bytes(document.text));
  if (!roster) return false;
  document_ = document;
  roster_ = std::move(*roster);
  return true;
}

void Guests::review(const Knowledge& known) {
  if (document_.number == 0) return;
  current_ = document_.admin == known.document.admin;
  // An expiry needs no admin key, so a permanent listing outranks it.
  std::erase_if(expiries_, [&](const auto& entry) {
    const auto listed = roster_.hosts.find(entry.first);
    const bool permanent = known.document.member_list.contains(entry.first) ||
                           (listed != roster_.hosts.end() && !listed->second.ephemeral());
    // Only those who grant the lease can tell whether the addresses may have been reclaimed.
    const Guest* relisted = overtaken(known, entry.first);
    const bool dropped =
        permanent || (relisted != nullptr && !relisted->lease.is_granted_by(self_));
    if (dropped) changes_.push_back({.name = entry.first});
    return dropped;
  });
  std::erase_if(chains_, [&](const auto& entry) {
    const Admission& own = entry.second.front();
    // Under a new admin key, the member list begins empty, and vouches for no sponsor.
    const bool stays =
        current_ ? counts(known, entry.second) : is_invited(own) && !known.struck.contains(own.key);
    if (!stays) changes_.push_back({.name = entry.first});
    return !stays;
  });
  const std::uint32_t own_lease = has_host(all_, self_, key_) ? all_.at(self_).lease.seconds : 0;
  ++revision_;
  all_.clear();
  keys_.clear();
  for (const auto& [name, guest] : roster_.hosts) {
    if (!is_outdated(known, name, guest)) enter(name, guest);
  }
  for (const auto& [name, chain] : chains_)
    enter(chain.front());
  // This host may have expired, and members that joined later lack the record. Its own convinces
  // nobody else, and a roster that lists the host again overtakes it.
  if (own_lease != 0 && !all_.contains(self_) && !known.struck.contains(key_) &&
      !known.document.member_list.contains(self_)) {
    expiries_[self_] = {
        .name = self_, .key = key_, .lease = {.seconds = own_lease, .keeper = self_}};
    changes_.push_back({.name = self_, .record = {.expiries = {expiries_.at(self_)}}});
  }
}

// The member list may show a replacement or a placeholder before the key's revocation has arrived.
bool Guests::is_outdated(const Knowledge& known, PeerName name, const Guest& entry) const {
  if (has_ended(known, name, entry.key)) return true;
  const auto listed = known.document.member_list.find(name);
  if (listed == known.document.member_list.end()) return false;
  return entry.ephemeral() || listed->second == placeholder_for(entry.key) ||
         (listed->second != entry.key && is_replaced(entry.key));
}

void Guests::enter(PeerName name, Guest guest) {
  if (current_) keys_[name] = guest.key;
  all_[name] = std::move(guest);
  ++revision_;
}

void Guests::enter(const Admission& admission) {
  enter(admission.name, {.key = admission.key,
                         .invitation = invitation_id(admission.ticket),
                         .tags = roster_.find(admission.ticket)->tags,
                         .lease = admission.lease});
}

// Unless the mesh is invite-only, the password makes a member.
bool Guests::is_listed(const Knowledge& known, PeerName name, const crypto::HostKey& key) const {
  const auto listed = known.document.member_list.find(name);
  if (listed != known.document.member_list.end() && listed->second == key) return true;
  if (has_host(roster_.hosts, name, key)) return true;
  if (known.document.join_policy == JoinPolicy::invited) return false;
  // Its name is another key's, so members that have not met it yet never will.
  if ((listed != known.document.member_list.end() && !known.struck.contains(listed->second)) ||
      (roster_.hosts.contains(name) && !has_ended(known, name, roster_.hosts.at(name).key)))
    return false;
  return (name == self_ && key == key_) ||
         (has_host(known.met, name, key) && accepts(known.document, known.met.at(name).secret));
}

// The signer of a replacement may not have heard of the lost host's last guests.
bool Guests::has_replaced_sponsor(const Admission& admission) const {
  return std::ranges::any_of(roster_.invitations, [&](const Invitation& one) {
    return !one.cancelled && one.replaces.known() && one.replaces == admission.sponsor &&
           one.replaced_key == admission.sponsor_key;
  });
}

bool Guests::is_invited(const Admission& admission) const {
  const Invitation* invitation = roster_.find(admission.ticket);
  return invitation != nullptr && !invitation->cancelled && admission.at < invitation->expires &&
         admission.lease.seconds == invitation->lease_seconds &&
         (!invitation->replaces.known() || invitation->replaces == admission.name);
}

bool Guests::has_free_name(const Knowledge& known, const Admission& admission) const {
  // A revoked key keeps its name until the next documents, which may reserve it.
  const auto is_retired = [&](const crypto::HostKey& key) {
    const Invitation& invitation = *roster_.find(admission.ticket);
    return invitation.replaces.known() && key == invitation.replaced_key;
  };
  const auto entered = roster_.hosts.find(admission.name);
  if (entered != roster_.hosts.end() && !is_retired(entered->second.key) &&
      !known.struck.contains(entered->second.key)) {
    return false;
  }
  const auto listed = known.document.member_list.find(admission.name);
  if (listed == known.document.member_list.end()) return !expiries_.contains(admission.name);
  // A lease would let its keeper remove a permanent member.
  return is_retired(listed->second) ||
         (listed->second == admission.key && admission.lease.seconds == 0);
}

// Everything but the signatures. A sponsor that has expired since still counts.
bool Guests::counts(const Knowledge& known, const Chain& chain) const {
  const Admission& own = chain.front();
  // A new member has the roster, which names replaced keys, before it has their revocations.
  if (known.struck.contains(own.key) || is_replaced(own.key) || is_placeholder(own.key) ||
      !is_invited(own) || !has_free_name(known, own))
    return false;
  const Admission* sponsored = nullptr;
  for (const Admission& one : chain) {
    const bool follows = sponsored == nullptr ||
                         (sponsored->sponsor == one.name && sponsored->sponsor_key == one.key);
    if (!follows || one.sponsor == own.name || !is_invited(one)) return false;
    if (has_replaced_sponsor(one)) return true;
    if (known.struck.contains(one.sponsor_key)) return false;
    // The password does not vouch for an ephemeral sponsor: only some members know of its expiry.
    const bool ephemeral = &one != &chain.back() && std::next(&one)->lease.seconds != 0;
    if (ephemeral ? has_host(roster_.hosts, one.sponsor, one.sponsor_key)
                  : is_listed(known, one.sponsor, one.sponsor_key))
      return true;
    sponsored = &one;
  }
  return false;
}

// Two members may admit one guest at the same moment. All hosts must choose the same admission.
bool Guests::supersedes(const Admission& offered, const Admission& held) const {
  const bool replaces = roster_.find(offered.ticket)->replaces.known();
  return offered.ticket == held.ticket && (offered.key == held.key || replaces) &&
         std::tie(offered.at, offered.by_sponsor) < std::tie(held.at, held.by_sponsor);
}

bool Guests::offer(const Knowledge& known, const Chain& chain) {
  if (!current_ || chain.empty() || !counts(known, chain)) return false;
  const Admission& own = chain.front();
  const auto held = chains_.find(own.name);
  const bool is_new = held == chains_.end();
  if (is_new ? !has_room_for_guest(roster_, all_) : !supersedes(own, held->second.front()))
    return false;
  const Invitation& invitation = *roster_.find(own.ticket);
  if (invitation.replaces.known() &&
      !is_signed(Revocation{invitation.replaced_key, own.retirement}, document_.admin)) {
    return false;
  }
  if (!std::ranges::all_of(chain, [](const Admission& one) { return is_signed(one); }))
    return false;
  chains_[own.name] = chain;
  enter(own);
  changes_.push_back({.name = own.name, .record = {.chains = {chain}}});
  return true;
}

bool Guests::offer(const Knowledge& known, const Expiry& expiry) {
  const Guest* guest = find(expiry.name);
  if (guest == nullptr) guest = overtaken(known, expiry.name);
  if (guest == nullptr || guest->key != expiry.key) return false;
  // An expired host can show its admission to newer members, long after a witness was revoked. That
  // key's word then counts, but only from a member, and only for a host that no roster lists.
  const bool unlisted = chains_.contains(expiry.name);
  Lease lease = guest->lease;
  if (unlisted && lease.keeper != self_ && has_lost_keeper(known, lease))
    lease.keeper = expiry.lease.keeper;
  const bool grants = lease.is_granted_by(expiry.signer);
  if (unlisted) lease.witnesses = expiry.lease.witnesses;
  const bool member = is_listed(known, expiry.signer, expiry.signer_key) ||
                      has_host(all_, expiry.signer, expiry.signer_key);
  const bool believed = has_ended(known, expiry.signer, expiry.signer_key) ? unlisted : member;
  if (lease != expiry.lease || !believed || !grants || !is_signed(expiry)) return false;
  if (expiries_.size() >= kHostsMax) {
    const auto oldest =
        std::ranges::min_element(expiries_, {}, [](const auto& entry) { return entry.second.at; });
    changes_.push_back({.name = oldest->first});
    expiries_.erase(oldest);
  }
  expiries_[expiry.name] = expiry;
  chains_.erase(expiry.name);
  all_.erase(expiry.name);
  keys_.erase(expiry.name);
  ++revision_;
  changes_.push_back({.name = expiry.name, .record = {.expiries = {expiry}}});
  return true;
}

Verdict Guests::check_application(const Knowledge& known, const Admission& application,
                                  std::uint64_t now) const {
  const Invitation* invitation = current_ ? roster_.find(application.ticket) : nullptr;
  if (invitation == nullptr || !has_ticket_signature(application)) return Verdict::token_unknown;
  if (has_ended(known, application.name, application.key)) return Verdict::revoked;
  if (known.struck.contains(invitation->replaced_key)) return Verdict::token_used;
  if (now >= invitation->expires) return Verdict::token_expired;
  if (invitation->cancelled) return Verdict::token_cancelled;
  if (!has_free_name(known, application) || chains_.contains(application.name)) {
    return Verdict::taken;
  }
  return Verdict::admitted;
}

const Guest* Guests::find(PeerName name) const {
  const auto found = all_.find(name);
  return found == all_.end() ? nullptr : &found->second;
}

const Guest* Guests::overtaken(const Knowledge& known, PeerName name) const {
  const auto held = expiries_.find(name);
  if (held == expiries_.end() || !has_host(roster_.hosts, name, held->second.key)) return nullptr;
  const Guest& entry = roster_.hosts.at(name);
  const Expiry& expiry = held->second;
  const bool signer_ended = has_ended(known, expiry.signer, expiry.signer_key);
  return entry.lease != expiry.lease || signer_ended ? &entry : nullptr;
}

Chain Guests::chain_of(PeerName name) const {
  const auto found = chains_.find(name);
  return found == chains_.end() ? Chain() : found->second;
}

bool Guests::is_ephemeral(PeerName name) const {
  const Guest* guest = find(name);
  return guest != nullptr ? guest->ephemeral() : expiries_.contains(name);
}

bool Guests::is_replaced(const crypto::HostKey& key) const {
  return std::ranges::count(roster_.invitations, key, &Invitation::replaced_key) != 0;
}

bool Guests::awaits_replacement(const Struck& struck) const {
  return std::ranges::any_of(roster_.invitations, [&](const Invitation& one) {
    return one.replaces.known() && !one.cancelled && !struck.contains(one.replaced_key);
  });
}

GuestDigests Guests::digests() const {
  GuestDigests out;
  for (const auto& [name, guest] : all_) {
    if (const auto chain = chains_.find(name); chain != chains_.end()) {
      out.all.push_back(guest_digest(chain->second));
    } else if (guest.ephemeral()) {
      out.all.push_back(name.value() << kDigestNameShift);
    }
  }
  return out;
}

std::vector<GuestRecords> Guests::lacking(const GuestDigests& theirs) const {
  std::vector<GuestRecords> out;
  std::size_t count = 0;
  const auto next = [&]() -> GuestRecords& {
    return count++ % GuestRecords::kMax == 0 ? out.emplace_back() : out.back();
  };
  const std::set<std::uint64_t> held(theirs.all.begin(), theirs.all.end());
  for (const std::uint64_t digest : held) {
    const auto expiry = expiries_.find(PeerName::from_u48(digest >> kDigestNameShift));
    if (expiry != expiries_.end()) next().expiries.push_back(expiry->second);
  }
  for (const auto& [name, chain] : chains_) {
    if (!held.contains(guest_digest(chain))) next().chains.push_back(chain);
  }
  return out;
}

}  // namespace weft::trust
