// SPDX-License-Identifier: Apache-2.0
#include "router/dataplane/fastdp/core/tunnel.h"

#include <doctest/doctest.h>

namespace tunnel_test {

using namespace weft;
using namespace weft::fastdp;
using namespace std::chrono_literals;

namespace {

ShortId id(std::uint16_t v) {
  return *ShortId::make(v);
}

// One end, whose other end's heartbeats are counted by hand as the kernel would.
struct End {
  explicit End(TunnelConfig config = {.conn_uid = 7,
                                      .remote = {Ipv4Addr{0x0a630002}, 6784},
                                      .port = 6784,
                                      .mtu = 1410})
      : tunnel(now, config) {}

  void beat() {
    ++beats.count;
    beats.length = beats.stated = 14 + 1410;
  }
  // Runs as the data plane would, with a heartbeat of the other end's each `every`; 0: none.
  void run_for(Duration d, Duration every = 0s) {
    const TimePoint end = now + d;
    while (tunnel.next_deadline() && *tunnel.next_deadline() <= end) {
      now = std::max(now, *tunnel.next_deadline());
      if (every > 0s) {
        for (; next_beat <= now; next_beat += every)
          beat();
      }
      tunnel.on_beats(now, beats, out);
      tunnel.on_traffic(now, traffic);
      tunnel.on_deadline(now, out);
      REQUIRE(*tunnel.next_deadline() > now);
    }
    now = end;
    next_beat = std::max(next_beat, now);
  }
  std::vector<std::uint8_t> take_controls() { return std::exchange(out.controls, {}); }
  bool up() const { return tunnel.condition() == overlay::Condition::established; }

  TimePoint now{1h};
  TimePoint next_beat{1h};
  Beats beats{.count = 40};  // from an earlier connection
  Traffic traffic;
  Tunnel tunnel;
  Tunnel::Effects out;
};

using ControlTags = std::vector<std::uint8_t>;

}  // namespace

TEST_CASE("fastdp: heartbeat: is written as a real Weave 2.8.1 wrote it") {
  const Heartbeat beat{
      .from = id(0xe56), .to = id(0x818), .conn_uid = 0x696dd9c8cf480347, .mtu = 1376};
  Bytes bytes(beat.size());
  beat.write(bytes);
  CHECK(bytes.size() == 1398);
  Bytes expected = *from_hex("08000000818e5600");
  expected.resize(22);
  append(expected, *from_hex("696dd9c8cf480347056e"));
  expected.resize(1398);
  CHECK(bytes == expected);
}

TEST_CASE("fastdp: refusal: sealed links and foreign ports are not for the kernel") {
  gossip::LinkReady link{.outbound = true, .remote = {Ipv4Addr{1}, 6783}};
  CHECK_FALSE(refusal(link, 6783).has_value());
  link.remote.port = 7000;
  CHECK(refusal(link, 6783).has_value());
  link.outbound = false;  // the port of whoever dialled says nothing
  CHECK_FALSE(refusal(link, 6783).has_value());
  link.overlay_key.emplace(crypto::Secret<32>());
  CHECK(refusal(link, 6783) == "the kernel does not encrypt");
}

TEST_CASE("fastdp: tunnel: is established when each end has heard the other") {
  End end;
  end.run_for(3s);
  CHECK(end.out.heartbeats.empty());
  CHECK(end.tunnel.waiting_for() == "short IDs are not known yet");
  end.tunnel.on_ids(id(1), id(2));
  end.run_for(1s);
  CHECK(end.out.heartbeats.size() >= 2);
  CHECK(end.out.heartbeats[0].to == id(2));
  CHECK(end.tunnel.waiting_for() == "UDP 6784 from 10.99.0.2 does not arrive");
  end.run_for(1s, 500ms);
  CHECK(end.take_controls() == ControlTags{0});
  CHECK(end.tunnel.waiting_for() == "UDP 6784 from us does not arrive at 10.99.0.2");
  end.tunnel.on_control(end.now, 0, {}, end.out);
  CHECK(end.up());
  CHECK(end.tunnel.waiting_for().empty());
  CHECK(end.tunnel.mtu() == 1410);
  end.run_for(60s, 1s);
  CHECK(end.up());
  CHECK(end.take_controls().empty());
}

TEST_CASE("fastdp: tunnel: a path that fails twice stays unused for five minutes") {
  End end;
  end.tunnel.on_ids(id(1), id(2));
  end.tunnel.on_control(end.now, 0, {}, end.out);
  for (int round = 0; round < 15; ++round) {
    end.run_for(15s, 500ms);
    CHECK(end.up() == (round < 2));
    end.run_for(5s);
  }
  CHECK(end.tunnel.waiting_for().starts_with("it has failed repeatedly"));
  end.run_for(2min, 500ms);
  CHECK(end.up());
}

TEST_CASE("fastdp: tunnel: silence is noticed in four seconds, told, and forgiven after a while") {
  End end;
  end.tunnel.on_ids(id(1), id(2));
  end.tunnel.on_control(end.now, 0, {}, end.out);
  end.run_for(5s, 1s);
  REQUIRE(end.up());
  end.take_controls();
  end.run_for(4s);
  CHECK_FALSE(end.up());
  CHECK(end.take_controls() == ControlTags{2});
  end.beat();
  end.run_for(500ms);
  CHECK_FALSE(end.up());
  end.run_for(3s, 1s);
  CHECK(end.up());
  CHECK(end.take_controls() == ControlTags{3});
  // The other end has the same trouble.
  end.tunnel.on_control(end.now, 2, {}, end.out);
  CHECK_FALSE(end.up());
  end.tunnel.on_control(end.now, 3, {}, end.out);
  CHECK(end.up());
}

TEST_CASE("fastdp: tunnel: a Weave peer beats every ten seconds and is told nothing more") {
  End end({.conn_uid = 7, .remote = {Ipv4Addr{1}, 6784}, .port = 6784, .mtu = 1410, .weft = false});
  end.tunnel.on_ids(id(1), id(2));
  end.tunnel.on_control(end.now, 0, {}, end.out);
  end.run_for(2s, 500ms);
  end.run_for(60s, 10s);
  CHECK(end.up());
  end.run_for(40s);
  CHECK_FALSE(end.up());
  CHECK(end.take_controls() == ControlTags{0});
}

TEST_CASE(
    "fastdp: tunnel: the smaller of both MTUs holds; a heartbeat that was cut does not count") {
  End end;
  end.tunnel.on_ids(id(1), id(2));
  end.run_for(500ms);
  end.beats = {.count = 41, .length = 1000, .stated = 1424};
  end.run_for(1s);
  CHECK(end.take_controls().empty());
  end.beats = {.count = 42, .length = 1390, .stated = 1390};
  end.run_for(1s);
  CHECK(end.take_controls() == ControlTags{0});
  CHECK(end.tunnel.mtu() == 1376);
  end.tunnel.on_path_mtu(end.now, 1400, end.out);
  CHECK(end.tunnel.waiting_for() ==
        "the path to 10.99.0.2 carries 1400 bytes, the bridge's MTU needs 1460");
}

TEST_CASE(
    "fastdp: tunnel: a Weave peer that does not hear us is served otherwise, and told nothing") {
  End end({.conn_uid = 7,
           .remote = {Ipv4Addr{0x0a630002}, 6784},
           .port = 6784,
           .mtu = 1410,
           .weft = false});
  end.tunnel.on_ids(id(1), id(2));
  end.run_for(2s, 500ms);
  end.tunnel.on_control(end.now, 0, {}, end.out);
  REQUIRE(end.up());
  end.take_controls();
  const auto second = [&end](bool received) {
    ++end.traffic.sent;
    if (received) ++end.traffic.received;
    end.run_for(1s, 10s);
  };
  for (int i = 0; i < 5; ++i)
    second(true);
  CHECK(end.up());
  for (int i = 0; i < 5; ++i)
    second(false);
  CHECK_FALSE(end.up());
  CHECK(end.tunnel.waiting_for() == "UDP 6784 from us does not arrive at 10.99.0.2");
  CHECK(end.take_controls().empty());
  end.out.heartbeats.clear();
  second(true);
  CHECK(end.out.heartbeats.size() <= 1);  // as while it is well
}

}  // namespace tunnel_test
