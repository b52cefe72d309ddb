// SPDX-License-Identifier: Apache-2.0
#include "router/dataplane/fastdp/core/maps.h"

#include <algorithm>
#include <bit>
#include <utility>

#include "router/dataplane/fastdp/programs/layout.h"

namespace weft::fastdp {

Maps::Maps(Config config)
    : config_(config),
      links_(WEFT_SHORT_IDS),
      routes_(WEFT_SHORT_IDS),
      tree_values_(WEFT_SHORT_IDS),
      wants_(WEFT_SHORT_IDS) {}

void Maps::adopt(TimePoint now, Held held) {
  own_id_ = held.own.value();
  links_ = std::move(held.link);
  routes_ = std::move(held.route);
  tree_values_ = std::move(held.tree);
  std::uint32_t hops = 0;
  for (std::uint16_t id = 0; id < WEFT_SHORT_IDS; ++id) {
    // Lists are written in the order of IDs, so free room begins where the last one ends.
    if (const std::uint32_t count = weft_tree_count(tree_values_[id]); count > 0) {
      next_hop_ = (weft_tree_first(tree_values_[id]) + count) % WEFT_HOPS;
      hops += count;
      Tree& tree = trees_[id] = {.hops = {}, .user = weft_tree_user(tree_values_[id]) != 0};
      for (std::uint32_t i = 0; i < count; ++i)
        tree.hops.push_back(held.hop[(weft_tree_first(tree_values_[id]) + i) % WEFT_HOPS]);
    }
    if (links_[id] == 0) continue;
    awaited_.insert(id);
    near_.insert(weft_link_remote(links_[id]));
  }
  lists_.emplace_back(now, hops);
  if (!awaited_.empty()) frozen_until_ = restart_until_ = now + kRestartMax;
  changed_ = true;
}

void Maps::set_ids(std::map<PeerName, ShortId> ids) {
  if (ids == ids_) return;
  std::swap(ids, ids_);
  for (const auto& [peer, id] : ids) {
    if (!id_of(peer)) left_.insert(id.value());
  }
  for (auto& [peer, n] : neighbours_) {
    const auto id = id_of(peer);
    // Of two peers with one ID the other may have it now.
    if (id || (n.id && peer_of(*n.id))) n.id = id;
  }
  changed_ = true;
}

void Maps::set_routes(std::map<PeerName, PeerName> unicast, Trees trees,
                      std::map<PeerName, PeerName> parents) {
  unicast_ = std::move(unicast);
  broadcast_ = std::move(trees);
  parents_ = std::move(parents);
  changed_ = true;
}

std::optional<ShortId> Maps::id_of(PeerName peer) const {
  const auto at = ids_.find(peer);
  return at == ids_.end() ? std::nullopt : std::optional(at->second);
}

std::optional<PeerName> Maps::peer_of(ShortId id) const {
  const auto at = std::ranges::find(ids_, id, [](const auto& entry) { return entry.second; });
  return at == ids_.end() ? std::nullopt : std::optional(at->first);
}

bool Maps::floods(PeerName origin, PeerName hop) const {
  const auto from = id_of(origin);
  const auto to = id_of(hop);
  const auto tree = from ? trees_.find(from->value()) : trees_.end();
  return to && links_[to->value()] != 0 && tree != trees_.end() &&
         std::ranges::find(tree->second.hops, std::uint64_t{to->value()}) !=
             tree->second.hops.end();
}

void Maps::watch(TimePoint now, PeerName neighbour, Ipv4Addr remote, std::uint64_t conn_uid) {
  Neighbour& n = neighbours_[neighbour];
  // The kernel keeps a link that it carried before the neighbour's weaver restarted.
  if (n.remote != remote) n.mtu = 0;
  if (n.until) n.until = std::min(*n.until, now + kReturnMax);
  if (frozen_until_) frozen_until_ = std::min(*frozen_until_, now + kReturnMax);
  if (!awaited_.empty() && !n.held_until && n.mtu == 0) n.held_until = now + kReturnMax;
  if (const auto id = id_of(neighbour)) n.id = id;
  n.remote = remote;
  n.conn_uid = conn_uid;
  n.linked = true;
  changed_ = true;
}

void Maps::carry(PeerName neighbour, int mtu) {
  const auto at = neighbours_.find(neighbour);
  if (at == neighbours_.end()) return;
  at->second.mtu = mtu;
  at->second.until.reset();
  at->second.held_until.reset();
  if (const auto id = at->second.id) {
    awaited_.erase(id->value());
    // The tables that are held do not lead to this neighbour.
    if (weft_link_remote(links_[id->value()]) != at->second.remote.value) frozen_until_.reset();
  }
  released_.erase(neighbour);
  changed_ = true;
}

void Maps::release(PeerName neighbour) {
  if (const auto at = neighbours_.find(neighbour); at != neighbours_.end()) {
    at->second.mtu = 0;
    at->second.until.reset();
  }
  released_.insert(neighbour);
  changed_ = true;
}

void Maps::on_gone(TimePoint now, PeerName neighbour, bool well) {
  const auto at = neighbours_.find(neighbour);
  if (at == neighbours_.end()) return;
  at->second.linked = false;
  // After a restart both ends may dial at once, and one connection ends before it can prove the
  // path. That says nothing about the path, which keeps the rest of its time.
  if (at->second.mtu == 0 || (!well && !at->second.until)) {
    neighbours_.erase(at);
  } else if (!at->second.until) {
    at->second.until = now + kRestartMax;
  }
  changed_ = true;
}

void Maps::learn(MacAddr mac, PeerName peer, std::vector<Store>& out) const {
  const auto id = id_of(peer);
  if (peer == config_.us || !id) return;
  out.push_back({.table = Table::macs, .key = mac_key(mac), .value = id->value()});
}

void Maps::expire(TimePoint now) {
  for (auto at = neighbours_.begin(); at != neighbours_.end();) {
    auto& [peer, n] = *at;
    const auto route = unicast_.find(peer);
    const bool detour = n.until && !n.linked && route != unicast_.end() && route->second.known() &&
                        route->second != peer;
    if (!detour) {
      n.detour_at.reset();
    } else if (!n.detour_at) {
      n.detour_at = now + kDetourSettled;
    }
    const bool over = n.until && (now >= *n.until || (n.detour_at && now >= *n.detour_at));
    if (over && !n.linked) {
      at = neighbours_.erase(at);
      continue;
    }
    if (over) {
      n.mtu = 0;
      n.until.reset();
    }
    ++at;
  }
}

// The neighbour is back and its path is not: user space has another way.
void Maps::give_up_unproved(TimePoint now) {
  for (auto& entry : neighbours_) {
    auto& n = entry.second;
    if (!n.held_until || now < *n.held_until) continue;
    n.held_until.reset();
    std::erase_if(awaited_, [&](std::uint16_t id) {
      return n.id ? n.id->value() == id : weft_link_remote(links_[id]) == n.remote.value;
    });
  }
}

void Maps::expire_held(TimePoint now) {
  give_up_unproved(now);
  if (restart_until_ && now >= *restart_until_) {
    left_.insert(awaited_.begin(), awaited_.end());
    awaited_.clear();
  }
  if (awaited_.empty()) restart_until_.reset();
  if (!restart_until_ || (frozen_until_ && now >= *frozen_until_)) frozen_until_.reset();
}

void Maps::settle(TimePoint now, std::vector<Store>& out) {
  const auto due = next_deadline();
  if (!changed_ && (!due || now < *due)) return;
  changed_ = false;
  expire(now);
  settle_own_id(out);
  if (!own_id_) return;
  settle_released(out);
  settle_near(true, out);
  expire_held(now);
  settle_macs(out);
  if (frozen_until_) return note_adopted_floods();
  const Values links = wanted_links();
  store(Table::link, links_, links, false, out);
  store(Table::route, routes_, wanted_routes(), true, out);
  // Trees change before links: a tree that names a removed link would lose copies.
  if (settle_trees(now, out)) {
    store(Table::link, links_, links, true, out);
    settle_near(false, out);
  }
}

// An adopted tree may also hand floods to user space, which must not repeat the kernel's copies.
void Maps::note_adopted_floods() {
  flooded_.clear();
  for (const auto& [peer, id] : ids_) {
    if (floods(config_.us, peer)) flooded_.push_back(peer);
  }
}

void Maps::settle_released(std::vector<Store>& out) {
  std::erase_if(released_, [&](PeerName peer) {
    const auto id = id_of(peer);
    if (!id) return false;
    awaited_.erase(id->value());
    // The trees follow in this settle(), or at the end of the restart.
    if (std::exchange(links_[id->value()], 0) != 0) out.push_back({Table::link, id->value(), 0});
    return true;
  });
}

// Only when a peer is gone: user space forgets its addresses, too, and tells them again if it is
// back. Those behind a neighbour with which the kernel goes on stay known as long.
void Maps::settle_macs(std::vector<Store>& out) {
  std::set<std::uint16_t> kept = awaited_;
  for (const auto& [peer, n] : neighbours_) {
    if (n.id && n.until) kept.insert(n.id->value());
  }
  std::erase_if(left_, [&](std::uint16_t id) {
    if (peer_of(*ShortId::make(id))) return true;
    if (kept.contains(id)) return false;
    out.push_back({.table = Table::macs_of, .key = id});
    return true;
  });
}

// Starts over if our ID has changed, since no neighbour accepts frames from the old one.
void Maps::settle_own_id(std::vector<Store>& out) {
  const auto ours = id_of(config_.us);
  if (!ours || own_id_ == ours->value()) return;
  store(Table::link, links_, Values(WEFT_SHORT_IDS), true, out);
  awaited_.clear();
  own_id_ = ours->value();
  out.push_back({.table = Table::own_id, .value = *own_id_});
}

void Maps::settle_near(bool only_add, std::vector<Store>& out) {
  Values wants(WEFT_SHORT_IDS);
  std::set<std::uint32_t> near;
  for (const auto& [peer, n] : neighbours_) {
    near.insert(n.remote.value);
    // In network order, as in the heartbeat.
    if (n.id) wants[n.id->value()] = std::byteswap(n.conn_uid);
  }
  for (const std::uint16_t id : awaited_)
    near.insert(weft_link_remote(links_[id]));
  for (const std::uint32_t address : near) {
    if (near_.insert(address).second) out.push_back({Table::near, address, 1});
  }
  store(Table::want, wants_, wants, !only_add, out);
  if (only_add) return;
  std::erase_if(near_, [&](std::uint32_t address) {
    if (near.contains(address)) return false;
    out.push_back({Table::near, address, 0});
    return true;
  });
}

Maps::Values Maps::wanted_links() const {
  Values links(WEFT_SHORT_IDS);
  for (const auto& [peer, n] : neighbours_) {
    if (!n.id || n.mtu == 0) continue;
    links[n.id->value()] = weft_link(n.remote.value, static_cast<std::uint32_t>(n.mtu));
  }
  for (const std::uint16_t id : awaited_)
    links[id] = links_[id];
  return links;
}

// Routes to neighbours without an ID lead to ourselves, where no link is, so user space takes the
// frames.
Maps::Values Maps::wanted_routes() const {
  Values routes(WEFT_SHORT_IDS);
  for (const auto& [destination, hop] : unicast_) {
    const auto to = id_of(destination);
    if (!to || !hop.known() || destination == config_.us) continue;
    const auto by = id_of(hop);
    const bool kernel = by && (hop == destination || !config_.direct_only);
    const auto parent = parents_.find(destination);
    routes[to->value()] = weft_route(kernel ? by->value() : *own_id_,
                                     address_of(parent != parents_.end() ? parent->second : hop));
  }
  for (const auto& [peer, n] : neighbours_) {
    if (n.id && n.until) routes[n.id->value()] = weft_route(n.id->value(), n.remote.value);
  }
  for (const std::uint16_t id : awaited_) {
    if (routes[id] == 0) routes[id] = weft_route(id, weft_link_remote(links_[id]));
  }
  return routes;
}

std::uint32_t Maps::address_of(PeerName neighbour) const {
  if (const auto at = neighbours_.find(neighbour); at != neighbours_.end()) {
    return at->second.remote.value;
  }
  const auto id = id_of(neighbour);
  return id && awaited_.contains(id->value()) ? weft_link_remote(links_[id->value()]) : 0;
}

Maps::Tree Maps::tree_of(PeerName origin, const std::vector<PeerName>& hops) {
  const bool ours = origin == config_.us;
  Tree tree;
  const auto add = [&](PeerName hop) {
    const auto at = neighbours_.find(hop);
    if (at == neighbours_.end() || !at->second.id ||
        (at->second.mtu == 0 && !awaited_.contains(at->second.id->value())) ||
        tree.hops.size() == WEFT_FLOOD_MAX) {
      tree.user = true;
      return;
    }
    tree.hops.push_back(at->second.id->value());
    if (ours) flooded_.push_back(hop);
  };
  for (const PeerName hop : hops)
    add(hop);
  if (!ours) return tree;
  for (const auto& [peer, n] : neighbours_) {
    if (n.until && std::ranges::find(hops, peer) == hops.end()) add(peer);
  }
  for (const std::uint16_t id : awaited_) {
    const auto awaited = peer_of(*ShortId::make(id));
    const auto route = awaited ? unicast_.find(*awaited) : unicast_.end();
    const bool reached = route != unicast_.end() && route->second.known();
    if (!reached && tree.hops.size() < WEFT_FLOOD_MAX) tree.hops.push_back(id);
  }
  std::ranges::sort(flooded_);
  return tree;
}

std::map<std::uint16_t, Maps::Tree> Maps::wanted_trees() {
  flooded_.clear();
  std::map<std::uint16_t, Tree> trees;
  for (const auto& [origin, hops] : broadcast_) {
    const auto id = id_of(origin);
    if (!id) continue;
    Tree tree = tree_of(origin, hops);
    if (!tree.hops.empty() || tree.user) trees.emplace(id->value(), std::move(tree));
  }
  return trees;
}

// Needed for the hub of a large star, which has a long list for each leaf.
void Maps::limit(std::map<std::uint16_t, Tree>& trees) const {
  std::size_t room = WEFT_HOPS / 2 - WEFT_FLOOD_MAX;
  for (auto& [id, tree] : trees) {
    if (id == own_id_) continue;
    if (tree.hops.size() <= room) {
      room -= tree.hops.size();
      continue;
    }
    tree = {.hops = {}, .user = true};
  }
}

// Never overwrites lists of hops that a program may be reading: writes all lists again, behind the
// present ones, and then the descriptors.
bool Maps::settle_trees(TimePoint now, std::vector<Store>& out) {
  std::map<std::uint16_t, Tree> wanted = wanted_trees();
  limit(wanted);
  waits_for_room_ = false;
  if (wanted == trees_) {
    Values same(WEFT_SHORT_IDS);
    for (const auto& [id, tree] : trees_)
      same[id] = tree_values_[id];
    store(Table::tree, tree_values_, same, true, out);
    return true;
  }
  std::uint32_t size = 0;
  for (const auto& [id, tree] : wanted)
    size += static_cast<std::uint32_t>(tree.hops.size());
  while (lists_.size() > 1 && lists_[1].first + kHopsInUse <= now)
    lists_.pop_front();
  std::uint32_t used = 0;
  for (const auto& [when, hops] : lists_)
    used += hops;
  if (used + size > WEFT_HOPS) {
    waits_for_room_ = lists_.size() > 1;
    return false;
  }
  Values values(WEFT_SHORT_IDS);
  for (const auto& [id, tree] : wanted) {
    values[id] = weft_tree(next_hop_, static_cast<std::uint32_t>(tree.hops.size()), tree.user);
    for (const std::uint64_t hop : tree.hops) {
      out.push_back({Table::hop, next_hop_, hop});
      next_hop_ = (next_hop_ + 1) % WEFT_HOPS;
    }
  }
  lists_.emplace_back(now, size);
  store(Table::tree, tree_values_, values, true, out);
  trees_ = std::move(wanted);
  return true;
}

void Maps::store(Table table, Values& held, const Values& wanted, bool removals,
                 std::vector<Store>& out) {
  for (std::size_t key = 0; key < held.size(); ++key) {
    if (held[key] == wanted[key] || (wanted[key] == 0 && !removals)) continue;
    held[key] = wanted[key];
    out.push_back({table, key, wanted[key]});
  }
}

std::optional<TimePoint> Maps::next_deadline() const {
  std::optional<TimePoint> next = earliest(restart_until_, frozen_until_);
  for (const auto& [peer, n] : neighbours_)
    next = earliest(next, earliest(n.held_until, earliest(n.until, n.detour_at)));
  // The oldest list was replaced when the second was written.
  if (waits_for_room_) next = earliest(next, lists_[1].first + kHopsInUse);
  return next;
}

}  // namespace weft::fastdp
