// SPDX-License-Identifier: Apache-2.0
#include "router/host/linux/forward_filters.h"

#include <optional>
#include <utility>

#include "router/host/linux/internal/netfilter.h"
#include "router/host/linux/internal/request.h"
#include "router/host/linux/nft_listing.h"

namespace weft::linux_net {
namespace {

// Its chains for single Services end with a drop each, and no packet of ours gets there.
constexpr std::string_view kKubeProxy = "kube-proxy";

bool sees_ip(const nlmsghdr* message) {
  const auto family = static_cast<const nfgenmsg*>(nlmsg_data(message))->nfgen_family;
  return family == NFPROTO_IPV4 || family == NFPROTO_IPV6 || family == NFPROTO_INET;
}

// No name holds a zero.
std::string key_of(const nlmsghdr* message, std::string_view table, std::string_view chain) {
  const auto family = static_cast<const nfgenmsg*>(nlmsg_data(message))->nfgen_family;
  return std::to_string(family) + std::string(table) + '\0' + std::string(chain);
}

}  // namespace

Result<> ForwardFilters::learn() {
  auto nl = Netlink::open_netfilter();
  if (!nl) return nl.error();
  Request request(nftables_message(NFT_MSG_GETCHAIN), NLM_F_REQUEST | NLM_F_DUMP);
  request.fixed(netfilter_header(NFPROTO_UNSPEC));
  return nl->query(request, "cannot list nftables chains",
                   [&](nlmsghdr* answer) { static_cast<void>(on_chain(answer)); });
}

bool ForwardFilters::on_message(nlmsghdr* message) {
  const int type = message->nlmsg_type;
  if (type == nftables_message(NFT_MSG_NEWRULE)) return on_rule(message);
  if (type == nftables_message(NFT_MSG_NEWCHAIN)) return on_chain(message);
  if (type == nftables_message(NFT_MSG_DELCHAIN)) {
    const Attributes<NFTA_CHAIN_MAX> chain(message, sizeof(nfgenmsg));
    drops_.erase(key_of(message, chain.text(NFTA_CHAIN_TABLE), chain.text(NFTA_CHAIN_NAME)));
  }
  return false;
}

// Repeating a chain that is there sends a notification, too.
bool ForwardFilters::on_chain(nlmsghdr* message) {
  const auto chain = parse_nft_chain(view_of(message));
  if (!chain || chain->hook != "forward" || !sees_ip(message)) return false;
  const auto [known, is_new] =
      drops_.try_emplace(key_of(message, chain->table, chain->name), chain->drops);
  return std::exchange(known->second, chain->drops) != chain->drops || is_new;
}

bool ForwardFilters::on_rule(nlmsghdr* message) const {
  const auto rule = sees_ip(message) ? parse_nft_rule(view_of(message)) : std::nullopt;
  if (!rule || !rule->for_all()) return false;
  const std::string table =
      Attributes<NFTA_RULE_MAX>(message, sizeof(nfgenmsg)).text(NFTA_RULE_TABLE);
  const bool at_hook = drops_.contains(key_of(message, table, rule->chain));
  if (rule->verdict == NftVerdict::jump) return at_hook;
  return rule->verdict == NftVerdict::drop && (at_hook || table != kKubeProxy);
}

}  // namespace weft::linux_net
