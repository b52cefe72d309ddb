// SPDX-License-Identifier: Apache-2.0
#include "router/host/linux/nft_listing.h"

#include <algorithm>
#include <array>
#include <utility>

#include <linux/netfilter/nf_tables_compat.h>

#include "router/host/linux/internal/netfilter.h"

namespace weft::linux_net {
namespace {

// The message, if it is whole and of this type.
nlmsghdr* nftables_object(ByteView message, int type) {
  nlmsghdr* header = message_in(message);
  const bool is_it = header != nullptr && header->nlmsg_type == nftables_message(type) &&
                     header->nlmsg_len >= sizeof(nlmsghdr) + sizeof(nfgenmsg);
  return is_it ? header : nullptr;
}

// Statements that neither match nor decide.
bool is_passive(std::string_view expression) {
  return expression == "counter" || expression == "log";
}

// iptables-nft keeps its REJECT as an xtables target.
bool rejects(const Attributes<NFTA_EXPR_MAX>& expression, std::string_view name) {
  if (name != "target") return name == "reject";
  const Attributes<NFTA_TARGET_MAX> target(expression.find(NFTA_EXPR_DATA));
  return target.text(NFTA_TARGET_NAME) == "REJECT";
}

void read_iptables_comment(const Attributes<NFTA_EXPR_MAX>& expression, NftRule& into) {
  const Attributes<NFTA_MATCH_MAX> match(expression.find(NFTA_EXPR_DATA));
  if (match.text(NFTA_MATCH_NAME) != "comment") return;
  const std::string_view text = as_text(attribute_bytes(match.find(NFTA_MATCH_INFO)));
  into.iptables_comment = text.substr(0, text.find('\0'));
}

void read_verdict(const Attributes<NFTA_EXPR_MAX>& expression, NftRule& into) {
  const Attributes<NFTA_IMMEDIATE_MAX> immediate(expression.find(NFTA_EXPR_DATA));
  const Attributes<NFTA_DATA_MAX> data(immediate.find(NFTA_IMMEDIATE_DATA));
  const Attributes<NFTA_VERDICT_MAX> verdict(data.find(NFTA_DATA_VERDICT));
  if (!verdict.has(NFTA_VERDICT_CODE)) return;  // a number for a register
  switch (static_cast<std::int32_t>(verdict.be(NFTA_VERDICT_CODE, 4))) {
    case NF_ACCEPT:
      into.verdict = NftVerdict::accept;
      break;
    case NF_DROP:
      into.verdict = NftVerdict::drop;
      break;
    case NFT_RETURN:
      into.verdict = NftVerdict::leave;
      break;
    case NFT_JUMP:
    case NFT_GOTO:
      into.verdict = NftVerdict::jump;
      into.target = verdict.text(NFTA_VERDICT_CHAIN);
      break;
    default:
      break;
  }
}

// Where the name belongs with which the next expression compares: that of the interface a packet
// comes from, or goes to. nullptr: the expression loads something else.
std::string* compared_interface(const Attributes<NFTA_EXPR_MAX>& expression, NftRule& rule) {
  if (expression.text(NFTA_EXPR_NAME) != "meta") return nullptr;
  const Attributes<NFTA_META_MAX> meta(expression.find(NFTA_EXPR_DATA));
  const std::uint64_t key = meta.be(NFTA_META_KEY, 4);
  if (key == NFT_META_IIFNAME) return &rule.in;
  return key == NFT_META_OIFNAME ? &rule.out : nullptr;
}

// Empty: another condition than a whole name.
std::string name_compared(const Attributes<NFTA_EXPR_MAX>& expression) {
  if (expression.text(NFTA_EXPR_NAME) != "cmp") return "";
  const Attributes<NFTA_CMP_MAX> comparison(expression.find(NFTA_EXPR_DATA));
  const Attributes<NFTA_DATA_MAX> value(comparison.find(NFTA_CMP_DATA));
  const std::string_view name = as_text(attribute_bytes(value.find(NFTA_DATA_VALUE)));
  const std::size_t end = name.find('\0');
  const bool whole = comparison.be(NFTA_CMP_OP, 4) == NFT_CMP_EQ && end != std::string_view::npos;
  return whole ? std::string(name.substr(0, end)) : "";
}

// The comment is one of the notes that nft leaves for itself: type, length, text with its end.
std::string comment_in(ByteView notes) {
  constexpr std::uint8_t kComment = 0;
  Reader in(notes);
  while (!in.empty() && !in.failed()) {
    const std::uint8_t type = in.u8();
    const std::string_view text = as_text(in.take(in.u8()));
    if (type == kComment) return std::string(text.substr(0, text.find('\0')));
  }
  return "";
}

}  // namespace

std::optional<NftChain> parse_nft_chain(ByteView message) {
  constexpr std::array kHooks{"prerouting", "input", "forward", "output", "postrouting"};
  nlmsghdr* header = nftables_object(message, NFT_MSG_NEWCHAIN);
  const auto family = header == nullptr ? std::nullopt : nft_family_in(header);
  if (!family || family == NftFamily::netdev || family == NftFamily::arp) return std::nullopt;
  const Attributes<NFTA_CHAIN_MAX> chain(header, sizeof(nfgenmsg));
  NftChain out{.family = *family,
               .table = chain.text(NFTA_CHAIN_TABLE),
               .name = chain.text(NFTA_CHAIN_NAME)};
  if (!chain.has(NFTA_CHAIN_HOOK)) return out;
  const Attributes<NFTA_HOOK_MAX> hook(chain.find(NFTA_CHAIN_HOOK));
  const std::uint64_t number = hook.be(NFTA_HOOK_HOOKNUM, 4);
  out.hook = number < kHooks.size() ? kHooks[number] : "unknown";
  out.drops = chain.has(NFTA_CHAIN_POLICY) && chain.be(NFTA_CHAIN_POLICY, 4) == NF_DROP;
  return out;
}

std::optional<NftRule> parse_nft_rule(ByteView message) {
  nlmsghdr* header = nftables_object(message, NFT_MSG_NEWRULE);
  if (header == nullptr) return std::nullopt;
  const Attributes<NFTA_RULE_MAX> rule(header, sizeof(nfgenmsg));
  NftRule out{.chain = rule.text(NFTA_RULE_CHAIN),
              .handle = rule.be(NFTA_RULE_HANDLE, 8),
              .comment = comment_in(attribute_bytes(rule.find(NFTA_RULE_USERDATA)))};
  bool settled = false;  // by a condition, or by a verdict, which ends the rule
  std::string* compared = nullptr;
  each_nested(rule.find(NFTA_RULE_EXPRESSIONS), [&](nlattr* nested) {
    const Attributes<NFTA_EXPR_MAX> expression(nested);
    const std::string name = expression.text(NFTA_EXPR_NAME);
    out.packets += counted_packets(nested);
    if (name == "match") read_iptables_comment(expression, out);
    if (settled || is_passive(name)) return;
    if (std::string* interface = std::exchange(compared, nullptr)) {
      *interface = name_compared(expression);
      settled = interface->empty();
      return;
    }
    compared = compared_interface(expression, out);
    if (compared != nullptr) return;
    settled = true;
    if (name == "immediate") read_verdict(expression, out);
    if (rejects(expression, name)) out.verdict = NftVerdict::drop;
  });
  return out;
}

}  // namespace weft::linux_net
