// SPDX-License-Identifier: Apache-2.0
#include "router/dataplane/forwarding/source_check.h"

#include <doctest/doctest.h>

#include "router/dataplane/forwarding/forwarding.h"

namespace weft::overlay {
namespace {

constexpr PeerName kOwner = PeerName::from_u48(2), kGateway = PeerName::from_u48(4),
                   kOlder = PeerName::from_u48(6), kHere = PeerName::from_u48(8);

Bytes ip_frame(const char* from, const char* to, std::uint8_t protocol = 6,
               std::uint16_t start = 0) {
  const IpAddr source = *IpAddr::parse(from);
  Bytes out;
  Writer writer(out);
  writer.u48(0x020000000001).u48(0x020000000002);
  if (source.is_ipv4()) {
    writer.u16(0x0800).u8(0x45).zeros(8).u8(protocol).zeros(2);
  } else {
    writer.u16(0x86dd).u8(0x60).zeros(5).u8(protocol).u8(255);
  }
  writer.bytes(source.wire()).bytes(IpAddr::parse(to)->wire()).u16(start).zeros(18);
  return out;
}

SourceCheck::Config checked_mesh() {
  return {.owners = {{*IpAddr::parse("10.32.0.2"), kOwner},
                     {*IpAddr::parse("fd10::2"), kOwner},
                     {*IpAddr::parse("10.32.0.9"), PeerName()}},
          .routes = {{*IpNet::parse("0.0.0.0/0"), {kOwner}},
                     {*IpNet::parse("192.168.2.0/24"), {kGateway}}},
          .range = {*IpNet::parse("10.32.0.0/12")},
          .reporting = {kGateway, kOwner}};
}

TEST_CASE("source check: a reported address passes only under its own host's keys") {
  const SourceCheck check(checked_mesh());
  for (const Bytes& frame : {ip_frame("10.32.0.2", "10.32.0.3"), ip_frame("fd10::2", "fd10::3")}) {
    CHECK(check.admits(frame, kOwner, true));
    CHECK_FALSE(check.admits(frame, kOwner, false));
    CHECK_FALSE(check.admits(frame, kGateway, true));
    CHECK_FALSE(check.admits(frame, kOlder, true));
    for (std::size_t size = 0; size < 34; ++size)
      CHECK_FALSE(check.admits(ByteView(frame).first(size), kOwner, true));
  }
  CHECK_FALSE(check.admits(ip_frame("10.32.0.9", "10.32.0.3"), kOlder, true));
}

TEST_CASE("source check: a frame for an unknown MAC address goes to its host, not to all") {
  DropCounts dropped;
  Forwarding forwarding({.us = kHere}, dropped);
  forwarding.check_sources(std::make_shared<const SourceCheck>(checked_mesh()));
  CHECK(forwarding.on_captured({}, ip_frame("10.32.0.3", "10.32.0.2")).destination == kOwner);
  CHECK(forwarding.on_captured({}, ip_frame("fd10::3", "fd10::2")).destination == kOwner);
  CHECK(forwarding.on_captured({}, ip_frame("10.32.0.3", "10.32.0.9")).flood);
  Bytes routed;
  Writer(routed).u48(kGateway.value());
  append(routed, ByteView(ip_frame("10.32.0.3", "192.168.2.1")).subspan(6));
  CHECK(forwarding.on_captured({}, routed).destination == kGateway);
}

TEST_CASE("source check: a gateway may pass on any router's error about its own prefix") {
  const SourceCheck check(checked_mesh());
  const auto icmp_about = [](const char* quoted, std::uint16_t type_and_code) {
    Bytes frame = ip_frame("172.16.0.1", "10.32.0.3", 1, type_and_code);
    Writer(frame).zeros(4).bytes(IpAddr::parse(quoted).value_or(IpAddr()).wire());
    return frame;
  };
  const Bytes error = icmp_about("192.168.2.50", 0x0b00);
  CHECK(check.admits(error, kGateway, true));
  CHECK_FALSE(check.admits(error, kGateway, false));
  CHECK_FALSE(check.admits(ByteView(error).first(error.size() - 1), kGateway, true));
  CHECK_FALSE(check.admits(icmp_about("192.168.2.50", 0x0800), kGateway, true));
  CHECK_FALSE(check.admits(icmp_about("10.32.0.2", 0x0301), kGateway, true));
}

TEST_CASE("source check: other addresses pass from their gateway, or a host without a report") {
  const SourceCheck check(checked_mesh());
  const Bytes lan = ip_frame("192.168.2.50", "10.32.0.3");
  CHECK(check.admits(lan, kGateway, true));
  CHECK_FALSE(check.admits(lan, kGateway, false));
  CHECK_FALSE(check.admits(lan, kOwner, true));
  CHECK_FALSE(check.admits(lan, kOlder, true));
  CHECK(check.admits(ip_frame("203.0.113.7", "10.32.0.3"), kOwner, true));
  CHECK_FALSE(check.admits(ip_frame("10.32.7.7", "10.32.0.3"), kOwner, true));
  CHECK(check.admits(ip_frame("10.32.7.7", "10.32.0.3"), kOlder, false));
}

TEST_CASE("source check: multicast, path MTU discovery and ARP pass, and VLAN tags do not") {
  const SourceCheck check(checked_mesh());
  CHECK(check.admits(ip_frame("10.32.0.2", "224.0.0.251"), kGateway, false));
  CHECK(check.admits(ip_frame("10.32.0.2", "10.32.0.3", 1, 0x0304), kGateway, false));
  CHECK_FALSE(check.admits(ip_frame("10.32.0.2", "10.32.0.3", 1, 0x0800), kGateway, false));
  CHECK(check.admits(ip_frame("fd10::2", "fd10::3", 58, 0x8800), kGateway, false));
  Bytes frame = ip_frame("10.32.0.2", "10.32.0.3");
  store_u16(ByteSpan(frame).subspan(12), 0x0806);
  CHECK(check.admits(frame, kGateway, false));
  store_u16(ByteSpan(frame).subspan(12), 0x8100);
  CHECK_FALSE(check.admits(frame, kOwner, true));
}

TEST_CASE("source check: a closed host accepts no IP packet, counts it, and still relays") {
  DropCounts dropped;
  Forwarding forwarding({.us = kHere}, dropped);
  const Bytes frame = ip_frame("10.32.0.2", "10.32.0.3");
  CHECK(forwarding.admits({kOwner, kOwner, kHere}, frame));
  SourceCheck::Config config = checked_mesh();
  config.closed = true;
  forwarding.check_sources(std::make_shared<const SourceCheck>(config));
  CHECK_FALSE(forwarding.admits({kOwner, kOwner, kHere}, frame));
  CHECK(forwarding.admits({kOwner, kOwner, kGateway}, frame));
  CHECK(dropped[Drop::source_check] == 1);
}

}  // namespace
}  // namespace weft::overlay
