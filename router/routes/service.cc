// SPDX-License-Identifier: Apache-2.0
#include "router/routes/service.h"

#include <algorithm>
#include <array>
#include <string_view>

#include "base/printable.h"
#include "router/routes/prefixes.h"

namespace weft::routes {
namespace {

// Container runtimes and hypervisors take private subnets, which may lie inside a routed prefix.
bool is_local_bridge(std::string_view device) {
  constexpr std::size_t kDockerBridgeSize = 15;  // "br-" and a network's ID
  constexpr std::array kPrefixes{"docker", "podman", "cni",   "nerdctl",
                                 "virbr",  "lxcbr",  "lxdbr", "incusbr"};
  return (device.starts_with("br-") && device.size() == kDockerBridgeSize) ||
         std::ranges::any_of(kPrefixes, [&](const char* one) { return device.starts_with(one); });
}

}  // namespace

Service check_service(const IpNet& prefix, const std::vector<OwnRoute>& routes,
                      bool needs_own_route) {
  const OwnRoute* covering = covering_route(routes, prefix);
  const bool specific = covering != nullptr && !is_catch_all(covering->to);
  Service out{.needs_own_route = needs_own_route || (specific && !covering->rejects)};
  for (const OwnRoute& route : routes) {
    const bool inside = !is_catch_all(prefix) && route.to != prefix && covers(prefix, route.to);
    if (!route.usable || (!inside && &route != covering)) continue;
    const bool local = inside && is_local_bridge(route.device);
    if (local && out.needs_own_route) continue;
    if (inside && !local) out.has_inner_lan = true;
    if (!inside && !specific && needs_own_route) {
      out.hint =
          "its route to that network is gone; if the default route leads there now, remove the "
          "subnet route and add it again";
    } else if (!route.forwards) {
      out.hint = forwarding_hint(route.device);
    } else {
      out.works = true;
      out.by_own_route = out.by_own_route || inside || specific;
    }
  }
  if (covering != nullptr && !covering->usable && !covering->rejects && !covering->device.empty()) {
    out.hint = printable(covering->device) + " has no carrier";
  }
  if (out.works) out.hint.clear();
  return out;
}

// With slashes, sysctl also takes a name that has a dot.
std::string forwarding_hint(const std::string& device) {
  return "forwarding is off on one interface; run: sysctl -w net/ipv4/conf/" + printable(device) +
         "/forwarding=1";
}

}  // namespace weft::routes
