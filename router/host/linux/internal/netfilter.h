// SPDX-License-Identifier: Apache-2.0
// Common parts of the messages of netfilter's subsystems.
#pragma once

#include <arpa/inet.h>
#include <linux/netfilter.h>
#include <linux/netfilter/nf_tables.h>
#include <linux/netfilter/nfnetlink.h>

#include "router/host/linux/internal/request.h"
#include "router/host/linux/nft.h"

namespace weft::linux_net {

constexpr int netfilter_message(int subsystem, int type) {
  return subsystem << 8 | type;
}
constexpr int nftables_message(int type) {
  return netfilter_message(NFNL_SUBSYS_NFTABLES, type);
}

// `resource` is a subsystem or a group, depending on the message.
inline nfgenmsg netfilter_header(int family, int resource = 0) {
  return {.nfgen_family = static_cast<std::uint8_t>(family),
          .version = NFNETLINK_V0,
          .res_id = htons(static_cast<std::uint16_t>(resource))};
}

int netfilter_family(NftFamily family);
std::optional<NftFamily> nft_family_in(const nlmsghdr* message);

template <class Visit>
void each_nested(nlattr* nest, Visit visit) {
  if (nest == nullptr) return;
  int left = nla_len(nest);
  for (auto* at = static_cast<nlattr*>(nla_data(nest)); nla_ok(at, left); at = nla_next(at, &left))
    visit(at);
}

// The number of packets that an expression has counted; 0 if it is no counter.
std::uint64_t counted_packets(nlattr* expression);

}  // namespace weft::linux_net
