// SPDX-License-Identifier: Apache-2.0
#include "router/host/linux/nft_table_shape.h"

#include "router/host/linux/internal/netfilter.h"

namespace weft::linux_net {

namespace {

// NFT_TABLE_F_OWNER of linux/netfilter/nf_tables.h, which Linux 5.10 does not have.
constexpr std::uint64_t kOwnedFlag = 2;

}  // namespace

Result<NftTableState> nft_table_state(Netlink& netfilter, NftFamily family,
                                      std::string_view table) {
  Request request(nftables_message(NFT_MSG_GETTABLE), NLM_F_REQUEST);
  request.fixed(netfilter_header(netfilter_family(family))).text(NFTA_TABLE_NAME, table);
  NftTableState out;
  auto done = netfilter.query(request, "cannot read an nftables table", [&](nlmsghdr* answer) {
    const Attributes<NFTA_TABLE_MAX> found(answer, sizeof(nfgenmsg));
    const std::uint64_t flags = found.be(NFTA_TABLE_FLAGS, 4);
    out = {.dormant = (flags & NFT_TABLE_F_DORMANT) != 0, .owned = (flags & kOwnedFlag) != 0};
  });
  if (!done) return done.error();
  return out;
}

Result<std::map<std::string, std::size_t>> nft_rule_counts(Netlink& netfilter, NftFamily family,
                                                           std::string_view table) {
  Request request(nftables_message(NFT_MSG_GETRULE), NLM_F_REQUEST | NLM_F_DUMP);
  request.fixed(netfilter_header(netfilter_family(family))).text(NFTA_RULE_TABLE, table);
  const auto chains =
      collect<std::string>(netfilter, request, "cannot list nftables rules", [](nlmsghdr* answer) {
        const Attributes<NFTA_RULE_MAX> rule(answer, sizeof(nfgenmsg));
        return std::optional(rule.text(NFTA_RULE_CHAIN));
      });
  if (!chains) return chains.error();
  std::map<std::string, std::size_t> out;
  for (const std::string& chain : *chains)
    ++out[chain];
  return out;
}

}  // namespace weft::linux_net
