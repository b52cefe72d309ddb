// SPDX-License-Identifier: Apache-2.0
#include "router/host/linux/internal/netfilter.h"

namespace weft::linux_net {

int netfilter_family(NftFamily family) {
  switch (family) {
    case NftFamily::ip:
      return NFPROTO_IPV4;
    case NftFamily::ip6:
      return NFPROTO_IPV6;
    case NftFamily::inet:
      return NFPROTO_INET;
    case NftFamily::bridge:
      return NFPROTO_BRIDGE;
    case NftFamily::netdev:
      return NFPROTO_NETDEV;
    case NftFamily::arp:
      return NFPROTO_ARP;
  }
  return NFPROTO_INET;
}

std::optional<NftFamily> nft_family_in(const nlmsghdr* message) {
  using enum NftFamily;
  if (message->nlmsg_len < sizeof(nlmsghdr) + sizeof(nfgenmsg)) return std::nullopt;
  const int number = static_cast<const nfgenmsg*>(nlmsg_data(message))->nfgen_family;
  for (const NftFamily family : {ip, ip6, inet, bridge, netdev, arp})
    if (netfilter_family(family) == number) return family;
  return std::nullopt;
}

std::uint64_t counted_packets(nlattr* expression) {
  const Attributes<NFTA_EXPR_MAX> parts(expression);
  if (parts.text(NFTA_EXPR_NAME) != "counter") return 0;
  return Attributes<NFTA_COUNTER_MAX>(parts.find(NFTA_EXPR_DATA)).be(NFTA_COUNTER_PACKETS, 8);
}

}  // namespace weft::linux_net
