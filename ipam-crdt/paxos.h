// SPDX-License-Identifier: Apache-2.0
// Single-decree Paxos over gossip: peers without any state agree on the set of peers among which
// the ring is first divided. Every message is a set of claims, which the receiver merges.
#pragma once

#include <compare>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <vector>

#include "base/peer_name.h"

namespace weft::ipam {

// One run of a peer: after a restart without its promises it is another node.
struct NodeId {
  PeerName name;
  PeerUid uid;
  friend constexpr auto operator<=>(const NodeId&, const NodeId&) = default;
};

struct ProposalId {
  std::uint64_t round = 0;  // 0: none
  NodeId proposer;
  constexpr bool valid() const { return round != 0; }
  friend constexpr auto operator<=>(const ProposalId&, const ProposalId&) = default;
};

// The names proposed. Shared, since every node that accepts a proposal carries the same list.
using PeerList = std::shared_ptr<const std::vector<PeerName>>;

struct AcceptedValue {
  PeerList value;     // null: none
  ProposalId origin;  // the proposal that first had the value; later ones may adopt it
};

struct NodeClaims {
  ProposalId promise;
  ProposalId accepted;
  AcceptedValue accepted_value;

  // Compares values by the proposals they came from.
  bool same_as(const NodeClaims& o) const {
    return promise == o.promise && accepted == o.accepted &&
           accepted_value.origin == o.accepted_value.origin;
  }
};

using PaxosState = std::map<NodeId, NodeClaims>;

class Paxos {
 public:
  // Limits of rounds and nodes: a peer that sends more is broken.
  static constexpr std::uint64_t kRoundMax = std::uint64_t{1} << 40;
  static constexpr std::size_t kNodesMax = 4096;
  // Limit of names in all accepted lists together: those of 900 nodes that know one another.
  static constexpr std::size_t kNamesMax = 900'000;

  explicit Paxos(NodeId self) : self_(self) {}
  // Continues as the node with these claims, which must be all that it has ever made.
  Paxos(NodeId self, NodeClaims claims) : self_(self) { known_[self] = std::move(claims); }

  // The number of nodes that decide; set when it is first needed, and then not 0.
  void set_quorum(std::size_t quorum) { quorum_ = quorum; }
  std::size_t quorum() const { return quorum_; }

  // Starts a round of our own, above any known.
  void propose();
  // Takes newer claims of others. Returns whether there were any.
  bool update(const PaxosState& received);
  // Applies the rules to the known claims. Returns whether our own claims changed.
  bool think();
  // Returns the agreed list, once a quorum has accepted one.
  PeerList consensus() const;

  // Whether the highest known proposal is ours.
  bool leads() const { return highest_promise().proposer == self_ && highest_promise().valid(); }
  // The number of nodes known to have promised the highest proposal.
  std::size_t promises() const;
  // The known claims without most accepted values, each of which names all nodes. Of the claims
  // that have a value, it keeps our own, and those that the highest proposer has yet to receive.
  PaxosState needed_by_others() const;

  const PaxosState& state() const { return known_; }
  NodeId self() const { return self_; }
  NodeClaims own_claims() const {
    auto it = known_.find(self_);
    return it == known_.end() ? NodeClaims{} : it->second;
  }

 private:
  ProposalId highest_promise() const;
  void accept_own_proposal(NodeClaims& mine) const;
  bool has_room_for_another() const;
  bool has_room_for(const NodeClaims& now, const NodeClaims& next) const;

  NodeId self_;
  std::size_t quorum_ = 0;
  PaxosState known_;
};

}  // namespace weft::ipam
