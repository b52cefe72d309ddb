// SPDX-License-Identifier: Apache-2.0
// The data plane's part in the kernel path: the tunnels of its links, and the frames that the
// kernel's programs leave to user space.
#include <algorithm>
#include <utility>

#include "router/dataplane/dataplane.h"
#include "router/dataplane/fastdp/core/relayed.h"
#include "router/dataplane/packet/headers.h"
#include "router/dataplane/pass_on.h"
#include "router/dataplane/swift/core/packets/sealed_frame.h"
#include "router/dataplane/swift/core/packets/segment.h"

namespace weft::dataplane {

void Dataplane::enable_kernel(TimePoint now, KernelConfig config, const fastdp::Kernel& kernel) {
  kernel_.emplace(now, config_.name, config_.port, std::move(config), kernel);
}

void Dataplane::start_kernel(TimePoint now, Link& link, const gossip::LinkReady& ready) {
  if (!kernel_) return;
  const auto index = link.overlays.find(fastdp::Tunnel::kName);
  const auto refused = fastdp::refusal(ready, config_.port);
  if (!index || refused) {
    // The kernel may have carried it until now.
    kernel_->release(link.peer);
    link.no_kernel = refused.value_or("the peer has no kernel path");
    return;
  }
  const bool is_weft = link.overlays.find(swift::Tunnel::kName).has_value();
  link.fastdp.emplace(kernel_->start(now, ready, is_weft));
  link.overlays.set(*index, link.fastdp->condition());
}

// Gives the peer up only with its last link, since others may go on.
void Dataplane::on_kernel_link_gone(TimePoint now, const Link& link) {
  if (!link.fastdp) return;
  const bool last = std::ranges::none_of(links_, [&](const auto& other) {
    return other.get() != &link && other->peer == link.peer && other->fastdp;
  });
  if (!last) return;
  kernel_->on_gone(now, link.peer, link.on_kernel());
}

void Dataplane::on_kernel_frame(TimePoint now, swift::VnetHeader header, ByteSpan room,
                                Output& out) {
  const auto ends = kernel_ ? kernel_->take_ends(room.subspan(swift::kPrefixMax)) : std::nullopt;
  if (!ends) {
    ++counters_.dropped[overlay::Drop::unknown_source];
    return;
  }
  // The header's offsets count from the start of the frame as received.
  const auto less_tags = [](std::uint16_t& at) {
    at = static_cast<std::uint16_t>(at - std::min<std::size_t>(at, fastdp::kNameTagsSize));
  };
  less_tags(header.checksum_start);
  less_tags(header.header_size);
  auto cutter = swift::SegmentCutter::make(header, room.subspan(fastdp::kNameTagsSize));
  if (!cutter) {
    ++counters_.dropped[overlay::Drop::malformed];
    return;
  }
  const ByteSpan frame = room.subspan(swift::kPrefixMax + fastdp::kNameTagsSize);
  if (ends->contest) return mac_contests_.note(now, packet::source_mac(frame), ends->source);
  if (ends->destination == config_.name && swift::has_sealed_type(frame)) {
    if (is_for_daemon(ends->source, frame)) return hand_over(now, ends->source, frame, out);
    std::ranges::copy(frame, add_injected(frame.size(), out).begin());
    return;
  }
  // Our own name as the destination means a flood: the bridge has its copy already, and our parent
  // brought it. For other frames that neighbor is unknown; we assume the next hop to the source.
  const bool flood = ends->destination == config_.name;
  const overlay::ForwardTable& routes = forwarding_.routes();
  const PeerName from = flood ? routes.flood_parent(ends->source)
                              : routes.next_hop(ends->source).value_or(PeerName{});
  const overlay::Passage passage{
      .source = ends->source, .destination = ends->destination, .flood = flood, .from = from};
  const bool off_tree = ends->destination == ends->source;  // see fastdp/core/relayed.h
  swift::Segment segment;
  while (cutter->next(segment)) {
    segment.complete_checksum(segment.frame());
    if (off_tree) {
      inject_off_tree(now, ends->source, segment.frame(), {}, out);
    } else if (ends->flood_copy) {
      const auto to_the_hop = [&](auto carry) {
        carry(ends->destination, ends->destination);
      };
      pass_on(now, {.source = ends->source, .flood = true}, segment.frame(), to_the_hop, out);
    } else {
      relay_from_kernel(now, passage, segment.frame(), out);
    }
  }
  return_answer(now, out);
}

void Dataplane::relay_from_kernel(TimePoint now, const overlay::Passage& passage, ByteView frame,
                                  Output& out) {
  // A worker may relay the same flood: while a link changes, its parent is not the kernel's.
  const auto flood =
      passage.flood ? overlay::FloodId::of(passage.source, frame) : overlay::FloodId();
  if (passage.flood && forwarding_.floods().on_parent(now, flood, {}) != overlay::Drop::none) {
    ++counters_.dropped[overlay::Drop::flood_duplicate];
    return;
  }
  const auto for_each_hop = [&](auto carry) {
    forwarding_.for_each_hop(passage, [&](PeerName hop, PeerName destination) {
      const bool has_it = passage.flood && kernel_->floods(passage.source, hop);
      if (!has_it) carry(hop, destination);
    });
  };
  const Departure departure{.source = passage.source,
                            .destination = passage.destination,
                            .flood = passage.flood,
                            .relayed = true};
  pass_on(now, departure, frame, for_each_hop, out);
}

// User space sees no frame of a container whose traffic the kernel carries, so it takes a frame for
// that container for a flood. An ICMP error in its name needs both addresses in the table.
bool Dataplane::learn_from_kernel(TimePoint now, PeerName source, ByteView frame) {
  const MacAddr mac = packet::destination_mac(frame);
  if (!kernel_ || mac.multicast() || !kernel_->is_local(mac)) return false;
  forwarding_.macs().add_forced(now, mac, config_.name);
  forwarding_.learn(now, packet::source_mac(frame), source);
  return true;
}

// The worker has flooded the frame, but not to neighbours to which the kernel floods. If the kernel
// knows the address, it did not flood this frame: it was too large for that link, say.
void Dataplane::send_unresolved(TimePoint now, const swift::FrameForControl& frame, Output& out) {
  const MacAddr mac = packet::destination_mac(frame.bytes);
  const auto peer = kernel_ ? kernel_->find(mac) : std::nullopt;
  if (!peer) return;
  forwarding_.macs().add_forced(now, mac, *peer);
  out.learnt.push_back({mac, *peer});
  const auto hop = forwarding_.routes().next_hop(*peer);
  if (!hop || !std::ranges::binary_search(kernel_->flooded(), *hop)) return;
  const auto to_the_hop = [&](auto carry) {
    carry(*hop, *peer);
  };
  pass_on(now, {.source = frame.source, .destination = *peer}, frame.bytes, to_the_hop, out);
}

}  // namespace weft::dataplane
