// SPDX-License-Identifier: Apache-2.0
#include "router/dataplane/forwarding/forwarding.h"

#include <algorithm>

#include "base/self_test_port.h"
#include "router/dataplane/forwarding/lookup_wire.h"
#include "router/dataplane/packet/headers.h"

namespace weft::overlay {
namespace {

// 01:80:c2:00:00:00, the bridge group address of IEEE 802.1D.
constexpr MacAddr kSpanningTree{0x0180c2000000U};

// VRRP's addresses for IPv4 and IPv6 (RFC 9568, 7.3). Whichever router sends from one is the active
// router now, and all routers have an interface with it.
bool is_virtual_router(MacAddr mac) {
  const std::uint64_t prefix = mac.value >> 8U;
  return prefix == 0x00005e0001U || prefix == 0x00005e0002U;
}

bool is_news(const MacTable::Learning& learning) {
  return learning.refreshed || learning.outcome == MacTable::Outcome::learnt ||
         learning.outcome == MacTable::Outcome::moved;
}

// A multicast source address is invalid; if we learnt it, we would get everybody's multicasts.
// Access rules exempt frames for the self-test's addresses, so no other host may send one.
bool is_forwardable(ByteView frame) {
  return frame.size() >= packet::kEthernetHeaderSize && !is_special(frame) &&
         !packet::source_mac(frame).multicast() && !is_test_mac(packet::destination_mac(frame));
}

bool may_be_flood(const Forwarding::Names& names, ByteView frame) {
  if (names.mark.present() || packet::destination_mac(frame).multicast()) return true;
  if (names.marks_floods) return false;
  if (!names.sender_looks_up || names.source != names.sender) return true;
  // Of its own unicast frames, such a host floods only those that carry nothing but addresses.
  return parse_address_claim(frame).kind == AddressClaim::Kind::plain ||
         loopback_kind(frame) != Loopback::none;
}

}  // namespace

bool is_special(ByteView frame) {
  return frame.size() >= packet::kEthernetHeaderSize && load_u64(frame) == 0 &&
         load_u32(frame.subspan(8)) == 0 && load_u16(frame.subspan(12)) == 0;
}

Verdict Forwarding::on_captured(TimePoint now, ByteView frame) {
  if (!is_forwardable(frame)) return drop({.drop = Drop::malformed});
  const MacAddr source = packet::source_mac(frame);
  const MacAddr destination = packet::destination_mac(frame);
  const auto learning = learn(now, source, config_.us);
  if (learning.outcome == MacTable::Outcome::conflict) {
    return drop({.drop = Drop::mac_conflict, .conflicting = learning.previous});
  }
  Verdict verdict{
      .conflicting = learning.previous, .learnt = is_news(learning), .source = config_.us};
  if (destination == kSpanningTree) {
    verdict.drop = Drop::spanning_tree;
    return drop(verdict);
  }
  auto peer = macs_.find(destination);
  if (sources_) peer = sources_->host_for(frame, peer);
  if (peer == config_.us || peer == PeerName()) {
    verdict.drop = peer == config_.us ? Drop::local : Drop::no_route;
    return drop(verdict);
  }
  if (const auto route = peer ? std::nullopt : requests_.route(now, frame, routes_)) {
    return direct_request(*route, verdict);
  }
  // ARP and neighbor discovery tell no more than the broadcasts that every host reads.
  if (!peer && private_unicast_ && !destination.multicast() &&
      parse_address_claim(frame).kind != AddressClaim::Kind::plain) {
    return resolve_unknown(now, frame, verdict);
  }
  verdict.flood = !peer;
  if (verdict.flood) verdict.mark = own_mark();
  verdict.relay = peer.has_value();
  verdict.destination = peer.value_or(PeerName{});
  return verdict;
}

Verdict Forwarding::on_received(TimePoint now, const Names& names, ByteView frame) {
  if (!is_forwardable(frame)) return drop({.drop = Drop::malformed});
  if (names.source == config_.us) return drop({.drop = Drop::looped});
  if (names.source != names.sender && !routes_.knows(names.source)) {
    return drop({.drop = Drop::unknown_source});
  }
  if (names.destination != config_.us) {
    return {.relay = true, .source = names.source, .destination = names.destination};
  }
  const auto learning = learn(now, packet::source_mac(frame), names.source);
  // A frame that was sent to us alone goes no further, whatever its address.
  const bool to_us_alone = names.end_to_end || (private_unicast_ && !may_be_flood(names, frame));
  Verdict verdict{.learnt = is_news(learning),
                  .inject = true,
                  .flood = !to_us_alone && !is_for_us(frame),
                  .report_reply = requests_.reports_reply(now, frame),
                  .source = names.source};
  verdict.misdirected = to_us_alone && names.sender_looks_up && !is_for_us(frame);
  if (verdict.flood || names.mark.present()) verdict = check_flood(now, names, frame, verdict);
  const bool is_loopback = verdict.drop == Drop::none && loopback_kind(frame) != Loopback::none;
  return is_loopback ? on_loopback(names, frame, verdict) : verdict;
}

Verdict Forwarding::resolve_unknown(TimePoint now, ByteView frame, Verdict verdict) {
  const MacAddr mac = packet::destination_mac(frame);
  // A bridge's MAC address is its host's name.
  PeerName host = PeerName::from_u48(mac.value);
  // The owner of an IP address need not have it, so that is only the last resort: a full table
  // could not keep the answer to a lookup.
  if (!routes_.next_hop(host) && macs_.entries().size() >= MacTable::kRemoteMacsMax) {
    host = requests_.destination_owner(frame);
  }
  if (routes_.next_hop(host)) {
    verdict.relay = true;
    verdict.destination = host;
    return verdict;
  }
  verdict.look_up = lookup_limits_[mac.value % kLookupGroups].take(now);
  if (verdict.look_up) return verdict;
  verdict.drop = Drop::no_route;
  return drop(verdict);
}

// Daemons exchange these on behalf of their containers, so no bridge gets them.
Verdict Forwarding::on_loopback(const Names& names, ByteView frame, Verdict verdict) {
  verdict.inject = false;
  verdict.off_tree = false;
  if (loopback_kind(frame) == Loopback::reply) {
    // The control thread waits for it, even if this thread knew the address.
    verdict.learnt = true;
  } else if (is_for_us(frame)) {
    write_loopback_reply(frame, answer_.frame);
    answer_.ready = true;
    answer_.source = config_.us;
    answer_.destination = names.source;
  }
  return verdict;
}

bool Forwarding::is_for_us(ByteView frame) const {
  const MacAddr mac = packet::destination_mac(frame);
  // Others send to our bridge without a lookup, so it may not have spoken yet.
  if (private_unicast_ && mac == MacAddr::of(config_.us)) return true;
  const auto peer = macs_.find(mac);
  return peer == config_.us || (sources_ && sources_->host_for(frame, peer) == config_.us);
}

MacTable::Learning Forwarding::learn(TimePoint now, MacAddr mac, PeerName peer) {
  if (peer != config_.us) return macs_.add_forced(now, mac, peer);
  const auto learning = macs_.add(now, mac, peer);
  if (learning.outcome != MacTable::Outcome::conflict) return learning;
  // Another host must not silence a container by using its MAC address before it starts.
  const bool is_ours = is_virtual_router(mac) || (sources_ && sources_->is_local(mac));
  return is_ours ? macs_.add_forced(now, mac, peer) : learning;
}

std::optional<FalseClaim> Forwarding::false_claim_in(TimePoint now, const Names& names,
                                                     ByteView frame) {
  constexpr std::chrono::milliseconds kReportEvery{100};
  // A relay could put the blame on any host.
  if (!sources_ || names.source != names.sender || now < next_false_claim_) return std::nullopt;
  const AddressClaim claim = parse_address_claim(frame);
  if (claim.kind != AddressClaim::Kind::plain ||
      !sources_->is_barred(names.source, claim.address)) {
    return std::nullopt;
  }
  next_false_claim_ = now + kReportEvery;
  return FalseClaim{.host = names.source, .address = claim.address};
}

Verdict Forwarding::direct_request(const RequestRouter::Route& route, Verdict verdict) {
  verdict.report_request = route.report;
  if (route.owner == config_.us) {
    verdict.drop = Drop::local;
    return drop(verdict);
  }
  verdict.relay = true;
  verdict.destination = route.owner;
  // Without the mark, a neighbor would relay the broadcast to its children in our tree.
  verdict.mark = FloodMark::complete(routes_.peer_digest(config_.us));
  return verdict;
}

FloodMark Forwarding::own_mark() const {
  const bool reaches_all = routes_.flood_hops(config_.us).size() == routes_.reachable_count();
  return reaches_all ? FloodMark::complete(routes_.peer_digest(config_.us))
                     : FloodMark::first_hop();
}

// Every host relays only what one neighbor sends, so however their views of the topology differ,
// the relays of a flood form a tree. Split horizon alone would stop only loops of two hosts.
Verdict Forwarding::check_flood(TimePoint now, const Names& names, ByteView frame,
                                Verdict verdict) {
  const bool from_source = names.sender == names.source;
  // An unmarked frame for a unicast address may have been routed here, from any direction.
  const bool is_flood = names.mark.present() || packet::destination_mac(frame).multicast();
  if (names.mark.hops() > FloodMark::kHopsMax) {
    verdict.drop = Drop::looped;
  } else if (names.sender != routes_.flood_parent(names.source)) {
    verdict.ends_here = true;
    verdict.off_tree = is_flood;
    if (is_flood)
      verdict.drop = check_off_tree(now, FloodId::of(names.source, frame), names.sender);
  } else {
    // If the digests differ, we may know a peer that the source has missed.
    verdict.ends_here =
        from_source && names.mark == FloodMark::complete(routes_.peer_digest(config_.us));
    verdict.mark = names.mark.next();
    const bool may_loop = !from_source && !names.mark.present();
    const FloodId flood = is_flood || may_loop ? FloodId::of(names.source, frame) : FloodId();
    if (is_flood) {
      verdict.drop = floods_.on_parent(now, flood, names.sender);
      verdict.inject = floods_.delivers(now, flood, names.sender);
    }
    if (verdict.drop == Drop::none && may_loop)
      verdict.drop = floods_.on_unmarked(now, flood, frame);
  }
  if (verdict.drop == Drop::none) return verdict;
  return drop({.drop = verdict.drop, .learnt = verdict.learnt, .source = verdict.source});
}

Drop Forwarding::check_off_tree(TimePoint now, FloodId flood, PeerName sender) {
  const Drop why = floods_.on_off_tree(now, flood, sender);
  // A worker notes no delivery. The control thread may yet drop this copy, and the parent's must
  // then be delivered.
  if (why != Drop::none || config_.hands_over_off_tree) return why;
  return floods_.delivers(now, flood, sender) ? Drop::none : Drop::flood_duplicate;
}

bool Forwarding::admits_off_tree(TimePoint now, PeerName source, ByteView frame, PeerName sender) {
  const Drop why = check_off_tree(now, FloodId::of(source, frame), sender);
  if (why != Drop::none) ++dropped_[why];
  return why == Drop::none;
}

bool Forwarding::answer_too_big(ByteView frame, std::size_t mtu, PeerName source,
                                PeerName destination) {
  // Our own pods are told no more than the bridge's MTU: it holds on every path.
  if (source == config_.us) mtu = std::min(mtu, config_.bridge_mtu);
  if (!packet::answer_too_big(frame, mtu, answer_.frame)) return false;
  answer_.ready = true;
  answer_.source = destination;
  answer_.destination = source;
  return true;
}

std::optional<Forwarding::Answer> Forwarding::take_answer(TimePoint now) {
  if (!answer_.ready) return std::nullopt;
  answer_.ready = false;
  const ByteView frame = answer_.frame.view();
  const Names names{
      .sender = answer_.source, .source = answer_.source, .destination = answer_.destination};
  return Answer{.frame = frame,
                .from = answer_.source,
                .verdict = answer_.source == config_.us ? on_captured(now, frame)
                                                        : on_received(now, names, frame)};
}

}  // namespace weft::overlay
