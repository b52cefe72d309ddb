// SPDX-License-Identifier: Apache-2.0
#include "plugin/npc/agent/kernel.h"

#include <algorithm>
#include <array>

#include "router/host/linux/nft_table_shape.h"
#include "router/host/linux/policy_tables.h"

namespace weft::npc {
namespace {

namespace net = linux_net;

constexpr std::string_view kBlocked = "blocked";
constexpr std::array<Table, 2> kTables{Table::inet, Table::bridge};
static_assert(kTableName == net::kPolicyTable);

net::NftFamily family_of(Table table) {
  return table == Table::inet ? net::NftFamily::inet : net::NftFamily::bridge;
}

net::NftSetName set_name(Table table, const std::string& set) {
  return {.family = family_of(table), .table = std::string(kTableName), .set = set};
}

net::NftElementChange as_change(const ElementChange& change) {
  net::NftElementChange out{.where = set_name(change.table, change.set),
                            .remove = change.verb == ElementChange::Verb::remove};
  const Elements& elements = change.elements;
  out.elements.reserve(elements.count());
  for (std::size_t i = 0; i < elements.count(); ++i) {
    out.elements.push_back({.key = to_bytes(elements.key(i)),
                            .chain = i < elements.chains.size() ? elements.chains[i] : ""});
  }
  return out;
}

// Anonymous sets, which the kernel names by itself, belong to the rule that contains them.
bool is_anonymous(const std::string& name) {
  return name.starts_with("__");
}

// A chain of each table that has rules in any policy.
std::string_view ruled_chain(Table table) {
  return table == Table::inet ? "unsure" : "from_closed";
}

// Sets whose elements the core does not need.
bool is_opaque(const std::string& set) {
  return set == kBlocked || set.starts_with("c-") || set.starts_with("t-");
}

}  // namespace

Result<Kernel> Kernel::open() {
  auto nft = net::Nft::open();
  if (!nft) return nft.error();
  auto listing = net::Netlink::open_netfilter();
  if (!listing) return listing.error();
  return Kernel(std::move(*nft), std::move(*listing));
}

Result<void, Failure> Kernel::run(const RunNft& step) {
  return nft_.apply(step.commands);
}

Result<> Kernel::run(const ChangeElements& step) {
  std::vector<net::NftElementChange> changes;
  changes.reserve(step.changes.size());
  for (const ElementChange& change : step.changes)
    changes.push_back(as_change(change));
  return nft_.elements().apply(changes);
}

Result<> Kernel::list_names(Table table, std::set<std::string>& names,
                            std::vector<std::string>& sets) {
  auto found = nft_.elements().sets(family_of(table), kTableName);
  if (!found && found.error().code == Errc::not_found) return {};
  if (!found) return found.error();
  sets = std::move(*found);
  std::erase_if(sets, is_anonymous);
  const auto chains = nft_.elements().chains(family_of(table), kTableName);
  if (!chains) return chains.error();
  names.insert(sets.begin(), sets.end());
  names.insert(chains->begin(), chains->end());
  return {};
}

Result<> Kernel::list_elements(Table table, const std::string& set, KernelTables& into) {
  const auto found = nft_.elements().elements(set_name(table, set));
  if (!found) return found.error();
  if (found->empty()) return {};
  Elements elements{.key_size = found->front().key.size()};
  for (const net::NftElement& element : *found) {
    append(elements.keys, element.key);
    if (!element.chain.empty()) elements.chains.push_back(element.chain);
  }
  into.elements.emplace(set, std::move(elements));
  return {};
}

Result<bool> Kernel::is_flushed(Table table) {
  const auto state = net::nft_table_state(listing_, family_of(table), kTableName);
  if (!state) return state.error();
  const auto counts = nft_.elements().counts(family_of(table), kTableName, ruled_chain(table));
  if (!counts) return counts.error();
  return state->dormant || counts->rules == 0;
}

Result<KernelTables> Kernel::list(const ListTables& step) {
  KernelTables out;
  for (const Table table : kTables) {
    std::vector<std::string> sets;
    auto& names = table == Table::inet ? out.inet_names : out.bridge_names;
    if (auto done = list_names(table, names, sets); !done) return done.error();
    if (names.empty()) continue;
    const auto flushed = is_flushed(table);
    if (!flushed) return flushed.error();
    out.flushed = out.flushed || *flushed;
    if (!step.elements) continue;
    auto rules = net::nft_rule_counts(listing_, family_of(table), kTableName);
    if (!rules) return rules.error();
    out.rules.merge(*rules);
    for (const std::string& set : sets) {
      if (is_opaque(set)) continue;
      if (auto done = list_elements(table, set, out); !done) return done.error();
    }
  }
  return out;
}

Result<> Kernel::remove_tables() {
  return net::remove_policy_tables(nft_);
}

bool Kernel::owned_by_others() {
  return std::any_of(kTables.begin(), kTables.end(), [&](Table table) {
    const auto state = net::nft_table_state(listing_, family_of(table), kTableName);
    return state && state->owned;
  });
}

Result<std::vector<net::NftElement>> Kernel::blocked() {
  auto found = nft_.elements().elements(set_name(Table::inet, std::string(kBlocked)));
  if (!found && found.error().code == Errc::not_found) return std::vector<net::NftElement>();
  return found;
}

std::uint64_t Kernel::packets(Table table, std::string_view chain) {
  const auto counted = nft_.elements().counts(family_of(table), kTableName, chain);
  return counted ? counted->packets : 0;
}

}  // namespace weft::npc
