// SPDX-License-Identifier: Apache-2.0
// The list of peers and the locks in annotations of the ConfigMap weave-net. They ensure that only
// one peer takes over the addresses of a node that is gone. The format is Weave's, whose agents
// read it too:
//
//   kube-peers.weave.works/peers   {"Peers":[{"PeerName":"7a:9f:…","NodeName":"node1"},…]}
//   kube-peers.weave.works/7a_9f_eb_b6_0c_6e   the peer that is taking over from 7a:9f:eb:b6:0c:6e
//
// Source: weave 2.8.1, prog/kube-utils/{peerlist,annotations,main}.go. The functions edit the whole
// ConfigMap as JSON and leave everything else in it alone.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/peer_name.h"
#include "plugin/kube/core/json_text.h"

namespace weft::kube {

// The server's limit for all annotations of an object, keys and values together (apimachinery:
// TotalAnnotationSizeLimitB): some 2,700 nodes with names of 50 letters.
inline constexpr std::size_t kAnnotationsMax = std::size_t{256} * 1024;
// Reserved for locks: the list of peers never grows into it.
inline constexpr std::size_t kLockRoom = std::size_t{4} * 1024;

struct ListedPeer {
  std::string peer_name;  // as text: Weave compares texts
  std::string node_name;
  friend bool operator==(const ListedPeer&, const ListedPeer&) = default;
};

struct PeerList {
  std::vector<ListedPeer> peers;

  const ListedPeer* find(std::string_view peer_name) const;
  bool contains(std::string_view peer_name) const { return find(peer_name) != nullptr; }
};

// An absent annotation is an empty list. An unreadable one is an error and must not be overwritten:
// the addresses of its peers depend on it.
Result<PeerList> read_peer_list(const Json& config_map);
void write_peer_list(Json& config_map, const PeerList& list);

// Weft's own addition to the ConfigMap's data. Only an etcd restore lowers it. So a peer that is
// missing from a lower version than it has seen was not removed: the backup is older than its
// entry.
std::int64_t list_version(const Json& config_map);
// Adds 1, or more to reach `at_least`.
void raise_list_version(Json& config_map, std::int64_t at_least = 0);

std::string lock_key(std::string_view peer_name);
std::optional<std::string> lock_holder(const Json& config_map, std::string_view peer_name);

bool has_room(const Json& config_map, const ListedPeer& peer);
// Returns true if the object was changed and must be written; false if the peer is listed, or there
// is no room.
bool list_peer(Json& config_map, PeerList& list, const ListedPeer& peer);
// Takes the lock on `peer`. Only its holder may take over from that peer. The lock is free if its
// holder is no longer listed.
enum class LockOutcome : std::uint8_t { taken, already_mine, held_by_other };
LockOutcome take_lock(Json& config_map, const PeerList& list, std::string_view peer,
                      std::string_view own_name);
// Releases the lock, if it is ours. Returns true if that changed the object.
bool release_lock(Json& config_map, std::string_view peer, std::string_view own_name);
// After a takeover, removes the peer's entry, its own locks on others and the lock on it.
bool forget_listed(Json& config_map, PeerList& list, std::string_view peer);

}  // namespace weft::kube
