// SPDX-License-Identifier: Apache-2.0
#include "router/host/linux/addr.h"

#include <optional>

#include <linux/if_addr.h>
#include <linux/rtnetlink.h>
#include <sys/socket.h>

#include "router/host/linux/internal/request.h"
#include "router/host/linux/internal/sys_error.h"
#include "router/host/linux/link.h"

namespace weft::linux_net {
namespace {

std::optional<IfAddr> parse_any_addr(nlmsghdr* answer) {
  if (answer->nlmsg_type != RTM_NEWADDR) return std::nullopt;
  const auto* fixed = static_cast<const ifaddrmsg*>(nlmsg_data(answer));
  const Attributes<IFA_MAX> attributes(answer, sizeof(ifaddrmsg));
  const auto local = attributes.ip(IFA_LOCAL);
  const auto ip = local ? local : attributes.ip(IFA_ADDRESS);
  if (!ip || fixed->ifa_family != address_family(ip->family())) return std::nullopt;
  const auto address = IpNet::make(*ip, fixed->ifa_prefixlen);
  if (!address) return std::nullopt;
  return IfAddr{.link = {static_cast<int>(fixed->ifa_index)}, .address = *address};
}

std::optional<IfAddr> parse_addr(nlmsghdr* answer) {
  const auto found = parse_any_addr(answer);
  return found && !is_link_local6(found->address) ? found : std::nullopt;
}

void describe(Request& request, IfIndex link, const IpNet& address) {
  // The ring has made sure of what duplicate address detection takes two seconds to find out.
  const std::uint8_t flags = address.family() == Family::ipv6 ? IFA_F_NODAD : 0;
  request
      .fixed(ifaddrmsg{.ifa_family = address_family(address.family()),
                       .ifa_prefixlen = address.prefix_len(),
                       .ifa_flags = flags,
                       .ifa_index = static_cast<unsigned>(link.value)})
      .ip(IFA_LOCAL, address.addr())
      .ip(IFA_ADDRESS, address.addr());
}

}  // namespace

Result<std::vector<IfAddr>> list_addrs(Netlink& nl) {
  Request request(RTM_GETADDR, NLM_F_REQUEST | NLM_F_DUMP);
  request.fixed(ifaddrmsg{.ifa_family = AF_UNSPEC});
  return collect<IfAddr>(nl, request, "cannot list addresses", &parse_addr);
}

Result<std::vector<IpNet>> link_addrs(Netlink& nl, IfIndex link) {
  const auto all = list_addrs(nl);
  if (!all) return all.error();
  std::vector<IpNet> mine;
  for (const IfAddr& a : *all) {
    if (a.link == link) mine.push_back(a.address);
  }
  return mine;
}

Result<std::vector<IfAddr>> link_local_addrs(Netlink& nl, IfIndex link) {
  Request request(RTM_GETADDR, NLM_F_REQUEST | NLM_F_DUMP);
  request.fixed(ifaddrmsg{.ifa_family = AF_INET6});
  return collect<IfAddr>(nl, request, "cannot list addresses", [link](nlmsghdr* answer) {
    const auto found = parse_any_addr(answer);
    return found && found->link == link && is_link_local6(found->address) ? found : std::nullopt;
  });
}

Result<std::vector<IfAddr>> peer_addrs(Netlink& nl, const Link& veth) {
  std::vector<IfAddr> out;
  for (const Family family : kFamilies) {
    Request request(RTM_GETADDR, NLM_F_REQUEST | NLM_F_DUMP);
    request.strict().fixed(ifaddrmsg{.ifa_family = address_family(family),
                                     .ifa_index = static_cast<unsigned>(veth.peer.value)});
    if (veth.peer_ns) request.i32(IFA_TARGET_NETNSID, *veth.peer_ns);
    const auto found = collect<IfAddr>(nl, request, "cannot list addresses", &parse_addr);
    if (!found) return found.error();
    out.insert(out.end(), found->begin(), found->end());
  }
  return out;
}

Result<bool> add_addr(Netlink& nl, IfIndex link, const IpNet& address) {
  Request request(RTM_NEWADDR, NLM_F_REQUEST | NLM_F_CREATE | NLM_F_EXCL);
  describe(request, link, address);
  // A /31 and a /32 have no broadcast address.
  if (address.family() == Family::ipv4 && address.prefix_len() < 31) {
    request.ip(IFA_BROADCAST, address.last());
  }
  const auto done = nl.call(request, "cannot add the address");
  if (!done && done.error().sys_errno == EEXIST) return false;
  if (!done) return done.error();
  return true;
}

Result<bool> delete_addr(Netlink& nl, IfIndex link, const IpNet& address) {
  Request request(RTM_DELADDR, NLM_F_REQUEST);
  describe(request, link, address);
  const auto done = nl.call(request, "cannot delete the address");
  if (!done && done.error().sys_errno == EADDRNOTAVAIL) return false;
  if (!done) return done.error();
  return true;
}

}  // namespace weft::linux_net
