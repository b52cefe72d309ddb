// SPDX-License-Identifier: Apache-2.0
// Two data planes with a kernel path, over a network and a TCP connection in memory: which overlay
// carries the link, and in which order the kernel and the packet workers are told.
#include <algorithm>
#include <array>
#include <functional>
#include <map>
#include <string>
#include <vector>

#include <doctest/doctest.h>

#include "router/dataplane/dataplane.h"
#include "router/dataplane/fastdp/programs/layout.h"

namespace weft::test {
namespace {

using namespace std::chrono_literals;
using fastdp::Table;

constexpr gossip::LinkId kLink{1};
constexpr int kMtu = 1410;

struct FakeKernel final : fastdp::Kernel {
  fastdp::Beats beats(ShortId neighbour) const override {
    const auto at = heard.find(neighbour.value());
    return at == heard.end() ? fastdp::Beats{} : at->second;
  }
  fastdp::Traffic traffic(ShortId) const override { return {}; }
  std::optional<ShortId> find(MacAddr mac) const override {
    const auto at = std::ranges::find(seen, mac, &fastdp::SeenMac::mac);
    return at == seen.end() ? std::nullopt : std::optional(at->peer);
  }
  bool is_local(MacAddr) const override { return false; }
  std::vector<fastdp::SeenMac> macs() const override { return seen; }
  // As the program does with a heartbeat.
  void receive(ByteView datagram) {
    const std::uint32_t vni = load_u32(datagram.subspan(4)) >> 8;
    const std::uint64_t uid = __builtin_bswap64(load_u64(datagram.subspan(22)));
    if (uid != maps[{Table::want, vni & 0xfff}]) return;
    fastdp::Beats& b = heard[static_cast<std::uint16_t>(vni & 0xfff)];
    ++b.count;
    b.length = static_cast<std::uint16_t>(datagram.size() - 8);
    b.stated = load_u16(datagram.subspan(30));
  }

  std::map<std::uint16_t, fastdp::Beats> heard;
  std::map<std::pair<Table, std::uint64_t>, std::uint64_t> maps;
  std::vector<fastdp::SeenMac> seen;
};

struct End {
  explicit End(std::uint16_t n) : number(n), plane({.name = name(n), .overlays = kOverlays}) {
    plane.enable_swift({.aeads = crypto::usable_aeads(), .stream_ports = {40000}}, rng);
    plane.enable_kernel(TimePoint{1h}, {.mtu = kMtu}, kernel);
  }
  static PeerName name(std::uint16_t n) { return PeerName::from_u48(0x7a0000000000U + n); }
  static Endpoint address(std::uint16_t n) { return {Ipv4Addr{0x0a630000U + n}, 6783}; }
  inline static const std::vector<std::string> kOverlays{"swift", "fastdp", "sleeve"};

  void tell(std::string what) {
    if (told.empty() || told.back() != what) told.push_back(std::move(what));
  }
  std::string overlay() const { return plane.link_status(kLink).overlay; }
  std::uint64_t link(std::uint16_t to) { return kernel.maps[{Table::link, to}]; }

  std::uint16_t number;
  SeededRng rng{number};
  FakeKernel kernel;
  dataplane::Dataplane plane;
  dataplane::Output out;
  std::vector<std::string>
      told;  // less what repeats: "link 2 on", "link 2 off", "spec without 2", …
  std::vector<std::string> log;
};

struct Pair {
  explicit Pair(bool sealed = false) {
    for (End* us : {&a, &b}) {
      const std::uint16_t them = us == &a ? 2 : 1;
      us->plane.on_link_ready(now, ready(us->number, them, sealed), us->out);
      us->plane.on_routes(
          {.unicast = {{End::name(them), End::name(them)}},
           .broadcast_hops = {{End::name(us->number), {End::name(them)}}, {End::name(them), {}}},
           .short_ids = {{End::name(1), *ShortId::make(1)}, {End::name(2), *ShortId::make(2)}}});
    }
    carry_out();
  }
  gossip::LinkReady ready(std::uint16_t us, std::uint16_t them, bool sealed) const {
    gossip::LinkReady link{.link = kLink,
                           .peer = End::name(them),
                           .conn_uid = 99,
                           .outbound = us == 1,
                           .local = End::address(us),
                           .remote = End::address(them),
                           .overlays = End::kOverlays};
    if (sealed) link.overlay_key.emplace(crypto::Secret<32>());
    return link;
  }
  void run_for(Duration d) {
    for (const TimePoint end = now + d; now < end; now += 50ms) {
      for (End* us : {&a, &b}) {
        const auto due = us->plane.next_deadline();
        if (due && *due <= now) us->plane.on_deadline(now, us->out);
      }
      carry_out();
    }
  }
  void carry_out() {
    for (int round = 0; round < 4; ++round) {
      for (End* us : {&a, &b})
        carry_out(*us, us == &a ? b : a);
    }
  }
  void carry_out(End& us, End& them) {
    us.plane.flush(now, us.out);
    dataplane::Output out = std::exchange(us.out, {});
    for (const auto& s : out.stores) {
      us.kernel.maps[{s.table, s.key}] = s.value;
      if (s.table == Table::link) {
        us.tell("link " + std::to_string(s.key) + (s.value != 0 ? " on" : " off"));
      }
    }
    if (out.spec) {
      us.tell(out.spec->kernel_hops.empty() ? "spec without" : "spec with");
      us.plane.on_spec_applied(now, out.spec->version, us.out);
    }
    for (const auto& d : out.datagrams) {
      Bytes bytes = to_bytes(out.bytes(d));
      if (d.to.port == 6784 && !blocked) them.kernel.receive(bytes);
      if (d.to.port == 6783) {
        them.plane.on_datagram(now, End::address(us.number), bytes, them.out);
      }
    }
    for (const auto& c : out.control)
      them.plane.on_control(now, kLink, c.payload, them.out);
    for (const auto& line : out.log)
      us.log.push_back(line.component + ": " + line.text);
  }

  TimePoint now{1h};
  bool blocked = false;  // UDP 6784
  End a{1}, b{2};
};

using Told = std::vector<std::string>;

TEST_CASE("dataplane: kernel path: a plain link goes by the kernel, a sealed one never") {
  Pair plain;
  plain.run_for(3s);
  CHECK(plain.a.overlay() == "fastdp");
  CHECK(plain.b.overlay() == "fastdp");
  CHECK(plain.a.plane.link_status(kLink).mtu == kMtu);
  CHECK(plain.a.link(2) == weft_link(End::address(2).ip.last_32_bits().value, kMtu));

  Pair sealed(true);
  sealed.run_for(3s);
  CHECK(sealed.a.overlay() == "sleeve");
  CHECK(sealed.a.link(2) == 0);
  CHECK(sealed.a.kernel.heard.empty());
  CHECK(sealed.a.plane.link_status(kLink).no_kernel == "the kernel does not encrypt");
}

TEST_CASE("dataplane: kernel path: when it fails, workers flood again before the kernel stops") {
  Pair pair;
  pair.run_for(3s);
  CHECK(pair.a.told == Told{"spec without", "link 2 on", "spec with"});
  pair.a.told.clear();
  pair.blocked = true;
  pair.run_for(5s);
  CHECK(pair.a.overlay() == "sleeve");
  CHECK(pair.a.told == Told{"spec without", "link 2 off"});
  CHECK(pair.a.log.back() == "fastdp: frames use sleeve now");
  CHECK(pair.a.plane.link_status(kLink).no_kernel.find("UDP 6784") != std::string::npos);
  pair.blocked = false;
  pair.run_for(5s);
  CHECK(pair.a.overlay() == "fastdp");
  CHECK(pair.a.link(2) != 0);
}

TEST_CASE("dataplane: kernel path: it tells where an address lives, and the frame goes there") {
  Pair pair;
  pair.run_for(3s);
  const MacAddr mac{0x020000000002};
  Bytes bytes = *from_hex("02000000000202000000000188b5");
  bytes.resize(60);
  const swift::FrameForControl frame{
      .bytes = bytes, .source = End::name(1), .destination = {}, .flood = true, .unresolved = true};
  const auto sent = [&] {
    pair.a.out.clear();
    pair.a.plane.on_frame_for_control(pair.now, frame, {}, pair.a.out);
    pair.a.plane.flush(pair.now, pair.a.out);
    return pair.a.out.datagrams.size() + pair.a.out.transmits.size();
  };
  CHECK(sent() == 0);  // the kernel has flooded it
  CHECK(pair.a.out.learnt.empty());
  pair.a.kernel.seen.push_back({mac, *ShortId::make(2)});
  CHECK(sent() == 1);
  REQUIRE(pair.a.out.learnt.size() == 1);
  CHECK(pair.a.out.learnt[0].peer == End::name(2));
  // And the kernel from them.
  const MacAddr other{0x020000000009};
  pair.a.plane.on_swift_event(pair.now, swift::Learnt{other, End::name(2)}, pair.a.out);
  CHECK(pair.a.out.stores.back() == fastdp::Store{Table::macs, fastdp::mac_key(other), 2});
}

TEST_CASE("dataplane: kernel path: of the off-tree copies that it passes up, one is delivered") {
  Pair pair;
  pair.run_for(3s);
  for (int copy = 0; copy < 3; ++copy) {
    Bytes room(swift::kPrefixMax);
    append(room, *from_hex("ffffffffffff02000000000288a8000288a8000288b5cafe"));
    pair.a.plane.on_kernel_frame(pair.now, {}, room, pair.a.out);
  }
  REQUIRE(pair.a.out.frames.size() == 1);
  CHECK(to_hex(pair.a.out.bytes(pair.a.out.frames[0])) == "ffffffffffff02000000000288b5cafe");
  CHECK(pair.a.plane.counters().dropped[overlay::Drop::flood_duplicate] == 2);
}

// The next host would take a second copy from here for a frame that the source has sent again.
TEST_CASE("dataplane: kernel path: a flood that the kernel and a worker receive is relayed once") {
  Pair pair(/*sealed=*/true);
  pair.run_for(3s);
  const PeerName us = End::name(1), child = End::name(2), source = End::name(3);
  pair.a.plane.on_routes(
      {.unicast = {{child, child}, {source, source}},
       .broadcast_hops = {{source, {child}}},
       .short_ids = {
           {us, *ShortId::make(1)}, {child, *ShortId::make(2)}, {source, *ShortId::make(3)}}});
  pair.a.plane.flush(pair.now, pair.a.out);
  REQUIRE(pair.a.out.spec);
  overlay::DropCounts dropped;
  overlay::Forwarding worker({.us = us, .hands_over_off_tree = true}, dropped);
  worker.routes() = pair.a.out.spec->routes;
  worker.floods().share(pair.a.out.spec->flood_logs);
  const std::string macs = "ffffffffffff020000000003";
  const auto worker_relays = [&](const std::string& payload) {
    const overlay::Forwarding::Names names{.sender = source, .source = source, .destination = us};
    return worker.on_received(pair.now, names, *from_hex(macs + "88b5" + payload)).goes_on();
  };
  const auto kernel_relays = [&](const std::string& payload) {
    const std::uint64_t before = pair.a.plane.counters().relayed_frames;
    Bytes room(swift::kPrefixMax);
    append(room, *from_hex(macs + "88a8000388a8000188b5" + payload));
    pair.a.plane.on_kernel_frame(pair.now, {}, room, pair.a.out);
    return pair.a.plane.counters().relayed_frames > before;
  };
  CHECK(kernel_relays("cafe"));
  CHECK_FALSE(worker_relays("cafe"));
  CHECK(worker_relays("beef"));
  CHECK_FALSE(kernel_relays("beef"));
  CHECK(kernel_relays("beef"));  // the source has sent it again
}

TEST_CASE("dataplane: kernel path: status shows the addresses that only the kernel has seen") {
  Pair pair;
  pair.run_for(3s);
  const MacAddr ours{0x020000000001}, theirs{0x020000000002}, both{0x020000000003};
  pair.a.plane.on_swift_event(pair.now, swift::Learnt{both, End::name(2)}, pair.a.out);
  pair.a.kernel.seen = {{theirs, *ShortId::make(2), 30s},
                        {ours, *ShortId::make(1), 5s},
                        {both, *ShortId::make(2), 90s},
                        {MacAddr{0x020000000004}, *ShortId::make(77), 1s}};  // of a peer that left
  const auto macs = pair.a.plane.macs(pair.now);
  REQUIRE(macs.size() == 3);
  CHECK(macs[0].mac == ours);
  CHECK(macs[0].peer == End::name(1));
  CHECK(macs[1].mac == theirs);
  CHECK(macs[1].peer == End::name(2));
  CHECK(macs[1].last_seen == pair.now - 30s);
  CHECK(macs[2].last_seen == pair.now);
}

}  // namespace
}  // namespace weft::test
