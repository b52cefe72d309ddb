// SPDX-License-Identifier: Apache-2.0
#include "router/daemon/edges/port_tuner.h"

#include <map>

#include "router/dataplane/swift/core/packets/big_tcp.h"
#include "router/host/linux/addresses_in_use.h"
#include "router/host/linux/bridge.h"
#include "router/host/linux/gso_limits.h"

namespace weft::daemon {
namespace {

// A frame must be smaller than the limit.
constexpr std::uint32_t kBigPortLimit = swift::kBigFrameMax + 1024;

// A stack in user space would drop BIG TCP packets, so the kernel has to segment them for it.
void tune_host_end(linux_net::Netlink& nl, const linux_net::Link& port, bool big_tcp) {
  const auto limits = linux_net::gso_limits(nl, port.index);
  if (!limits) return;
  if (limits->general != linux_net::kDefaultGsoLimit && limits->general != kBigPortLimit) return;
  const auto big = big_tcp ? linux_net::peer_has_address(nl, port) : Result<bool>(false);
  const std::uint32_t wanted = big && *big ? kBigPortLimit : linux_net::kDefaultGsoLimit;
  if (limits->general != wanted) static_cast<void>(set_gso_limit(nl, port.index, wanted));
}

}  // namespace

void PortTuner::run() {
  auto nl = linux_net::Netlink::open();
  if (!nl) return;
  const auto bridge = linux_net::find_link(*nl, config_.bridge);
  if (!bridge) return;
  auto ports = linux_net::bridge_ports(*nl, bridge->index);
  if (!ports) return;
  std::erase_if(*ports, [](const linux_net::Link& port) { return !port.peer_ns || !port.running; });
  for (const linux_net::Link& port : *ports)
    tune_host_end(*nl, port, config_.big_tcp);
  if (config_.fit_batches) fit_new_containers(*nl, *ports);
}

// The CNI plugin and `weave attach` set the limit themselves. This is for Docker's containers, and
// for those that an older version has attached.
void PortTuner::fit_new_containers(linux_net::Netlink& nl,
                                   const std::vector<linux_net::Link>& ports) {
  std::map<int, std::vector<const linux_net::Link*>> by_namespace;
  const auto seen_before = std::exchange(seen_, {});
  for (const linux_net::Link& port : ports) {
    seen_.insert(port.index);
    if (seen_before.contains(port.index)) continue;
    const auto limits = linux_net::peer_gso_limits(nl, port);
    if (limits && limits->general == linux_net::kDefaultGsoLimit) {
      by_namespace[*port.peer_ns].push_back(&port);
    }
  }
  if (by_namespace.empty()) return;
  linux_net::visit_namespaces([&](const std::string& path) {
    if (by_namespace.empty()) return;
    const auto ns = linux_net::NetNs::open(path);
    if (!ns) return;
    const auto number = linux_net::namespace_number(nl, *ns);
    if (!number || !*number || !by_namespace.contains(**number)) return;
    auto inside = linux_net::Netlink::open(*ns);
    if (!inside) return;
    for (const linux_net::Link* port : by_namespace.at(**number))
      static_cast<void>(set_gso_limit(*inside, port->peer, linux_net::batch_gso_limit(port->mtu)));
    by_namespace.erase(**number);
  });
}

}  // namespace weft::daemon
