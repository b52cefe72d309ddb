// SPDX-License-Identifier: Apache-2.0
#include "router/host/linux/nft_elements.h"

#include <algorithm>
#include <iterator>
#include <numeric>

#include "router/host/linux/internal/netfilter.h"
#include "router/host/linux/internal/sys_error.h"

namespace weft::linux_net {
namespace {

// Lists the objects of a table; `parse` gives an optional<T> for each answer.
template <class T, class Parse>
Result<std::vector<T>> list_of(Netlink& nl, Request& request, Parse parse) {
  return collect<T>(nl, request, "cannot list nftables rules", parse);
}

}  // namespace

Result<NftElements> NftElements::open() {
  auto listing = Netlink::open_netfilter();
  if (!listing) return listing.error();
  auto transactions = NftTransactions::open();
  if (!transactions) return transactions.error();
  return NftElements(std::move(*listing), std::move(*transactions));
}

Result<> NftElements::apply(std::span<const NftElementChange> changes) {
  const bool nothing = std::all_of(changes.begin(), changes.end(),
                                   [](const NftElementChange& c) { return c.elements.empty(); });
  if (nothing) return {};
  const auto batch = write_batch(changes, transactions_.next_sequence());
  if (!batch) return sys_error(EMSGSIZE, "an element is too long for nftables");
  return transactions_.run(*batch);
}

Result<std::vector<NftElement>> NftElements::elements(const NftSetName& of) {
  Request request(nftables_message(NFT_MSG_GETSETELEM), NLM_F_REQUEST | NLM_F_DUMP);
  request.fixed(netfilter_header(netfilter_family(of.family)))
      .text(NFTA_SET_ELEM_LIST_TABLE, of.table)
      .text(NFTA_SET_ELEM_LIST_SET, of.set);
  auto pages = list_of<std::vector<NftElement>>(listing_, request, [](nlmsghdr* answer) {
    return std::optional(parse_elements(view_of(answer)));
  });
  if (!pages) return pages.error();
  std::vector<NftElement> out;
  for (auto& page : *pages) {
    out.insert(out.end(), std::make_move_iterator(page.begin()),
               std::make_move_iterator(page.end()));
  }
  return out;
}

Result<std::vector<std::string>> NftElements::sets(NftFamily family, std::string_view table) {
  Request request(nftables_message(NFT_MSG_GETSET), NLM_F_REQUEST | NLM_F_DUMP);
  request.fixed(netfilter_header(netfilter_family(family))).text(NFTA_SET_TABLE, table);
  return list_of<std::string>(listing_, request, [](nlmsghdr* answer) {
    return std::optional(Attributes<NFTA_SET_MAX>(answer, sizeof(nfgenmsg)).text(NFTA_SET_NAME));
  });
}

Result<std::vector<std::string>> NftElements::chains(NftFamily family, std::string_view table) {
  Request request(nftables_message(NFT_MSG_GETCHAIN), NLM_F_REQUEST | NLM_F_DUMP);
  request.fixed(netfilter_header(netfilter_family(family)));
  // The kernel lists the chains of all tables of the family.
  return list_of<std::string>(listing_, request, [&](nlmsghdr* answer) {
    const Attributes<NFTA_CHAIN_MAX> chain(answer, sizeof(nfgenmsg));
    const bool ours = chain.text(NFTA_CHAIN_TABLE) == table;
    return ours ? std::optional(chain.text(NFTA_CHAIN_NAME)) : std::nullopt;
  });
}

Result<NftElements::ChainCounts> NftElements::counts(NftFamily family, std::string_view table,
                                                     std::string_view chain) {
  Request request(nftables_message(NFT_MSG_GETRULE), NLM_F_REQUEST | NLM_F_DUMP);
  request.fixed(netfilter_header(netfilter_family(family)))
      .text(NFTA_RULE_TABLE, table)
      .text(NFTA_RULE_CHAIN, chain);
  const auto rules = list_of<std::uint64_t>(listing_, request, [&](nlmsghdr* answer) {
    const Attributes<NFTA_RULE_MAX> rule(answer, sizeof(nfgenmsg));
    std::uint64_t counted = 0;
    each_nested(rule.find(NFTA_RULE_EXPRESSIONS),
                [&](nlattr* expression) { counted += counted_packets(expression); });
    const bool ours = rule.text(NFTA_RULE_TABLE) == table && rule.text(NFTA_RULE_CHAIN) == chain;
    return ours ? std::optional(counted) : std::nullopt;
  });
  if (!rules) return rules.error();
  return ChainCounts{.rules = rules->size(),
                     .packets = std::accumulate(rules->begin(), rules->end(), std::uint64_t{0})};
}

}  // namespace weft::linux_net
