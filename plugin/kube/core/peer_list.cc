// SPDX-License-Identifier: Apache-2.0
#include "plugin/kube/core/peer_list.h"

#include <algorithm>

#include "base/text.h"
#include "plugin/kube/core/objects.h"

namespace weft::kube {

namespace {

constexpr std::string_view kPrefix = "kube-peers.weave.works/";
constexpr const char* kListKey = "kube-peers.weave.works/peers";
constexpr const char* kVersionKey = "peer-list-version";

const Json* annotations_of(const Json& config_map) {
  const Json* meta = member(config_map, "metadata");
  return meta == nullptr ? nullptr : member(*meta, "annotations");
}

Json& annotations_in(Json& config_map) {
  return object_in(object_in(config_map, "metadata"), "annotations");
}

std::optional<std::string> annotation(const Json& config_map, const std::string& key) {
  const Json* annotations = annotations_of(config_map);
  const Json* value = annotations == nullptr ? nullptr : member(*annotations, key.c_str());
  if (value == nullptr || !value->is_string()) return std::nullopt;
  return value->get<std::string>();
}

using Ordered = nlohmann::ordered_json;  // Go writes fields in the order of the structure

Ordered entry_of(const ListedPeer& peer) {
  return {{"PeerName", peer.peer_name}, {"NodeName", peer.node_name}};
}

std::string text_of_list(const Ordered& entries) {
  return Ordered{{"Peers", entries}}.dump(-1, ' ', false, Ordered::error_handler_t::replace);
}

std::size_t annotations_size(const Json& config_map) {
  std::size_t size = 0;
  const Json* annotations = annotations_of(config_map);
  if (annotations == nullptr || !annotations->is_object()) return size;
  for (const auto& [key, value] : annotations->items())
    size += key.size() + (value.is_string() ? value.get_ref<const std::string&>().size() : 0);
  return size;
}

}  // namespace

const ListedPeer* PeerList::find(std::string_view peer_name) const {
  auto at = std::find_if(peers.begin(), peers.end(),
                         [&](const ListedPeer& p) { return p.peer_name == peer_name; });
  return at == peers.end() ? nullptr : &*at;
}

Result<PeerList> read_peer_list(const Json& config_map) {
  PeerList list;
  const auto text = annotation(config_map, kListKey);
  if (!text) return list;
  const Error damaged{Errc::bad_value, 0, "the annotation kube-peers.weave.works/peers is damaged"};
  auto json = parse_json_object(*text, json_limits(kAnnotationsMax));
  if (!json) return damaged;
  const Json* peers = member(*json, "Peers");
  if (peers == nullptr) return list;  // Go writes an empty list as null
  if (!peers->is_array()) return damaged;
  for (const Json& peer : *peers) {
    ListedPeer listed{.peer_name = text_of(peer, "PeerName"),
                      .node_name = text_of(peer, "NodeName")};
    if (listed.peer_name.empty()) return damaged;
    list.peers.push_back(std::move(listed));
  }
  return list;
}

void write_peer_list(Json& config_map, const PeerList& list) {
  Ordered entries = Ordered::array();
  for (const ListedPeer& peer : list.peers)
    entries.push_back(entry_of(peer));
  annotations_in(config_map)[kListKey] = text_of_list(entries);
}

std::int64_t list_version(const Json& config_map) {
  constexpr std::uint64_t kVersionMax = std::uint64_t{1} << 53U;
  const auto version = parse_u64(text_of(object_of(config_map, "data"), kVersionKey));
  return version && *version < kVersionMax ? static_cast<std::int64_t>(*version) : 0;
}

void raise_list_version(Json& config_map, std::int64_t at_least) {
  const std::int64_t version = std::max(list_version(config_map) + 1, at_least);
  object_in(config_map, "data")[kVersionKey] = std::to_string(version);
}

std::string lock_key(std::string_view peer_name) {
  constexpr std::string_view kAllowed =
      "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_./";
  std::string key(kPrefix);
  for (char c : peer_name)
    key += kAllowed.find(c) == std::string_view::npos ? '_' : c;
  return key;
}

std::optional<std::string> lock_holder(const Json& config_map, std::string_view peer_name) {
  return annotation(config_map, lock_key(peer_name));
}

bool has_room(const Json& config_map, const ListedPeer& peer) {
  // An upper bound: includes the comma, and the key in case the annotation does not exist yet.
  const std::size_t more =
      text_of_list(Ordered::array({entry_of(peer)})).size() + 1 + std::string_view(kListKey).size();
  return annotations_size(config_map) + more <= kAnnotationsMax - kLockRoom;
}

bool list_peer(Json& config_map, PeerList& list, const ListedPeer& peer) {
  if (list.contains(peer.peer_name) || !has_room(config_map, peer)) return false;
  list.peers.push_back(peer);
  write_peer_list(config_map, list);
  raise_list_version(config_map);
  return true;
}

LockOutcome take_lock(Json& config_map, const PeerList& list, std::string_view peer,
                      std::string_view own_name) {
  const auto holder = lock_holder(config_map, peer);
  if (holder == own_name) return LockOutcome::already_mine;
  if (holder && list.contains(*holder)) return LockOutcome::held_by_other;
  annotations_in(config_map)[lock_key(peer)] = std::string(own_name);
  return LockOutcome::taken;
}

bool release_lock(Json& config_map, std::string_view peer, std::string_view own_name) {
  if (lock_holder(config_map, peer) != own_name) return false;
  annotations_in(config_map).erase(lock_key(peer));
  return true;
}

bool forget_listed(Json& config_map, PeerList& list, std::string_view peer) {
  bool changed = false;
  Json& annotations = annotations_in(config_map);
  for (auto at = annotations.begin(); at != annotations.end();) {
    const bool theirs = at->is_string() && at->get<std::string>() == peer;
    const bool on_them = at.key() == lock_key(peer);
    changed = changed || theirs || on_them;
    at = theirs || on_them ? annotations.erase(at) : std::next(at);
  }
  const auto gone =
      std::erase_if(list.peers, [&](const ListedPeer& listed) { return listed.peer_name == peer; });
  if (gone != 0) write_peer_list(config_map, list);
  return changed || gone != 0;
}

}  // namespace weft::kube
