// SPDX-License-Identifier: Apache-2.0
#include "router/health/cut_vertices.h"

#include <algorithm>
#include <map>

namespace weft::health {
namespace {

struct Vertex {
  std::vector<Vertex*> neighbors;
  std::size_t next = 0;   // neighbor to visit
  std::size_t order = 0;  // of the first visit, from 1
  std::size_t low = 0;    // the least order that its subtree has an edge to
  std::size_t size = 1;   // of its subtree
  // Of the subtrees that only this vertex connects to the rest.
  std::size_t separated = 0, largest_separated = 0;
};

// Hopcroft and Tarjan's depth-first search. Returns the number of vertices visited.
std::size_t search_from(Vertex& root) {
  std::size_t count = 1;
  root.order = root.low = count;
  std::vector<Vertex*> path{&root};
  while (true) {
    Vertex& at = *path.back();
    if (at.next < at.neighbors.size()) {
      Vertex& neighbor = *at.neighbors[at.next++];
      if (neighbor.order == 0) {
        neighbor.order = neighbor.low = ++count;
        path.push_back(&neighbor);
      }
      at.low = std::min(at.low, neighbor.order);
      continue;
    }
    path.pop_back();
    if (path.empty()) return count;
    Vertex& parent = *path.back();
    parent.low = std::min(parent.low, at.low);
    parent.size += at.size;
    if (at.low < parent.order) continue;
    parent.separated += at.size;
    parent.largest_separated = std::max(parent.largest_separated, at.size);
  }
}

}  // namespace

std::vector<CutVertex> cut_vertices(PeerName self, const std::vector<Edge>& edges) {
  std::map<PeerName, Vertex> vertices;
  for (const auto& [from, to] : edges) {
    Vertex& one = vertices[from];
    Vertex& other = vertices[to];
    one.neighbors.push_back(&other);
    other.neighbors.push_back(&one);
  }
  const std::size_t others = search_from(vertices[self]) - 1;
  std::vector<CutVertex> out;
  for (const auto& [name, vertex] : vertices) {
    const std::size_t largest = std::max(vertex.largest_separated, others - vertex.separated);
    if (largest < others) out.push_back({.host = name, .cut_off = others - largest});
  }
  return out;
}

}  // namespace weft::health
