// SPDX-License-Identifier: Apache-2.0
// The frames that locate a MAC address: a loopback request and reply in the format of the Ethernet
// Configuration Testing Protocol, an ARP probe (RFC 5227), and a neighbor solicitation (RFC 4861).
// They carry nothing but the addresses of the frame that waits. See docs/wire/flooding.md.
#pragma once

#include <cstdint>

#include "base/bytes.h"
#include "router/dataplane/packet/icmp.h"

namespace weft::overlay {

enum class Loopback : std::uint8_t { none, request, reply };

// Containers' own loopback frames are `none`.
Loopback loopback_kind(ByteView frame);
// `request` is of the kind Loopback::request.
void write_loopback_reply(ByteView request, packet::IcmpFrame& out);

// These replace `out` by a question for the destination of `waiting`, which has an Ethernet header.
// `serial` keeps flood filters from taking it for a copy of an earlier one.
void write_loopback_request(ByteView waiting, std::uint16_t serial, Bytes& out);
// The container answers this one itself, whatever its host runs. False: `waiting` is no IP packet.
bool write_neighbor_probe(ByteView waiting, std::uint16_t serial, Bytes& out);

}  // namespace weft::overlay
