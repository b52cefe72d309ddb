// SPDX-License-Identifier: Apache-2.0
// What enters the node's address book, and what leaves it.
#include <utility>

#include "gossip/node.h"

namespace weft::gossip {

void Node::restore_addresses(TimePoint now, PeerAddresses stored, OtherAddresses other,
                             Effects& out) {
  const EventScope event(*this, now, out);
  target_peers_.restore(std::move(other.targets));
  if (!config_.discovery || stored.empty()) return;
  book_.restore(std::move(stored), std::move(other.outside));
  for (const auto& [peer, at] : book_.public_addresses())
    discovery_.lan().on_public_link(peer, PeerUid(), at);
  forget_revoked();
  run_connector_now();
}

OtherAddresses Node::other_addresses() const {
  return {.outside = book_.public_addresses(), .targets = target_peers_.entries()};
}

std::vector<Node::Neighbor> Node::neighbors() const {
  std::vector<Neighbor> out;
  for (const auto* link : links_.connections()) {
    out.push_back({.peer = link->theirs->name,
                   .address = link->remote.ip,
                   .local = link->local.with_port(config_.port)});
  }
  return out;
}

void Node::set_lan_addresses(TimePoint now, LanNeighbors::Reported addresses, Effects& out) {
  const EventScope event(*this, now, out);
  discovery_.set_lan_addresses(std::move(addresses));
  for (const PeerLink* link : links_.connections())
    keep_public_address(*link);
  run_connector_now();
}

void Node::expect_peers(TimePoint now, const std::map<PeerName, IpAddr>& peers, Effects& out) {
  PeerAddresses expected;
  for (const auto& [peer, address] : peers)
    expected[peer] = {address, config_.port};
  if (expected == discovery_.expected()) return;
  const EventScope event(*this, now, out);
  discovery_.expect(std::move(expected));
  run_connector_now();
}

void Node::avoid_addresses(TimePoint now, Discovery::Avoided avoided, Effects& out) {
  const EventScope event(*this, now, out);
  discovery_.avoid(std::move(avoided));
  run_connector_now();
}

// A peer that dialed us listens on the usual port.
Endpoint Node::address_of(const PeerLink& link) const {
  return link.outbound ? link.remote : link.remote.with_port(config_.port);
}

void Node::remember_address(const PeerLink& link) {
  const Endpoint at = address_of(link);
  // A link-local address means nothing without its interface, whose index a reboot may change.
  if (!config_.discovery || connector_.was_given_up(at) || !link.proxy_target.empty() ||
      (!at.ip.is_ipv4() && at.ip.link_local())) {
    return;
  }
  book_.on_established({.peer = link.theirs->name, .at = at, .dialed = link.outbound},
                       links_.table());
}

// Call it after the connector has given the targets up: only the connector knows a name's
// addresses. An address need not be a target.
void Node::forget_addresses(const std::vector<std::string>& targets) {
  for (const auto& [peer, at] : PeerAddresses(book_.entries())) {
    if (connector_.was_given_up(at)) book_.forget(peer);
  }
  for (const std::string& text : targets) {
    const auto target = Target::parse(text);
    if (!target || !target->address) continue;
    const Endpoint at{*target->address, target->port.value_or(config_.port)};
    book_.forget(at);
    if (const auto dialed = discovery_.found().find(at); dialed != discovery_.found().end())
      discovery_.forget(dialed->second);
  }
}

void Node::forget_address_of(PeerName peer) {
  book_.forget(peer);
  discovery_.forget(peer);
}

void Node::forget_revoked() {
  if (trust_.revoked()) return book_.clear();
  const trust::Knowledge known = members().knowledge();
  if (known.struck.empty()) return;
  for (const auto& [peer, met] : known.met) {
    if (known.struck.contains(met.key)) forget_address_of(peer);
  }
}

}  // namespace weft::gossip
