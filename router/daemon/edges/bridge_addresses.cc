// SPDX-License-Identifier: Apache-2.0
#include "router/daemon/edges/bridge_addresses.h"

#include <algorithm>

#include "base/ident.h"

namespace weft::daemon {
namespace {

void add_held(const ipam::OwnedMap& holders, std::vector<Cidr>& out) {
  const auto held = holders.find(std::string(kExposeIdent));
  if (held != holders.end()) out.insert(out.end(), held->second.begin(), held->second.end());
}

std::vector<Cidr> recorded(const StoredState& stored) {
  std::vector<Cidr> out;
  out.reserve(stored.exposed.size());
  for (const Exposed& e : stored.exposed)
    out.push_back(e.address);
  // The holder may also have been given addresses of others, by an earlier version.
  if (out.empty()) add_held(stored.allocator.owned, out);
  add_held(stored.given_by_weave, out);
  return out;
}

}  // namespace

BridgeAddresses sort_addresses(const std::vector<Cidr>& present, const StoredState& stored,
                               bool made_by_us) {
  const std::vector<Cidr> known = recorded(stored);
  // After a loss of the state, or behind a Weave without IPAM, nothing tells them apart.
  const bool all = known.empty() && !(made_by_us && stored.allocator.ring);
  BridgeAddresses out{.exposed = stored.exposed, .foreign = {}};
  for (const Cidr address : present) {
    if (std::ranges::count(stored.exposed, address, &Exposed::address) != 0) continue;
    if (all || std::ranges::count(known, address) != 0) {
      out.exposed.push_back({.address = address});
    } else {
      out.foreign.push_back(address);
    }
  }
  return out;
}

}  // namespace weft::daemon
