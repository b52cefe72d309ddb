// SPDX-License-Identifier: Apache-2.0
#include "router/host/linux/next_hop.h"

#include <linux/neighbour.h>
#include <linux/rtnetlink.h>

#include "router/host/linux/internal/request.h"

namespace weft::linux_net {

Result<NextHop> find_next_hop(Netlink& nl, const PacketToRoute& packet) {
  const std::uint8_t bits = IpNet::single(packet.to).prefix_len();
  Request request(RTM_GETROUTE, NLM_F_REQUEST);
  request.fixed(rtmsg{.rtm_family = address_family(packet.to.family()),
                      .rtm_dst_len = bits,
                      .rtm_src_len = packet.from ? bits : std::uint8_t{0},
                      .rtm_flags = packet.to.is_ipv4() ? RTM_F_LOOKUP_TABLE : 0U});
  request.ip(RTA_DST, packet.to).i32(RTA_IIF, packet.arrives_on.value).u32(RTA_MARK, packet.mark);
  if (packet.from) request.ip(RTA_SRC, *packet.from);
  Result<NextHop> found = Error{Errc::not_found, ENETUNREACH, "there is no route"};
  const auto done = nl.query(request, "the route lookup fails", [&](nlmsghdr* answer) {
    const auto* fixed = static_cast<const rtmsg*>(nlmsg_data(answer));
    if (answer->nlmsg_type != RTM_NEWROUTE) return;
    const Attributes<RTA_MAX> route(answer, sizeof(rtmsg));
    found = NextHop{.link = {route.i32(RTA_OIF)},
                    .address = route.ip(RTA_GATEWAY).value_or(packet.to),
                    .source = route.ip(RTA_PREFSRC),
                    .table = route.u32(RTA_TABLE).value_or(fixed->rtm_table),
                    .local = fixed->rtm_type == RTN_LOCAL};
  });
  if (!done) return done.error();
  return found;
}

std::optional<MacAddr> cached_neighbor(Netlink& nl, IfIndex link, const IpAddr& address) {
  Request request(RTM_GETNEIGH, NLM_F_REQUEST);
  request.fixed(ndmsg{.ndm_family = address_family(address.family()), .ndm_ifindex = link.value});
  request.ip(NDA_DST, address);
  std::optional<MacAddr> found;
  static_cast<void>(nl.query(request, "no such neighbor", [&](nlmsghdr* answer) {
    const Attributes<NDA_MAX> entry(answer, sizeof(ndmsg));
    if (entry.has(NDA_LLADDR)) found = entry.mac(NDA_LLADDR);
  }));
  return found;
}

Result<> forget_neighbor(Netlink& nl, IfIndex link, const IpAddr& address) {
  Request request(RTM_DELNEIGH, NLM_F_REQUEST);
  request.fixed(ndmsg{.ndm_family = address_family(address.family()), .ndm_ifindex = link.value});
  request.ip(NDA_DST, address);
  return nl.call(request, "cannot remove a neighbor");
}

}  // namespace weft::linux_net
