// SPDX-License-Identifier: Apache-2.0
// The parsed headers of a candidate for generic receive offload (GRO): the segment's flow, and
// whether its headers allow joining it with others of that flow.
#pragma once

#include <cstddef>
#include <cstdint>

#include "base/bytes.h"
#include "router/dataplane/swift/core/packets/internal/fields.h"
#include "router/dataplane/swift/core/packets/segment.h"

namespace weft::swift {

struct FlowHeaders {
  Byte* frame = nullptr;
  std::size_t size = 0;
  std::size_t network_at = 0;
  std::size_t transport_at = 0;
  std::size_t payload_at = 0;
  bool v4 = false;
  bool tcp = false;            // else UDP
  std::uint32_t sequence = 0;  // TCP
  std::uint16_t id = 0;        // IPv4
  std::uint8_t flags = 0;      // TCP

  std::size_t payload() const { return size - payload_at; }
};

// False: the segment is never joined. It must be TCP or UDP with a partial checksum, over IPv4
// without options or IPv6 without extension headers, no fragment, without trailing bytes.
bool parse_flow_headers(const Segment& segment, FlowHeaders& headers);

// Compares Ethernet header with tags, addresses, protocol and ports.
bool same_flow(const FlowHeaders& a, const FlowHeaders& b);

// Compares all fields that must be equal within a flow: everything but lengths, IPv4 ID and
// checksum, sequence number, FIN, PSH, CWR and the TCP or UDP checksum.
bool headers_match(const FlowHeaders& first, const FlowHeaders& next);

// Writes the lengths, the IPv4 checksum and the pseudo-header's sum for a frame of `size` bytes.
void write_lengths(const FlowHeaders& headers, std::size_t size);

}  // namespace weft::swift
