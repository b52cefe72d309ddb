// SPDX-License-Identifier: Apache-2.0
// Timeouts and bounds of the allocator.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>

namespace weft::ipam {

// Retry interval of pending requests. Weave: the same.
inline constexpr std::chrono::seconds kRetryInterval{5};
// Electors that need a ring vote again every kRetryInterval. If no vote has changed for this long,
// the election is over.
inline constexpr std::chrono::seconds kElectionPause{2 * kRetryInterval};
// Up to this many peers, elections and grants work as in Weave.
inline constexpr std::size_t kSmallMeshMax = 8;
// The unit of the random delay before a proposal: about the time that a broadcast takes.
inline constexpr std::chrono::milliseconds kProposalStep{200};
// A proposer stops waiting for further promises when none has arrived for this long.
inline constexpr std::chrono::seconds kPromiseWaitTime{1};
// A donor that has enough grants at least this many addresses, however many peers there are.
inline constexpr std::uint64_t kGrantMin = 8;
// Time for peers to become reachable after the ring is known. Until then a request that only
// unreachable peers could serve waits. A mesh link takes a second or two.
inline constexpr std::chrono::seconds kSettleTime{5};
// Attempts to reach the owner of a claimed address before the claim fails. Weave: the same.
inline constexpr unsigned kClaimTriesMax = 5;
// How long a host without a ring waits for one neighbour's before it asks another.
inline constexpr std::chrono::seconds kRingAnswerTime{1};
// Limit of waiting requests, of each kind. They come from local clients, one connection each.
inline constexpr std::size_t kPendingMax = 65536;
// An outdated ring gives out no address before a peer's is heard, or until this long after the
// start: the peers may all be away.
inline constexpr std::chrono::seconds kOutdatedWaitTime{10};
// Allocations wait for the answer to a gateway's claim until this long after the ring is known: a
// peer that is connected may run without an allocator, and never answer.
inline constexpr std::chrono::seconds kGatewayWaitTime{60};
// Limit of resting addresses: more than a host releases in that time, unless it clears all of them.
inline constexpr std::size_t kRestingMax = 1024;
// Limit of remembered peers whose ring has other seeds than ours; more add no information.
inline constexpr std::size_t kSeedConflictsMax = 16;
// Limit of remembered subnets without a free address; clients may name any subnet.
inline constexpr std::size_t kShortagesMax = 16;

}  // namespace weft::ipam
