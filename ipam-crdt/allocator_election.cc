// SPDX-License-Identifier: Apache-2.0
// The election of the first ring: when this peer proposes, and where its votes go. A small mesh
// runs Paxos as Weave does, where every peer broadcasts every vote it knows. In a large mesh that
// would cost each peer N³ bytes, so few peers propose and votes go only to the proposer.
//
// The size of the mesh affects only delays and recipients. To Paxos these look like late and lost
// messages, so peers may disagree about the size. It must never affect the quorum.
#include <algorithm>
#include <bit>

#include "ipam-crdt/allocator.h"
#include "ipam-crdt/internal/limits.h"
#include "ipam-crdt/range_wire.h"

namespace weft::ipam {

bool Allocator::large_mesh() const {
  return mesh_.peer_count() > kSmallMeshMax;
}

// Called by every operation that needs a ring while there is none.
void Allocator::establish() {
  if (!ring_.empty() || propose_at_ || shut_down_) return;
  if (elector()) set_quorum();
  propose_at_ = now_;
  if (large_mesh()) propose_at_ = std::max(now_, election_busy_until_) + proposal_delay();
  if (*propose_at_ <= now_) propose();
}

// Set when it is first needed: without a configured count it is guessed from the targets at that
// time.
void Allocator::set_quorum() {
  std::size_t peers = 0;
  if (const auto* consensus = std::get_if<InitConsensus>(&config_.init)) {
    peers = consensus->peer_count;
  }
  if (peers == 0) peers = mesh_.active_target_count() + 1;
  paxos_->set_quorum(peers / 2 + 1);
}

// Feedback suppression as in multicast protocols: the number of peers whose delay has ended doubles
// with each step, so the first proposal reaches most peers before they make their own.
Duration Allocator::proposal_delay() {
  const std::uint64_t draw = rng_.below(mesh_.peer_count());
  const auto steps = static_cast<int>(std::bit_width(draw));
  const auto jitter = rng_.below(static_cast<std::uint64_t>(Duration(kProposalStep).count()));
  return steps * kProposalStep + Duration(static_cast<Duration::rep>(jitter));
}

// The election is making progress, which another proposal would undo. The current proposer has no
// priority afterward, because its quorum may be larger than the others' and out of reach.
void Allocator::postpone_proposal() {
  if (!large_mesh()) return;
  election_busy_until_ = now_ + kRetryInterval;
  if (propose_at_) propose_at_ = election_busy_until_ + proposal_delay();
}

// An observer's broadcast asks the electors to propose.
void Allocator::propose() {
  propose_at_ = now_ + kRetryInterval;
  postpone_proposal();
  accept_at_.reset();
  if (elector()) paxos_->propose();
  broadcast();
  create_ring_on_consensus();
}

void Allocator::on_election_deadline() {
  if (accept_at_ && now_ >= *accept_at_) {
    accept_at_.reset();
    vote();
  }
  if (propose_at_ && now_ >= *propose_at_) propose();
}

void Allocator::update_paxos(const PaxosState& theirs) {
  if (!paxos_) return;
  if (elector() && paxos_->quorum() == 0) set_quorum();
  if (!paxos_->update(theirs)) return;
  votes_changed_at_ = now_;
  if (!elector()) return;
  accept_at_.reset();
  if (paxos_->leads()) postpone_proposal();
  if (awaits_more_promises()) {
    accept_at_ = now_ + kPromiseWaitTime;
    return;
  }
  vote();
}

// The ring is divided among the peers that the proposer has heard from. If it stopped at a quorum,
// half of the mesh would have to ask for space at once. The wait also lets a higher proposal
// arrive, which matters if the quorum was guessed from a few targets and is no majority.
bool Allocator::awaits_more_promises() const {
  const NodeClaims own = paxos_->own_claims();
  return large_mesh() && paxos_->leads() && own.accepted != own.promise &&
         paxos_->promises() < mesh_.peer_count();
}

void Allocator::vote() {
  if (paxos_->think()) {
    postpone_proposal();
    send_vote();
  }
  create_ring_on_consensus();
}

void Allocator::send_vote() {
  const NodeClaims own = paxos_->own_claims();
  const PeerName proposer = own.promise.proposer.name;
  if (!large_mesh() || proposer == config_.name) return broadcast();
  const PaxosState vote{{paxos_->self(), own}};
  const Nicknames nickname{{config_.name, config_.nickname}};
  unicast(proposer,
          write_ring_update(write_state(
              {.now = config_.wall.unix_seconds(now_), .nicknames = nickname, .paxos = &vote})));
}

void Allocator::create_ring_on_consensus() {
  if (!elector()) return;
  const PeerList peers = paxos_->consensus();
  if (!peers) return;
  log(LogLevel::info, "consensus of " + std::to_string(paxos_->quorum()) + " among " +
                          std::to_string(paxos_->state().size()) + " peers");
  // With a small quorum, all peers see the consensus at the same time.
  const bool announces = !large_mesh() || paxos_->leads();
  create_ring(normalised(*peers));
  if (announces) broadcast();
}

// The votes to tell others. An observer may be the only connection between two groups of electors,
// so it relays them. When they no longer change the election is over, and it tells none. Electors
// see from that that it waits for a ring, and begin.
std::optional<PaxosState> Allocator::votes(TimePoint now) const {
  if (!ring_.empty() || !paxos_) return std::nullopt;
  const bool fresh = votes_changed_at_ && now < *votes_changed_at_ + kElectionPause;
  if (!elector() && !fresh) return std::nullopt;
  return large_mesh() ? paxos_->needed_by_others() : paxos_->state();
}

}  // namespace weft::ipam
