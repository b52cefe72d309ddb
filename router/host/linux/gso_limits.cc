// SPDX-License-Identifier: Apache-2.0
#include "router/host/linux/gso_limits.h"

#include <algorithm>

#include "router/host/linux/addr.h"
#include "router/host/linux/internal/link_request.h"

namespace weft::linux_net {
namespace {

// IFLA_GSO_IPV4_MAX_SIZE, which Debian 12's headers lack. Older kernels ignore it.
constexpr int kGsoIpv4MaxSize = 63;

Result<GsoLimits> read_gso_limits(Netlink& nl, IfIndex link, std::optional<int> ns) {
  Request request(RTM_GETLINK, NLM_F_REQUEST);
  request.fixed(ifinfomsg{.ifi_index = link.value});
  if (ns) request.i32(IFLA_TARGET_NETNSID, *ns);
  GsoLimits limits;
  const auto done = nl.query(request, "cannot read the GSO limits", [&](nlmsghdr* answer) {
    const Attributes<kGsoIpv4MaxSize> attributes(answer, sizeof(ifinfomsg));
    limits = {.general = attributes.u32(IFLA_GSO_MAX_SIZE).value_or(kDefaultGsoLimit),
              .ipv4 = attributes.u32(kGsoIpv4MaxSize)};
  });
  if (!done) return done.error();
  return limits;
}

}  // namespace

Result<GsoLimits> gso_limits(Netlink& nl, IfIndex link) {
  return read_gso_limits(nl, link, std::nullopt);
}

Result<GsoLimits> peer_gso_limits(Netlink& nl, const Link& port) {
  return read_gso_limits(nl, port.peer, port.peer_ns);
}

Result<> set_gso_limit(Netlink& nl, IfIndex link, std::uint32_t size) {
  LinkChange change(link);
  change.request().u32(IFLA_GSO_MAX_SIZE, size).u32(kGsoIpv4MaxSize, size);
  return nl.call(change.request(), "cannot set the GSO limit");
}

std::uint32_t batch_gso_limit(int mtu) {
  constexpr int kBatchBytes = 65507;
  constexpr int kBatchSegmentsMax = 64;
  constexpr int kEncapsulation = 62;  // Ethernet, and swift's headers and tag when relayed
  constexpr int kHeaders = 52;        // IPv4, and TCP with timestamps
  constexpr int kReserve = 512;       // TCP subtracts MAX_TCP_HEADER, which depends on the build
  // With an extreme MTU, the smaller packets would cost more than the second batch.
  constexpr int kLimitMin = 56000;
  const int segments = std::min(kBatchSegmentsMax, kBatchBytes / (mtu + kEncapsulation));
  const int limit = segments * (mtu - kHeaders) + kReserve;
  if (limit < kLimitMin) return kDefaultGsoLimit;
  return std::min(static_cast<std::uint32_t>(limit), kDefaultGsoLimit);
}

Result<bool> peer_has_address(Netlink& nl, const Link& port) {
  const auto addresses = peer_addrs(nl, port);
  if (!addresses) return addresses.error();
  return !addresses->empty();
}

}  // namespace weft::linux_net
