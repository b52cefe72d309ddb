// SPDX-License-Identifier: Apache-2.0
// All that a host needs to enforce access rules, as weaver hands it to weave-npc: the signed rules,
// and who has which address. Both programs come from one release, so the format may change with its
// first byte.
#pragma once

#include <string>
#include <vector>

#include "base/peer_name.h"
#include "base/tag_name.h"
#include "router/rules/inventory.h"

namespace weft::rules {

inline constexpr std::size_t kViewBytesMax = 64UL << 20;

struct Host {
  PeerName name;
  std::string nickname;
  Inventory inventory;
  Tags tags{};
  friend bool operator==(const Host&, const Host&) = default;
};

// A subnet route. The default route has the length 0.
struct RoutedPrefix {
  IpNet prefix;
  std::vector<PeerName> gateways;
  friend bool operator==(const RoutedPrefix&, const RoutedPrefix&) = default;
};

struct MeshView {
  PeerName self;
  std::string bridge;
  std::string document;  // see rule_set.h
  // weaver has just started, and may not have heard from all hosts.
  bool settling = false;
  std::vector<IpNet> range;  // of containers, in each family
  std::vector<RoutedPrefix> routes;
  std::vector<Host> hosts;  // those that report, this one included
  friend bool operator==(const MeshView&, const MeshView&) = default;
};

Bytes write_view(const MeshView& view);
Result<MeshView> parse_view(ByteView in);

}  // namespace weft::rules
