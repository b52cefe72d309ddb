// SPDX-License-Identifier: Apache-2.0
// Periods, delays and bounds of the mesh node (docs/wire/gossip.md).
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>

namespace weft::gossip {

// Periods and delays of Weave's mesh (docs/wire/gossip.md).
inline constexpr std::chrono::seconds kGossipInterval{30};
// Garbage collection: how long records stay that have become unreachable (nobody we reach lists a
// connection to them). Weave waits one second, which is just the time until a relay in between
// tells of its own new connection. So the far end of a chain discarded everything it had learnt,
// until the periodic gossip half a minute later. Here the time is longer, and every update restarts
// it.
inline constexpr std::chrono::seconds kCollectDelay{3};
// Under steady news the collection still happens this long after it was first due.
inline constexpr std::chrono::seconds kCollectDelayMax{10};
inline constexpr std::chrono::milliseconds kRoutesDelay{100};
// SPF back-off, as in RFC 8405: the delay while a large mesh keeps changing.
inline constexpr std::chrono::milliseconds kRoutesDelayBusy{500};
// How long a host without a ring waits for one neighbour's before it asks another.
inline constexpr std::chrono::seconds kRingAwaitedFor{1};
// A peer that closes a link this soon after the introduction has refused it.
inline constexpr std::chrono::seconds kRefusedWithin{2};
// How long a name collision is shown after it was last seen.
inline constexpr std::chrono::minutes kCollisionShownFor{10};
// Suspicions of one neighbor are raised or passed on at most this often.
inline constexpr std::chrono::seconds kSuspicionInterval{10};
// A peer that is known but has no route for frames is reported after this time. A host that joins
// gets its routes sooner.
inline constexpr std::chrono::seconds kUnroutedShownAfter{3};
// A connection that the peer has stopped advertising is closed after this time. A new connection
// that replaces an old one is advertised sooner.
inline constexpr std::chrono::seconds kAbandonedAfter{3};
// Time from a change of the topology until spare connections are closed.
inline constexpr std::chrono::seconds kSpareLinksDelay{5};

// Number of reports considered for one peer's address.
inline constexpr std::size_t kReportsMax = 8;
// Minimum time between a failed dial and a search for other addresses of the peer.
inline constexpr std::chrono::seconds kRediscoverInterval{1};
// Reports of peers are searched for new addresses at most this often.
inline constexpr std::chrono::milliseconds kDiscoveryDelay{300};
// Minimum time between turns of the connector, unless the operator asks. A turn looks at every
// connection, and while a mesh comes up connections begin and end all the time.
inline constexpr std::chrono::milliseconds kConnectorPause{50};
// In a mesh larger than the connection limit a peer dials this share of the limit less, so that
// there is room for others; newcomers may exceed the limit by a quarter, and by four at least.
inline constexpr std::size_t kDialReserve = 4;
inline constexpr std::size_t kNewcomerReserve = 4;
// From this limit on, a full host makes room for a peer that has less than half as many
// connections.
inline constexpr std::size_t kSharingLimitMin = 8;
// Last known addresses of neighbours we can no longer reach. They are retried for a while; for
// longer if we have no connection at all.
inline constexpr std::size_t kRememberedMax = 64;
inline constexpr std::chrono::minutes kRememberedFor{2};
inline constexpr std::chrono::minutes kRememberedAloneFor{60};

}  // namespace weft::gossip
