// SPDX-License-Identifier: Apache-2.0
#include "gossip/trust/drafts.h"

#include <algorithm>

#include "gossip/trust/members.h"

namespace weft::trust {
namespace {

// For so long, the holder of its token is told why it is refused.
constexpr std::uint64_t kExpiredInvitationKept = 30UL * 24 * 3600;

bool shares_key(const Roster& roster, const MemberList& members, PeerName host) {
  const crypto::HostKey& key = members.at(host);
  return std::ranges::any_of(
             members, [&](const auto& one) { return one.first != host && one.second == key; }) ||
         std::ranges::any_of(roster.hosts, [&](const auto& one) {
           return one.first != host && one.second.key == key;
         });
}

void cancel_invitations_of(PeerName host, Removal& out) {
  const auto entry = out.handover.hosts.find(host);
  const InvitationId used = entry == out.handover.hosts.end() ? 0 : entry->second.invitation;
  for (Invitation& one : out.handover.invitations) {
    if (one.cancelled || (invitation_id(one.ticket) != used && one.replaces != host)) continue;
    one.cancelled = true;
    out.cancelled.insert(invitation_id(one.ticket));
  }
}

void pass_on_leases(const RemovalRequest& request, Roster& roster) {
  for (auto& [name, guest] : roster.hosts) {
    Lease& lease = guest.lease;
    if (request.hosts.contains(lease.keeper)) lease.keeper = request.signer;
    std::erase_if(lease.witnesses, [&](PeerName witness) {
      return witness == lease.keeper || request.hosts.contains(witness);
    });
  }
}

}  // namespace

Roster draft_roster(const Members& members, const Directory& directory, std::uint64_t now) {
  const Guests& guests = members.guests();
  Roster out{.hosts = guests.all()};
  if (!guests.is_current()) {
    // A thief of the previous admin key may have entered hosts. They lack the new password.
    std::erase_if(out.hosts, [&members](const auto& entry) {
      return entry.first != members.name() &&
             !gives(members.knowledge(), entry.first, entry.second.key);
    });
    return out;
  }
  // A forged admission can name an ephemeral keeper. After its expiry, nobody could end the lease.
  RemovalRequest expired{.signer = members.name()};
  for (const auto& [name, guest] : out.hosts) {
    if (guests.expiries().contains(guest.lease.keeper)) expired.hosts.insert(guest.lease.keeper);
  }
  pass_on_leases(expired, out);
  // Closing an invitation evicts those of its guests that this host has not heard of.
  const bool may_close = directory.is_complete();
  for (Invitation one : guests.roster().invitations) {
    one.cancelled = one.cancelled || (may_close && now >= one.expires);
    if (!one.cancelled || now < one.expires + kExpiredInvitationKept)
      out.invitations.push_back(std::move(one));
  }
  return out;
}

std::optional<Invitation> add_invitation(Roster& roster, const MemberList& members,
                                         Invitation invitation) {
  if (const PeerName host = invitation.replaces; host.known()) {
    if (!members.contains(host) || shares_key(roster, members, host)) return std::nullopt;
    // Only the newest token for a host works.
    for (Invitation& other : roster.invitations)
      other.cancelled = other.cancelled || other.replaces == host;
    invitation.replaced_key = members.at(host);
    if (roster.hosts.contains(host)) invitation.tags.merge(Tags(roster.hosts.at(host).tags));
  }
  const auto closed = std::ranges::find_if(roster.invitations, &Invitation::cancelled);
  if (roster.invitations.size() >= kInvitationsMax && closed != roster.invitations.end())
    roster.invitations.erase(closed);
  return roster.invitations.emplace_back(std::move(invitation));
}

Tags* editable_tags(Roster& roster, const MemberList& members, PeerName host) {
  if (members.contains(host) && !is_placeholder(members.at(host)))
    roster.hosts.try_emplace(host, Guest{.key = members.at(host)});
  const auto entry = roster.hosts.find(host);
  return entry == roster.hosts.end() ? nullptr : &entry->second.tags;
}

Removal draft_removal(Roster roster, MemberList members, const Directory& directory,
                      const RemovalRequest& request) {
  const auto is_unseen = [&](const auto& entry) {
    return entry.first != request.signer && directory.find(entry.first) == nullptr;
  };
  std::erase_if(roster.hosts, is_unseen);
  std::erase_if(members, is_unseen);
  MemberList remaining = members;
  for (const auto& [name, guest] : roster.hosts)
    remaining.emplace(name, guest.key);
  pass_on_leases(request, roster);
  Removal out{.handover = std::move(roster), .members = std::move(members)};
  for (const PeerName host : request.hosts) {
    cancel_invitations_of(host, out);
    out.members.erase(host);
    const auto removed = remaining.extract(host);
    if (!removed) continue;
    if (!is_placeholder(removed.mapped())) out.keys.insert(removed.mapped());
    if (request.mentioned.contains(host)) out.members[host] = placeholder_for(removed.mapped());
  }
  // An admission can claim any key, so revoking a stranger could lock a member out.
  for (const auto& [name, key] : remaining) {
    if (out.keys.erase(key) != 0) out.sharing.insert(name);
  }
  for (Invitation& one : out.handover.invitations) {
    const auto successor = remaining.find(one.replaces);
    const bool used = successor != remaining.end() && successor->second != one.replaced_key;
    if (one.cancelled || used) continue;
    one.cancelled = request.cancels_all_tokens;
    (one.cancelled ? out.cancelled : out.still_open).insert(invitation_id(one.ticket));
  }
  out.roster = out.handover;
  for (const PeerName host : request.hosts)
    out.roster.hosts.erase(host);
  return out;
}

std::vector<PeerName> restrict_members(MemberList& draft, const MemberList& kept,
                                       const RemovalRequest& request) {
  std::vector<PeerName> unseen;
  for (const auto& [name, key] : draft) {
    if (!kept.contains(name) && !request.hosts.contains(name) && !is_placeholder(key))
      unseen.push_back(name);
  }
  for (const PeerName name : unseen)
    draft.erase(name);
  for (const PeerName name : request.hosts) {
    draft.erase(name);
    if (kept.contains(name)) draft[name] = kept.at(name);
  }
  return unseen;
}

std::vector<HostEntry> newcomers_beside(const Directory& directory, PeerName host,
                                        PeerName signer) {
  std::vector<HostEntry> out;
  for (const auto& [name, other] : directory.hosts()) {
    if (other.state == HostState::newcomer && name != host && name != signer) out.push_back(other);
  }
  return out;
}

}  // namespace weft::trust
