// SPDX-License-Identifier: Apache-2.0
#include "router/host/linux/bridge_netfilter.h"

#include "router/host/linux/internal/link_request.h"
#include "router/host/linux/internal/sys_error.h"
#include "router/host/linux/sysctl.h"

namespace weft::linux_net {

bool bridge_netfilter_loaded() {
  const auto known = read_sysctl("net/bridge/bridge-nf-call-iptables");
  return known || known.error().code != Errc::not_found;
}

Result<std::optional<BridgeNetfilter>> bridge_netfilter(Netlink& nl, std::string_view bridge) {
  if (!valid_link_name(bridge)) return sys_error(ENODEV, "no such network interface");
  Request request(RTM_GETLINK, NLM_F_REQUEST);
  request.fixed(ifinfomsg{}).text(IFLA_IFNAME, bridge);
  std::optional<BridgeNetfilter> found;
  bool is_bridge = false;
  const auto done = nl.query(request, "cannot inspect the bridge", [&](nlmsghdr* answer) {
    const Attributes<IFLA_MAX> attributes(answer, sizeof(ifinfomsg));
    const Attributes<IFLA_INFO_MAX> info(attributes.find(IFLA_LINKINFO));
    is_bridge = info.text(IFLA_INFO_KIND) == "bridge";
    const Attributes<IFLA_BR_MAX> settings(info.find(IFLA_INFO_DATA));
    const auto ipv4 = settings.u8(IFLA_BR_NF_CALL_IPTABLES);
    if (!is_bridge || !ipv4) return;
    found = {.ipv4 = *ipv4 != 0, .ipv6 = settings.u8(IFLA_BR_NF_CALL_IP6TABLES).value_or(0) != 0};
  });
  if (!done) return done.error();
  if (!is_bridge) return sys_error(ENODEV, "not a bridge");
  return found;
}

Result<> set_bridge_netfilter(Netlink& nl, IfIndex bridge, BridgeNetfilter to) {
  LinkChange change(bridge);
  Request& request = change.request();
  request.nest(IFLA_LINKINFO, [&] {
    request.text(IFLA_INFO_KIND, "bridge").nest(IFLA_INFO_DATA, [&] {
      request.u8(IFLA_BR_NF_CALL_IPTABLES, to.ipv4 ? 1 : 0)
          .u8(IFLA_BR_NF_CALL_IP6TABLES, to.ipv6 ? 1 : 0);
    });
  });
  return nl.call(request, "cannot set whether the bridge calls the firewall");
}

}  // namespace weft::linux_net
