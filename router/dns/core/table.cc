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
          .tombstone = state.tombstone};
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
  if (found->second.tombstone == 0) return std::optional<Entry>();
  State state = found->second;
  state.tombstone = 0;
  ++state.version;
  change(found, state);
  return std::optional(entry_of(key, state));
}

std::vector<Entry> Table::remove(UnixTime now, const Selection& which) {
  std::vector<Entry> out;
  auto at = entries_.begin();
  auto end = entries_.end();
  if (which.name) {
    const std::string name = lower_case(*which.name);
    at = entries_.lower_bound({.name = name, .origin = {}, .container = {}, .address = {}});
    // No name holds this character, and no other name lies before it.
    end = entries_.lower_bound({.name = name + '\0', .origin = {}, .container = {}, .address = {}});
  }
  for (; at != end; ++at) {
    const auto& [key, held] = *at;
    const bool chosen = key.origin == self_ && held.tombstone == 0 &&
                        (!which.address || key.address.last_32_bits() == which.address) &&
                        (!which.container || key.container == which.container ||
                         without_marks(key.container) == which.container);
    if (!chosen) continue;
    State state = held;
    state.tombstone = now;
    ++state.version;
    change(at, state);
    out.push_back(entry_of(key, state));
  }
  return out;
}

std::vector<Entry> Table::own_entries() const {
  std::vector<Entry> out;
  for (const auto& [key, state] : entries_) {
    if (key.origin == self_ && state.tombstone == 0) out.push_back(entry_of(key, state));
  }
  return out;
}

std::set<std::string> Table::containers_here() const {
  std::set<std::string> out;
  for (const auto& [key, state] : entries_)
    if (key.origin == self_ && state.tombstone == 0) out.insert(without_marks(key.container));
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
  ++theirs.version;
  change(found, theirs);
  return entry_of(key, theirs);
}

void Table::forget(PeerName origin) {
  if (!by_origin_.contains(origin)) return;
  for (auto at = entries_.begin(); at != entries_.end();)
    at = at->first.origin == origin ? erase(at) : std::next(at);
}

void Table::forget_but_linger(PeerName origin) {
  if (!by_origin_.contains(origin)) return;
  for (const auto& [key, state] : entries_) {
    if (key.origin != origin || state.tombstone != 0 || !lingering_.insert(key).second) continue;
    living_.add(key.name, key.address, marks_of(key.container));
  }
  forget(origin);
}

void Table::end_lingering(PeerName origin) {
  std::erase_if(lingering_, [&](const Key& key) {
    if (key.origin == origin) living_.remove(key.name, key.address, marks_of(key.container));
    return key.origin == origin;
  });
}

bool Table::full() const {
  const auto at_limit = [](const auto& origin) {
    return origin.second >= kEntriesOfOnePeerMax;
  };
  return entries_.size() >= kEntriesMax || text_ + kNameMax + kContainerIdMax > kTextMax ||
         std::ranges::any_of(by_origin_, at_limit);
}

void Table::sweep(UnixTime now) {
  if (living_count_ == entries_.size()) return;
  for (auto at = entries_.begin(); at != entries_.end();) {
    const UnixTime tombstone = at->second.tombstone;
    const bool old = tombstone != 0 && tombstone + kTombstoneSeconds <= now;
    at = old ? erase(at) : std::next(at);
  }
}

std::vector<Entry> Table::entries() const {
  std::vector<Entry> out;
  out.reserve(entries_.size());
  for (const auto& [key, state] : entries_)
    out.push_back(entry_of(key, state));
  return out;
}

bool Table::has_room(const Key& key) const {
  const auto of_one = by_origin_.find(key.origin);
  return entries_.size() < kEntriesMax &&
         (of_one == by_origin_.end() || of_one->second < kEntriesOfOnePeerMax) &&
         text_ + key.name.size() + key.container.size() <= kTextMax;
}

bool Table::make_room(const Key& key) {
  const bool full = entries_.size() >= kEntriesMax;
  for (auto at = entries_.begin(); at != entries_.end();) {
    const bool goes = at->second.tombstone != 0 && (full || at->first.origin == key.origin);
    at = goes ? erase(at) : std::next(at);
  }
  return has_room(key);
}

void Table::insert(const Key& key, State state) {
  if (lingering_.erase(key) != 0) living_.remove(key.name, key.address, marks_of(key.container));
  ++by_origin_[key.origin];
  text_ += key.name.size() + key.container.size();
  count_in(key, state);
  entries_.emplace(key, std::move(state));
}

void Table::change(Entries::iterator at, State state) {
  count_out(at->first, at->second);
  at->second = std::move(state);
  count_in(at->first, at->second);
}

Table::Entries::iterator Table::erase(Entries::iterator at) {
  const auto& [key, state] = *at;
  count_out(key, state);
  text_ -= key.name.size() + key.container.size();
  count_down(by_origin_, key.origin);
  return entries_.erase(at);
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
  if (state.tombstone != 0) return;
  hash_ += hash_of(key, state);
  ++living_count_;
  living_.add(key.name, key.address, marks_of(key.container));
  if (key.origin == self_) ++own_addresses_[key.address.last_32_bits()];
}

void Table::count_out(const Key& key, const State& state) {
  if (state.tombstone != 0) return;
  hash_ -= hash_of(key, state);
  --living_count_;
  living_.remove(key.name, key.address, marks_of(key.container));
  if (key.origin == self_) count_down(own_addresses_, key.address.last_32_bits());
}

}  // namespace weft::dns
