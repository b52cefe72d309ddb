// SPDX-License-Identifier: Apache-2.0
#include "router/routes/prefixes.h"

#include <algorithm>

namespace weft::routes {

bool covers(const IpNet& outer, const IpNet& inner) {
  return outer.prefix_len() <= inner.prefix_len() && outer.contains(inner.addr());
}

std::vector<IpNet> subtract(const IpNet& prefix, const std::vector<IpNet>& holes) {
  std::vector<IpNet> pieces;
  std::vector<IpNet> open{prefix};
  while (!open.empty()) {
    const IpNet net = open.back();
    open.pop_back();
    if (std::ranges::any_of(holes, [&](const IpNet& hole) { return covers(hole, net); })) continue;
    if (std::ranges::none_of(holes, [&](const IpNet& hole) { return net.overlaps(hole); })) {
      pieces.push_back(net);
      continue;
    }
    for (const IpAddr& end : {net.last(), net.first()}) {
      if (const auto half = IpNet::make(end, net.prefix_len() + 1U)) open.push_back(half->subnet());
    }
  }
  return pieces;
}

bool any_contains(const std::vector<IpNet>& nets, const IpAddr& address) {
  return std::ranges::any_of(nets, [&](const IpNet& net) { return net.contains(address); });
}

std::vector<IpNet> outermost(std::vector<IpNet> nets) {
  std::ranges::sort(nets);
  std::vector<IpNet> out;
  for (const IpNet& net : nets) {
    if (out.empty() || !covers(out.back(), net)) out.push_back(net);
  }
  return out;
}

}  // namespace weft::routes
