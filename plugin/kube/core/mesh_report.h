// SPDX-License-Identifier: Apache-2.0
// Parses the parts of the daemon's GET /report that the agent needs, and finds owners of addresses
// that are gone for good.
#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "base/condition.h"
#include "base/ip_addr.h"
#include "base/peer_name.h"
#include "plugin/kube/core/peer_list.h"

namespace weft::kube {

// Limit of the report's size. For a thousand peers it is a few megabytes: each lists its
// connections.
inline constexpr std::size_t kReportTextMax = std::size_t{64} * 1024 * 1024;
inline constexpr std::size_t kReportPeersMax = 100'000;

struct MeshReport {
  PeerName own;
  std::map<PeerName, std::string> alive;   // peers of the mesh, with us, and their nicknames
  std::map<PeerName, std::string> owners;  // owners of parts of the ring, and their nicknames
  Conditions conditions;
  std::set<IpAddr> failing{};    // the last dial of these addresses failed
  std::set<IpAddr> connected{};  // the remote addresses of our connections
  // By nickname: the addresses at which any peer is connected to that one.
  std::map<std::string, std::set<IpAddr>> seen_at{};

  bool ring_known() const { return !owners.empty(); }
};
Result<MeshReport> parse_report(std::string_view text);

// A peer whose host is not a node of the cluster any more.
struct Departed {
  std::string host;         // its node's name; empty: not known
  bool alive = false;       // still in the mesh: nothing is taken from it
  bool replaced = false;    // the node exists, and another peer runs on it
  bool owns_space = false;  // else only its entry in the list of peers is left
  bool listed = false;      // in the list of peers
  friend bool operator==(const Departed&, const Departed&) = default;
};
// The peers that run or ran on a node of this cluster: the listed ones, and live ones that are
// named after a node which no listed peer has, as when the list is full. Other peers are standalone
// hosts or another cluster's nodes, which may be offline for any time.
std::set<PeerName> cluster_peers(const MeshReport& report, const PeerList& list,
                                 const std::set<std::string>& nodes);
// Returns owners and listed peers, minus those whose node exists. A dead peer with an unknown host
// may belong to any node that has no peer, so it has departed only when there is no such node.
std::map<PeerName, Departed> departed_peers(const MeshReport& report, const PeerList& list,
                                            const std::set<std::string>& nodes);

}  // namespace weft::kube
