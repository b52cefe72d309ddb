// SPDX-License-Identifier: Apache-2.0
#include "router/dataplane/forwarding/source_check.h"

#include <doctest/doctest.h>

#include "router/dataplane/forwarding/forwarding.h"
#include "tests/unit/router/dataplane/address_frames.h"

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
  CHECK(forwarding.on_captured({}, ip_frame("10.32.0.3", "10.32.0.9")).drop == Drop::no_route);
  CHECK(forwarding.on_captured({}, ip_frame("10.32.0.3", "10.32.7.7")).flood);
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

TEST_CASE("source check: multicast and path MTU discovery pass, and VLAN tags do not") {
  const SourceCheck check(checked_mesh());
  CHECK(check.admits(ip_frame("10.32.0.2", "224.0.0.251"), kGateway, false));
  CHECK(check.admits(ip_frame("10.32.0.2", "10.32.0.3", 1, 0x0304), kGateway, false));
  CHECK_FALSE(check.admits(ip_frame("10.32.0.2", "10.32.0.3", 1, 0x0800), kGateway, false));
  CHECK(check.admits(ip_frame("fd10::2", "fd10::3", 58, 0x0200), kGateway, false));
  Bytes frame = ip_frame("10.32.0.2", "10.32.0.3");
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

// Of ip_frame().
constexpr MacAddr kTargetMac{0x020000000001}, kSenderMac{0x020000000002};

IpAddr address(const char* text) {
  return IpAddr::parse(text).value_or(IpAddr());
}

struct Checked {
  explicit Checked(SourceCheck::Config config = checked_mesh()) {
    config.us = kHere;
    forwarding.check_sources(std::make_shared<const SourceCheck>(std::move(config)));
  }
  // The unknown peer: it is dropped.
  PeerName host_for(const Bytes& frame) {
    const Verdict verdict = forwarding.on_captured({}, frame);
    REQUIRE_FALSE(verdict.flood);
    return verdict.destination;
  }
  DropCounts dropped;
  Forwarding forwarding{{.us = kHere}, dropped};
};

TEST_CASE("source check: frames go to the owner or a gateway, whatever the MAC table says") {
  Checked here;
  here.forwarding.learn({}, kTargetMac, kOlder);
  CHECK(here.host_for(ip_frame("10.32.0.3", "10.32.0.2")) == kOwner);
  CHECK(here.host_for(ip_frame("fd10::3", "fd10::2")) == kOwner);
  CHECK(here.host_for(test::is_at(address("10.32.0.3"), kSenderMac, address("10.32.0.2"),
                                  kTargetMac)) == kOwner);
  CHECK(here.host_for(ip_frame("10.32.0.3", "10.32.7.7")) == kOlder);
  Bytes routed = ip_frame("10.32.0.3", "192.168.2.1");
  CHECK_FALSE(here.host_for(routed).known());
  packet::store_u48(routed, kGateway.value());
  here.forwarding.learn({}, MacAddr::of(kGateway), kOlder);
  CHECK(here.host_for(routed) == kGateway);
}

TEST_CASE("source check: the owner does not flood a frame for a MAC address that it has not seen") {
  SourceCheck::Config config = checked_mesh();
  config.owners.push_back({address("10.32.0.3"), kHere});
  Checked here(config);
  const Forwarding::Names names{kOwner, kOwner, kHere};
  CHECK_FALSE(here.forwarding.on_received({}, names, ip_frame("10.32.0.2", "10.32.0.3")).flood);
  CHECK(here.forwarding.on_received({}, names, ip_frame("10.32.0.2", "10.32.7.7")).flood);
}

TEST_CASE("source check: a local MAC address is refused from others, and wins if they were first") {
  SourceCheck::Config config = checked_mesh();
  config.stations = {{kSenderMac, kHere}};
  Checked here(config);
  CHECK_FALSE(here.forwarding.admits({kOwner, kOwner, kHere}, ip_frame("10.32.0.2", "10.32.0.3")));
  here.forwarding.learn({}, kSenderMac, kOlder);
  CHECK(here.host_for(ip_frame("10.32.0.3", "10.32.0.2")) == kOwner);
}

TEST_CASE("source check: only the owner's ARP and neighbor discovery pass") {
  SourceCheck::Config config = checked_mesh();
  config.owners[0].mac = config.owners[1].mac = kSenderMac;
  const SourceCheck check(config);
  for (const auto& [owned, other] : {std::pair(address("10.32.0.2"), address("10.32.7.7")),
                                     std::pair(address("fd10::2"), address("fd10::7"))}) {
    for (const MacAddr mac : {kSenderMac, MacAddr{0x020000000009}}) {
      for (const Bytes& frame :
           {test::who_has(other, owned, mac), test::is_at(owned, mac, other, kTargetMac)}) {
        CHECK(check.admits(frame, kOwner, true));
        CHECK(check.admits(frame, kOwner, false) == (mac == kSenderMac));
        CHECK_FALSE(check.admits(frame, kGateway, true));
      }
    }
    CHECK(check.admits(test::who_has(owned, other, kSenderMac), kGateway, false));
  }
}

TEST_CASE("source check: router advertisements and hidden neighbor discovery do not pass") {
  const SourceCheck check(checked_mesh());
  CHECK_FALSE(check.admits(ip_frame("fe80::1", "ff02::1", 58, 0x8600), kOwner, true));
  Bytes frame = ip_frame("fd10::2", "fd10::3", 0, 0x3a00);  // hop-by-hop options, then ICMPv6
  store_u16(ByteSpan(frame).subspan(18), 20);
  frame[62] = Byte{128};
  CHECK(check.admits(frame, kOwner, true));
  frame[62] = Byte{136};
  CHECK_FALSE(check.admits(frame, kOwner, true));
}

TEST_CASE("source check: a floating address moves only among its hosts") {
  SourceCheck::Config config = checked_mesh();
  config.floating[address("10.47.0.1")] = {kOwner, kGateway};
  const SourceCheck check(config);
  const Bytes to = ip_frame("10.32.0.3", "10.47.0.1"), from = ip_frame("10.47.0.1", "10.32.0.3");
  const Bytes arp = test::who_has(address("10.47.0.1"), address("10.47.0.1"), kSenderMac);
  for (const PeerName host : {kOwner, kGateway, kOlder}) {
    CHECK(check.admits(from, host, true) == (host != kOlder));
    CHECK_FALSE(check.admits(from, host, false));
    CHECK(check.admits(arp, host, false) == (host != kOlder));
    CHECK(check.host_for(to, host) == (host != kOlder ? host : PeerName()));
  }
  config.stations = {{kTargetMac, kOlder}, {kTargetMac, kGateway}};
  CHECK(SourceCheck(config).host_for(to, kOlder) == kGateway);
}

TEST_CASE("source check: no report diverts a packet that is routed to an exit host") {
  SourceCheck::Config config = checked_mesh();
  config.owners = {{address("172.20.0.9"), kGateway}, {address("10.32.0.7"), kGateway}};
  const SourceCheck check(config);
  const auto via_exit = [](const char* to) {
    Bytes frame = ip_frame("10.32.0.3", to);
    packet::store_u48(frame, kOwner.value());
    return frame;
  };
  CHECK(check.host_for(via_exit("172.20.0.9"), kGateway) == kOwner);
  // Nor does the exit host get what is for a container.
  CHECK(check.host_for(via_exit("10.32.0.7"), kOwner) == kGateway);
  CHECK(check.host_for(ip_frame("10.32.0.3", "172.20.0.9"), kOwner) == kGateway);
}

TEST_CASE("source check: strict: a host without a report passes no IP packet unless exempt") {
  for (const bool exempt : {false, true}) {
    SourceCheck::Config config = checked_mesh();
    config.strict = true;
    if (exempt) config.exempt = {kOlder};
    const SourceCheck check(config);
    for (const Bytes& frame :
         {ip_frame("10.32.7.7", "10.32.0.3"), ip_frame("fd10::7", "fd10::3"),
          ip_frame("10.32.7.7", "224.0.0.251"), ip_frame("10.32.7.7", "10.32.0.3", 1, 0x0304)})
      CHECK(check.admits(frame, kOlder, true) == exempt);
    CHECK(check.host_for(ip_frame("10.32.0.3", "10.32.7.7"), kOlder) ==
          (exempt ? kOlder : PeerName()));
  }
}

TEST_CASE("false claims: a proven one is named after a grace, until it ends or comes true") {
  Checked here;
  const TimePoint now{std::chrono::hours(1)};
  const Bytes arp = test::who_has(address("10.32.0.3"), address("10.32.0.2"), kSenderMac);
  const FalseClaim claim{kOlder, address("10.32.0.2")};
  CHECK_FALSE(here.forwarding.false_claim_in(now, {kGateway, kOlder, kHere}, arp));
  CHECK(here.forwarding.false_claim_in(now, {kOlder, kOlder, kHere}, arp) == claim);
  CHECK_FALSE(here.forwarding.false_claim_in(now, {kOlder, kOlder, kHere}, arp));
  FalseClaims claims;
  claims.on_claim(now, claim);
  claims.on_sources(here.forwarding.sources().get());
  CHECK(claims.lasting(now).empty());
  CHECK(claims.lasting(now + FalseClaims::kGrace) == std::vector{claim});
  CHECK(claims.lasting(now + FalseClaims::kKept).empty());
  const SourceCheck moved({.owners = {{claim.address, kOlder}}});
  claims.on_sources(&moved);
  CHECK(claims.lasting(now + FalseClaims::kGrace).empty());
  for (std::uint64_t i = 1; i <= 2 * FalseClaims::kHostsMax; ++i)
    claims.on_claim(now, {PeerName::from_u48(i), claim.address});
  CHECK(claims.lasting(now + FalseClaims::kGrace).size() == FalseClaims::kHostsMax);
}

}  // namespace
}  // namespace weft::overlay
