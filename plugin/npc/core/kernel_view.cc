// SPDX-License-Identifier: Apache-2.0
#include "plugin/npc/core/kernel_view.h"

#include <algorithm>
#include <array>

namespace weft::npc {

namespace {

using Verb = ElementChange::Verb;

// Limit for one update: deletions are slow in the kernel, and nobody waits for them.
constexpr std::size_t kDeletionsMax = 500;
// Elements per batch while filling sets that are not in use yet.
constexpr std::size_t kFillMax = 50'000;
// Until a transaction ends, the kernel holds a notification of 4 KiB for each rule and element.
// Smaller transactions take longer in all.
constexpr std::size_t kTransactionText = 512UL << 10U;

std::string of(const std::string& name) {
  return " inet " + std::string(kTableName) + " " + name + "\n";
}

std::string render_flush(const std::string& name, const Definition& definition) {
  return (std::holds_alternative<Chain>(definition) ? "flush chain" : "flush set") + of(name);
}

void append_element(ElementChange& change, const std::string& key, const std::string& chain) {
  append(change.elements.keys, as_bytes(key));
  if (!chain.empty()) change.elements.chains.push_back(chain);
}

// Adds the changes from one state of a base set to another. A key whose chain changes is removed
// and added.
void add_difference(const BaseSet& set, const std::map<std::string, std::string>& from,
                    const std::map<std::string, std::string>& to, std::vector<ElementChange>& out) {
  const auto lacks = [](const std::map<std::string, std::string>& in, const auto& entry) {
    auto found = in.find(entry.first);
    return found == in.end() || found->second != entry.second;
  };
  ElementChange removed{.verb = Verb::remove, .table = set.table, .set = std::string(set.name)};
  ElementChange added = removed;
  added.verb = Verb::add;
  removed.elements.key_size = added.elements.key_size = set.key_size;
  for (const auto& entry : from)
    if (lacks(to, entry)) append_element(removed, entry.first, "");
  for (const auto& entry : to)
    if (lacks(from, entry)) append_element(added, entry.first, entry.second);
  for (ElementChange* change : {&removed, &added})
    if (!change->elements.keys.empty()) out.push_back(std::move(*change));
}

std::map<std::string, std::string> read_elements(const Elements& elements) {
  std::map<std::string, std::string> out;
  for (std::size_t i = 0; i < elements.count(); ++i) {
    out.emplace(as_text(elements.key(i)),
                i < elements.chains.size() ? elements.chains[i] : std::string());
  }
  return out;
}

const std::map<std::string, std::string>& elements_of(const LocalElements& in,
                                                      std::string_view name) {
  static const std::map<std::string, std::string> kNone;
  auto found = in.find(std::string(name));
  return found == in.end() ? kNone : found->second;
}

// Whether there are rules of ClusterNetworkPolicies. These also deny: whoever becomes a member of
// their sets may lose a permission.
bool denies_members(const Definitions& definitions) {
  return std::ranges::any_of(std::array{prefix::kAdmin, prefix::kBaseline}, [&](char prefix) {
    const auto first = definitions.lower_bound(std::string{prefix, '-'});
    return first != definitions.end() && content_named(first->first, {&prefix, 1});
  });
}

// Begins a batch with the members that came and went. True if a permission may be taken.
bool change_members(const Definitions& definitions, Members& members, ChangeElements& batch) {
  for (const std::string& name : members.changed())
    members.take_changes(name, batch.changes);
  if (denies_members(definitions)) return !batch.changes.empty();
  return std::ranges::any_of(batch.changes,
                             [](const auto& change) { return change.verb == Verb::remove; });
}

// Fills sets that nothing refers to yet.
void fill_sets(const std::vector<std::string>& names, Members& members, std::vector<Step>& out) {
  ChangeElements fill;
  std::size_t count = 0;
  for (const std::string& name : names) {
    const std::size_t before = fill.changes.size();
    members.take_changes(name, fill.changes);
    if (fill.changes.size() > before) count += fill.changes.back().elements.count();
    if (count < kFillMax) continue;
    out.emplace_back(std::exchange(fill, {}));
    count = 0;
  }
  if (!fill.changes.empty()) out.emplace_back(std::move(fill));
}

// Each ends with the line that reaches `size`.
void add_transactions(std::string_view text, std::size_t size, std::vector<Step>& out) {
  while (!text.empty()) {
    const std::size_t end = std::min(text.find('\n', size), text.size() - 1) + 1;
    out.emplace_back(RunNft{std::string(text.substr(0, end))});
    text.remove_prefix(end);
  }
}

}  // namespace

bool KernelView::has_base(const KernelTables& tables) const {
  return !tables.flushed && tables.inet_names.contains(base_name_) &&
         tables.bridge_names.contains(base_name_);
}

// Contents are told by names, and the number of rules shows whether anybody has been at them while
// nobody listened.
bool KernelView::has_rules(const KernelTables& tables, const Wanted& wanted) const {
  const auto has = [&](const std::string& chain, std::size_t count) {
    auto found = tables.rules.find(chain);
    return (found == tables.rules.end() ? 0 : found->second) == count;
  };
  const auto base = base_rule_counts(options_);
  return std::all_of(base.begin(), base.end(),
                     [&](const auto& entry) { return has(entry.first, entry.second); }) &&
         std::all_of(wanted.definitions.begin(), wanted.definitions.end(), [&](const auto& entry) {
           const auto* chain = std::get_if<Chain>(entry.second.get());
           return chain == nullptr || !tables.inet_names.contains(entry.first) ||
                  has(entry.first, chain->rules.size());
         });
}

void KernelView::on_listed(KernelTables tables, bool with_elements, const Wanted& wanted,
                           Members& members) {
  compared_.reset();
  base_ = has_base(tables);
  // Rules that are there and do nothing: the table is dormant, and only a new one is not.
  whole_ =
      tables.flushed && tables.rules.contains("unsure") && tables.rules.contains("from_closed");
  if (with_elements) {
    doubtful_ = doubtful_ || (base_ && !has_rules(tables, wanted));
    local_.clear();
    for (const BaseSet& set : kBaseSets) {
      auto found = tables.elements.find(std::string(set.name));
      if (found != tables.elements.end()) local_[found->first] = read_elements(found->second);
    }
    members.compare(tables.elements);
    known_ = true;
  }
  there_ = std::move(tables);
  there_.elements.clear();
}

std::vector<Step> KernelView::steps(const Wanted& wanted, Members& members,
                                    bool& permissions_taken) {
  std::vector<Step> out;
  if (!base_) {
    make_base(wanted, out);
    return out;
  }
  const bool doubted = doubtful_;
  const bool news = std::exchange(compared_, wanted.edition) != wanted.edition || doubted;
  if (news) make_new(wanted, members, out);
  ChangeElements batch;
  permissions_taken = change_members(wanted.definitions, members, batch) || doubted;
  if (news && change_local(wanted, batch)) permissions_taken = true;
  if (!batch.changes.empty()) out.emplace_back(std::move(batch));
  if (news) find_unused(wanted);
  remove_unused(out);
  return out;
}

void KernelView::make_base(const Wanted& wanted, std::vector<Step>& out) {
  const bool whole = std::exchange(whole_, false);
  out.emplace_back(RunNft{render_base(options_, there_, wanted.local, whole)});
  doubtful_ = false;
  compared_.reset();
  there_ = {};
  idle_.clear();
  local_.clear();
  for (const BaseSet& set : kBaseSets) {
    if (filled_with_base(set)) local_[std::string(set.name)] = elements_of(wanted.local, set.name);
  }
  there_.inet_names.insert(base_name_);
  there_.bridge_names.insert(base_name_);
  base_ = true;
}

void KernelView::make_new(const Wanted& wanted, Members& members, std::vector<Step>& out) {
  std::vector<std::pair<std::string, const Definition*>> fresh;
  std::vector<std::string> to_fill;
  // Rules that are doubted are replaced within one transaction, so that no packet misses them.
  const bool rewrite = std::exchange(doubtful_, false);
  std::string flushes = rewrite ? render_base_rules(options_) : "";
  // Both are in the order of names, and hardly ever differ: a search for each would cost more.
  auto at = there_.inet_names.begin();
  for (const auto& [name, definition] : wanted.definitions) {
    while (at != there_.inet_names.end() && *at < name)
      ++at;
    const bool there = at != there_.inet_names.end() && *at == name;
    if (!there) at = there_.inet_names.insert(at, name);
    const bool idle = idle_.erase(name) != 0;
    const bool has_members = std::holds_alternative<MemberSet>(*definition);
    if (!there || (rewrite && !has_members)) fresh.emplace_back(name, definition.get());
    if (there && rewrite && !has_members) flushes += render_flush(name, *definition);
    if (!has_members || (there && !idle)) continue;
    // An idle set still has the members from when it was last used.
    if (there) flushes += "flush set" + of(name);
    members.compare(name, nullptr);
    to_fill.push_back(name);
  }
  const std::string text = flushes + render_new(fresh);
  // Nothing refers to new chains yet, and an incomplete chain of access rules only allows less.
  add_transactions(text, options_.mesh && !rewrite ? kTransactionText : text.size(), out);
  fill_sets(to_fill, members, out);
}

// True if a permission may be taken.
bool KernelView::change_local(const Wanted& wanted, ChangeElements& batch) {
  bool taken = false;
  for (const BaseSet& set : kBaseSets) {
    const std::size_t before = batch.changes.size();
    add_difference(set, elements_of(local_, set.name), elements_of(wanted.local, set.name),
                   batch.changes);
    taken = taken || (set.map && batch.changes.size() > before);
  }
  if (local_ != wanted.local) local_ = wanted.local;
  return taken;
}

void KernelView::find_unused(const Wanted& wanted) {
  idle_.clear();
  auto used = wanted.definitions.begin();
  for (const std::string& name : there_.inet_names) {
    while (used != wanted.definitions.end() && used->first < name)
      ++used;
    if (used != wanted.definitions.end() && used->first == name) continue;
    const bool ours = content_named(name, prefix::kChains) || content_named(name, prefix::kSets);
    if (ours && name != base_name_) idle_.insert(name);
  }
}

void KernelView::remove_unused(std::vector<Step>& out) {
  std::string flushes, deletions;
  std::size_t count = 0;
  auto remove = [&](char prefix, bool chain) {
    const std::string first(1, prefix);
    for (auto at = idle_.lower_bound(first); at != idle_.end() && at->front() == prefix;) {
      if (count == kDeletionsMax) return;
      ++count;
      if (chain) flushes += "flush chain" + of(*at);
      deletions += (chain ? "delete chain" : "delete set") + of(*at);
      there_.inet_names.erase(*at);
      at = idle_.erase(at);
    }
  };
  for (char prefix : prefix::kChains)
    remove(prefix, true);
  for (char prefix : prefix::kSets)
    remove(prefix, false);
  if (count != 0) out.emplace_back(RunNft{flushes + deletions});
}

}  // namespace weft::npc
