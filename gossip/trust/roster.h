// SPDX-License-Identifier: Apache-2.0
// The roster: stored invitations, and the hosts that have joined with one or have tags. The admin
// key signs it as the configuration document of kind 5. docs/wire/invitations.md.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "base/peer_name.h"
#include "base/tag_name.h"
#include "crypto/signature.h"

namespace weft::trust {

inline constexpr std::size_t kInvitationsMax = 1'000;
inline constexpr std::size_t kWitnessesMax = 2;
inline constexpr std::uint32_t kLeaseSecondsMin = 20;

using InvitationId = std::uint32_t;
InvitationId invitation_id(const crypto::HostKey& ticket);
std::string invitation_text(InvitationId id);

struct Invitation {
  crypto::HostKey ticket;           // its token has the private key
  std::uint64_t expires = 0;        // in seconds since 1970
  bool cancelled = false;           // or closed, after it has expired or replaced its host
  std::uint32_t lease_seconds = 0;  // 0: its guests are permanent
  Tags tags{};
  PeerName replaces{};  // unknown: it is reusable
  crypto::HostKey replaced_key{};
  friend bool operator==(const Invitation&, const Invitation&) = default;
};

// Of an ephemeral host; see router/peer/leases.h.
struct Lease {
  std::uint32_t seconds = 0;  // 0: the host is permanent
  PeerName keeper{};
  std::vector<PeerName> witnesses{};

  bool is_granted_by(PeerName host) const {
    return seconds != 0 && (host == keeper || std::ranges::count(witnesses, host) != 0);
  }
  friend bool operator==(const Lease&, const Lease&) = default;
};
void write_lease(Writer& out, const Lease& lease);
Lease read_lease(Reader& in);

struct Guest {
  crypto::HostKey key;
  InvitationId invitation = 0;  // 0: it has joined in another way
  Tags tags{};
  Lease lease{};

  bool ephemeral() const { return lease.seconds != 0; }
  friend bool operator==(const Guest&, const Guest&) = default;
};

// Peer names as text, by "tag:NAME".
std::map<std::string, std::vector<std::string>> hosts_by_tag(
    const std::map<PeerName, Guest>& hosts);

struct Roster {
  // Of the documents in force when it was signed. A host that has it refuses older ones.
  std::uint64_t routes_number = 0, rules_number = 0;
  std::vector<Invitation> invitations{};
  std::map<PeerName, Guest> hosts{};

  const Invitation* find(const crypto::HostKey& ticket) const;
  friend bool operator==(const Roster&, const Roster&) = default;
};

Bytes write(const Roster& roster);
Result<Roster> parse_roster(ByteView in);

template <std::size_t N>
void read_into(Reader& in, std::array<Byte, N>& out) {
  std::ranges::copy(in.take(N), out.begin());
}

// | length 1 | text |, which is cut at 255 bytes.
void write_short_text(Writer& out, std::string_view text);
std::string read_short_text(Reader& in);

}  // namespace weft::trust
