// SPDX-License-Identifier: Apache-2.0
// The address allocator (IPAM): ring, local space, Paxos and pending requests as one deterministic
// state machine. It owns the gossip channel "IPallocation". State that must survive a crash comes
// out as Store effects, which the driver makes durable before it acts on anything else of the same
// call.
//
// Its functions are in allocator.cc (life cycle, ring and tick), allocator_election.cc (the first
// ring), allocator_requests.cc (clients' requests), allocator_donors.cc (requests for space),
// allocator_gossip.cc (peers' messages), allocator_differences.cc (those of neighbours that compare
// rings) and allocator_status.cc.
#pragma once

#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "base/bytes.h"
#include "base/ip.h"
#include "base/log.h"
#include "base/peer_name.h"
#include "base/rng.h"
#include "base/time_point.h"
#include "ipam-crdt/config.h"
#include "ipam-crdt/effects.h"
#include "ipam-crdt/gossip_state_wire.h"
#include "ipam-crdt/owned_table.h"
#include "ipam-crdt/paxos.h"
#include "ipam-crdt/request.h"
#include "ipam-crdt/ring.h"
#include "ipam-crdt/ring_message_wire.h"
#include "ipam-crdt/space.h"
#include "ipam-crdt/status.h"

namespace weft::ipam {

// The allocator's read-only view of the mesh node.
class MeshView {
 public:
  MeshView() = default;
  MeshView(const MeshView&) = delete;
  MeshView& operator=(const MeshView&) = delete;
  virtual ~MeshView() = default;
  virtual bool known(PeerName peer) const = 0;
  virtual bool reachable(PeerName peer) const = 0;
  virtual std::size_t active_target_count() const = 0;
  virtual std::size_t peer_count() const = 0;  // known peers, including this one
  // Such a peer donates nothing: the host that later reclaims its ranges might not have heard of
  // it.
  virtual bool is_ephemeral(PeerName /*peer*/) const { return false; }
  // Our addresses may be another host's by now, so requests that are pending must go on waiting.
  virtual bool is_barred(TimePoint /*now*/) const { return false; }
  // We are to own addresses before a client needs one, since all owners may be offline by then.
  virtual bool wants_share() const { return false; }
};

// Why a peer's message is refused, for people: it names peer, address and fix. Close the link with
// this as the reason.
using Refusal = std::optional<std::string>;

class Allocator {
 public:
  // `rng` and `mesh` outlive the allocator.
  Allocator(AllocatorConfig config, Rng& rng, const MeshView& mesh);
  Allocator(const Allocator&) = delete;
  Allocator& operator=(const Allocator&) = delete;

  // Call once, first: restores stored state or starts empty (a seed ring is created at once).
  void start(TimePoint now, const StoredAllocator& stored, Effects& out);

  void on_request(TimePoint now, RequestId id, Request request, Effects& out);
  void cancel(TimePoint now, RequestId id, Effects& out);  // the caller is gone; no reply
  // Takes back a GiveAllAway that could not be stored, so that no peer has heard of it.
  void keep_space(TimePoint now, Effects& out);
  // What the caller knows of peers that the mesh has forgotten.
  void update_nicknames(const Nicknames& theirs);

  [[nodiscard]] Refusal on_gossip(TimePoint now, ByteView payload, Effects& out);
  [[nodiscard]] Refusal on_broadcast(TimePoint now, PeerName origin, ByteView payload,
                                     Effects& out);
  [[nodiscard]] Refusal on_unicast(TimePoint now, PeerName source, ByteView payload, Effects& out);
  // For neighbours that know differences of rings: one has another state than we, and one says
  // something of its ring.
  void on_other_ring(TimePoint now, PeerName neighbour, Effects& out);
  [[nodiscard]] Refusal on_neighbour(TimePoint now, PeerName neighbour, ByteView payload,
                                     Effects& out);
  void on_peer_gone(TimePoint now, PeerName peer);
  // Sends the claims whose owner has become reachable.
  void on_routes_change(TimePoint now, Effects& out);
  void forget_seeds_of(PeerName holder) { seed_conflicts_.erase(holder); }

  void on_deadline(TimePoint now, Effects& out);
  std::optional<TimePoint> next_deadline() const;

  // Views.
  Bytes state(TimePoint now) const;  // gossipState, encoded
  // The part of it that peers have in common. Leaves out the holder and the time of the copy, and
  // the nicknames, which come along with changes of the ring.
  Bytes common_state() const;
  bool has_ring() const { return !ring_.empty(); }
  const std::vector<PeerName>& seeds() const { return ring_.seeds(); }
  // What a broadcast of `origin` says to them: the last change of the ring. Nothing if it must be
  // the whole state.
  std::optional<Bytes> last_change(PeerName origin) const;
  const RingData& ring_data() const { return ring_.data(); }
  const OwnedMap& owned() const { return owned_.all(); }
  // The peer to whose range the address belongs; nothing if it is outside, or there is no ring yet.
  std::optional<PeerName> range_owner(Ipv4Addr addr) const { return ring_.owner(addr); }
  // Whether we have given the address to somebody on this host.
  bool gave(Ipv4Addr addr) const { return space_.is_used(addr); }
  // Addresses that this host has allocated, and that their present owner refuses to hand over.
  // Those that are only reserved or found on an interface may float between hosts and are omitted.
  const std::set<Ipv4Addr>& denied() const { return denied_; }
  // Reserved addresses that a container runtime assigns, and that therefore count as allocated.
  void set_runtime_block(IpRange block) { runtime_block_ = block; }
  // Who on this host holds it, whoever owns its range; empty: nobody.
  std::string holder(Ipv4Addr addr) const {
    const std::string* holder = owned_.holder(addr);
    return holder == nullptr ? "" : *holder;
  }
  const AllocatorConfig& config() const { return config_; }
  AllocatorStatus status() const;
  AllocatorLoad load() const;

 private:
  enum class Progress { done, waiting };

  struct PendingAllocate {
    RequestId id;
    Allocate wanted;
    std::string waits_for;
  };
  struct PendingClaim {
    RequestId id;
    Claim wanted;
    bool answered = false;  // with success, in advance: further attempts change nothing for the
                            // client
    unsigned tries = 0;     // without the range's owner being reachable
    PeerName asked;
    IpRange asked_for{};
    std::optional<TimePoint> tried;
    std::string waits_for;
    bool sent = false;    // `asked` was reachable
    bool denied = false;  // by `asked`, and held here, so it is repeated until that has it free
  };
  struct PendingBlock {
    RequestId id;
    std::uint64_t size = 0;
    unsigned asks = 0;
    PeerName asked{};  // unknown: no request is in flight
    TimePoint asked_at{};
    std::set<PeerName> silent{};
  };
  // One space request in flight, for all requests that wait for an address in the same subnet.
  struct Ask {
    PeerName peer;  // unknown: none in flight
    TimePoint at;
    std::set<PeerName> denied;  // peers that reported no free addresses; forgotten at each tick
    std::map<PeerName, unsigned> unanswered;  // how often each was asked in vain
  };
  // One event from outside. At its end the state is brought up to date and the effects are handed
  // out, those that store first.
  class EventScope {
   public:
    EventScope(Allocator& allocator, TimePoint now, Effects& out)
        : allocator_(allocator), out_(out) {
      allocator_.now_ = now;
    }
    EventScope(const EventScope&) = delete;
    EventScope& operator=(const EventScope&) = delete;
    ~EventScope() { allocator_.settle(out_); }

   private:
    Allocator& allocator_;
    Effects& out_;
  };

  // Life cycle and ring (allocator.cc).
  void settle(Effects& out);
  void claim_back(const std::vector<IpRange>& ranges);
  void restore_ring(const Bytes& stored);
  bool restore_promise(const Bytes& stored);
  void restore_owned(const OwnedMap& stored);
  void store_promise(Effects& out);
  void create_ring(const std::vector<PeerName>& peers);
  void ring_changed();
  void ring_known();
  void follow_ring();
  void settle_free_counts();
  void settle_denied();
  void arm_tick();
  bool anything_pending() const;
  void log(LogLevel level, std::string text, PeerName peer = {});
  std::string display(PeerName peer) const;

  // The election (allocator_election.cc).
  bool elector() const { return paxos_ && !std::holds_alternative<InitObserver>(config_.init); }
  bool large_mesh() const;
  void establish();
  void set_quorum();
  Duration proposal_delay();
  void postpone_proposal();
  void propose();
  void on_election_deadline();
  void update_paxos(const PaxosState& theirs);
  bool awaits_more_promises() const;
  void vote();
  void send_vote();
  void create_ring_on_consensus();
  std::optional<PaxosState> votes(TimePoint now) const;

  // Requests (allocator_requests.cc).
  void serve(RequestId id, Allocate wanted);
  void serve(RequestId id, Claim wanted);
  void serve(RequestId id, const Release& wanted);
  void serve(RequestId id, const AwaitRing& wanted);
  void serve(RequestId id, const TakeOver& wanted);
  void serve(RequestId id, const GiveAllAway& wanted);
  void retry_pending();
  Progress try_allocate(PendingAllocate& request);
  bool awaits_newer_ring() const;
  bool awaits_gateway() const;
  IpRange choose(const std::string& owner, IpRange range);
  Progress try_claim(PendingClaim& request);
  std::optional<std::string> why_no_host(const Claim& wanted) const;
  Progress claim_outside(PendingClaim& request);
  Progress claim_ours(PendingClaim& request);
  Progress claim_from(PendingClaim& request, PeerName range_owner);
  IpRange range_to_claim(Ipv4Addr addr, PeerName range_owner) const;
  void succeed(PendingClaim& request);
  void refuse(PendingClaim& request, std::string reason);
  void reply(RequestId id, Outcome outcome);
  void record(std::string_view owner, Cidr address);
  void drop(std::string_view owner, Ipv4Addr addr);
  bool release_all(std::string_view owner);
  bool release_one(std::string_view owner, Ipv4Addr addr);
  void cancel_all();
  bool cancel_claims(const std::function<bool(const PendingClaim&)>& match);

  // Donors (allocator_donors.cc).
  struct Verdict {
    bool wait = false;
    std::string text;  // what it waits for, or why not
  };
  Verdict ask_for_space(Cidr subnet);
  std::map<PeerName, std::uint64_t> donors(IpRange range) const;
  bool lacks_share() const;
  void ask_for_share();
  void serve(RequestId id, const AwaitBlock& wanted);
  Progress try_block(PendingBlock& request);
  std::map<PeerName, std::uint64_t> block_donors(const PendingBlock& request) const;
  Verdict refusal(Cidr subnet, const std::map<PeerName, std::uint64_t>& free) const;
  void note_shortage(Cidr subnet);
  std::vector<ShortageStatus> shortages() const;
  PeerName choose_donor(const std::map<PeerName, std::uint64_t>& free, IpRange range) const;
  bool awaits_richer_donor(const std::map<PeerName, std::uint64_t>& free, IpRange range) const;
  std::uint64_t fair_share(IpRange range) const;
  std::uint64_t ephemeral_share(IpRange range) const;
  std::uint64_t grant_size_max(PeerName to, IpRange range) const;
  void drop_unused_asks();
  void donate(PeerName to, IpRange range);
  void on_denied(PeerName source, IpRange range);
  bool keep_as_stray(PendingClaim& claim);
  PeerName heir() const;
  std::vector<PeerName> find_peers(std::string_view peer) const;
  effect::Refused ask_which(std::string_view nickname, const std::vector<PeerName>& peers) const;

  // Gossip (allocator_gossip.cc).
  Refusal update(PeerName sender, const GossipState& state);
  Refusal update_ring(const RingData& theirs);
  void note_seeds(const RingData& theirs);
  void prune_nicknames();
  void send_state(PeerName to);
  void unicast(PeerName to, Bytes payload);
  void broadcast();

  // Differences (allocator_differences.cc).
  void ask_for_ring(PeerName neighbour, PeerName origin);
  void ask_again(PeerName neighbour, PeerName origin, unsigned bits);
  void answer(PeerName neighbour, PeerName origin, const RingQuestion& question);
  Refusal on_answer(PeerName neighbour, PeerName origin, const RingDifference& theirs);
  Refusal on_news(PeerName neighbour, PeerName origin, const RingDifference& theirs);
  RingDifference named(RingDifference difference) const;
  void tell(PeerName neighbour, const RingMessage& message);

  AllocatorConfig config_;
  Rng& rng_;
  const MeshView& mesh_;

  Ring ring_;
  Space space_;  // always covers exactly the ranges that the ring assigns to us
  std::vector<RingEntry> last_entries_;  // of the ring as it was stored last
  RingDifference last_change_;           // what that had changed
  TimePoint ring_awaited_until_{};       // a neighbour has been asked for all of its ring
  // Another program has given out addresses since we stored it, and we have heard no peer's yet.
  bool ring_outdated_ = false;
  OwnedTable owned_;
  struct Released {
    TimePoint at;
    Ipv4Addr addr;
    std::string owner;
  };
  std::deque<Released> resting_;  // within the time of rest, oldest first
  // Exists until there is a ring. An observer does not vote, but relays the votes it hears.
  std::optional<Paxos> paxos_;
  std::optional<TimePoint> votes_changed_at_;
  NodeClaims promise_stored_;
  std::optional<TimePoint> propose_at_;  // set while we need a ring and have none
  std::optional<TimePoint> accept_at_;   // set while our proposal waits for more promises
  TimePoint election_busy_until_{};
  std::optional<TimePoint> ring_known_at_;
  Nicknames nicknames_;
  bool shut_down_ = false;
  std::optional<Ring> before_departure_;  // as it was before we gave our space away
  struct OtherSeeds {
    std::vector<PeerName> seeds;
    TimePoint heard;
    Nicknames nicknames;  // of the holder and both seeds, as far as they were known
  };
  std::optional<RefusedRing> refused_ring_;
  std::map<PeerName, OtherSeeds> seed_conflicts_;  // by the peer that reported them

  std::vector<RequestId> primes_;
  std::vector<PendingBlock> blocks_;
  std::vector<PendingClaim> claims_;
  std::set<Ipv4Addr> denied_;
  IpRange runtime_block_;
  std::vector<PendingAllocate> allocates_;
  std::map<Cidr, Ask> asks_;
  std::map<Cidr, Verdict> verdicts_;  // of this round of retries, so that each ask is sent once
  struct Shortage {
    TimePoint refused;
    std::map<PeerName, std::uint64_t> others_free;  // by the ring at that time
  };
  std::map<Cidr, Shortage> shortages_;
  std::optional<TimePoint> next_tick_;

  // State of the event under way.
  TimePoint now_;
  bool ring_stored_ = true;                      // the ring is as it was stored last
  bool ranges_changed_ = false;                  // more than free counts
  std::vector<std::pair<Ipv4Addr, int>> freed_;  // +1: freed, -1: taken
  std::set<std::string> owned_changed_;
  bool broadcast_due_ = false;
  std::vector<Effect> queue_;
};

}  // namespace weft::ipam
