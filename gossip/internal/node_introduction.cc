// SPDX-License-Identifier: Apache-2.0
// What the node tells a new peer about itself, and what it tells the mesh and the data plane about
// that peer.
#include <algorithm>

#include "base/private_address.h"
#include "gossip/node.h"

namespace weft::gossip {
namespace {

// An extra port accepts only TCP, so UDP and other hosts must use the real one.
Endpoint with_real_port(const PeerLink& link) {
  return link.outbound ? link.remote.with_port(link.theirs->port.value_or(link.remote.port))
                       : link.remote;
}

bool is_unresolved(const PeerLink& link) {
  return !link.proxy_target.empty() && link.remote.ip.any();
}

}  // namespace

Introduction Node::introduction(const PeerLink& link) const {
  // Only then: behind port forwarding, the port that the peer dialed is the one to use.
  const bool at_extra_port =
      !link.outbound && config_.extra_port != 0 && link.local.port == config_.extra_port;
  return {.name = config_.name,
          .nickname = config_.nickname,
          .uid = config_.uid,
          .conn_id = link.conn_id,
          .short_id = topology_.self().short_id,
          .trusted = link.we_trust,
          .overlays = config_.overlays,
          .delta = config_.delta_gossip,
          .signatures = signing_.active(),
          .sums = signing_.active(),
          .rings = channels_.owns(Channel::ipam),
          .name_parts = channels_.reconciles(Channel::nameserver),
          .config_parts = channels_.reconciles(Channel::config),
          .udp6 = config_.families.ipv6,
          .ping = config_.answers_ping,
          .flood_marks = std::ranges::contains(config_.overlays, "swift"),
          .looks_up = config_.pairs,
          .watch = config_.delta_gossip,
          .renews_keys = signing_.active(),
          .follows_port = link.outbound,
          .port = at_extra_port ? std::optional(config_.port) : std::nullopt,
          .pods6 = config_.pods6,
          .ring_id = channels_.ring_id(),
          .replaces = config_.delta_gossip ? std::optional(link.replaces) : std::nullopt,
          .is_check = link.checks.known(),
          .moved = config_.machine != MachineState::unchanged,
          .options = !link.outbound && config_.host_key ? config_.options : MeshOptions(),
          .standing = trust_.standing()};
}

std::optional<Endpoint> Node::public_address(const PeerLink& link) const {
  if (!is_private_address(link.remote.ip)) return std::nullopt;
  const auto seen = discovery_.lan().public_address(link.theirs->name, link.theirs->uid);
  return seen ? seen : book_.public_address(link.theirs->name, link.remote.ip);
}

// Even a link that is closed as a duplicate tells the address, which matters after a restart.
void Node::note_public_address(const PeerLink& link) {
  const IpAddr& remote = link.remote.ip;
  if (is_private_address(remote) || !link.proxy_target.empty()) return;
  // More hosts can dial an IPv4 address, so the address checks look for one first.
  if (!remote.is_ipv4()) return discovery_.lan().note_met_publicly(link.theirs->name);
  on_seen_at(link, link.outbound ? with_real_port(link) : address_of(link));
}

RemoteAddress Node::reported_address(const PeerLink& link) const {
  // Hosts outside the LAN must still learn where to dial the peer.
  if (const auto outside = public_address(link)) return *outside;
  const Endpoint at = with_real_port(link);
  if (!is_unresolved(link)) return at;
  return link.proxy_target.substr(0, link.proxy_target.rfind(':') + 1) + std::to_string(at.port);
}

LinkReady Node::link_ready(const PeerLink& link) const {
  const Introduction& theirs = *link.theirs;
  const bool other_family =
      !link.proxy_target.empty() && link.local.ip.family() != link.remote.ip.family();
  LinkReady ready{
      .link = link.id,
      .peer = theirs.name,
      .nickname = theirs.nickname,
      .conn_uid = link.conn_uid,
      .outbound = link.outbound,
      .local = link.local,
      .remote = with_real_port(link),
      .overlays = theirs.overlays,
      .is_weave = !theirs.delta,
      .stream_encrypted = link.stream->encrypted(),
      .has_udp_address = !is_unresolved(link) && !other_family,
      .proxied = !link.proxy_target.empty(),
      .marks_floods = theirs.flood_marks,
      .looks_up = theirs.looks_up,
      .is_shortcut = public_address(link) && discovery_.lan().is_near(theirs.name, link.remote.ip)};
  // Overlay traffic goes in the clear only where both ends trust the network between them.
  if (!(link.we_trust && theirs.trusted)) ready.overlay_key = link.stream->key();
  if (theirs.renews_keys && link.stream->peer()) ready.key_renewal = config_.rekey_interval;
  return ready;
}

}  // namespace weft::gossip
