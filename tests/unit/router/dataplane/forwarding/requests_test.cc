// SPDX-License-Identifier: Apache-2.0
// Where one host sends ARP requests and neighbor solicitations, and when it floods them after all.
#include <doctest/doctest.h>

#include "router/dataplane/forwarding/forwarding.h"
#include "router/dataplane/forwarding/mac_lookups.h"
#include "router/dataplane/forwarding/request_fallback.h"
#include "tests/unit/router/dataplane/address_frames.h"

namespace weft::overlay {
namespace {

using namespace std::chrono_literals;
using test::ipv4_on;
using test::ipv6_on;
using test::who_has;

PeerName host(std::uint64_t number) {
  return test::owner_name(number);
}

// Host 1 of four. Host 3 is behind host 2, and host 4 is unreachable.
struct Requester {
  Requester() {
    forwarding.routes().assign({{host(1), {}}, {host(2), host(2)}, {host(3), host(2)}},
                               {{host(1), {host(2)}}});
    forwarding.requests().set_owners(std::make_shared<AddressOwners>(test::shares_of(4)));
  }
  Verdict ask(const IpAddr& target, const IpAddr& sender = ipv4_on(1)) {
    return forwarding.on_captured(now, who_has(target, sender, test::mac(1)));
  }

  DropCounts dropped;
  Forwarding forwarding{{.us = host(1)}, dropped};
  TimePoint now{1h};
};

struct Fallback {
  static AddressQuery query(std::uint32_t number) { return {test::mac(1), ipv4_on(2, number)}; }
  void ask(std::uint32_t number) {
    const Bytes frame = who_has(ipv4_on(2, number), ipv4_on(1), test::mac(1));
    fallback.on_request(now, *parse_address_request(frame), frame);
  }
  // Returns the queries that were flooded meanwhile.
  std::vector<AddressQuery> pass(Duration time, bool answered = false) {
    std::vector<AddressQuery> flooded;
    const TimePoint end = now + time;
    for (auto due = fallback.next_deadline(); due && *due <= end; due = fallback.next_deadline()) {
      now = std::max(now, *due);
      while (const auto request = fallback.take_due(now)) {
        flooded.push_back(parse_address_request(request->frame())->query);
        if (answered) fallback.on_reply(now, request->query);
      }
    }
    now = end;
    return flooded;
  }

  RequestFallback fallback;
  TimePoint now{1h};
};

TEST_CASE("MAC lookups: ARP is still flooded, and a stream for one address delays no other") {
  Requester here;
  here.forwarding.keep_unicast_private(true);
  const auto send_to = [&](std::uint64_t to) {
    return here.forwarding.on_captured(here.now, test::ipv6_frame(test::mac(to), test::mac(1), 99));
  };
  const Bytes reply = test::is_at(ipv4_on(1), test::mac(1), ipv4_on(3), test::mac(3));
  CHECK(here.forwarding.on_captured(here.now, reply).flood);
  for (int i = 0; i < 1000; ++i)
    REQUIRE_FALSE(send_to(3).goes_on());
  CHECK(send_to(3).drop == Drop::no_route);
  CHECK(send_to(4).look_up);
}

TEST_CASE("MAC lookups: with a full table, a packet goes to the owner of its address") {
  Requester here;
  here.forwarding.keep_unicast_private(true);
  for (std::uint64_t i = 0; i < MacTable::kRemoteMacsMax; ++i)
    here.forwarding.learn(here.now, test::mac(100 + i), host(2));
  Bytes frame = test::sized_ipv4_frame(test::mac(3), test::mac(1), 100);
  store_u32(ByteSpan(frame).subspan(30), ipv4_on(3).last_32_bits().value);
  CHECK(here.forwarding.on_captured(here.now, frame).destination == host(3));
}

TEST_CASE("MAC lookups: questions have no payload, slow down, and end") {
  DropCounts dropped;
  MacLookups lookups(dropped);
  lookups.hold(TimePoint{1h}, test::sized_ipv4_frame(test::mac(3), test::mac(1), 100));
  std::vector<Bytes> questions;
  while (const auto due = lookups.next_deadline()) {
    lookups.on_deadline(*due, [&](ByteView question, ByteView) {
      CHECK_FALSE(test::contains(question, "canary"));
      questions.push_back(to_bytes(question));
    });
  }
  REQUIRE(questions.size() == 10);
  Bytes body;
  Writer(body)
      .u32(0x0200)
      .u48(test::mac(1).value)
      .u32(0x01000001)
      .bytes(as_bytes("weft"))
      .zeros(28);
  CHECK(questions.front() == test::ethernet(test::mac(3), test::mac(1), 0x9000, body));
  CHECK(dropped[Drop::no_route] == 1);
}

TEST_CASE("MAC lookups: addresses and bytes are limited, and the excess is counted") {
  DropCounts dropped;
  MacLookups lookups(dropped);
  MacTable macs;
  for (std::uint64_t i = 0; i <= MacLookups::kLookupsMax; ++i) {
    const Bytes frame = test::ipv6_frame(test::mac(2 + i), test::mac(1), 60'000);
    lookups.hold({}, frame);
    lookups.hold({}, frame);
    macs.add_forced({}, test::mac(2 + i), host(2));
  }
  std::size_t sent = 0;
  lookups.release(macs, [&](ByteView) { ++sent; });
  CHECK(sent == MacLookups::kLookupsMax);
  CHECK(dropped[Drop::no_route] == MacLookups::kLookupsMax + 2);
  CHECK_FALSE(lookups.next_deadline());
}

}  // namespace

TEST_CASE("address requests: go to the owner of their target alone, in both families") {
  Requester r;
  for (const Verdict& verdict : {r.ask(ipv4_on(3)), r.ask(ipv6_on(3), ipv6_on(1))}) {
    CHECK(verdict.relay);
    CHECK_FALSE(verdict.flood);
    CHECK(verdict.destination == host(3));
    CHECK(verdict.report_request);
  }
  CHECK(r.ask(ipv4_on(2, 0)).destination == host(2));
  CHECK(r.ask(ipv4_on(2, 255)).destination == host(2));
  CHECK(r.ask(ipv6_on(2), link_local_of(test::mac(1))).destination == host(2));
  const Verdict local = r.ask(ipv4_on(1, 2));
  CHECK_FALSE(local.goes_on());
  CHECK(local.report_request);
  CHECK(r.forwarding.requests().counts().directed == 6);
  CHECK(r.forwarding.requests().counts().flooded == 0);
}

TEST_CASE("address requests: a repeat is flooded for as long as the container keeps asking") {
  Requester r;
  CHECK_FALSE(r.ask(ipv4_on(2)).flood);
  for (int i = 0; i < 5; ++i) {
    r.now += 1s;
    CHECK(r.ask(ipv4_on(2)).flood);
  }
  CHECK_FALSE(
      r.forwarding.on_captured(r.now, who_has(ipv4_on(2), ipv4_on(1, 2), test::mac(9))).flood);
  r.now += RequestRouter::kRepeatWindow;
  CHECK_FALSE(r.ask(ipv4_on(2)).flood);
  CHECK(r.forwarding.requests().counts().flooded == 5);
}

TEST_CASE("address requests: are flooded if they concern every host, or have no owner to go to") {
  Requester r;
  CHECK(r.ask(ipv4_on(1), ipv4_on(1)).flood);                         // gratuitous ARP
  CHECK(r.ask(ipv4_on(2), Ipv4Addr{0}).flood);                        // ARP probe
  CHECK(r.ask(ipv6_on(2), IpAddr::unspecified(Family::ipv6)).flood);  // duplicate address detection
  CHECK(r.ask(ipv4_on(2), ipv4_on(3)).flood);                         // the sender has moved here
  CHECK(r.ask(ipv4_on(4)).flood);                                     // unreachable
  CHECK(r.ask(ipv4_on(5)).flood);                                     // outside the ring
  CHECK(r.ask(ipv4_on(0)).flood);
  CHECK(r.ask(link_local_of(test::mac(2)), ipv6_on(1)).flood);
  r.forwarding.requests().set_owners(nullptr);
  CHECK(r.ask(ipv4_on(3)).flood);
}

TEST_CASE("address requests: a truncated or oversized frame is no request") {
  for (Bytes frame : {who_has(ipv4_on(2), ipv4_on(1), test::mac(1)),
                      who_has(ipv6_on(2), ipv6_on(1), test::mac(1))}) {
    const std::size_t shortest = std::min<std::size_t>(frame.size(), 78);
    for (std::size_t size = 0; size < shortest; ++size)
      CHECK_FALSE(parse_address_request(to_bytes(ByteView(frame).first(size))));
    frame.resize(AddressRequest::kSizeMax);
    CHECK(parse_address_request(frame));
    frame.push_back({});
    CHECK_FALSE(parse_address_request(frame));
  }
}

TEST_CASE("address requests: a burst is still directed, but only partly reported") {
  Requester r;
  std::uint32_t reported = 0;
  for (std::uint64_t i = 1; i <= 1000; ++i) {
    const Verdict verdict =
        r.forwarding.on_captured(r.now, who_has(ipv4_on(2), ipv4_on(1), test::mac(i)));
    CHECK(verdict.relay);
    if (verdict.report_request) ++reported;
  }
  CHECK(reported == RequestRouter::kReportBurst);
}

TEST_CASE("request fallback: floods after 100 ms, unless the reply has come, even early") {
  Fallback f;
  f.fallback.on_reply(f.now, Fallback::query(1));
  for (const std::uint32_t number : {1U, 2U, 3U})
    f.ask(number);
  f.fallback.on_reply(f.now, Fallback::query(2));
  f.fallback.on_reply(f.now, {test::mac(9), ipv4_on(2, 3)});
  CHECK(f.pass(99ms).empty());
  CHECK(f.pass(1ms) == std::vector{Fallback::query(3)});
  CHECK_FALSE(f.fallback.next_deadline());
}

TEST_CASE("request fallback: answered floods are not limited, and those of a scan are") {
  Fallback f;
  for (std::uint32_t number = 0; number < 100; ++number)
    f.ask(number);
  CHECK(f.pass(100ms, true).size() == 100);
  std::size_t floods = 0;
  for (std::uint32_t number = 0; number < 1000; ++number) {
    f.ask(number);
    floods += f.pass(10ms).size();
  }
  CHECK(floods == 20);
  f.pass(1s);
  CHECK_FALSE(f.fallback.next_deadline());
}

TEST_CASE("address requests: a large mesh rations floods, but floods the third request") {
  Fallback f;
  f.fallback.set_mesh_size(100);
  std::size_t floods = 0;
  for (std::uint32_t number = 0; number < 250; ++number) {
    f.ask(number);
    floods += f.pass(100ms, true).size();
  }
  CHECK(floods == 4 + 2);

  Requester r;
  std::map<PeerName, PeerName> routes;
  for (std::uint64_t number = 2; number <= 100; ++number)
    routes[host(number)] = host(2);
  r.forwarding.routes().assign(routes, {});
  for (const bool flooded : {false, false, true, true}) {
    CHECK(r.ask(ipv4_on(3)).flood == flooded);
    r.now += 1s;
  }
}

}  // namespace weft::overlay
