// SPDX-License-Identifier: Apache-2.0
// Generic segmentation offload as a model: cuts a TCP or UDP super-frame and computes every
// checksum, one copy per segment. swift::SegmentCutter, which moves no payload, is held against it.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>

#include "base/bytes.h"
#include "base/ensure.h"
#include "router/dataplane/packet/checksum.h"
#include "router/dataplane/packet/headers.h"
#include "tests/unit/router/dataplane/packet/samples.h"

namespace weft::test {

// For captures that do not say: completes the TCP or UDP checksum of an IPv4 or IPv6 frame if its
// field holds exactly the pseudo-header's sum. True if it did. A whole checksum stays as it is.
inline bool complete_partial_checksum(ByteSpan frame) {
  const auto layers = packet::parse_layers(frame);
  if (!layers || layers->network == packet::Network::other || layers->fragment) return false;
  const bool tcp = layers->protocol == packet::ip_protocol::kTcp;
  if (!tcp && layers->protocol != packet::ip_protocol::kUdp) return false;
  const std::size_t field = layers->transport_at + (tcp ? 16 : 6);
  if (layers->end < field + 2) return false;
  if (load_u16(frame.subspan(field)) != slow_sum({}, pseudo_sum(frame, *layers))) return false;
  return packet::recompute_checksum(frame, *layers);
}

struct SegmentOptions {
  // Largest IP packet wanted. Used if `payload` is 0, for TCP only.
  std::size_t mtu = 1500;
  // Payload bytes per segment: virtio's gso_size. Required for UDP.
  std::size_t payload = 0;
};

// Lengths, IPv4 IDs, sequence numbers, flags (CWR in the first only; FIN and PSH in the last only)
// and all checksums are as a network card makes them. A frame that needs no cutting comes out as
// one, with its checksum computed.
class Segmenter {
 public:
  static constexpr std::size_t kPayloadMin = 8;

  // Error: not TCP or UDP, an IP fragment, damaged headers, or no room for kPayloadMin. `frame`
  // must outlive the segmenter.
  static Result<Segmenter> make(ByteView frame, SegmentOptions options) {
    const auto layers = packet::parse_layers(frame);
    const bool tcp = layers && layers->protocol == packet::ip_protocol::kTcp;
    const bool udp = layers && layers->protocol == packet::ip_protocol::kUdp;
    if (!layers || layers->network == packet::Network::other || (!tcp && !udp)) {
      return Error{Errc::unsupported, 0, "segmenter: neither TCP nor UDP"};
    }
    if (layers->fragment) return Error{Errc::unsupported, 0, "segmenter: an IP fragment"};
    std::size_t headers = layers->transport_at;
    if (tcp) {
      const auto size = packet::tcp_header_size(frame, *layers);
      if (!size) return Error{Errc::bad_value, 0, "segmenter: damaged TCP header"};
      headers += *size;
    } else {
      headers += packet::kUdpHeaderSize;
      if (headers > layers->end) {
        return Error{Errc::bad_value, 0, "segmenter: damaged UDP header"};
      }
      if (options.payload == 0) {
        return Error{Errc::bad_value, 0, "segmenter: UDP without segment size"};
      }
    }
    std::size_t payload = options.payload;
    if (payload == 0) {
      const std::size_t overhead = headers - layers->network_at;
      payload = options.mtu > overhead ? options.mtu - overhead : 0;
    }
    if (payload < kPayloadMin) return Error{Errc::bad_value, 0, "segmenter: segments too small"};
    return Segmenter(frame, *layers, headers, payload);
  }

  std::size_t count() const {
    const std::size_t total = layers_.end - headers_;
    return std::max<std::size_t>(1, (total + payload_ - 1) / payload_);
  }
  // Size of the next frame; 0 when all are written.
  std::size_t next_size() const {
    return done_ ? 0 : headers_ + std::min(payload_, layers_.end - at_);
  }
  // Writes next_size() bytes to the front of `out`.
  void write_next(ByteSpan out) {
    const std::size_t size = next_size();
    ensure(size > 0 && out.size() >= size, "segmenter: no segment left, or no room for it");
    ByteSpan segment = out.first(size);
    std::ranges::copy(frame_.first(headers_), segment.begin());
    std::ranges::copy(frame_.subspan(at_, size - headers_), segment.subspan(headers_).begin());
    const bool last = at_ + (size - headers_) == layers_.end;
    finish_network_header(segment);
    if (layers_.protocol == packet::ip_protocol::kTcp) {
      finish_tcp_header(segment, last);
    } else {
      store_u16(segment.subspan(layers_.transport_at + 4),
                static_cast<std::uint16_t>(size - layers_.transport_at));
    }
    packet::Layers own = layers_;
    own.end = size;
    packet::recompute_checksum(segment, own);
    at_ += size - headers_;
    ++index_;
    done_ = last;
  }

 private:
  Segmenter(ByteView frame, const packet::Layers& layers, std::size_t headers, std::size_t payload)
      : frame_(frame), layers_(layers), headers_(headers), payload_(payload), at_(headers) {}

  void finish_network_header(ByteSpan segment) const {
    const std::size_t at = layers_.network_at;
    if (layers_.network == packet::Network::ipv6) {
      store_u16(segment.subspan(at + 4),
                static_cast<std::uint16_t>(segment.size() - at - packet::kIpv6HeaderSize));
      return;
    }
    ByteSpan header = segment.subspan(at, layers_.transport_at - at);
    store_u16(header.subspan(2), static_cast<std::uint16_t>(segment.size() - at));
    store_u16(header.subspan(4), static_cast<std::uint16_t>(load_u16(header.subspan(4)) + index_));
    store_u16(header.subspan(10), 0);
    store_u16(header.subspan(10), packet::InternetChecksum().add(header).checksum());
  }

  void finish_tcp_header(ByteSpan segment, bool last) const {
    constexpr auto kFinAndPush = Byte{0x09};
    constexpr auto kCongestionWindowReduced = Byte{0x80};
    ByteSpan header = segment.subspan(layers_.transport_at);
    const auto done = static_cast<std::uint32_t>(at_ - headers_);
    store_u32(header.subspan(4), load_u32(header.subspan(4)) + done);
    if (!last) header[13] &= ~kFinAndPush;
    if (index_ > 0) header[13] &= ~kCongestionWindowReduced;
  }

  ByteView frame_;
  packet::Layers layers_;
  std::size_t headers_;  // Ethernet, IP and TCP or UDP header, copied to every segment
  std::size_t payload_;  // per segment
  std::size_t at_;       // of the next segment's payload in frame_
  std::size_t index_ = 0;
  bool done_ = false;
};

}  // namespace weft::test
