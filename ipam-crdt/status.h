// SPDX-License-Identifier: Apache-2.0
// The allocator's status for operators, as plain values.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "base/ip.h"
#include "base/peer_name.h"
#include "base/time_point.h"

namespace weft::ipam {

// Owner of addresses that no container may get: gateways, virtual addresses.
inline constexpr const char* kReservedOwner = "weave:reserved";

struct RingEntryStatus {
  Ipv4Addr token;
  std::uint32_t size = 0;
  PeerName peer;
  std::string nickname;
  bool known_peer = false;  // the mesh knows the owner now
  std::uint32_t version = 0;
  std::uint32_t free = 0;
};

struct PaxosStatus {
  bool elector = false;
  std::size_t known_nodes = 0;
  std::size_t quorum = 0;
};

struct PendingStatus {
  std::string ident;
  std::string what;    // the subnet or the claimed address
  std::string reason;  // why it is pending
};

// An address that a container here holds though its range is no longer ours: another container
// elsewhere may get it.
struct StrayStatus {
  std::string ident;
  Cidr address;
  std::optional<PeerName> owner;  // of the range, if there is a ring
  bool denied = false;            // see Allocator::denied()
  std::string container{};        // its name, which only the daemon knows
};

// A ring that was divided among other peers than ours: two meshes that each formed alone have met.
struct SeedConflictStatus {
  PeerName holder;                            // owner of the refused copy
  std::map<PeerName, std::string> nicknames;  // of all named here, as far as known
  std::vector<PeerName> theirs;
  std::vector<PeerName> ours;
  TimePoint heard;  // last
};

// The last ring that was refused while this peer had none, as when --ipalloc-range differs.
struct RefusedRing {
  std::string why;
  TimePoint heard;
};

// A subnet in which the last request found no free address, and in which none has come free since.
struct ShortageStatus {
  Cidr subnet;
  TimePoint refused;  // last
};

// Sizes of everything in the allocator that peers and clients can make grow.
struct AllocatorLoad {
  std::size_t primes = 0;
  std::size_t claims = 0;
  std::size_t allocates = 0;
  std::size_t asks = 0;
  std::size_t nicknames = 0;
  std::size_t entries = 0;  // of the ring
  std::size_t voters = 0;   // known to the vote for the first ring
  std::size_t seed_conflicts = 0;
};

struct AllocatorStatus {
  std::optional<PaxosStatus> paxos;  // only while there is no ring
  IpRange universe;
  std::string universe_text;
  std::string default_subnet;
  std::uint64_t universe_size = 0;
  std::uint64_t active = 0;  // addresses allocated here, inside the universe
  std::vector<RingEntryStatus> entries;
  std::vector<PendingStatus> pending_allocates;
  std::vector<PendingStatus> pending_claims;
  std::vector<StrayStatus> strays;
  std::optional<RefusedRing> refused_ring;
  std::vector<Cidr> reserved;  // on this host
  std::vector<SeedConflictStatus> seed_conflicts;
  std::vector<ShortageStatus> shortages;
  bool pending_prime = false;
  bool shut_down = false;
};

}  // namespace weft::ipam
