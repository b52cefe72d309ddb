// SPDX-License-Identifier: Apache-2.0
#include "plugin/kube/host/bridge_filter.h"

#include "router/host/linux/sysctl.h"
#include "router/host/netfilter/bridge_module.h"

namespace weft::kube {
namespace {

constexpr std::string_view kOn = "1";

std::string setting_of(Family family) {
  return family == Family::ipv4 ? "bridge-nf-call-iptables" : "bridge-nf-call-ip6tables";
}

}  // namespace

BridgeFilterKernel this_kernel(Family family) {
  const std::string path = "net/bridge/" + setting_of(family);
  return {.value =
              [path] {
                const auto value = linux_net::read_sysctl(path);
                return value ? *value : std::string();
              },
          .load = [] { static_cast<void>(netfilter::request_bridge_module()); },
          .switch_on = [path] { static_cast<void>(linux_net::write_sysctl(path, kOn)); },
          .family = family};
}

std::string ensure_bridge_filter(const BridgeFilterKernel& kernel) {
  if (kernel.value().empty()) kernel.load();
  if (kernel.value().empty()) {
    return "the kernel module br_netfilter is not loaded, so connections to Services fail if "
           "client and backend are on the same node: run 'modprobe br_netfilter' on the node, and "
           "add it to /etc/modules-load.d";
  }
  if (kernel.value() != kOn) kernel.switch_on();
  if (kernel.value() == kOn) return "";
  return "net.bridge." + setting_of(kernel.family) +
         " is not 1 and cannot be set from here, so connections to Services fail if client and "
         "backend are on the same node: set it on the node, and persist it in /etc/sysctl.d";
}

}  // namespace weft::kube
