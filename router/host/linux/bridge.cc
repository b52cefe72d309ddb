// SPDX-License-Identifier: Apache-2.0
#include "router/host/linux/bridge.h"

#include <thread>

#include <linux/if_bridge.h>
#include <linux/neighbour.h>

#include "router/host/linux/internal/link_request.h"
#include "router/host/linux/internal/sys_error.h"

namespace weft::linux_net {
namespace {

// Asks for one setting of a bridge port; nullopt: the link is not a bridge port.
Result<std::optional<std::uint8_t>> port_setting(Netlink& nl, Request& request,
                                                 std::uint16_t setting) {
  std::optional<std::uint8_t> found;
  const auto done = nl.query(request, "cannot inspect the bridge port", [&](nlmsghdr* answer) {
    const Attributes<IFLA_MAX> attributes(answer, sizeof(ifinfomsg));
    const Attributes<IFLA_INFO_MAX> info(attributes.find(IFLA_LINKINFO));
    if (info.text(IFLA_INFO_SLAVE_KIND) != "bridge") return;
    const Attributes<IFLA_BRPORT_MAX> settings(info.find(IFLA_INFO_SLAVE_DATA));
    found = settings.u8(setting);
  });
  if (!done) return done.error();
  return found;
}

Result<> set_port(Netlink& nl, IfIndex port, int setting, std::uint8_t value,
                  std::string_view what) {
  Request request(RTM_SETLINK, NLM_F_REQUEST);
  request.fixed(ifinfomsg{.ifi_family = AF_BRIDGE, .ifi_index = port.value})
      .nest(IFLA_PROTINFO | NLA_F_NESTED, [&] { request.u8(setting, value); });
  return nl.call(request, what);
}

}  // namespace

Result<Link> create_bridge(Netlink& nl, std::string_view name) {
  if (!valid_link_name(name)) return sys_error(EINVAL, "invalid bridge name");
  Request request(RTM_NEWLINK, NLM_F_REQUEST | NLM_F_CREATE | NLM_F_EXCL);
  request.fixed(ifinfomsg{}).text(IFLA_IFNAME, name).nest(IFLA_LINKINFO, [&] {
    request.text(IFLA_INFO_KIND, "bridge").nest(IFLA_INFO_DATA, [&] {
      request.u32(IFLA_BR_STP_STATE, 0).u32(IFLA_BR_FORWARD_DELAY, 0);
    });
  });
  if (auto made = nl.call(request, "cannot create the bridge"); !made) return made.error();
  return find_link(nl, name);
}

Result<std::vector<Link>> bridge_ports(Netlink& nl, IfIndex bridge) {
  auto links = list_links(nl);
  if (!links) return links;
  std::erase_if(*links, [&](const Link& link) { return link.master != bridge; });
  return links;
}

Result<> set_port_hairpin(Netlink& nl, IfIndex port, bool on) {
  return set_port(nl, port, IFLA_BRPORT_MODE, on ? 1 : 0, "cannot set hairpin mode");
}

Result<> set_multicast_router_port(Netlink& nl, IfIndex port) {
  return set_port(nl, port, IFLA_BRPORT_MULTICAST_ROUTER, MDB_RTR_TYPE_PERM,
                  "cannot enable multicast flooding to the port");
}

Result<> stop_flooding_to(Netlink& nl, IfIndex port) {
  for (const int setting :
       {IFLA_BRPORT_UNICAST_FLOOD, IFLA_BRPORT_MCAST_FLOOD, IFLA_BRPORT_BCAST_FLOOD}) {
    if (auto done = set_port(nl, port, setting, 0, "cannot disable flooding to the port"); !done)
      return done;
  }
  return {};
}

Result<> pin_bridge_mac(Netlink& nl, IfIndex port, MacAddr mac) {
  Request request(RTM_NEWNEIGH, NLM_F_REQUEST | NLM_F_CREATE | NLM_F_REPLACE);
  request.fixed(ndmsg{.ndm_family = AF_BRIDGE,
                      .ndm_ifindex = port.value,
                      .ndm_state = NUD_NOARP,
                      .ndm_flags = NTF_MASTER | NTF_STICKY});
  request.mac(NDA_LLADDR, mac);
  return nl.call(request, "cannot add a MAC address to the bridge");
}

Result<> forget_bridge_mac(Netlink& nl, IfIndex port, MacAddr mac) {
  Request request(RTM_DELNEIGH, NLM_F_REQUEST);
  request.fixed(ndmsg{.ndm_family = AF_BRIDGE, .ndm_ifindex = port.value, .ndm_flags = NTF_MASTER})
      .mac(NDA_LLADDR, mac);
  return nl.call(request, "cannot remove a MAC address from the bridge");
}

Result<bool> wait_until_forwarding(Netlink& nl, IfIndex port, std::chrono::milliseconds limit) {
  constexpr std::chrono::milliseconds kLookEvery{1};
  for (auto waited = std::chrono::milliseconds(0);; waited += kLookEvery) {
    Request request(RTM_GETLINK, NLM_F_REQUEST);
    request.fixed(ifinfomsg{.ifi_index = port.value});
    const auto state = port_setting(nl, request, IFLA_BRPORT_STATE);
    if (!state) return state.error();
    const bool forwards = *state == BR_STATE_FORWARDING;
    if (forwards || waited >= limit) return forwards;
    std::this_thread::sleep_for(kLookEvery);
  }
}

}  // namespace weft::linux_net
