// SPDX-License-Identifier: Apache-2.0
#include "gossip/links.h"

#include <utility>

namespace weft::gossip {

LogLine log_line(LogLevel level, const PeerLink& link, std::string text) {
  auto peer = link.theirs ? display_name(link.theirs->name, link.theirs->nickname) : std::string();
  auto address = link.proxy_target.empty() ? link.remote.text() : link.proxy_target;
  return {level, "mesh", std::move(peer), std::move(address), std::move(text)};
}

PeerLink& Links::add(PeerLink link) {
  link.id = LinkId{++last_};
  const LinkId id = link.id;
  return links_.emplace(id, std::move(link)).first->second;
}

PeerLink* Links::find(LinkId id) {
  const auto found = links_.find(id);
  return found == links_.end() ? nullptr : &found->second;
}

PeerLink* Links::neighbour(PeerName peer) {
  const auto found = table_.find(peer);
  return found == table_.end() ? nullptr : find(found->second);
}

void Links::connect(PeerLink& link, TimePoint now) {
  table_[link.theirs->name] = link.id;
  link.ready = true;
  link.ready_since = now;
}

std::optional<PeerLink> Links::take(LinkId id) {
  const auto found = links_.find(id);
  if (found == links_.end()) return std::nullopt;
  std::optional<PeerLink> link = std::move(found->second);
  links_.erase(found);
  if (link->ready) table_.erase(link->theirs->name);
  return link;
}

std::vector<const PeerLink*> Links::connections() const {
  std::vector<const PeerLink*> all;
  all.reserve(table_.size());
  for (const auto& [peer, id] : table_)
    all.push_back(&links_.at(id));
  return all;
}

}  // namespace weft::gossip
