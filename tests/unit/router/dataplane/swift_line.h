// SPDX-License-Identifier: Apache-2.0
// Hosts of a SwiftWorld in a line, for tests of relayed frames.
#pragma once

#include <doctest/doctest.h>

#include "tests/unit/router/dataplane/swift_world.h"
#include "tests/unit/router/dataplane/topology.h"

namespace weft::test {

// Hosts in a line, each linked to the next; host i has pod mac(i + 1).
struct Line {
  explicit Line(const std::vector<bool>& has_workers, bool traces = false) {
    world.traces = traces;
    for (const bool workers : has_workers)
      world.add_host(workers);
    connect();
  }
  // Hosts that find direct paths, each behind a router of that kind or none.
  explicit Line(const std::vector<std::optional<Nat::Kind>>& routers, bool traces = false,
                std::size_t paths_max = swift::Pairs::kPathsMax) {
    world.direct_paths_max = paths_max;
    world.direct_paths = true;
    world.traces = traces;
    for (const auto& router : routers)
      world.add_host(true, router);
    connect();
    world.introduce_all();
  }

  void connect() {
    const std::size_t count = world.size();
    Edges edges;
    for (std::size_t i = 0; i + 1 < count; ++i)
      edges.emplace_back(i, i + 1);
    for (std::size_t root = 0; root < count; ++root) {
      const auto parent = tree(count, edges, root);
      for (std::size_t i = 0; i < count; ++i) {
        routes[i].broadcast_hops[peer_name(root + 1)];
        if (parent[i] == i) continue;
        routes[i].unicast[peer_name(root + 1)] = peer_name(parent[i] + 1);
        routes[parent[i]].broadcast_hops[peer_name(root + 1)].push_back(peer_name(i + 1));
      }
    }
    for (std::size_t i = 0; i < count; ++i)
      world.host(i).plane.on_routes(routes[i]);
    // Who is behind a router has to dial.
    for (const auto& [a, b] : edges)
      links.push_back(world.host(b).nat ? world.connect(b, a) : world.connect(a, b));
    world.run_for(10s);
  }

  dataplane::LinkOverlayStatus status(std::size_t i, gossip::LinkId link) {
    return world.host(i).plane.link_status(link);
  }
  dataplane::LinkOverlayStatus status() { return status(0, links[0]); }

  // A frame from a pod of host `from` to one of host `to`; which hosts' bridges got it.
  std::vector<std::size_t> say(std::size_t from, MacAddr to, std::size_t size = 600) {
    for (std::size_t i = 0; i < routes.size(); ++i)
      world.host(i).injected.clear();
    const Bytes frame = sized_ipv4_frame(to, mac(from + 1), size);
    world.capture(from, frame, turn_++ % 2);
    world.run_for(20ms);
    std::vector<std::size_t> got;
    for (std::size_t i = 0; i < routes.size(); ++i) {
      for (const Bytes& injected : world.host(i).injected) {
        CHECK(injected == frame);
        got.push_back(i);
      }
    }
    return got;
  }
  // Both directions, after which all MACs are known.
  void greet() {
    for (const auto& [i, unused] : routes)
      say(i, kBroadcast);
  }

  using Hosts = std::vector<std::size_t>;
  SwiftWorld world;
  std::map<std::size_t, dataplane::Routes> routes;
  std::vector<gossip::LinkId> links;

 private:
  std::size_t turn_ = 0;
};

}  // namespace weft::test
