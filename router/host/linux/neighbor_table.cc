// SPDX-License-Identifier: Apache-2.0
#include "router/host/linux/neighbor_table.h"

#include <cstring>

#include <linux/neighbour.h>
#include <linux/rtnetlink.h>

#include "router/host/linux/internal/request.h"

namespace weft::linux_net {

std::optional<std::uint64_t> neighbor_table_overflows(Family family) {
  auto nl = Netlink::open();
  if (!nl) return std::nullopt;
  Request request(RTM_GETNEIGHTBL, NLM_F_REQUEST | NLM_F_DUMP);
  request.fixed(ndtmsg{.ndtm_family = address_family(family)});
  const auto parse = [](nlmsghdr* answer) -> std::optional<std::uint64_t> {
    const ByteView bytes =
        attribute_bytes(Attributes<NDTA_MAX>(answer, sizeof(ndtmsg)).find(NDTA_STATS));
    ndt_stats stats{};
    if (bytes.size() < sizeof stats) return std::nullopt;
    std::memcpy(&stats, bytes.data(), sizeof stats);
    return stats.ndts_table_fulls;
  };
  const auto found = collect<std::uint64_t>(*nl, request, "cannot read the neighbor table", parse);
  return found && !found->empty() ? std::optional(found->front()) : std::nullopt;
}

}  // namespace weft::linux_net
