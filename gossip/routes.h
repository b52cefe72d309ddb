// SPDX-License-Identifier: Apache-2.0
// Routes computed from the topology, exactly as every other peer computes them from the same data:
// unicast next hops, broadcast trees, and random neighbours for gossip. "Strict" means over links
// that both ends call established. A changed record costs its connections; searches are repeated
// only if it can affect them. docs/wire/gossip.md.
#pragma once

#include <array>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "base/rng.h"
#include "gossip/topology_wire.h"

namespace weft::gossip {

class Routes {
 public:
  explicit Routes(PeerName self);
  Routes(Routes&&) noexcept;
  ~Routes();

  // Applies the topology. Returns true if a route over strict links, or the short ID by which a
  // peer is reached, may have changed. Records with the same UID, version and short ID as before
  // count as unchanged.
  bool recalculate(const std::map<PeerName, PeerRecord>& peers);

  // Next hop by destination; our own entry holds the unknown name.
  const std::map<PeerName, PeerName>& unicast() const { return unicast_; }
  const std::map<PeerName, PeerName>& unicast_all() const { return unicast_all_; }
  // Our next hops in the origin's broadcast tree, in order. Computed at the first call, then kept.
  const std::vector<PeerName>& broadcast(PeerName origin) const;
  const std::vector<PeerName>& broadcast_all(PeerName origin) const;
  // broadcast() of every peer. Computed at the first call, for many origins at a time. From then on
  // it is updated, and each changed connection costs time in proportion to the number of peers.
  const std::map<PeerName, std::vector<PeerName>>& broadcast_of_all() const;
  // Our parent in each origin's broadcast tree, for the origins where that is not the next hop in
  // unicast(). The two can differ from a distance of three on.
  std::map<PeerName, PeerName> broadcast_parents() const;
  // For each peer, the first of these neighbors that begins a shortest strict path to it, where
  // that is not the next hop in unicast().
  std::map<PeerName, PeerName> hops_preferring(const std::vector<PeerName>& neighbors) const;
  // Our neighbours in a spanning tree of all peers over connections that both ends list: the tree
  // of first paths from the lowest name among them. Ordered.
  const std::vector<PeerName>& tree_neighbours() const { return tree_neighbours_; }
  // Up to 2 log2(peers) neighbours. More destinations behind a neighbour make it likelier.
  std::vector<PeerName> random_neighbours(PeerName except, Rng& rng) const {
    return random_neighbours(std::set{except}, rng);
  }
  std::vector<PeerName> random_neighbours(const std::set<PeerName>& except, Rng& rng) const;
  // Whether a neighbour stays reachable without our connection to it, by those that both ends list.
  bool redundant(PeerName neighbour) const { return has_detour(neighbour, Links::mutual); }
  // The same for frames, by strict connections.
  bool redundant_for_frames(PeerName neighbour) const {
    return has_detour(neighbour, Links::strict);
  }
  // Number of searches over the whole topology so far.
  std::uint64_t search_count() const { return search_count_; }

 private:
  using Index = std::uint32_t;
  static constexpr Index kNone = ~Index{0};
  // Selects connections: all, strict ones, or those that both ends list.
  enum class Links : std::uint8_t { all, strict, mutual };
  static constexpr std::size_t kLinksCount = 3;

  struct Edge {
    Index to = 0;
    bool established = false;
    bool back = false;              // the other end lists it too
    bool back_established = false;  // and calls it established
    bool usable(Links links) const;
  };
  using Edges = std::vector<Edge>;  // sorted by `to`
  struct Stamp {                    // tells versions of a record apart
    PeerUid uid;
    std::uint64_t version = 0;
    std::optional<ShortId> short_id;
    std::size_t connections = 0;
    friend bool operator==(const Stamp&, const Stamp&) = default;
  };
  struct Search {
    bool found = false;
    std::vector<Index> level;     // kNone: not reached
    std::vector<Index> parent;    // kNone for the start
    std::vector<Index> next_hop;  // kNone for the start
  };
  // An edge before and after a change of a record.
  struct Change {
    Index from = 0;
    Index to = 0;
    std::array<bool, kLinksCount> before{};
    std::array<bool, kLinksCount> after{};
  };

  bool has_detour(PeerName neighbour, Links links) const;
  static Stamp stamp(const PeerRecord& record);
  bool same_names(const std::map<PeerName, PeerRecord>& peers) const;
  void rename(const std::map<PeerName, PeerRecord>& peers);
  void search_again();
  bool search_if_needed(const std::vector<Change>& changes);
  Edges edges_of(const PeerRecord& record) const;
  void update(Index from, const PeerRecord& record, std::vector<Change>& changes);
  void set_back(Index from, const Edge& edge, bool present, std::vector<Change>& changes);
  static Edges::const_iterator edge_to(const Edges& edges, Index to);  // end: there is none
  Edge* find_edge(Index from, Index to);
  static std::array<bool, kLinksCount> usability(const Edge* edge);
  bool affects(const Search& tree, Links links, const Change& change) const;
  void search_all();
  void search_strict();
  void search_tree();
  Index index_of(PeerName peer) const;  // kNone if unknown
  Search search(Index start, Index stop_at, Links links) const;
  void fill(std::map<PeerName, PeerName>& table, const Search& result) const;
  std::vector<PeerName> broadcast_hops(PeerName origin, Links links) const;
  void update_floods(const std::vector<Change>& changes);
  void forget_floods();

  class Floods;

  PeerName self_;
  std::vector<PeerName> names_;  // sorted; an index is a position in here
  std::vector<Stamp> stamps_;
  std::vector<Edges> edges_;
  Search all_;
  Search strict_;
  Search tree_;
  std::map<PeerName, PeerName> unicast_;
  std::map<PeerName, PeerName> unicast_all_;
  // Neighbours and the number of destinations behind each, ordered by name.
  std::vector<std::pair<PeerName, std::uint64_t>> weights_;
  std::vector<PeerName> tree_neighbours_;
  mutable std::map<PeerName, std::vector<PeerName>> broadcast_;
  mutable std::map<PeerName, std::vector<PeerName>> broadcast_all_;
  mutable std::unique_ptr<Floods> floods_;
  mutable std::uint64_t search_count_ = 0;
};

}  // namespace weft::gossip
