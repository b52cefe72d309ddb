// SPDX-License-Identifier: Apache-2.0
// All hosts as this one sees them: those of the mesh, online or not, and targets that
// never answered; and how each is reached.
#pragma once

#include <string>
#include <vector>

#include "router/daemon/status/snapshot.h"

namespace weft::daemon {

struct HostReach {
  std::string name;      // the peer's; the address if it has never told one
  PeerName peer;         // likewise unknown
  std::string nickname;  // foreign text
  std::string address;   // where its neighbours see it; may be empty
  bool reachable = false;
  std::size_t connections = 0;           // of that host, established
  std::uint64_t owns = 0;                // addresses
  const health::Host* member = nullptr;  // null: a target that never answered
  // The best of our connections and attempts; null: there is none.
  const gossip::LinkStatus* link = nullptr;
  PeerName relay;         // the neighbour that gets what we send to it; unknown: it needs none
  bool readable = false;  // to hosts on the way
  std::string why;        // it needs a relay
  std::optional<dataplane::DirectPath> direct;  // and gets frames beside it
};

// Ourselves first. Points into `snapshot`.
std::vector<HostReach> reach(const Snapshot& snapshot);

// Asks which of several hosts `command` means by `nickname`.
std::string which_host(const std::string& nickname, std::string_view command,
                       const std::vector<HostReach>& hosts);

// Pairs of other hosts without an established connection. None if there are more than this, or so
// many hosts: such a mesh is meant to be so, by --conn-limit or without discovery.
inline constexpr std::size_t kPairsApartMax = 500;
inline constexpr std::size_t kHostsPairedMax = 1000;
struct PairApart {
  PeerName one, other;
  bool pending = false;  // connected, but nothing passes yet
};
std::vector<PairApart> pairs_apart(const gossip::MeshStatus& mesh);

}  // namespace weft::daemon
