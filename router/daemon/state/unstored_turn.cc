// SPDX-License-Identifier: Apache-2.0
#include "router/daemon/state/unstored_turn.h"

#include <algorithm>
#include <variant>

#include "base/overloaded.h"
#include "ipam-crdt/gossip_state_wire.h"
#include "ipam-crdt/interval_set.h"
#include "ipam-crdt/ring_wire.h"

namespace weft::daemon {
namespace {

bool is_stored(const StoredState& stored, const std::string& holder, Ipv4Addr address) {
  const auto entry = stored.allocator.owned.find(holder);
  if (entry == stored.allocator.owned.end()) return false;
  const std::vector<Cidr>& held = entry->second;
  return std::any_of(held.begin(), held.end(), [&](Cidr c) { return c.addr() == address; });
}

ipam::IntervalSet space_of(const std::optional<Bytes>& ring, PeerName peer) {
  if (!ring) return {};
  const auto data = ipam::parse_ring(*ring);
  const bool usable = data && !data->entries.empty() && ipam::check_ring(*data);
  return usable ? ipam::IntervalSet(ipam::ranges_of(*data, peer)) : ipam::IntervalSet();
}

// True if this ring gives away space of ours, or holds our promise in the vote for a first ring.
bool binds_us(const Bytes& ring, const std::optional<StoredState>& stored, PeerName us) {
  if (!stored) return true;
  const auto vote = ipam::parse_state(ring);
  if (vote && vote->paxos && !vote->ring) return true;
  return !ipam::difference(space_of(stored->allocator.ring, us), space_of(ring, us)).empty();
}

std::vector<gossip::LinkId> take_out_messages(std::vector<gossip::Effect>& effects) {
  std::vector<gossip::LinkId> links;
  std::erase_if(effects, [&](const gossip::Effect& effect) {
    const auto* send = std::get_if<gossip::Send>(&effect);
    if (send == nullptr) return false;
    if (std::find(links.begin(), links.end(), send->link) == links.end()) {
      links.push_back(send->link);
    }
    return true;
  });
  return links;
}

}  // namespace

// Names every request, so that a new one does not compile before somebody has decided about it.
std::optional<AddressRequest> address_request(const ipam::Request& request) {
  using Asked = std::optional<AddressRequest>;
  return std::visit(Overloaded{[](const ipam::Allocate& wanted) -> Asked {
                                 return AddressRequest{.holder = wanted.owner, .address = {}};
                               },
                               // One that allows an unknown owner is for an address in use: its
                               // holder keeps it even if it cannot be stored.
                               [](const ipam::Claim& claim) -> Asked {
                                 if (claim.no_error_on_unknown) return std::nullopt;
                                 return AddressRequest{.holder = claim.owner,
                                                       .address = claim.address.addr()};
                               },
                               [](const ipam::Release&) { return Asked(); },
                               [](const ipam::AwaitRing&) { return Asked(); },
                               [](const ipam::AwaitBlock&) { return Asked(); },
                               [](const ipam::TakeOver&) { return Asked(); },
                               [](const ipam::GiveAllAway&) {
                                 return Asked();
                               }},
                    request);
}

Withheld withhold(const std::optional<StoredState>& stored, PeerName us,
                  const std::map<ipam::RequestId, AddressRequest>& requests, const std::string& why,
                  peer::PeerEffects& turn) {
  Withheld out;
  for (ipam::effect::Reply& reply : turn.replies) {
    if (reply.id == turn.departure && std::holds_alternative<ipam::effect::Done>(reply.outcome)) {
      out.departure = true;
      reply.outcome = peer::untold();
      continue;
    }
    const auto request = requests.find(reply.id);
    if (request == requests.end()) continue;
    std::optional<Ipv4Addr> address = request->second.address;
    if (const auto* given = std::get_if<ipam::effect::Allocated>(&reply.outcome)) {
      address = given->address.addr();
    } else if (!std::holds_alternative<ipam::effect::Done>(reply.outcome)) {
      continue;
    }
    const std::string& holder = request->second.holder;
    if (!address || (stored && is_stored(*stored, holder, *address))) continue;
    if (stored) out.taken_back.push_back({.holder = holder, .address = *address});
    reply.outcome = ipam::effect::Refused{why};
  }
  const bool binding =
      std::any_of(turn.store.begin(), turn.store.end(), [&](const peer::StoreOp& change) {
        const auto* ring = std::get_if<ipam::effect::StoreRing>(&change);
        return ring != nullptr && binds_us(ring->ring, stored, us);
      });
  if (binding) out.unsaid = take_out_messages(turn.mesh);
  return out;
}

}  // namespace weft::daemon
