// SPDX-License-Identifier: Apache-2.0
// Peer discovery: addresses of peers that nobody named to us, as gossip reports them, last
// known addresses of lost neighbours, and the address book. The connector decides which of these to
// dial.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <set>

#include "base/endpoint.h"
#include "base/peer_name.h"
#include "base/time_point.h"
#include "gossip/address_book.h"
#include "gossip/connector.h"
#include "gossip/join_wave.h"
#include "gossip/lan_neighbors.h"
#include "gossip/link_id.h"
#include "gossip/link_plan.h"
#include "gossip/topology.h"

namespace weft::gossip {

class Discovery {
 public:
  struct Config {
    bool enabled = true;
    std::uint16_t port = 6783;
    std::size_t conn_limit = 0;  // 0: none
    bool partial_mesh = false;   // see NodeConfig
    SocketFamilies families{};   // addresses of others are passed over
  };
  // The inputs of discovery; `table` has our connections.
  struct Mesh {
    const Topology& topology;
    const std::map<PeerName, LinkId>& table;
    const Connector& connector;
    const AddressBook& book;
    const LinkPlan& plan;
  };

  explicit Discovery(Config config) : config_(config) {}

  // Call when a neighbour at this address was lost.
  void remember(TimePoint now, PeerName peer, Endpoint at, std::uint64_t conn_uid = 0);
  // The conn_uid of the last link that was lost there, or to the peer that is expected there. The
  // peer may still hold it. 0: none. `peer` may be unknown.
  std::uint64_t lost_link(Endpoint at, PeerName peer) const;
  void forget(PeerName peer);
  // Peers that are dialed like those in the address book, although it has dropped them.
  void expect(PeerAddresses peers);
  const PeerAddresses& expected() const { return expected_; }
  bool remembers(PeerName peer, Endpoint at) const;
  // Another address of the same peer may be worth a try.
  void on_dial_failed() { is_stale_ = true; }
  // LinkPlan has found lasting traffic to a peer.
  void on_busy_peer() { revision_ = 0; }
  // Addresses that are passed over from now on; null: none.
  using Avoided = std::function<bool(const IpAddr&)>;
  void avoid(Avoided avoided);
  void set_lan_addresses(LanNeighbors::Reported addresses);
  const LanNeighbors& lan() const { return lan_; }
  LanNeighbors& lan() { return lan_; }
  // Whether an address that the operator has not named may be dialed.
  bool may_dial(const IpAddr& address) const;
  // Brings found() up to date, if something has changed.
  void refresh(TimePoint now, const Mesh& mesh);
  // When refresh() is due although nothing has changed.
  std::optional<TimePoint> next_deadline() const { return wave_.until(); }

  const std::map<Endpoint, PeerName>& found() const { return found_; }
  // Whether only the address book leads to this address.
  bool is_from_book(Endpoint at) const { return from_book_.contains(at); }
  // There are too many hosts to connect to all, by the limit or by default.
  bool is_partial() const { return partial_; }
  // Whether LinkPlan selects the peer, or it replaces one that cannot be dialed.
  bool wants(PeerName peer) const { return wanted_.contains(peer); }
  // In a partial mesh: the peer that is reported at an address; unknown if there is none.
  PeerName peer_at(Endpoint at) const;
  // In a partial mesh: whether to dial a target of the operator although other hosts lead to it.
  bool needs_target(PeerName peer, std::size_t connections, bool refused_at_limit) const;
  std::size_t remembered_count() const { return lost_.size(); }

 private:
  struct Lost {
    PeerName peer;
    Endpoint at;
    TimePoint since;
    std::uint64_t conn_uid = 0;
  };

  using Votes = std::map<Endpoint, std::size_t>;
  // Whether an address of the peer is to be dialed, and whether an earlier dial to it has failed.
  enum class Outlook : std::uint8_t { no_address, untried, failed };

  void find_planned(TimePoint now, const Mesh& mesh, std::size_t hosts);
  void find_some(const Mesh& mesh);
  Outlook find(const Mesh& mesh, const PeerRecord& record);
  Votes reported_addresses(const Mesh& mesh, const PeerRecord& record, std::size_t reports) const;
  void index_addresses(TimePoint now, const Mesh& mesh);
  void find_lost(TimePoint now, const Mesh& mesh);
  void find_in_book(const Mesh& mesh);

  Config config_;
  Avoided avoided_;
  LanNeighbors lan_;
  PeerAddresses expected_;
  JoinWave wave_;
  std::map<Endpoint, PeerName> found_;
  std::uint64_t revision_ = 0;  // of the topology that found_ was made of
  std::uint64_t book_revision_ = 0;
  std::set<Endpoint> from_book_;
  bool partial_ = false;
  std::set<PeerName> wanted_;
  bool restricted_ = false;  // many of the peers that LinkPlan selects cannot be dialed
  std::map<Endpoint, PeerName> reported_;  // of a partial mesh
  std::size_t targets_ = 0;                // the operator's, at the last refresh
  std::uint64_t indexed_revision_ = 0;     // of the identities in `reported_`
  TimePoint indexed_until_{};
  std::size_t planned_hosts_ = 0;
  bool is_stale_ = false;
  std::optional<TimePoint> refreshed_at_;
  std::deque<Lost> lost_;  // oldest first
};

}  // namespace weft::gossip
