// SPDX-License-Identifier: Apache-2.0
// The TCP fallback in whole meshes, where UDP is blocked at random and routes arrive late.
#include <algorithm>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include <doctest/doctest.h>

#include "base/rng.h"
#include "router/dataplane/dataplane.h"
#include "tests/sim/event_queue.h"
#include "tests/unit/router/dataplane/topology.h"

using namespace weft;
using namespace weft::test;

namespace {

// Every pair of hosts has a connection, which is dialed again when it fails.
class BlockedMesh {
 public:
  BlockedMesh(std::size_t count, std::uint64_t seed) : rng_(seed) {
    for (std::size_t i = 0; i < count; ++i) {
      planes_.push_back(std::make_unique<dataplane::Dataplane>(dataplane::Config{
          .name = peer_name(i + 1), .overlays = {"sleeve", "tcp"}, .bridge_mtu = 1400}));
      planes_.back()->find_detours_by([this, i](PeerName peer) { return has_detour(i, peer); });
    }
    for (std::size_t i = 0; i < count; ++i) {
      for (std::size_t j = 0; j < i; ++j)
        connect(rng_.below(2) == 0 ? Pair(i, j) : Pair(j, i));
    }
  }

  void block(std::size_t from, std::size_t to) { blocked_.emplace(from, to); }
  void block_at_random(std::uint64_t percent) {
    blocked_.clear();
    without_udp_ = tcp_links();
    for (std::size_t i = 0; i < planes_.size() * planes_.size(); ++i) {
      if (rng_.below(100) < percent) block(i / planes_.size(), i % planes_.size());
    }
  }

  void run_for(Duration time) {
    for (const TimePoint end = now_ + time; now_ < end; now_ += 50ms) {
      while (events_.run(now_)) {
      }
      for (std::size_t i = 0; i < planes_.size(); ++i) {
        const auto due = planes_[i]->next_deadline();
        if (!due || *due > now_) continue;
        planes_[i]->on_deadline(now_, out_);
        carry_out(i);
      }
    }
  }

  // By real frames, there and back.
  bool all_reach_each_other() {
    replies_ = 0;
    for (std::size_t i = 0; i < planes_.size(); ++i) {
      for (std::size_t j = 0; j < i; ++j) {
        (void)planes_[i]->ping(now_, peer_name(j + 1), 1, true, out_);
        carry_out(i);
      }
    }
    run_for(1s);
    return replies_ == planes_.size() * (planes_.size() - 1) / 2;
  }

  std::set<gossip::LinkId> tcp_links() const {
    std::set<gossip::LinkId> found;
    for (const auto& [id, link] : links_) {
      if (planes_[link.ends.first]->link_status(id).overlay == "tcp") found.insert(id);
    }
    return found;
  }

  // One less than the number of groups that working UDP connects.
  std::size_t tcp_links_needed() const {
    Edges edges;
    for (const auto& [id, link] : links_) {
      if (without_udp_.contains(id)) continue;
      const auto [a, b] = link.ends;
      if (!blocked_.contains({a, b}) && !blocked_.contains({b, a})) edges.push_back(link.ends);
    }
    std::size_t needed = 0;
    for (std::size_t i = 1; i < planes_.size(); ++i) {
      const auto parent = tree(planes_.size(), edges, i);
      bool reaches_earlier = false;
      for (std::size_t j = 0; j < i; ++j)
        reaches_earlier = reaches_earlier || parent[j] != j;
      needed += reaches_earlier ? 0 : 1;
    }
    return needed;
  }

 private:
  using Pair = std::pair<std::size_t, std::size_t>;
  struct Connection {
    Pair ends;  // the dialer first
    int established = 0;
  };

  static Endpoint address_of(std::size_t i) {
    return {Ipv4Addr{static_cast<std::uint32_t>(i + 1)}, 6783};
  }

  void connect(Pair ends) {
    const gossip::LinkId id{++last_link_};
    links_[id] = {.ends = ends};
    const std::uint64_t uid = rng_.next();
    for (const Pair& side : {ends, Pair(ends.second, ends.first)}) {
      planes_[side.first]->on_link_ready(now_,
                                         {.link = id,
                                          .peer = peer_name(side.second + 1),
                                          .conn_uid = uid,
                                          .outbound = side == ends,
                                          .local = address_of(side.first),
                                          .remote = address_of(side.second),
                                          .overlays = {"sleeve", "tcp"}},
                                         out_);
      carry_out(side.first);
    }
  }

  void reconnect(gossip::LinkId id) {
    const auto link = links_.extract(id);
    if (!link) return;
    planes_[link.mapped().ends.first]->on_link_gone(now_, id);
    planes_[link.mapped().ends.second]->on_link_gone(now_, id);
    spread_routes();
    connect(link.mapped().ends);
  }

  Edges strict_edges() const {
    Edges edges;
    for (const auto& [id, link] : links_) {
      if (link.established == 2) edges.push_back(link.ends);
    }
    return edges;
  }

  bool has_detour(std::size_t from, PeerName peer) const {
    Edges edges = strict_edges();
    std::size_t to = 0;
    while (peer_name(to + 1) != peer)
      ++to;
    std::erase(edges, Pair(from, to));
    std::erase(edges, Pair(to, from));
    return tree(planes_.size(), edges, to)[from] != from;
  }

  void spread_routes() {
    for (std::size_t i = 0; i < planes_.size(); ++i) {
      events_.add(now_ + std::chrono::milliseconds(100 + rng_.below(1100)), [this, i] {
        dataplane::Routes routes;
        for (std::size_t to = 0; to < planes_.size(); ++to) {
          const std::size_t hop = tree(planes_.size(), strict_edges(), to)[i];
          if (hop != i) routes.unicast[peer_name(to + 1)] = peer_name(hop + 1);
        }
        planes_[i]->on_routes(std::move(routes));
        carry_out(i);
      });
    }
  }

  void send_control(std::size_t from, gossip::LinkId id, const Bytes& payload) {
    events_.add(now_ + 10ms, [this, from, id, payload] {
      if (!links_.contains(id)) return;
      const Pair ends = links_.at(id).ends;
      const std::size_t to = from == ends.first ? ends.second : ends.first;
      planes_[to]->on_control(now_, id, payload, out_);
      carry_out(to);
    });
  }

  void carry_out(std::size_t i) {
    planes_[i]->flush(now_, out_);
    for (const auto& datagram : out_.datagrams) {
      const std::size_t to = datagram.to.ip.last_32_bits().value - 1;
      if (blocked_.contains({i, to}) || datagram.size > 1472) continue;
      events_.add(now_ + 10ms, [this, i, to, bytes = to_bytes(out_.bytes(datagram))]() mutable {
        planes_[to]->on_datagram(now_, address_of(i), bytes, out_);
        carry_out(to);
      });
    }
    for (const auto& control : out_.control)
      send_control(i, control.link, control.payload);
    for (const auto& frames : out_.tcp_frames)
      send_control(i, frames.link, frames.payload);
    for (const gossip::LinkId id : out_.established) {
      if (++links_.at(id).established == 2) spread_routes();
    }
    for (const auto& failed : out_.failed)
      events_.add(now_, [this, id = failed.link] { reconnect(id); });
    replies_ += out_.ping_replies.size();
    out_.clear();
  }

  SeededRng rng_;
  TimePoint now_{1h};
  sim::EventQueue events_;
  std::vector<std::unique_ptr<dataplane::Dataplane>> planes_;
  dataplane::Output out_;
  std::map<gossip::LinkId, Connection> links_;
  std::set<Pair> blocked_;
  // These hosts have no swift, and sleeve does not recover on a link where it has timed out.
  std::set<gossip::LinkId> without_udp_;
  std::uint64_t last_link_ = 0;
  std::size_t replies_ = 0;
};

}  // namespace

TEST_CASE("tcp: random blocks: all hosts are reached, over the fewest links, which then stay") {
  for (std::uint64_t seed = 1; seed <= 12; ++seed) {
    CAPTURE(seed);
    BlockedMesh mesh(3 + seed % 4, seed);
    for (const std::uint64_t percent : {40 + 20 * (seed % 4), 20 * (seed % 3)}) {
      mesh.block_at_random(percent);
      mesh.run_for(5min);
      CHECK(mesh.all_reach_each_other());
      const auto settled = mesh.tcp_links();
      CHECK(settled.size() == mesh.tcp_links_needed());
      mesh.run_for(150s);
      CHECK(mesh.tcp_links() == settled);
    }
  }
}

TEST_CASE("tcp: no UDP at all: the mesh is connected within seconds") {
  for (std::uint64_t seed = 1; seed <= 10; ++seed) {
    CAPTURE(seed);
    BlockedMesh mesh(5, seed);
    mesh.block_at_random(100);
    mesh.run_for(15s);
    CHECK(mesh.all_reach_each_other());
  }
}

TEST_CASE("tcp: grant: frames and grants that nobody requested are ignored") {
  dataplane::Dataplane plane({.name = peer_name(1), .overlays = {"sleeve", "tcp"}});
  dataplane::Output out;
  const TimePoint now{1h};
  plane.on_link_ready(now, {.link = {1}, .peer = peer_name(2), .overlays = {"sleeve", "tcp"}}, out);
  Bytes grant;
  Writer(grant).u8(1).u8(2);
  plane.on_control(now, {1}, grant, out);
  Bytes frames;
  Writer(frames).u8(1).u8(4).u48(peer_name(2).value()).u48(peer_name(1).value()).u16(60);
  Writer(frames).u48(2).u48(4).zeros(48);
  plane.on_control(now, {1}, frames, out);
  CHECK(out.frames.empty());
  Bytes request;
  Writer(request).u8(1).u8(1).u8(1);
  plane.on_control(now, {1}, request, out);
  plane.on_control(now, {1}, frames, out);
  CHECK(out.frames.size() == 1);
}

TEST_CASE("ping frame: is read as written, and only between the peers that it names") {
  const overlay::PingFrame ping{.source = PeerName::from_u48(2),
                                .destination = PeerName::from_u48(4),
                                .reply = true,
                                .id = 7,
                                .mtu = 1410};
  const Bytes frame = ping.write();
  CHECK(to_hex(ByteView(frame).first(26)) ==
        "00000000000400000000000288b6000200000000000000070582");
  CHECK(overlay::PingFrame::parse(frame, ping.source, ping.destination) == ping);
  CHECK_FALSE(overlay::PingFrame::parse(frame, ping.destination, ping.source));
}
