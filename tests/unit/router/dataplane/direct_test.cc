// SPDX-License-Identifier: Apache-2.0
// Direct paths between hosts behind routers, beside the relay between them.
#include <doctest/doctest.h>

#include "tests/unit/router/dataplane/swift_line.h"

using namespace weft;
using namespace weft::test;

namespace {

using Hosts = Line::Hosts;
using Router = std::optional<Nat::Kind>;

constexpr Router kOpen;
constexpr Router kDrops = Nat::Kind::drops;
constexpr Router kAnswers = Nat::Kind::answers;
constexpr Router kRandom = Nat::Kind::random;

const dataplane::RelayedPeer& far(Line& line, std::size_t from) {
  static dataplane::RelayedPeer found;
  const auto all = line.world.host(from).plane.relayed();
  found = from == 0 ? all.back() : all.front();
  return found;
}

// The relay between both stays.
std::size_t relayed_frames(Line& line) {
  std::size_t frames = 0;
  for (const auto& worker : line.world.host(1).workers)
    frames += worker->forwarder.counters().relayed_frames;
  return frames;
}

}  // namespace

TEST_CASE("direct paths: routers: those of port-keeping NATs open, whoever asks") {
  struct Case {
    Router a, b;
    bool direct = false;
  };
  for (const Case& routers :
       {Case{kOpen, kOpen, true}, Case{kOpen, kDrops, true}, Case{kDrops, kOpen, true},
        Case{kDrops, kDrops, true}, Case{kAnswers, kAnswers, true}, Case{kDrops, kAnswers, true},
        Case{kAnswers, kDrops, true}, Case{kRandom, kOpen, true}, Case{kOpen, kRandom, true},
        Case{kRandom, kDrops, false}, Case{kDrops, kRandom, false},
        Case{kRandom, kRandom, false}}) {
    CAPTURE(routers.a.has_value());
    CAPTURE(routers.b.has_value());
    const bool direct = routers.direct;
    Line line({routers.a, kOpen, routers.b});
    line.greet();
    for (int i = 0; i < 100; ++i) {
      CHECK(line.say(0, mac(3)) == Hosts{2});
      CHECK(line.say(2, mac(1)) == Hosts{0});
    }
    CHECK(far(line, 0).direct.has_value() == direct);
    CHECK(far(line, 2).direct.has_value() == direct);
    const std::size_t before = relayed_frames(line);
    line.say(0, mac(3));
    line.say(2, mac(1));
    CHECK((relayed_frames(line) == before) == direct);
    if (!direct) CHECK(far(line, 0).why_relayed.find("another port") != std::string::npos);
  }
}

TEST_CASE("direct paths: a path that dies: relays go on within two seconds") {
  Line line({kDrops, kOpen, kDrops});
  line.greet();
  for (int i = 0; i < 50; ++i)
    line.say(0, mac(3));
  REQUIRE(far(line, 0).direct.has_value());
  const std::uint32_t to = line.world.host(2).spec->pairs.front().index;
  line.world.keep = [&](ByteView datagram) {
    return datagram.size() < 8 || load_u32(datagram.subspan(4)) != to;
  };
  int lost = 0;
  for (int i = 0; i < 100; ++i) {
    if (line.say(0, mac(3)) != Hosts{2}) ++lost;
    line.world.run_for(80ms);
  }
  CHECK(lost > 0);
  CHECK(lost <= 20);
  CHECK_FALSE(far(line, 0).direct.has_value());
}

TEST_CASE("direct paths: restart: the old path is given up at once, and new keys are kept") {
  Line line({kDrops, kOpen, kDrops});
  line.greet();
  for (int i = 0; i < 50; ++i)
    line.say(0, mac(3));
  line.world.run_for(10s);
  REQUIRE(far(line, 0).direct.has_value());
  const auto restart = [&] {
    line.world.host(0).plane.on_peer_restarted(line.world.now, line.world.host(2).name);
    line.world.host(2).plane.on_peer_restarted(line.world.now, line.world.host(0).name);
    line.world.settle(0);
    line.world.settle(2);
  };
  restart();
  CHECK_FALSE(far(line, 0).direct.has_value());
  CHECK(line.say(0, mac(3)) == Hosts{2});
  restart();
  CHECK(far(line, 0).epoch.has_value());
}

TEST_CASE("direct paths: hosts that say nothing to each other: end it, and find it again") {
  Line line({kDrops, kOpen, kAnswers});
  line.greet();
  for (int i = 0; i < 50; ++i)
    line.say(0, mac(3));
  REQUIRE(far(line, 0).direct.has_value());
  line.world.run_for(5min);
  CHECK_FALSE(far(line, 0).direct.has_value());
  CHECK_FALSE(far(line, 2).direct.has_value());
  CHECK(line.world.host(0).plane.path_counters().lost == 0);
  CHECK(line.world.host(2).plane.path_counters().lost == 0);
  for (int i = 0; i < 50; ++i)
    CHECK(line.say(2, mac(1)) == Hosts{0});
  CHECK(far(line, 2).direct.has_value());
}

TEST_CASE("direct paths: random histories: a frame arrives at most once, and no relay reads it") {
  for (std::uint64_t seed = 1; seed <= 25; ++seed) {
    CAPTURE(seed);
    SeededRng rng(seed);
    const auto router = [&]() -> Router {
      return rng.below(4) == 0 ? kOpen : Router(static_cast<Nat::Kind>(rng.below(3)));
    };
    Line line({router(), kOpen, router()}, true);
    line.greet();
    line.world.host(1).log.clear();
    std::map<std::size_t, int> arrived;  // by size, which tells frames apart
    const auto count = [&] {
      for (const std::size_t host : {std::size_t{0}, std::size_t{2}}) {
        for (const Bytes& frame : std::exchange(line.world.host(host).injected, {})) {
          // Heavy loss can make sleeve settle on a small MTU, which it reports by ICMP.
          const bool too_big =
              frame.size() == 70 && frame[34] == std::byte{3} && frame[35] == std::byte{4};
          if (!too_big) ++arrived[frame.size()];
        }
      }
    };
    std::uint64_t loss = 0;  // percent
    SeededRng drops(~seed);  // so that the history does not depend on the number of datagrams
    line.world.keep = [&](ByteView) {
      return drops.below(100) >= loss;
    };
    count();
    arrived.clear();
    for (std::size_t number = 0; number < 600; ++number) {
      const bool there = rng.below(2) == 0;
      line.world.capture(there ? 0 : 2,
                         sized_ipv4_frame(mac(there ? 3 : 1), mac(there ? 1 : 3), 100 + number),
                         rng.below(2));
      if (rng.below(10) == 0) line.world.run_for(Duration(1s) * static_cast<int>(rng.below(3)));
      if (rng.below(50) == 0) loss = rng.below(3) * 45;
      // Minutes of heavy loss would end the links, which nobody dials again here.
      if (rng.below(200) == 0 && loss < 90) line.world.run_for(3min);
      line.world.run_for(5ms);
      count();
    }
    loss = 0;
    line.world.run_for(10s);
    count();
    CHECK(arrived.size() > 20);
    for (const auto& [size, times] : arrived)
      CHECK(times == 1);
    for (const std::string& text : line.world.host(1).log) {
      const bool readable = text.contains(": relay to") && !text.contains("type 0x88b6");
      CHECK_FALSE(readable);
    }
  }
}

TEST_CASE("direct paths: the relay is gone: frames go on, and end with the path") {
  Line line({kDrops, kOpen, kDrops});
  line.greet();
  for (int i = 0; i < 50; ++i)
    line.say(0, mac(3));
  REQUIRE(far(line, 0).direct.has_value());
  const auto lose = [&](std::size_t host, const swift::Pairs::Membership& is_member) {
    auto& plane = line.world.host(host).plane;
    plane.on_routes({});
    plane.on_pairing_hosts({}, is_member);
    line.world.settle(host);
  };
  const swift::Pairs::Membership everybody = [](PeerName, const crypto::HostKey&) {
    return true;
  };
  lose(0, everybody);
  lose(2, everybody);
  CHECK(line.say(0, mac(3)) == Hosts{2});
  // The topology collects a lost host seconds later.
  CHECK_FALSE(line.world.host(0).plane.on_peer_gone(peer_name(3)));
  CHECK(line.say(2, mac(1)) == Hosts{0});
  REQUIRE(line.world.host(0).plane.relayed().size() == 1);
  CHECK(far(line, 0).direct.has_value());
  // A revoked host is unreachable by any path.
  lose(0, [](PeerName, const crypto::HostKey&) { return false; });
  CHECK(line.say(2, mac(1)).empty());
  CHECK(line.say(0, mac(3)).empty());
  CHECK(line.world.host(0).plane.relayed().empty());
}

TEST_CASE("direct paths: a host that does not know them: is relayed as before") {
  Line line({kOpen, kOpen, kOpen});
  line.world.host(2).direct_port = 0;
  line.world.introduce_all();
  line.greet();
  for (int i = 0; i < 100; ++i)
    CHECK(line.say(0, mac(3)) == Hosts{2});
  CHECK_FALSE(far(line, 0).direct.has_value());
  CHECK(far(line, 0).why_relayed == "NAT traversal is off or unsupported on the other host");
}

TEST_CASE("direct paths: at the limit: the least recently used one makes room, and stays closed") {
  // Host 0 is the initiator of all its pairs, and host 4 of none.
  for (const std::size_t hub : {std::size_t{0}, std::size_t{4}}) {
    CAPTURE(hub);
    Line line({kOpen, kOpen, kOpen, kOpen, kOpen}, false, 2);
    line.greet();
    const Hosts others = hub == 0 ? Hosts{2, 3, 4} : Hosts{0, 1, 2};
    const auto talk = [&](std::size_t to) {
      for (int i = 0; i < 6; ++i) {
        CHECK(line.say(hub, mac(to + 1)) == Hosts{to});
        line.world.run_for(1s);
      }
    };
    const auto direct = [&] {
      Hosts hosts;
      for (const auto& peer : line.world.host(hub).plane.relayed()) {
        if (peer.direct) hosts.push_back(peer.peer.value() - peer_name(1).value());
      }
      return hosts;
    };
    for (const std::size_t to : {others[0], others[1], others[0]})
      talk(to);
    CHECK(direct() == Hosts{others[0], others[1]});
    talk(others[2]);
    CHECK(direct() == Hosts{others[0], others[2]});
    line.world.run_for(40s);
    CHECK(direct() == Hosts{others[0], others[2]});
    CHECK(line.world.host(hub).plane.path_counters().made == 3);
    talk(others[1]);
  }
}

TEST_CASE("direct paths: an unused one rests, keeps its NAT mappings, and wakes with a frame") {
  Line line({kDrops, kOpen, kDrops});
  line.greet();
  for (int i = 0; i < 50; ++i)
    line.say(0, mac(3));
  REQUIRE(far(line, 0).direct.has_value());
  const std::uint32_t index = line.world.host(2).spec->pairs.front().index;
  const auto is_for_host_2 = [index](ByteView datagram) {
    return datagram.size() >= 8 && load_u32(datagram.subspan(4)) == index;
  };
  line.world.run_for(35s);
  line.world.recorded.clear();
  line.world.run_for(60s);
  // A heartbeat and an echo per interval.
  CHECK(std::ranges::count_if(line.world.recorded, is_for_host_2) <=
        2 * (60s / swift::Path::kHeartbeatResting + 1));
  SUBCASE("the first frame takes it") {
    const std::size_t before = relayed_frames(line);
    CHECK(line.say(0, mac(3)) == Hosts{2});
    CHECK(line.say(2, mac(1)) == Hosts{0});
    CHECK(relayed_frames(line) == before);
  }
  SUBCASE("it outlasts a short silence, and is given up within 12 s if that lasts") {
    line.world.keep = std::not_fn(is_for_host_2);
    line.world.run_for(5s);
    CHECK(far(line, 0).direct.has_value());
    line.world.run_for(7s);
    CHECK_FALSE(far(line, 0).direct.has_value());
  }
  SUBCASE("if it has died meanwhile, relays take over within two seconds") {
    line.world.keep = std::not_fn(is_for_host_2);
    CHECK(line.say(0, mac(3)).empty());
    line.world.run_for(2s);
    CHECK(line.say(0, mac(3)) == Hosts{2});
  }
}
