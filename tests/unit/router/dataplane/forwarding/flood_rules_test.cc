// SPDX-License-Identifier: Apache-2.0
// The reverse-path check, the flood marks and the flood limits, as one host applies them.
#include <doctest/doctest.h>

#include "router/dataplane/forwarding/forwarding.h"
#include "router/dataplane/forwarding/lookup_wire.h"
#include "tests/unit/router/dataplane/frames.h"

namespace weft::overlay {
namespace {

using namespace std::chrono_literals;

constexpr PeerName kSelf = PeerName::from_u48(1);
constexpr PeerName kParent = PeerName::from_u48(2);
constexpr PeerName kSibling = PeerName::from_u48(3);
constexpr PeerName kSource = PeerName::from_u48(4);  // behind kParent

// A host with two neighbors.
struct Receiver {
  Receiver() { assign_routes(); }
  // A packet worker of the same host.
  explicit Receiver(Forwarding& control)
      : forwarding({.us = kSelf, .hands_over_off_tree = true}, dropped) {
    forwarding.floods().share(control.floods().logs());
    assign_routes();
  }
  void assign_routes() {
    forwarding.routes().assign(
        {{kSelf, {}}, {kParent, kParent}, {kSibling, kSibling}, {kSource, kSibling}},
        {{kSelf, {kParent, kSibling}}}, {{kSource, kParent}});
  }
  Verdict receive(PeerName sender, const Bytes& frame, FloodMark mark = {},
                  PeerName source = kSource) {
    return forwarding.on_received(
        now, {.sender = sender, .source = source, .destination = kSelf, .mark = mark}, frame);
  }

  DropCounts dropped;
  Forwarding forwarding{{.us = kSelf}, dropped};
  TimePoint now{1h};
};

Bytes request(int number) {
  return test::opaque_frame(test::kBroadcast, test::mac(4), "who has " + std::to_string(number));
}

}  // namespace

TEST_CASE("flood: a frame for our bridge goes no further, even if the bridge has not spoken") {
  Receiver host;
  host.forwarding.keep_unicast_private(true);
  const Verdict verdict =
      host.receive(kParent, test::opaque_frame(MacAddr::of(kSelf), test::mac(4), "private"));
  CHECK(verdict.inject);
  CHECK_FALSE(verdict.goes_on());
}

TEST_CASE("flood: without marks, a host that looks up addresses floods only its questions") {
  Receiver host;
  host.forwarding.keep_unicast_private(true);
  host.forwarding.routes().assign({{kSelf, {}}, {kParent, kParent}, {kSource, kParent}}, {},
                                  {{kParent, kParent}, {kSource, kParent}});
  const auto goes_on = [&](PeerName source, bool looks_up, const Bytes& frame) {
    const Forwarding::Names names{
        .sender = kParent, .source = source, .destination = kSelf, .sender_looks_up = looks_up};
    return host.forwarding.on_received(host.now, names, frame).goes_on();
  };
  const Bytes packet = test::sized_ipv4_frame(test::mac(9), test::mac(2), 100);
  CHECK_FALSE(goes_on(kParent, true, packet));
  CHECK(goes_on(kParent, false, packet));
  CHECK(goes_on(kSource, true, packet));
  CHECK(goes_on(kParent, true, test::sized_ipv4_frame(test::kBroadcast, test::mac(2), 100)));
  Bytes question;
  write_loopback_request(packet, 1, question);
  CHECK(goes_on(kParent, true, question));
  for (const Bytes& waiting : {packet, test::ipv6_frame(test::mac(9), test::mac(2), 100)}) {
    REQUIRE(write_neighbor_probe(waiting, 1, question));
    CHECK(goes_on(kParent, true, question));
  }
}

TEST_CASE("flood: reverse path: a new parent's copy of a frame in flight is dropped, once") {
  Receiver host;
  const FloodMark mark = FloodMark::first_hop();
  CHECK(host.receive(kParent, request(1), mark).goes_on());
  host.forwarding.routes().assign(
      {{kSelf, {}}, {kParent, kParent}, {kSibling, kSibling}, {kSource, kSibling}}, {});
  const Verdict again = host.receive(kSibling, request(1), mark);
  CHECK_FALSE(again.inject);
  CHECK_FALSE(again.goes_on());
  const Verdict repeated = host.receive(kSibling, request(1), mark);
  CHECK((repeated.inject && repeated.goes_on()));
  CHECK(host.receive(kSibling, request(2), mark).goes_on());
}

TEST_CASE("flood: reverse path: the parent's copy goes on, and only the first copy is delivered") {
  Receiver host;
  const Verdict first = host.receive(kSibling, request(1));
  CHECK(first.inject);
  CHECK(first.off_tree);
  CHECK_FALSE(first.goes_on());
  CHECK_FALSE(host.receive(kSource, request(1)).inject);
  CHECK_FALSE(host.forwarding.admits_off_tree(host.now, kSource, request(1), {}));
  CHECK(host.dropped[Drop::flood_duplicate] == 2);
  const Verdict on_tree = host.receive(kParent, request(1), FloodMark::first_hop());
  CHECK_FALSE(on_tree.inject);
  CHECK_FALSE(on_tree.off_tree);
  CHECK(on_tree.goes_on());
  CHECK(host.receive(kSibling, request(2)).inject);
  host.now += 1s;  // ARP asks again
  CHECK(host.receive(kSibling, request(1)).inject);
}

TEST_CASE("flood: reverse path: copies that overloaded relays have delayed are dropped") {
  Receiver host;
  const FloodMark mark = FloodMark::first_hop();
  CHECK(host.receive(kParent, request(1), mark).inject);
  CHECK_FALSE(host.receive(kSibling, request(1), mark).inject);
  host.now += 2s;
  CHECK_FALSE(host.receive(kSource, request(1), mark).inject);
  host.now += 2s;
  host.forwarding.routes().assign({{kSelf, {}}, {kSibling, kSibling}, {kSource, kSibling}}, {});
  CHECK_FALSE(host.receive(kSibling, request(1), mark).inject);
  // The source sends it again.
  CHECK(host.receive(kSibling, request(1), mark).inject);
  CHECK_FALSE(host.receive(kSource, request(1), mark).inject);
}

// The kernel has delivered its own parent's copy, and passed up another. Meanwhile a stalled relay
// has become the parent, and its copy reaches a worker, with the checksum still partial.
TEST_CASE("flood: threads: a worker relays what the control thread has delivered, and no more") {
  Receiver control;
  Receiver worker(control.forwarding);
  const Bytes complete = test::sized_ipv4_frame(test::kBroadcast, test::mac(4), 100);
  Bytes partial = complete;
  partial[packet::parse_layers(partial)->transport_at + 6] ^= Byte{0xff};
  CHECK(control.forwarding.admits_off_tree(control.now, kSource, complete, {}));
  worker.now += 800ms;
  const Verdict late = worker.receive(kParent, partial, FloodMark::first_hop());
  CHECK_FALSE(late.inject);
  CHECK(late.goes_on());
  // The source sends it again.
  CHECK(worker.receive(kParent, partial, FloodMark::first_hop()).inject);
  control.now += 1s;
  CHECK_FALSE(control.forwarding.admits_off_tree(control.now, kSource, complete, {}));
}

TEST_CASE("flood: threads: a copy that was only handed over does not suppress the parent's") {
  Receiver control;
  Receiver worker(control.forwarding);
  CHECK(worker.receive(kSibling, request(1), FloodMark::first_hop()).off_tree);
  CHECK(worker.receive(kParent, request(1), FloodMark::first_hop()).inject);
  CHECK_FALSE(control.forwarding.admits_off_tree(control.now, kSource, request(1), kSibling));
}

TEST_CASE("flood: reverse path: of many neighbors' delayed copies, one is delivered") {
  Receiver host;
  for (int number = 0; number < 100; ++number) {
    int delivered = 0;
    for (std::uint64_t neighbor = 100; neighbor < 132; ++neighbor) {
      if (neighbor % 4 == 0) host.now += 600ms;
      const PeerName sender = PeerName::from_u48(neighbor);
      if (host.forwarding.admits_off_tree(host.now, kSource, request(number), sender)) ++delivered;
    }
    const Verdict by_sleeve = host.receive(kParent, request(number));
    REQUIRE((delivered == 1 && !by_sleeve.inject && by_sleeve.goes_on()));
  }
}

TEST_CASE("flood: reverse path: routed frames for an unknown address are all delivered") {
  Receiver host;
  const Bytes frame = test::opaque_frame(test::mac(9), test::mac(4), "for a silent container");
  for (int i = 0; i < 2000; ++i) {
    const Verdict verdict = host.receive(kSibling, frame);
    REQUIRE((verdict.inject && !verdict.off_tree && !verdict.goes_on()));
  }
  // The mark shows that these were flooded.
  CHECK(host.receive(kSibling, frame, FloodMark::first_hop()).off_tree);
  CHECK(host.receive(kSibling, frame, FloodMark::first_hop()).drop == Drop::flood_duplicate);
}

TEST_CASE("flood: hop count: a flood crosses 64 links and no more") {
  Receiver host;
  FloodMark mark = FloodMark::first_hop();
  int crossed = 0;
  for (; crossed < 200; ++crossed) {
    const Verdict verdict = host.receive(kParent, request(1), mark);
    if (!verdict.inject) break;
    mark = verdict.mark;
  }
  CHECK(crossed == 64);
  CHECK(host.dropped[Drop::looped] == 1);
}

TEST_CASE("flood: complete: it stops relays only if the source knows the same peers") {
  Receiver host;
  CHECK(host.forwarding.on_captured(host.now, request(0)).mark == FloodMark::first_hop());
  const auto mark_of_parent = [&](const std::vector<PeerName>& neighbors) {
    std::map<PeerName, PeerName> unicast{{kParent, {}}};
    for (const PeerName neighbor : neighbors)
      unicast[neighbor] = neighbor;
    Forwarding parent({.us = kParent}, host.dropped);
    parent.routes().assign(unicast, {{kParent, neighbors}});
    return parent.on_captured(host.now, request(1)).mark;
  };
  const FloodMark all = mark_of_parent({kSelf, kSibling, kSource});
  CHECK_FALSE(host.receive(kParent, request(1), all, kParent).goes_on());
  CHECK(host.receive(kParent, request(1), mark_of_parent({kSelf, kSibling}), kParent).goes_on());
  // Only the source itself can say so.
  CHECK(host.receive(kParent, request(1), all).goes_on());
}

TEST_CASE("flood: limit: a loop among older peers is cut when copies also come by other paths") {
  Receiver host;
  const Bytes datagram = test::sized_ipv4_frame(test::kBroadcast, test::mac(4), 300);
  int delivered = 0;
  for (int i = 0; i < 3000; ++i, host.now += 1ms)
    delivered += host.receive(i % 2 == 0 ? kSibling : kParent, datagram).inject ? 1 : 0;
  CHECK(delivered == 1);
}

TEST_CASE("flood: limit: repeats through an older parent are limited, and other requests pass") {
  Receiver host;
  int delivered = 0;
  for (int i = 0; i < 10000; ++i, host.now += 100us)
    delivered += host.receive(kParent, request(1)).inject ? 1 : 0;
  CHECK(delivered == 75);  // the first, a burst of 25, and 49 more within the second
  CHECK(host.dropped[Drop::flood_limit] == 10000 - 75);
  CHECK(host.receive(kParent, request(2)).inject);
}

TEST_CASE("flood: limit: off-tree frames are limited for each source apart") {
  Receiver host;
  int delivered = 0;
  for (int i = 0; i < 2000; ++i)
    delivered += host.receive(kSibling, request(i)).inject ? 1 : 0;
  CHECK(delivered == 500);
  CHECK(host.dropped[Drop::flood_limit] == 1500);
  CHECK(host.receive(kSibling, request(0), {}, kParent).inject);
  host.now += 1ms;
  CHECK(host.receive(kSibling, request(2000)).inject);
}

TEST_CASE("flood: limit: a stream along the tree is not throttled, even if all frames are equal") {
  const Bytes datagram = test::sized_ipv4_frame(MacAddr{0x01005e010203}, test::mac(4), 200);
  Receiver host;
  for (int i = 0; i < 20000; ++i, host.now += 1us) {
    host.receive(kParent, datagram);
    host.receive(kParent, request(i));
    host.receive(kParent, request(0), FloodMark::first_hop().next());
    host.receive(kParent, request(0), {}, kParent);
  }
  CHECK(host.dropped[Drop::flood_limit] + host.dropped[Drop::flood_duplicate] == 0);
}

}  // namespace weft::overlay
