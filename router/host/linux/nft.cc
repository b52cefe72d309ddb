// SPDX-License-Identifier: Apache-2.0
#include "router/host/linux/nft.h"

#include <algorithm>
#include <cstring>
#include <set>

#include "router/host/linux/internal/netfilter.h"
#include "router/host/linux/internal/sys_error.h"
#include "router/host/linux/nft_elements.h"
#include "router/host/linux/nft_language.h"
#include "router/host/linux/nft_listing.h"
#include "router/host/linux/nft_transactions.h"

namespace weft::linux_net {

struct Nft::State {
  NftTransactions transactions;
  NftElements elements;
  Netlink listing;
};

namespace {

constexpr std::string_view kNoChains = "cannot list nftables chains";
constexpr std::string_view kNoRules = "cannot list nftables rules";

std::string line_at(std::string_view text, std::uint32_t number) {
  for (; number > 1; --number)
    text.remove_prefix(std::min(text.size(), text.find('\n') + 1));
  return std::string(text.substr(0, text.find('\n')));
}

// The kernel's word, behind the command that it is about.
std::string refusal_of(std::string_view commands, const NftScript& script, std::uint32_t message,
                       int sys_errno) {
  std::string why = std::strerror(sys_errno);
  if (message <= script.batch.first || message > script.batch.last) return why;
  return line_at(commands, script.line_of[message - script.batch.first]) + ": " + why;
}

// An object without the parts of its message that differ each time it is listed.
ByteView content_of(const nlmsghdr* answer) {
  return view_of(answer).subspan(sizeof(nlmsghdr) + sizeof(nfgenmsg));
}

Bytes rule_without_counts(nlmsghdr* answer) {
  const ByteView content = content_of(answer);
  Bytes out = to_bytes(content);
  const Attributes<NFTA_RULE_MAX> rule(answer, sizeof(nfgenmsg));
  each_nested(rule.find(NFTA_RULE_EXPRESSIONS), [&](nlattr* nested) {
    if (Attributes<NFTA_EXPR_MAX>(nested).text(NFTA_EXPR_NAME) != "counter") return;
    const ByteView counter = attribute_bytes(nested);
    std::fill_n(out.begin() + (counter.data() - content.data()), counter.size(), std::byte{0});
  });
  return out;
}

Result<> list_chain(Netlink& listing, int family, std::string_view table, std::string_view chain,
                    const Netlink::Visit& visit) {
  Request request(nftables_message(NFT_MSG_GETCHAIN), NLM_F_REQUEST);
  request.fixed(netfilter_header(family))
      .text(NFTA_CHAIN_TABLE, table)
      .text(NFTA_CHAIN_NAME, chain);
  return listing.query(request, kNoChains, visit);
}

}  // namespace

std::string_view to_string(NftFamily family) {
  switch (family) {
    case NftFamily::ip:
      return "ip";
    case NftFamily::ip6:
      return "ip6";
    case NftFamily::inet:
      return "inet";
    case NftFamily::bridge:
      return "bridge";
    case NftFamily::netdev:
      return "netdev";
    case NftFamily::arp:
      return "arp";
  }
  return "ip";
}

Nft::Nft(std::unique_ptr<State> state) : state_(std::move(state)) {}
Nft::Nft(Nft&&) noexcept = default;
Nft& Nft::operator=(Nft&&) noexcept = default;
Nft::~Nft() = default;

Result<Nft> Nft::open() {
  auto transactions = NftTransactions::open();
  if (!transactions) return transactions.error();
  auto elements = NftElements::open();
  if (!elements) return elements.error();
  auto listing = Netlink::open_netfilter();
  if (!listing) return listing.error();
  return Nft(std::unique_ptr<State>(
      new State{std::move(*transactions), std::move(*elements), std::move(*listing)}));
}

Result<void, Failure> Nft::apply(std::string_view commands) {
  const auto failure = [](const Error& cause, const std::string& command) {
    return Failure{.text = to_string(cause) + ": " + command, .cause = cause};
  };
  auto& transactions = state_->transactions;
  const auto script = compile_nft(commands, transactions.next_sequence());
  if (!script) return failure(script.error().cause, script.error().text);
  if (script->batch.last == script->batch.first) return {};
  const auto done = transactions.run(script->batch);
  if (done) return {};
  return failure(done.error(), refusal_of(commands, *script, transactions.refused_message(),
                                          done.error().sys_errno));
}

NftElements& Nft::elements() {
  return state_->elements;
}

std::vector<std::uint32_t> Nft::ports() const {
  return {state_->transactions.port(), state_->elements.port()};
}

Result<std::vector<NftTable>> Nft::tables() {
  Request request(nftables_message(NFT_MSG_GETTABLE), NLM_F_REQUEST | NLM_F_DUMP);
  request.fixed(netfilter_header(NFPROTO_UNSPEC));
  const auto parse = [](nlmsghdr* answer) -> std::optional<NftTable> {
    const auto family = nft_family_in(answer);
    if (!family) return std::nullopt;
    return NftTable{*family,
                    Attributes<NFTA_TABLE_MAX>(answer, sizeof(nfgenmsg)).text(NFTA_TABLE_NAME)};
  };
  return collect<NftTable>(state_->listing, request, "cannot list nftables tables", parse);
}

Result<std::vector<NftChain>> Nft::chains() {
  Request request(nftables_message(NFT_MSG_GETCHAIN), NLM_F_REQUEST | NLM_F_DUMP);
  request.fixed(netfilter_header(NFPROTO_UNSPEC));
  return collect<NftChain>(state_->listing, request, kNoChains,
                           [](nlmsghdr* answer) { return parse_nft_chain(view_of(answer)); });
}

Result<std::vector<NftRule>> Nft::rules(NftFamily family, std::string_view table,
                                        std::string_view chain) {
  // The kernel lists the rules of a chain that does not exist, too: none.
  auto there = list_chain(state_->listing, netfilter_family(family), table, chain, [](auto*) {});
  if (!there) return there.error();
  Request request(nftables_message(NFT_MSG_GETRULE), NLM_F_REQUEST | NLM_F_DUMP);
  request.fixed(netfilter_header(netfilter_family(family)))
      .text(NFTA_RULE_TABLE, table)
      .text(NFTA_RULE_CHAIN, chain);
  return collect<NftRule>(state_->listing, request, kNoRules, [&](nlmsghdr* answer) {
    auto rule = parse_nft_rule(view_of(answer));
    return rule && rule->chain == chain ? std::move(rule) : std::nullopt;
  });
}

Result<Bytes> Nft::snapshot(NftFamily family, std::string_view table) {
  const auto sets = state_->elements.sets(family, table);
  if (!sets) return sets.error();
  Request request(nftables_message(NFT_MSG_GETRULE), NLM_F_REQUEST | NLM_F_DUMP);
  request.fixed(netfilter_header(netfilter_family(family))).text(NFTA_RULE_TABLE, table);
  std::set<std::string> chains;
  const auto rules = collect<Bytes>(state_->listing, request, kNoRules, [&](nlmsghdr* answer) {
    chains.insert(Attributes<NFTA_RULE_MAX>(answer, sizeof(nfgenmsg)).text(NFTA_RULE_CHAIN));
    return std::optional(rule_without_counts(answer));
  });
  if (!rules) return rules.error();
  Bytes out;
  for (const Bytes& rule : *rules)
    append(out, rule);
  for (const std::string& chain : chains) {
    auto listed = list_chain(state_->listing, netfilter_family(family), table, chain,
                             [&](nlmsghdr* answer) { append(out, content_of(answer)); });
    if (!listed) return listed.error();
  }
  for (const std::string& set : *sets) {
    auto elements =
        state_->elements.elements({.family = family, .table = std::string(table), .set = set});
    if (!elements) return elements.error();
    std::sort(elements->begin(), elements->end());  // the kernel has no order
    append(out, as_bytes(set));
    for (const NftElement& element : *elements)
      append(out, element.key);
  }
  return out;
}

Result<> Nft::delete_table(NftFamily family, std::string_view table) {
  // Adding the table first makes deleting an absent one no error.
  const std::string name = std::string(to_string(family)) + " " + std::string(table);
  const auto done = apply("add table " + name + "\ndelete table " + name + "\n");
  return done ? Result<>() : done.error().cause;
}

}  // namespace weft::linux_net
