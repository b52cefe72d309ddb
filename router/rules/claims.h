// SPDX-License-Identifier: Apache-2.0
// Address and name ownership: decides which of the claims in the hosts' reports count.
// See docs/wire/access-rules.md.
#pragma once

#include <functional>
#include <map>
#include <set>
#include <vector>

#include "router/rules/mesh_view.h"
#include "router/rules/rule_set.h"

namespace weft::rules {

struct Conflict {
  IpAddr address;
  PeerName owner;  // unknown: the address is floating, or nobody's
  std::vector<PeerName> losers;
  friend bool operator==(const Conflict&, const Conflict&) = default;
};

class Claims {
 public:
  struct Context {
    // The unknown peer for an address outside the IPAM ring.
    std::function<PeerName(const IpAddr&)> ring_owner;
    std::set<PeerName> gone{};  // these yield their addresses to hosts that remain
  };

  // Removes from the inventories what does not count: claims that have lost, names that belong to
  // other hosts, floating addresses, and those of routed networks.
  std::vector<Conflict> settle(MeshView& view, const RuleSet& set, const Context& context);

 private:
  PeerName winner(const IpAddr& address, const std::vector<PeerName>& claimants,
                  const Context& context) const;

  std::map<IpAddr, PeerName> owners_;  // after the previous call
};

}  // namespace weft::rules
