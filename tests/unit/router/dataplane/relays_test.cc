// SPDX-License-Identifier: Apache-2.0
// Frames between hosts that are no neighbours: relays pass them on and cannot read, change or
// repeat them.
#include <doctest/doctest.h>

#include "router/dataplane/packet/headers.h"
#include "tests/unit/router/dataplane/swift_line.h"

using namespace weft;
using namespace weft::test;

namespace {

using Hosts = Line::Hosts;

// What the relays' data paths said of frames that were not flooded.
std::size_t readable_at(Line& line, const std::vector<std::size_t>& relays) {
  std::size_t readable = 0;
  for (const std::size_t i : relays) {
    for (const std::string& text : line.world.host(i).log) {
      const bool relayed = text.contains(": relay to");
      if (relayed && !text.contains("type 0x88b6")) ++readable;
    }
    line.world.host(i).log.clear();
  }
  return readable;
}

// Host 0 sends a frame of IPv4, IPv6 and another protocol. A host gets each once, or none.
Hosts readers_of(Line& line, MacAddr to) {
  const std::vector frames{sized_ipv4_frame(to, mac(1), 100), ipv6_frame(to, mac(1), 100),
                           ethernet(to, mac(1), 0x88b5, as_bytes("private"))};
  for (const Bytes& frame : frames)
    line.world.capture(0, frame);
  line.world.run_for(50ms);
  Hosts readers;
  for (std::size_t i = 0; i < line.world.size(); ++i) {
    auto got = std::exchange(line.world.host(i).injected, {});
    std::erase_if(got, [&](const Bytes& frame) { return std::ranges::count(frames, frame) == 0; });
    if (got.empty()) continue;
    CHECK(std::ranges::is_permutation(got, frames));
    readers.push_back(i);
  }
  return readers;
}

}  // namespace

TEST_CASE("pairs: relays pass on what they cannot read, over swift and sleeve") {
  for (const auto& overlays :
       {std::vector{true, true, true, true}, std::vector{true, true, false, true},
        std::vector{true, false, true, true, true}}) {
    Line line(overlays, true);
    const std::size_t last = overlays.size() - 1;
    line.world.introduce_all();
    line.greet();
    std::vector<std::size_t> relays;
    for (std::size_t i = 1; i < last; ++i)
      relays.push_back(i);
    readable_at(line, relays);
    for (const std::size_t size : {60U, 600U, 1300U}) {
      // By both workers, whose streams may end at others.
      for (int i = 0; i < 2; ++i) {
        CHECK(line.say(0, mac(last + 1), size) == Hosts{last});
        CHECK(line.say(last, mac(1), size) == Hosts{0});
      }
    }
    CHECK(readable_at(line, relays) == 0);
    CHECK(line.world.host(0).plane.relayed().back().epoch.has_value());
  }
}

TEST_CASE("pairs: a frame waits for keys, and is dropped rather than sent readable") {
  Line line({true, true, true}, true);
  line.greet();
  line.world.introduce_all();
  line.world.keep_pair_message = [](std::size_t) {
    return false;
  };
  readable_at(line, {1});
  for (int i = 0; i < 30; ++i) {
    CHECK(line.say(0, mac(3)).empty());
    line.world.run_for(100ms);
  }
  CHECK(readable_at(line, {1}) == 0);
  CHECK(line.world.host(0).plane.counters().dropped_no_pair >= 15);
  // Both ends say so, whichever has to offer.
  for (int i = 0; i < 100; ++i) {
    line.say(0, mac(3));
    line.say(2, mac(1));
    line.world.run_for(100ms);
  }
  CHECK_FALSE(line.world.host(0).plane.relayed().back().trouble.empty());
  CHECK_FALSE(line.world.host(2).plane.relayed().front().trouble.empty());
  line.world.keep_pair_message = [](std::size_t) {
    return true;
  };
  bool answered = false;
  for (int i = 0; i < 30 && !answered; ++i) {
    answered = line.say(0, mac(3)) == Hosts{2};
    line.world.run_for(100ms);
  }
  CHECK(answered);
  CHECK(readable_at(line, {1}) == 0);
}

TEST_CASE("pairs: only its own host gets a frame for a MAC address that is not in the table") {
  for (const bool relay_has_workers : {true, false}) {
    Line line({true, relay_has_workers, true, true});
    line.world.introduce_all();
    const auto readers = [&](MacAddr to) {
      auto& host = line.world.host(2);
      host.plane.claim(line.world.now, {mac(3)}, host.out);
      line.world.settle(2);
      return readers_of(line, to);
    };
    CHECK(readers(mac(3)) == Hosts{2});
    line.world.run_for(12min);
    line.say(0, kBroadcast);  // each worker removes old entries after a batch
    line.say(0, kBroadcast);
    CHECK(readers(mac(3)) == Hosts{2});
    CHECK(readers(MacAddr::of(peer_name(4))) == Hosts{3});
    CHECK(readers(mac(77)).empty());
  }
}

TEST_CASE("pairs: a neighbor does not flood on a frame for a container that it has forgotten") {
  Line line({true, true, true});
  for (const auto& worker : line.world.host(0).workers)
    worker->forwarder.learn(line.world.now, mac(2), peer_name(2));
  CHECK(readers_of(line, mac(2)) == Hosts{1});
}

TEST_CASE("pairs: what workers hand back unsealed is not sent readable either") {
  Line line({true, true, true}, true);
  line.world.introduce_all();
  line.greet();
  REQUIRE(line.say(0, mac(3)) == Hosts{2});
  readable_at(line, {1});
  auto& sender = line.world.host(0);
  line.world.host(2).injected.clear();
  const Bytes frame = sized_ipv4_frame(mac(3), mac(1), 100);
  const PeerName hop = peer_name(2);
  // As a worker does that goes by a Spec from before the far host could pair.
  sender.plane.on_frame_for_control(
      line.world.now,
      {.bytes = frame, .source = peer_name(1), .destination = peer_name(3), .hop_count = 1},
      std::span(&hop, 1), sender.out);
  line.world.settle(0);
  line.world.run_for(50ms);
  CHECK(line.world.host(2).injected == std::vector<Bytes>{frame});
  CHECK(readable_at(line, {1}) == 0);
}

TEST_CASE("pairs: a relay that repeats frames, or changes them, achieves nothing") {
  Line line({true, true, false, true}, false);
  line.world.introduce_all();
  line.greet();
  Bytes sealed;
  line.world.on_hand = [&](std::size_t i, const swift::FrameForControl& frame) {
    if (i == 1 && !frame.flood) sealed = to_bytes(frame.bytes);
  };
  REQUIRE(line.say(0, mac(4)) == Hosts{3});
  REQUIRE(swift::is_sealed_frame(sealed, peer_name(1), peer_name(4)));
  line.world.on_hand = [](std::size_t, const swift::FrameForControl&) {
  };
  const auto pass_on = [&](const Bytes& frame) {
    line.world.host(3).injected.clear();
    auto& relay = line.world.host(1);
    const PeerName hop = peer_name(3);
    relay.plane.on_frame_for_control(
        line.world.now,
        {.bytes = frame, .source = peer_name(1), .destination = peer_name(4), .hop_count = 1},
        std::span(&hop, 1), relay.out);
    line.world.settle(1);
    line.world.run_for(50ms);
    return line.world.host(3).injected.size();
  };
  CHECK(pass_on(sealed) == 0);
  for (const std::size_t at : {std::size_t{15}, std::size_t{20}, sealed.size() - 1}) {
    auto changed = sealed;
    changed[at] ^= Byte{4};
    CHECK(pass_on(changed) == 0);
  }
  swift::Counters counters;
  for (const auto& worker : line.world.host(3).workers) {
    counters.dropped_replayed += worker->forwarder.counters().dropped_replayed;
    counters.dropped_tampered += worker->forwarder.counters().dropped_tampered;
  }
  CHECK(counters.dropped_replayed >= 1);
  CHECK(counters.dropped_tampered >= 1);
  CHECK(line.say(0, mac(4)) == Hosts{3});
}

TEST_CASE("pairs: a packet that does not fit when sealed is answered with the size that does") {
  Line line({true, true, true});
  line.world.introduce_all();
  line.greet();
  REQUIRE(line.say(0, mac(3)) == Hosts{2});
  for (const std::size_t size : {1360U, 1361U}) {
    line.world.host(0).injected.clear();
    line.world.host(2).injected.clear();
    Bytes frame = sized_ipv4_frame(mac(3), mac(1), size + packet::kEthernetHeaderSize);
    line.world.capture(0, frame);
    line.world.run_for(20ms);
    const bool fits = size == 1360;
    CHECK(line.world.host(2).injected.size() == (fits ? 1 : 0));
    REQUIRE(line.world.host(0).injected.size() == (fits ? 0 : 1));
    if (fits) continue;
    // ICMP: the next hop's MTU.
    CHECK(load_u16(ByteView(line.world.host(0).injected[0]).subspan(14 + 20 + 6)) == 1360);
  }
}

TEST_CASE("pairs: keys are renewed while they are used, and forgotten when they are not") {
  Line line({true, true, true});
  line.world.introduce_all();
  line.greet();
  const auto epoch = [&] {
    const auto& pairs = line.world.host(0).spec->pairs;
    return pairs.empty() ? 0 : pairs.front().send_epoch.value_or(0);
  };
  std::size_t lost = 0;
  for (int i = 0; i < 400; ++i) {
    if (line.say(0, mac(3)) != Hosts{2}) ++lost;
    line.world.run_for(1s);
  }
  CHECK(lost == 0);
  CHECK(epoch() >= 4);
  line.world.run_for(7min);
  CHECK(line.world.host(0).plane.relayed().back().trouble.empty());
  line.world.run_for(8min);
  CHECK(line.world.host(0).spec->pairs.empty());
  CHECK(line.world.host(2).spec->pairs.empty());
  line.greet();
  CHECK(line.say(0, mac(3)) == Hosts{2});
}

TEST_CASE("pairs: a host that has lost its keys is met again, whichever end it is") {
  for (const std::size_t who : {std::size_t{0}, std::size_t{2}}) {
    Line line({true, true, true});
    line.world.introduce_all();
    line.greet();
    REQUIRE(line.say(0, mac(3)) == Hosts{2});
    // As after a restart, which takes a while: the others go on with what they had.
    line.world.run_for(6s);
    auto& host = line.world.host(who);
    host.plane.on_pairing_hosts({});
    line.world.settle(who);
    line.world.introduce_all();
    const std::size_t other = 2 - who;
    line.say(other, mac(who + 1));
    line.world.run_for(50ms);
    CHECK(line.say(other, mac(who + 1)) == Hosts{who});
    CHECK(line.say(who, mac(other + 1)) == Hosts{other});
  }
}
