// SPDX-License-Identifier: Apache-2.0
// Builds and recognizes test packets. Each carries a random cookie where NAT does not change it: in
// a SYN's sequence number, an echo's payload or a DNS message's ID. ARP and neighbor discovery are
// recognized by the address that they ask for.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "base/bytes.h"
#include "base/endpoint.h"
#include "base/mac.h"

namespace weft::trace {

// The numbers are on the wire.
enum class ProbeKind : std::uint8_t { neighbor = 0, syn = 1, echo = 2, datagram = 3 };

struct Probe {
  ProbeKind kind = ProbeKind::echo;
  std::uint32_t cookie = 0;
  IpAddr target{};  // before any NAT
  friend bool operator==(const Probe&, const Probe&) = default;
};

// An echo's identifier counts as its client's port.
struct TestPacket {
  bool reply = false;
  bool refused = false;  // a TCP reset
  Endpoint source{}, destination{};
  std::uint16_t size = 0;  // from the network header on
  friend bool operator==(const TestPacket&, const TestPacket&) = default;
};

// One form of a probe's packets. nftables, the socket filter and the parser all match by it.
struct Pattern {
  struct Field {
    std::uint32_t offset = 0;  // from the network header
    std::uint32_t size = 0;    // 1, 2 or 4 bytes
    std::uint32_t value = 0;
  };
  std::vector<Field> fields;
  bool reply = false;
  bool refused = false;
};
std::vector<Pattern> patterns_of(const Probe& probe);

// The IP protocol number; that of ICMPv6 for a neighbor probe.
std::uint8_t protocol_of(const Probe& probe);

// `packet` starts at the network header, and may be cut 20 bytes into the transport header.
std::optional<TestPacket> read_test_packet(const Probe& probe, ByteView packet);

// For a reply that read_test_packet() accepts: the size of the largest IP packet that its option
// MSS allows, or 0 if it has none.
std::size_t largest_segment(const Probe& probe, ByteView reply);

struct RequestSpec {
  Endpoint source{};
  std::uint16_t port = 0;
  std::size_t size = 0;  // of the IP packet; 0 means the smallest possible
  MacAddr source_mac{};
  std::optional<MacAddr> destination_mac{};  // none: all that may have the target's address
};
Bytes write_request_frame(const Probe& probe, const RequestSpec& spec);
// Only the transport header and payload, for a raw IP socket. Not for ARP.
Bytes write_request_body(const Probe& probe, const RequestSpec& spec);
// The IP header for a body of this size.
Bytes write_ip_header(const IpAddr& source, const IpAddr& destination, std::uint8_t protocol,
                      std::size_t body_size);

}  // namespace weft::trace
