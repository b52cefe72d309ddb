// SPDX-License-Identifier: Apache-2.0
// Forwarding of frames through the data plane, per packet: nothing here allocates or logs in the
// normal case.
#include <algorithm>

#include "router/dataplane/dataplane.h"
#include "router/dataplane/packet/headers.h"
#include "router/dataplane/pass_on.h"

namespace weft::dataplane {
namespace {

constexpr std::size_t kFrameMax = 65535;  // the limit of a frame's length field

}  // namespace

void Dataplane::on_captured(TimePoint now, ByteView frame, Output& out) {
  ++counters_.captured_frames;
  counters_.captured_bytes += frame.size();
  if (frame.size() > kFrameMax) {
    ++counters_.dropped[overlay::Drop::too_big];
    return;
  }
  const auto verdict = forwarding_.on_captured(now, frame);
  if (config_.traces) trace(overlay::describe(frame, config_.name, verdict), out);
  if (verdict.conflicting.known())
    mac_contests_.note(now, packet::source_mac(frame), verdict.conflicting);
  if (verdict.look_up) return look_up(now, frame, out);
  carry_out(now, verdict, frame, {}, out);
  return_answer(now, out);
}

void Dataplane::on_datagram(TimePoint now, Endpoint from, ByteSpan datagram, Output& out) {
  ++counters_.received_datagrams;
  const auto sender = sleeve::parse_sender(datagram);
  if (!sender) {
    ++counters_.dropped_malformed;
    return;
  }
  Link* link = find(*sender);
  if (link == nullptr || !link->sleeve_alive()) {
    ++counters_.dropped_unknown_sender;
    return;
  }
  ByteView plain;
  switch (link->sleeve->open(datagram, plain)) {
    case sleeve::Opened::ok:
      break;
    case sleeve::Opened::malformed:
      ++counters_.dropped_malformed;
      return;
    case sleeve::Opened::forged:
      ++counters_.dropped_forged;
      return;
    case sleeve::Opened::replayed:
      ++counters_.dropped_replayed;
      return;
  }
  sleeve::FrameReader frames(plain);
  while (const auto frame = frames.next()) {
    if (!overlay::is_special(frame->bytes)) {
      if (link->fastdp) link->fastdp->on_other_overlay();
      if (const auto whole = join_pieces(now, *link, *frame)) on_frame(now, *link, *whole, out);
      continue;
    }
    with_sleeve(*link, out, [&](auto& tunnel, auto& effects) {
      if (tunnel.on_special(now, from, *frame, effects)) {
        link->probed_at = now;
      } else {
        ++counters_.dropped_forged;
      }
    });
    reschedule(*link);
  }
  if (frames.malformed()) ++counters_.dropped_malformed;
}

std::optional<sleeve::Frame> Dataplane::join_pieces(TimePoint now, const Link& link,
                                                    const sleeve::Frame& frame) {
  const auto piece = sleeve::Piece::parse(frame.bytes);
  if (!piece) return frame;
  const auto whole = pieces_.add(now, {.tunnel = static_cast<std::uint32_t>(link.id.value),
                                       .first_counter = piece->serial,
                                       .index = piece->index,
                                       .count = piece->count,
                                       .source = frame.source,
                                       .destination = frame.destination,
                                       .bytes = piece->bytes});
  counters_.dropped[overlay::Drop::too_big] += pieces_.take_dropped();
  if (!whole) return std::nullopt;
  return sleeve::Frame{whole->source, whole->destination, whole->frame};
}

void Dataplane::on_frame(TimePoint now, Link& link, const sleeve::Frame& frame, Output& out) {
  if (frame.destination == config_.name && is_for_daemon(frame.source, frame.bytes)) {
    return hand_over(now, frame.source, frame.bytes, out);
  }
  const overlay::Forwarding::Names names{.sender = link.peer,
                                         .source = frame.source,
                                         .destination = frame.destination,
                                         .sender_looks_up = link.looks_up};
  if (!forwarding_.admits(names, frame.bytes)) {
    const auto claim = forwarding_.false_claim_in(now, names, frame.bytes);
    if (claim) on_false_claim(now, *claim);
    return;
  }
  if (!receive(now, names, frame.bytes, out).misdirected) return;
  // The address's host answers the sender, which corrects its stale entry.
  receive(now, names, mac_lookups_.question_for(frame.bytes), out);
}

overlay::Verdict Dataplane::receive(TimePoint now, const overlay::Forwarding::Names& names,
                                    ByteView frame, Output& out) {
  const auto verdict = forwarding_.on_received(now, names, frame);
  if (verdict.learnt && swift_) {
    const MacAddr source = packet::source_mac(frame);
    out.learnt.push_back({source, names.source});
    if (kernel_) kernel_->learn(source, names.source, out.stores);
  }
  if (config_.traces) trace(overlay::describe(frame, names.source, verdict), out);
  carry_out(now, verdict, frame, names.sender, out);
  return_answer(now, out);
  return verdict;
}

void Dataplane::trace(const overlay::Decision& decision, Output& out) {
  out.log.push_back({.level = LogLevel::info,
                     .component = "packet",
                     .peer = {},
                     .address = {},
                     .text = overlay::text(decision)});
}

void Dataplane::carry_out(TimePoint now, const overlay::Verdict& verdict, ByteView frame,
                          PeerName from, Output& out) {
  if (verdict.drop == overlay::Drop::mac_conflict) {
    log_conflict(now, packet::source_mac(frame), verdict.conflicting, out);
  }
  if (verdict.report_request) on_directed_request(now, frame);
  if (verdict.report_reply) request_fallback_.on_reply(now, *overlay::parse_address_reply(frame));
  if (verdict.drop != overlay::Drop::none) return;
  if (verdict.inject) inject(now, verdict, frame, out);
  if (!verdict.flood && from.known()) note_use(now, {.peer = from}, out);
  if (!verdict.goes_on()) return;
  if (!verdict.flood) note_use(now, {.peer = verdict.destination, .own = !from.known()}, out);
  const overlay::Passage passage{.source = verdict.source,
                                 .destination = verdict.destination,
                                 .flood = verdict.flood,
                                 .from = from};
  const auto for_each_hop = [&](auto carry) {
    forwarding_.for_each_hop(passage, carry);
  };
  const Departure departure{.source = verdict.source,
                            .destination = verdict.destination,
                            .flood = verdict.flood,
                            .relayed = from.known()};
  pass_on(now, departure, frame, for_each_hop, out);
}

void Dataplane::inject(TimePoint now, const overlay::Verdict& verdict, ByteView frame,
                       Output& out) {
  if (forwarding_.fits_bridge(frame)) {
    std::ranges::copy(frame, add_injected(frame.size(), out).begin());
    return;
  }
  const bool is_for_us = !verdict.flood || learn_from_kernel(now, verdict.source, frame);
  forwarding_.cut_for_bridge(frame, is_for_us ? verdict.source : PeerName{},
                             [&](packet::Ipv4Fragmenter& fragments, std::size_t size) {
                               fragments.write_next(add_injected(size, out));
                             });
}

void Dataplane::inject_off_tree(TimePoint now, PeerName source, ByteView frame, PeerName sender,
                                Output& out) {
  if (!forwarding_.admits_off_tree(now, source, frame, sender)) return;
  inject(now, {.inject = true, .flood = true, .source = source}, frame, out);
}

ByteSpan Dataplane::add_injected(std::size_t size, Output& out) {
  auto& arena = effects_for(out).arena;
  const std::size_t offset = arena.reserve(size);
  out.frames.push_back({.offset = offset, .size = size});
  ++counters_.injected_frames;
  counters_.injected_bytes += size;
  return arena.at(offset, size);
}

sleeve::Sent Dataplane::send(Link& link, const sleeve::Frame& frame, bool flood, Output& out) {
  if (link.on_swift()) {
    send_by_swift(link, frame, flood, out);
  } else if (!link.tcp_granted()) {
    return send_by_sleeve(link, frame, flood, out);
  } else if (frame.bytes.size() <= kFrameMax) {
    send_by_tcp(link, frame, out);
  } else {
    count(sleeve::Sent::too_big);
    return sleeve::Sent::too_big;
  }
  return sleeve::Sent::queued;
}

sleeve::Sent Dataplane::send_by_sleeve(Link& link, const sleeve::Frame& frame, bool flood,
                                       Output& out) {
  if (!link.sleeve_alive()) {
    count(sleeve::Sent::dead);
    return sleeve::Sent::dead;
  }
  const auto sent = link.sleeve->send(frame, {.flood = flood}, effects_for(out));
  // Only full datagrams have left already; the others wait for flush().
  if (!effects_.datagrams.empty()) take_datagrams(link, out);
  if (!link.queued && link.sleeve->pending()) {
    link.queued = true;
    open_.push_back(&link);
    open_in_ = &out;
    open_batch_ = out.batch;
  }
  count(sent);
  return sent;
}

void Dataplane::count(sleeve::Sent sent) {
  switch (sent) {
    case sleeve::Sent::queued:
      break;
    case sleeve::Sent::dead:
      ++counters_.dropped[overlay::Drop::no_route];
      break;
    case sleeve::Sent::no_address:
      ++counters_.dropped_no_address;
      break;
    case sleeve::Sent::too_big:
    case sleeve::Sent::must_not_split:
      ++counters_.dropped[overlay::Drop::too_big];
      break;
  }
}

void Dataplane::on_sent(TimePoint now, const Link& link, const sleeve::Frame& frame,
                        sleeve::Sent sent, Output& out) {
  if (sent == sleeve::Sent::must_not_split) {
    forwarding_.answer_too_big(frame.bytes, static_cast<std::size_t>(link.sleeve->mtu()),
                               frame.source, frame.destination);
  }
  if (sent != sleeve::Sent::too_big) return;
  const auto occasions = flood_log_.admit(now);
  if (!occasions) return;
  out.log.push_back({.level = LogLevel::warning,
                     .component = "overlay",
                     .peer = link.peer_text,
                     .text = "dropped a flooded frame of " + std::to_string(frame.bytes.size()) +
                             " bytes, too big for the path; " + std::to_string(*occasions) +
                             " since the last report"});
}

void Dataplane::flush(TimePoint now, Output& out) {
  release_located(now, out);
  if (pairs_) look_outside(now, out);
  if (links_changed_) {
    links_changed_ = false;
    now_ = now;
    review_tcp(out);
    choose_watched();
    reschedule_all();
  }
  forget_outlived(out);
  for (Link* link : open_) {
    link->queued = false;
    link->sleeve->flush(effects_for(out));
    take_datagrams(*link, out);
    if (link->sleeve->on_use(now)) reschedule(*link);
  }
  open_.clear();
  counters_.unlearnt_macs = forwarding_.macs().refused();
  counters_.requests = forwarding_.requests().counts();
  if (kernel_) spec_changed_ |= kernel_->settle(now, out.stores);
  publish_spec(out);
  if (pairs_) release_held(out);
}

// An answer is an ICMP error, which is never answered itself, so this ends.
void Dataplane::return_answer(TimePoint now, Output& out) {
  const auto answer = forwarding_.take_answer(now);
  if (!answer) return;
  if (config_.traces) trace(overlay::describe(answer->frame, answer->from, answer->verdict), out);
  carry_out(now, answer->verdict, answer->frame, {}, out);
}

void Dataplane::log_conflict(TimePoint now, MacAddr mac, PeerName owner, Output& out) {
  const auto occasions = conflict_log_.admit(now);
  if (!occasions) return;
  out.log.push_back({.level = LogLevel::error,
                     .component = "overlay",
                     .peer = owner.text(),
                     .address = {},
                     .text = "captured a frame from " + mac.text() +
                             ", which was last seen on this other host; dropped " +
                             std::to_string(*occasions) + " since the last report"});
}

}  // namespace weft::dataplane
