// SPDX-License-Identifier: Apache-2.0
#include "router/health/cut_vertices.h"

#include <algorithm>
#include <set>

#include <doctest/doctest.h>

#include "base/mix.h"

namespace weft::health {
namespace {

PeerName vertex(std::uint64_t number) {
  return PeerName::from_u48(number + 1);
}

std::set<PeerName> part_of(PeerName start, PeerName without, const std::vector<Edge>& edges) {
  std::set<PeerName> part{start};
  for (std::size_t before = 0; before != part.size();) {
    before = part.size();
    for (const auto& [one, other] : edges) {
      if (one == without || other == without) continue;
      if (part.contains(one) || part.contains(other)) part.insert({one, other});
    }
  }
  return part;
}

std::vector<CutVertex> by_removing_each(PeerName self, const std::vector<Edge>& edges) {
  const std::set<PeerName> all = part_of(self, {}, edges);
  std::vector<CutVertex> out;
  for (const PeerName lost : all) {
    std::size_t largest = 0;
    for (const PeerName start : all) {
      if (start != lost) largest = std::max(largest, part_of(start, lost, edges).size());
    }
    if (largest + 1 < all.size()) out.push_back({lost, all.size() - 1 - largest});
  }
  return out;
}

}  // namespace

TEST_CASE(
    "cut vertices: the hub of a star is one, seen from any host, and a second hub ends that") {
  std::vector<Edge> edges{{vertex(0), vertex(1)}, {vertex(2), vertex(0)}, {vertex(0), vertex(3)}};
  for (const PeerName self : {vertex(0), vertex(2)})
    CHECK(cut_vertices(self, edges) == std::vector<CutVertex>{{vertex(0), 2}});
  edges.insert(edges.end(), {{vertex(1), vertex(2)}, {vertex(1), vertex(3)}});
  CHECK(cut_vertices(vertex(0), edges).empty());
  CHECK(cut_vertices(vertex(9), {}).empty());
}

TEST_CASE("cut vertices: random graphs give the same result as removing each host") {
  for (std::uint64_t seed = 0; seed < 300; ++seed) {
    std::vector<Edge> edges;
    for (std::uint64_t i = 0; i < seed % 14; ++i)
      edges.emplace_back(vertex(mix(seed * 100 + i) % 9), vertex(mix(seed * 100 + i + 50) % 9));
    CHECK(cut_vertices(vertex(0), edges) == by_removing_each(vertex(0), edges));
  }
}

TEST_CASE("cut vertices: a chain of as many hosts as a mesh can have needs no deep stack") {
  std::vector<Edge> edges;
  for (std::uint64_t i = 1; i < 20'000; ++i)
    edges.emplace_back(vertex(i - 1), vertex(i));
  CHECK(cut_vertices(vertex(0), edges).size() == 19'998);
}

}  // namespace weft::health
