// SPDX-License-Identifier: Apache-2.0
// What the admin key signs for each command, as pure functions of one host's view. That view may be
// outdated, so a draft ends only what its command names. docs/wire/invitations.md.
#pragma once

#include <set>
#include <vector>

#include "gossip/trust/directory.h"
#include "gossip/trust/membership_document.h"
#include "gossip/trust/roster.h"

namespace weft::trust {

// The next roster if no command changes it. `now` is in seconds since 1970.
Roster draft_roster(const Members& members, const Directory& directory, std::uint64_t now);

// In the following, `roster` and `members` are such unchanged drafts.

// Returns the invitation as stored. Nothing: it would replace a host that is no permanent member,
// or revoke a key that another host also has.
std::optional<Invitation> add_invitation(Roster& roster, const MemberList& members,
                                         Invitation invitation);
// Enters the host if needed. Null: it has no key to which tags could be bound.
Tags* editable_tags(Roster& roster, const MemberList& members, PeerName host);

struct RemovalRequest {
  std::set<PeerName> hosts;
  PeerName signer;                 // it becomes the keeper of their guests
  std::set<PeerName> mentioned{};  // by the access rules or the routes
  bool cancels_all_tokens = false;
};

// The steps of `weave revoke`, in their order.
struct Removal {
  // Keeps the guests that the hosts have admitted. It still lists the hosts, so that they are
  // disconnected by their revocation, and learn that reason.
  Roster handover;
  std::set<crypto::HostKey> keys{};  // to revoke
  // Without the hosts, because a member may get the new password before the revocations.
  Roster roster{};
  MemberList members{};

  std::set<InvitationId> cancelled{};
  // A host may have more tokens than the one that admitted it, and a void admission names none.
  std::set<InvitationId> still_open{};
  std::set<PeerName> sharing{};  // remaining hosts with a removed host's key, which stays valid
};
// Hosts that are not in `directory` have joined since the operator looked, and are not listed.
Removal draft_removal(Roster roster, MemberList members, const Directory& directory,
                      const RemovalRequest& request);
// Applies Removal::members to a later draft, which may follow another admin's change. Returns the
// hosts that have joined meanwhile, and are left off.
std::vector<PeerName> restrict_members(MemberList& draft, const MemberList& kept,
                                       const RemovalRequest& request);
// The hosts that `host` may have brought in since the last signature.
std::vector<HostEntry> newcomers_beside(const Directory& directory, PeerName host, PeerName signer);

}  // namespace weft::trust
