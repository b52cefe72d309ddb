// SPDX-License-Identifier: Apache-2.0
// A whole Weft peer without its sockets: mesh node and allocator joined, with everything that must
// be stored as effects. weaver and the simulator run this same class; drivers only move bytes.
//
// Every call appends to PeerEffects. The driver first makes `store` durable, then carries out
// `mesh` and answers `replies`, each in order. Nothing that was answered can be lost that way.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "gossip/node.h"
#include "ipam-crdt/allocator.h"
#include "router/peer/config_news.h"
#include "router/peer/effects.h"
#include "router/peer/lan_addresses.h"
#include "router/peer/leases.h"
#include "router/peer/name_news.h"
#include "router/peer/path_sync.h"
#include "router/peer/pod_news.h"
#include "router/peer/reconciler.h"

namespace weft::peer {

struct PeerConfig {
  gossip::NodeConfig node;
  // None: IPAM is off, and its channel is relayed like a stranger's.
  std::optional<ipam::AllocatorConfig> allocator;
  ipam::Nicknames nicknames = {};  // as StoreNicknames had them last
  // None: names are off, and their channel is relayed like a stranger's.
  struct Names {
    WallOffset wall;
    std::vector<StoreName> stored;  // by an earlier run
  };
  std::optional<Names> names{};
  gossip::PeerAddresses address_book{};      // as StoreAddressBook had it last
  gossip::OtherAddresses other_addresses{};  // likewise
  std::vector<StoreConfig> documents{};      // the last of each kind
  // False: names and signed configuration travel as in versions without `names1` and `config1`.
  bool reconciliation = true;
  Leases::Suspended suspended{};
  // Whether the admin key is used on this host. Empty: it is not.
  std::function<bool()> is_admin_host{};
};

// Whether two rings that had met (ipam::SeedConflictStatus) are apart by now, or of one seed: the
// peer that held the other one answers no more, or has another name since its `weave reset`. While
// it lives, it is refused again at each attempt.
bool is_settled(const ipam::SeedConflictStatus& conflict,
                const std::vector<gossip::LinkStatus>& links, TimePoint now);

// Node and allocator see one another only through the two read-only views; requests between them
// travel as effects through settle().
class Peer final : private gossip::ChannelStates, private ipam::MeshView {
 public:
  Peer(PeerConfig config, Rng& rng);

  void start(TimePoint now, const ipam::StoredAllocator& stored,
             const std::vector<std::string>& targets, PeerEffects& out);

  // An event of the mesh node, and whatever follows from it in the allocator:
  //     peer.on_mesh(now, out, &gossip::Node::on_bytes, link, bytes);
  // Returns what the node's function returns.
  template <class Event, class... Args>
  auto on_mesh(TimePoint now, PeerEffects& out, Event event, Args&&... args) {
    MeshTurn turn{*this, now, out};
    return std::invoke(event, node_, now, std::forward<Args>(args)..., turn.raised);
  }

  // A request to the allocator; not while IPAM is off. Its reply is among the effects of this call
  // or of a later one, unless it is cancelled.
  void on_request(TimePoint now, ipam::RequestId id, ipam::Request request, PeerEffects& out);
  void cancel(TimePoint now, ipam::RequestId id, PeerEffects& out);
  // See PeerEffects::departure, and ipam::Allocator::keep_space().
  void keep_space(TimePoint now, PeerEffects& out);

  // Tells the mesh whose the addresses are that a pod of this host has been given. Refused unless
  // our allocator gave them.
  Result<> announce_pod(TimePoint now, const AnnouncedPod& pod, PeerEffects& out);
  // What other hosts have announced since then; see PodNews.
  PodNews::News pod_news(TimePoint now, std::uint64_t since) const;
  bool is_pod_news_full() const { return pod_news_ && pod_news_->full(); }

  // Names of containers on this host; only while names are on. `name` is a domain name. Refused
  // beyond a limit.
  Result<> add_name(TimePoint now, const std::string& container, const IpAddr& address,
                    const std::string& name, PeerEffects& out);
  void remove_names(TimePoint now, const dns::Selection& which, PeerEffects& out);
  // Call it now and then: somebody may set the clock.
  void set_clock(TimePoint now, WallOffset wall, PeerEffects& out);

  // The channel "weft-config": see ConfigNews.
  Result<> offer_document(TimePoint now, const trust::ConfigDocument& document, PeerEffects& out);
  Result<> set_report_field(TimePoint now, std::uint8_t tag, std::optional<Bytes> value);
  const ConfigNews& config_news() const { return config_news_; }

  const Leases& leases() const { return leases_; }
  // Why this host may not hand out addresses now; empty: it may.
  std::string_view why_barred(TimePoint now) const;
  // Whether this ephemeral host has expired, and can return only under a new name and key.
  bool should_rejoin(TimePoint now) const;
  // Whether all its containers must be disconnected: it is ephemeral, and has ended. The password
  // may still keep it connected.
  bool is_fenced(TimePoint now) const {
    return leases_.has_lapsed(now) && (node_.revoked() || leases_.has_left());
  }
  // The addresses that must be kept off the overlay: see ipam::Allocator::denied().
  const std::set<Ipv4Addr>& denied() const { return denied_; }
  void adopt_machine() { node_.adopt_machine(); }
  void set_runtime_block(IpRange block) {
    if (allocator_) allocator_->set_runtime_block(block);
  }
  void on_host_left(PeerName host, PeerUid run) { leases_.on_left(host, run); }
  // Call it every few seconds, and when reports have changed.
  void find_lan_neighbors(TimePoint now, const LanSubnets& subnets, PeerEffects& out);
  // Call it every few seconds while a direct path works. If gossip has lost that peer, its names
  // and its report stay, and changes come over the path.
  void on_direct_path(TimePoint now, PeerName peer);
  void on_path_message(TimePoint now, PeerName from, ByteView message, PeerEffects& out);
  // Whether gossip has lost the peer, but its names and its report are up to date.
  bool is_synced_by_path(PeerName peer) const {
    return path_sync_.is_current(peer) && !node_.knows(peer);
  }

  // Whether a neighbor cannot fetch the channel's state, and so gets at most one message of it.
  bool has_older_neighbor(gossip::Channel channel) const;

  // Mutes IPAM while the state cannot be stored: other peers get neither messages about addresses
  // nor addresses from us, since after a crash we would know less than they. Their messages are
  // merged all the same. Requests that change who owns addresses are refused meanwhile.
  void mute_ipam(TimePoint now, bool muted, PeerEffects& out);

  // Call it after start(), and every few seconds. Operators can then name a host that is away for
  // good by its nickname, though all others have restarted. A host that has lost all its addresses
  // since the last call was removed or reset, and leaves the address book.
  void keep_nicknames(PeerEffects& out);

  // Call it every few seconds, so that operators are not told of what they have fixed.
  void forget_settled_conflicts(TimePoint now);

  void on_deadline(TimePoint now, PeerEffects& out);
  std::optional<TimePoint> next_deadline() const;

  const gossip::Node& node() const { return node_; }
  // Null: IPAM is off.
  const ipam::Allocator* allocator() const { return allocator_ ? &*allocator_ : nullptr; }
  // Null: names are off.
  const NameNews* names() const { return name_news_ ? &*name_news_ : nullptr; }

 private:
  // Settles the effects that the node has raised when it is destroyed.
  struct MeshTurn {
    Peer& peer;
    TimePoint now;
    PeerEffects& out;
    gossip::Effects raised{};
    ~MeshTurn() { peer.settle(now, raised, out); }
  };

  bool owns(gossip::Channel channel) const override {
    if (channel == gossip::Channel::config) return true;
    if (channel == gossip::Channel::pairs) return pairs_;
    if (channel == gossip::Channel::nameserver) return name_news_.has_value();
    const bool ours = channel == gossip::Channel::ipam || channel == gossip::Channel::pods;
    return ours && allocator_.has_value();
  }
  std::optional<Bytes> state(TimePoint now, gossip::Channel channel) const override;
  std::optional<std::uint64_t> hash(TimePoint now, gossip::Channel channel) const override;
  std::uint64_t ring_id() const override;
  bool finds_differences(gossip::Channel channel) const override;
  bool reconciles(gossip::Channel channel) const override;
  bool needs_state(gossip::Channel channel, PeerName neighbor) const override {
    return channel != gossip::Channel::config || config_news_.is_needed_by(neighbor);
  }
  std::optional<Bytes> last_change(gossip::Channel channel, PeerName origin) const override;

  bool known(PeerName peer) const override { return node_.knows(peer); }
  bool reachable(PeerName peer) const override { return node_.reachable(peer); }
  std::size_t active_target_count() const override { return node_.active_target_count(); }
  std::size_t peer_count() const override { return node_.topology().peers().size(); }

  bool is_barred(TimePoint now) const override { return !why_barred(now).empty(); }
  bool wants_share() const override;
  bool is_ephemeral(PeerName peer) const override {
    return node_.members().guests().is_ephemeral(peer);
  }

  // Passes effects between node and allocator until the rest concerns only the outside.
  void settle(TimePoint now, gossip::Effects& raised, PeerEffects& out);
  void settle(TimePoint now, ipam::Effects& asked, PeerEffects& out);
  void on_routes_change(TimePoint now, gossip::Effects& raised, PeerEffects& out);
  void store_address_book(PeerEffects& out);
  void deliver(TimePoint now, gossip::ChannelMessage& message, gossip::Effects& raised,
               PeerEffects& out);
  void hear_of_pods(TimePoint now, gossip::ChannelMessage& message, gossip::Effects& raised);
  void confirm_pods(TimePoint now, PeerEffects& out);
  // peer_names.cc
  void hear_of_names(TimePoint now, const gossip::ChannelMessage& message, gossip::Effects& raised,
                     PeerEffects& out);
  void take_names_page(TimePoint now, PeerName from, ByteView page, gossip::Effects& raised,
                       PeerEffects& out);
  void pass_on_names(TimePoint now, PeerName origin, NameNews::Heard heard, gossip::Effects& raised,
                     PeerEffects& out);
  void tell_own_names(TimePoint now, const NameNews::Entries& changed, gossip::Effects& raised,
                      PeerEffects& out);
  void on_names_deadline(TimePoint now, PeerEffects& out);
  // peer_reconcile.cc
  void reconcile(TimePoint now, const gossip::ChannelMessage& message, gossip::Effects& raised,
                 PeerEffects& out);
  void review_postponed(TimePoint now, gossip::Channel channel, gossip::Effects& raised);
  void stop_reconciling_with(TimePoint now, PeerName neighbor, gossip::Effects& raised);
  void on_reconcile_deadline(TimePoint now, PeerEffects& out);
  void compare_with_neighbors(TimePoint now, gossip::Channel channel, gossip::Effects& raised);
  void carry_reconciliation(TimePoint now, gossip::Channel channel, Reconciler::Effects& effects,
                            gossip::Effects& raised);
  // peer_neighbors.cc
  std::shared_ptr<const PathSync::Snapshot> own_snapshot(TimePoint now);
  bool take_snapshot(TimePoint now, PeerName from, const PathSync::Snapshot& snapshot,
                     PeerEffects& out);
  // peer_guests.cc
  void follow_guests(TimePoint now, gossip::Effects& raised, PeerEffects& out);
  void hear_of_lease(TimePoint now, const gossip::ChannelMessage& message, gossip::Effects& raised,
                     PeerEffects& out);
  void on_lease_deadline(TimePoint now, PeerEffects& out);
  void carry_leases(TimePoint now, const Leases::Effects& effects, gossip::Effects& raised);
  // peer_config.cc
  void hear_of_config(TimePoint now, const gossip::ChannelMessage& message, gossip::Effects& raised,
                      PeerEffects& out);
  void take_config_page(TimePoint now, ByteView page, gossip::Effects& raised, PeerEffects& out);
  // `met`: a host whose key or password this host has just noted.
  void review_config(TimePoint now, gossip::Effects& raised, PeerEffects& out,
                     std::optional<PeerName> met = std::nullopt);
  void on_config_deadline(TimePoint now, PeerEffects& out);
  void carry_config(TimePoint now, PeerName origin, ConfigNews::Effects news,
                    gossip::Effects& raised, PeerEffects& out);
  NameNews::Known known_peers() const {
    return [this](PeerName peer) {
      return node_.knows(peer);
    };
  }
  NameNews::Holder holder() const {
    return [this](Ipv4Addr address) {
      return allocator_ ? allocator_->holder(address) : std::string();
    };
  }
  PodNews::RangeOwner range_owner() const {
    return [this](Ipv4Addr address) {
      return allocator_->range_owner(address);
    };
  }
  void carry(TimePoint now, ipam::Effects& asked, gossip::Effects& raised, PeerEffects& out);

  bool pairs_;           // see gossip::NodeConfig
  bool reconciliation_;  // see PeerConfig
  bool invited_;         // it has joined by an invitation, and has no password file
  std::function<bool()> is_admin_host_;
  gossip::Node node_;
  ConfigNews config_news_;
  Leases leases_;
  crypto::Signature roster_signature_{};  // of the last one that the node was given
  std::uint64_t guests_revision_ = 0, lan_revision_ = 0;
  LanAddresses lan_addresses_;
  LanSubnets lan_subnets_;
  PathSync path_sync_;
  std::shared_ptr<const PathSync::Snapshot> snapshot_;
  std::pair<std::uint64_t, std::uint64_t> snapshot_hashes_;  // of its configuration and names
  std::uint64_t config_revision_ = 0;                        // of the topology that it has seen
  std::uint64_t config_identity_revision_ = 0;
  std::optional<ipam::Allocator> allocator_;
  std::set<Ipv4Addr> denied_;
  std::optional<PodNews> pod_news_;             // without a ring nobody could be believed
  ipam::Nicknames nicknames_;                   // as they are stored
  gossip::PeerAddresses address_book_;          // as it is stored
  gossip::OtherAddresses other_addresses_;      // likewise
  std::optional<std::uint64_t> book_revision_;  // of the last comparison; none before start()
  std::optional<NameNews> name_news_;
  std::optional<NameReplica> name_replica_;
  std::map<gossip::Channel, Reconciler> reconcilers_;
  std::vector<StoreName> stored_names_;  // until start()
  bool muted_ = false;                   // we say nothing of addresses
  // The allocator's state that was last hashed: the hash is needed far more often than it changes.
  mutable Bytes hashed_;
  mutable std::uint64_t hash_ = 0;
};

}  // namespace weft::peer
