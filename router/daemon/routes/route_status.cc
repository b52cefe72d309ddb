// SPDX-License-Identifier: Apache-2.0
// The part of MeshRoutes that gathers its status.
#include <algorithm>

#include "router/daemon/routes/mesh_routes.h"

namespace weft::daemon {

// Routes name hosts by peer name, and a reinstalled host has a new one.
std::vector<PeerName> MeshRoutes::namesakes_of_absent(PeerName name) const {
  std::vector<PeerName> out;
  const auto known = memory_.nicknames.find(name);
  if (known == memory_.nicknames.end() || known->second.empty() || parts_.node.reachable(name))
    return out;
  for (const auto& [other, record] : parts_.node.topology().peers()) {
    if (other != name && record.nickname == known->second) out.push_back(other);
  }
  return out;
}

std::vector<RoutesStatus::ReplacedClient> MeshRoutes::replaced_clients() const {
  std::set<PeerName> clients, ours;
  for (const Line& line : lines_) {
    const bool via_us = std::ranges::count(line.route.via, parts_.node.name().text()) != 0;
    for (const std::string& text : line.route.clients) {
      clients.insert(find_host(text));
      if (via_us) ours.insert(find_host(text));
    }
  }
  std::vector<RoutesStatus::ReplacedClient> out;
  for (const PeerName name : ours) {
    for (const PeerName other : namesakes_of_absent(name)) {
      if (!clients.contains(other) && other != parts_.node.name()) {
        out.push_back({other, memory_.nicknames.at(name)});
      }
    }
  }
  return out;
}

RoutesStatus MeshRoutes::status() const {
  const peer::ConfigNews& news = parts_.config.news();
  const auto* document = news.document(trust::ConfigKind::routes);
  return {.decisions = decisions_,
          .errors = errors_,
          .key_replaced =
              document != nullptr && !document->text.empty() && !news.is_admin(document->admin),
          .rejected = news.rejected_count(),
          .obstacles = obstacles_,
          .hints = hints_,
          .replaced_clients = replaced_clients(),
          .unguarded = unguarded_,
          .bypassing = bypassing_};
}

}  // namespace weft::daemon
