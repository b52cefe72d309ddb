// SPDX-License-Identifier: Apache-2.0
#include "router/dns/core/table.h"

#include <algorithm>
#include <tuple>

#include "base/mix.h"
#include "router/dns/core/domain_name.h"

namespace weft::dns {
namespace {

std::uint64_t text_hash(std::string_view text) {
  std::uint64_t hash = 0xcbf29ce484222325;  // FNV-1a
  for (const char c : text)
    hash = (hash ^ static_cast<unsigned char>(c)) * 0x100000001b3;
  return hash;
}

template <class Counts, class Key>
void count_down(Counts& counts, const Key& key) {
  const auto at = counts.find(key);
  if (--at->second == 0) counts.erase(at);
}

}  // namespace

Table::Key Table::key_of(const Entry& entry) {
  return {.name = lower_case(entry.name),
          .origin = entry.origin,
          .container = entry.container,
          .address = entry.address};
}

Table::Key Table::first_key_of(const std::string& name) {
  return {.name = name, .origin = {}, .container = {}, .address = {}};
}

Table::State Table::state_of(const Entry& entry) {
  const bool capitals = lower_case(entry.name) != entry.name;
  return {.as_written = capitals ? entry.name : "",
          .version = entry.version,
          .tombstone = entry.tombstone};
}

Entry Table::entry_of(const Key& key, const State& state) {
  return {.container = key.container,
          .origin = key.origin,
          .address = key.address,
          .name = state.as_written.empty() ? key.name : state.as_written,
          .version = state.version,
          .tombstone = state.tombstone,
          .withheld = state.withheld};
}

// For Weave "Web" and "web" are two entries; of both we keep one, and all of us the same.
bool Table::is_newer(const State& a, const State& b) {
  return std::tie(a.version, a.tombstone, a.as_written) >
         std::tie(b.version, b.tombstone, b.as_written);
}

Result<std::optional<Entry>> Table::add(const std::string& container, const IpAddr& address,
                                        const std::string& name) {
  const Key key{
      .name = lower_case(name), .origin = self_, .container = container, .address = address};
  const auto found = entries_.find(key);
  if (found == entries_.end()) {
    if (!has_room(key) && !make_room(key)) {
      return Error{Errc::too_large, 0, "there are too many names"};
    }
    const State state{.as_written = {}, .version = first_version_};
    insert(key, state);
    return std::optional(entry_of(key, state));
  }
  if (found->second.registered()) return std::optional<Entry>();
  State state = found->second;
  state.tombstone = 0;
  ++state.version;
  change(found, state);
  return std::optional(entry_of(key, state));
}

std::vector<Entry> Table::remove(UnixTime now, const Selection& which) {
  std::vector<Entry> out;
  const std::string name = lower_case(which.name.value_or(""));
  for (const auto at : index_of(self_)) {
    const auto& [key, held] = *at;
    const bool chosen = held.registered() && (!which.name || key.name == name) &&
                        (!which.address || key.address.last_32_bits() == which.address) &&
                        (!which.container || key.container == which.container ||
                         without_marks(key.container) == which.container);
    if (!chosen) continue;
    State state = held;
    state.tombstone = now;
    state.withheld = false;
    ++state.version;
    change(at, state);
    out.push_back(entry_of(key, state));
  }
  return out;
}

std::vector<Entry> Table::withhold(UnixTime now, const std::set<Ipv4Addr>& addresses) {
  std::vector<Entry> out;
  for (const auto at : index_of(self_)) {
    const bool wanted = addresses.contains(at->first.address.last_32_bits());
    if (!at->second.registered() || at->second.withheld == wanted) continue;
    State state = at->second;
    state.withheld = wanted;
    state.tombstone = wanted ? now : 0;
    ++state.version;
    change(at, state);
    out.push_back(entry_of(at->first, state));
  }
  return out;
}

const std::vector<Table::Entries::iterator>& Table::index_of(PeerName origin) const {
  static const std::vector<Entries::iterator> kNone;
  const auto found = by_origin_.find(origin);
  return found == by_origin_.end() ? kNone : found->second.entries;
}

std::vector<Entry> Table::entries_of(PeerName origin) const {
  std::vector<Entry> out;
  for (const auto at : index_of(origin))
    out.push_back(entry_of(at->first, at->second));
  return out;
}

std::vector<Entry> Table::entries_named(const std::string& name) const {
  const Key first = first_key_of(name);
  std::vector<Entry> out;
  for (auto at = entries_.lower_bound(first); at != entries_.end() && at->first.name == name; ++at)
    out.push_back(entry_of(at->first, at->second));
  for (const auto& [origin, keys] : lingering_) {
    for (auto at = keys.lower_bound(first); at != keys.end() && at->name == name; ++at)
      out.push_back(entry_of(*at, {}));
  }
  return out;
}

bool Table::has_entry(const std::string& name) const {
  const auto at = entries_.lower_bound(first_key_of(name));
  return at != entries_.end() && at->first.name == name;
}

std::vector<Entry> Table::own_entries() const {
  std::vector<Entry> out = entries_of(self_);
  std::erase_if(out, [](const Entry& entry) { return !entry.alive(); });
  return out;
}

std::set<std::string> Table::containers_here() const {
  std::set<std::string> out;
  for (const auto at : index_of(self_))
    if (at->second.registered()) out.insert(without_marks(at->first.container));
  return out;
}

std::uint64_t Table::hash_of(PeerName origin) const {
  const auto found = by_origin_.find(origin);
  return found == by_origin_.end() ? 0 : found->second.hash;
}

std::vector<std::pair<PeerName, std::uint64_t>> Table::origin_hashes() const {
  std::vector<std::pair<PeerName, std::uint64_t>> out;
  out.reserve(by_origin_.size());
  for (const auto& [name, origin] : by_origin_)
    out.emplace_back(name, origin.hash);
  return out;
}

void Table::restore(const std::vector<Entry>& own, std::int64_t first_version) {
  first_version_ = first_version;
  for (const Entry& entry : own) {
    const Key key = key_of(entry);
    if (entry.origin != self_ || !has_room(key) || entries_.contains(key)) continue;
    insert(key, state_of(entry));
  }
}

Table::Merged Table::merge(UnixTime now, const std::vector<Entry>& told, const Known& known) {
  Merged out;
  bool may_drop = true;
  for (const Entry& entry : told) {
    if (entry.origin == self_) {
      if (auto ours = correct(now, entry)) out.corrected.push_back(std::move(*ours));
      continue;
    }
    if (!known(entry.origin)) {
      out.strangers.push_back(entry);
      continue;
    }
    Key key = key_of(entry);
    State state = state_of(entry);
    const auto found = entries_.find(key);
    if (found != entries_.end()) {
      if (!is_newer(state, found->second)) continue;
      change(found, std::move(state));
    } else {
      // Others drop it, too, by their own clocks.
      if (!entry.alive() && (entry.tombstone + kTombstoneSeconds <= now || !has_room(key)))
        continue;
      if (!has_room(key) && !(std::exchange(may_drop, false) && make_room(key))) {
        ++ignored_;
        continue;
      }
      insert(key, std::move(state));
    }
    out.changed.push_back(entry);
  }
  return out;
}

// What others know of this host may be of an earlier run, or of Weave's. Our entry takes its
// letters, for a Weave host does not survive both "Web" and "web".
std::optional<Entry> Table::correct(UnixTime now, const Entry& told) {
  const Key key = key_of(told);
  State theirs = state_of(told);
  const auto found = entries_.find(key);
  if (found == entries_.end()) {
    if (!told.alive() || !has_room(key)) return std::nullopt;
    theirs.tombstone = now;
    ++theirs.version;
    insert(key, theirs);
    return entry_of(key, theirs);
  }
  const State& ours = found->second;
  const bool same = ours.tombstone == theirs.tombstone && ours.as_written == theirs.as_written;
  if (theirs.version < ours.version || (theirs.version == ours.version && same)) {
    return std::nullopt;
  }
  theirs.tombstone = ours.tombstone;
  theirs.withheld = ours.withheld;
  ++theirs.version;
  change(found, theirs);
  return entry_of(key, theirs);
}

void Table::forget(PeerName origin) {
  erase_if(origin, [](const State&) { return true; });
}

void Table::forget_but_linger(PeerName origin) {
  for (const auto at : index_of(origin)) {
    const auto& [key, state] = *at;
    if (state.tombstone != 0 || !lingering_[origin].insert(key).second) continue;
    living_.add(key.name, key.address, marks_of(key.container));
  }
  forget(origin);
}

void Table::set_lingering(PeerName origin, const std::vector<Entry>& names) {
  end_lingering(origin);
  std::set<Key>& keys = lingering_[origin];
  for (const Entry& entry : names) {
    if (entry.origin != origin || !entry.alive() || keys.size() == kEntriesOfOnePeerMax) continue;
    const auto [key, is_new] = keys.insert(key_of(entry));
    if (is_new) living_.add(key->name, key->address, marks_of(key->container));
  }
}

void Table::end_lingering(PeerName origin) {
  const auto ended = lingering_.extract(origin);
  if (ended.empty()) return;
  for (const Key& key : ended.mapped())
    living_.remove(key.name, key.address, marks_of(key.container));
}

bool Table::full() const {
  const auto at_limit = [](const auto& origin) {
    return origin.second.entries.size() >= kEntriesOfOnePeerMax;
  };
  return entries_.size() >= kEntriesMax || text_ + kNameMax + kContainerIdMax > kTextMax ||
         std::ranges::any_of(by_origin_, at_limit);
}

void Table::sweep(UnixTime now) {
  if (living_count_ == entries_.size()) return;
  for (const auto& [origin, hash] : origin_hashes()) {
    erase_if(origin, [now](const State& state) {
      return !state.registered() && state.tombstone + kTombstoneSeconds <= now;
    });
  }
}

std::vector<Entry> Table::entries(const std::set<PeerName>& lingering) const {
  std::vector<Entry> out;
  out.reserve(entries_.size());
  for (const auto& [key, state] : entries_)
    out.push_back(entry_of(key, state));
  for (const auto& [origin, keys] : lingering_) {
    if (!lingering.contains(origin)) continue;
    for (const Key& key : keys)
      out.push_back(entry_of(key, {}));
  }
  return out;
}

bool Table::has_room(const Key& key) const {
  return entries_.size() < kEntriesMax && index_of(key.origin).size() < kEntriesOfOnePeerMax &&
         text_ + key.name.size() + key.container.size() <= kTextMax;
}

bool Table::make_room(const Key& key) {
  if (living_count_ == entries_.size()) return false;
  const auto is_removed = [](const State& state) {
    return !state.registered();
  };
  if (entries_.size() < kEntriesMax) {
    erase_if(key.origin, is_removed);
  } else {
    for (const auto& [origin, hash] : origin_hashes())
      erase_if(origin, is_removed);
  }
  return has_room(key);
}

void Table::insert(const Key& key, State state) {
  const auto lingering = lingering_.find(key.origin);
  if (lingering != lingering_.end() && lingering->second.erase(key) != 0) {
    living_.remove(key.name, key.address, marks_of(key.container));
  }
  text_ += key.name.size() + key.container.size();
  count_in(key, state);
  std::vector<Entries::iterator>& index = by_origin_[key.origin].entries;
  const auto place =
      std::ranges::partition_point(index, [&](const auto& at) { return at->first < key; });
  index.insert(place, entries_.emplace(key, std::move(state)).first);
}

void Table::change(Entries::iterator at, State state) {
  count_out(at->first, at->second);
  at->second = std::move(state);
  count_in(at->first, at->second);
}

void Table::erase_if(PeerName origin, const std::function<bool(const State&)>& goes) {
  const auto found = by_origin_.find(origin);
  if (found == by_origin_.end()) return;
  std::vector<Entries::iterator> kept;
  for (const auto at : found->second.entries) {
    const auto& [key, state] = *at;
    if (!goes(state)) {
      kept.push_back(at);
      continue;
    }
    count_out(key, state);
    text_ -= key.name.size() + key.container.size();
    entries_.erase(at);
  }
  found->second.entries = std::move(kept);
  if (found->second.entries.empty()) by_origin_.erase(found);
}

// The sum of the entries' hashes does not depend on their order.
std::uint64_t Table::hash_of(const Key& key, const State& state) {
  std::uint64_t hash = mix(text_hash(key.name) ^ key.origin.value() << 8);
  hash = mix(hash ^ text_hash(key.container) ^ key.address.last_32_bits().value);
  if (!key.address.is_ipv4()) hash = mix(hash ^ text_hash(as_text(key.address.wire())));
  hash = mix(hash ^ static_cast<std::uint64_t>(state.version));
  return mix(hash ^ text_hash(state.as_written));
}

void Table::count_in(const Key& key, const State& state) {
  if (key.origin == self_ && state.registered()) ++own_addresses_[key.address.last_32_bits()];
  if (state.tombstone != 0) return;
  const std::uint64_t hash = hash_of(key, state);
  hash_ += hash;
  by_origin_[key.origin].hash += hash;
  ++living_count_;
  living_.add(key.name, key.address, marks_of(key.container));
}

void Table::count_out(const Key& key, const State& state) {
  if (key.origin == self_ && state.registered())
    count_down(own_addresses_, key.address.last_32_bits());
  if (state.tombstone != 0) return;
  const std::uint64_t hash = hash_of(key, state);
  hash_ -= hash;
  by_origin_[key.origin].hash -= hash;
  --living_count_;
  living_.remove(key.name, key.address, marks_of(key.container));
}

}  // namespace weft::dns
