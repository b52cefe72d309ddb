// SPDX-License-Identifier: Apache-2.0
// Formatting of the address space: each owner's share, and the state of IPAM in one word.
#pragma once

#include <string>
#include <vector>

#include "base/address_mapping.h"
#include "gossip/status.h"
#include "ipam-crdt/status.h"

namespace weft::daemon {

struct Share {  // a peer's part of the range
  PeerName peer;
  std::string nickname;
  std::uint64_t size = 0;
  bool known = false;  // the mesh knows the peer now
};

// Adds the mesh's nickname to owners whose nickname no message about addresses has told yet, as
// after a restart.
void add_nicknames(const std::vector<gossip::PeerStatus>& peers, ipam::AllocatorStatus& status);

// One per owner: `self` first, then in the order of the ring.
std::vector<Share> shares(const ipam::AllocatorStatus& status, PeerName self);

// A ring with other seeds than ours is no longer reported if no peer has advertised it for this
// long. A link is tried again after at most nine minutes, so twice that means that it was fixed.
inline constexpr Duration kSeedConflictLasts = std::chrono::minutes(18);
std::vector<ipam::SeedConflictStatus> seed_conflicts(const ipam::AllocatorStatus& status,
                                                     TimePoint now);
std::string seeds_text(const std::vector<PeerName>& seeds);  // with commas between
// Names both seeds, says what it means, and gives the commands that fix it.
std::string seed_conflict_text(const ipam::SeedConflictStatus& conflict);

// Names the holder and the owner, and says how to get another address.
std::string stray_text(const ipam::StrayStatus& stray);

// The words after "Status:".
std::string ipam_state(const ipam::AllocatorStatus& status);

// "10.32.0.0/12", even if only the numbers are known.
std::string range_text(const ipam::AllocatorStatus& status);
// The same as IPv6, "fd10:32::a20:0/108"; empty: pods have none.
std::string range6_text(const ipam::AllocatorStatus& status, const AddressMapping& mapping);

}  // namespace weft::daemon
