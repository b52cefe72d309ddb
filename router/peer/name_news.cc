// SPDX-License-Identifier: Apache-2.0
#include "router/peer/name_news.h"

#include <algorithm>
#include <cstdlib>
#include <iterator>

#include "router/dns/core/domain_name.h"
#include "router/dns/core/table_wire.h"

namespace weft::peer {
namespace {

constexpr Duration kSweepEvery = std::chrono::minutes(1);
// Who hears more names at once has just come, and most of the mesh has them: it does not broadcast
// them.
constexpr std::size_t kPassedOnMax = 256;
constexpr std::int64_t kClockStepMin = 60;                // seconds
constexpr std::int64_t kTimeMax = std::int64_t{1} << 40;  // far beyond any clock, in seconds
// After a fetch, neighbors are asked to compare with this delay, in which most of them end their
// own fetches of the same names. Under constant change they are asked at most once per interval.
constexpr std::chrono::milliseconds kNamesCompareDelay{50};
constexpr std::chrono::milliseconds kNamesCompareInterval{500};
// A broadcast may miss hosts while their routes differ, so neighbors compare after a change.
constexpr std::chrono::seconds kNamesCompareAfterRoutes{2};
// About the size of an entry in a message, without its name and container ID.
constexpr std::size_t kNameEntryOverhead = 32;

std::size_t text_size(const std::vector<dns::Entry>& entries) {
  std::size_t size = 0;
  for (const dns::Entry& entry : entries)
    size += entry.name.size() + entry.container.size();
  return size;
}

}  // namespace

std::optional<Bytes> NameNews::set_clock(TimePoint now, WallOffset wall) {
  const std::int64_t step = wall.unix_seconds(now) - unix_time(now);
  wall_ = wall;
  if (std::abs(step) < kClockStepMin) return std::nullopt;
  if (skew_) skew_->seconds -= step;
  if (skew_ && std::abs(skew_->seconds) <= kClockDifferenceMax.count()) skew_.reset();
  if (table_.size() == 0) return std::nullopt;
  return message(now, table_.entries_of(self_));
}

NameNews::Entries NameNews::restore(TimePoint now, const std::vector<StoreName>& stored,
                                    const Holder& holder) {
  Entries entries;
  for (const StoreName& name : stored)
    entries.push_back(name.entry);
  table_.restore(entries, unix_time(now));
  for (const auto& [entry, before] : stored) {
    // A name may be older than the lease of its address.
    const Ipv4Addr number = entry.address.last_32_bits();
    const std::string& held = before.empty() ? holder(number) : before;
    if (!held.empty()) leased_.emplace(number, held);
  }
  return on_leases(now, {}, holder);
}

Result<NameNews::Entries> NameNews::add(const std::string& container, const IpAddr& address,
                                        const std::string& name, const Holder& holder) {
  auto added = table_.add(container, address, name);
  if (!added) return added.error();
  const Ipv4Addr number = address.last_32_bits();
  if (std::string held = holder(number); !held.empty()) leased_[number] = std::move(held);
  return *added ? Entries{std::move(**added)} : Entries();
}

NameNews::Entries NameNews::remove(TimePoint now, const dns::Selection& which) {
  Entries removed = table_.remove(unix_time(now), which);
  schedule_sweep(now);
  return removed;
}

NameNews::Entries NameNews::on_leases(TimePoint now, const std::vector<Cidr>& held,
                                      const Holder& holder) {
  for (const Cidr address : held) {
    if (!table_.names_here(address.addr())) continue;
    leased_.try_emplace(address.addr(), holder(address.addr()));
  }
  Entries out;
  for (auto at = leased_.begin(); at != leased_.end();) {
    const auto& [address, before] = *at;
    if (table_.names_here(address) && holder(address) == before) {
      ++at;
      continue;
    }
    const Entries ended = remove(now, {.container = {}, .address = address, .name = {}});
    out.insert(out.end(), ended.begin(), ended.end());
    at = leased_.erase(at);
  }
  return out;
}

std::optional<Bytes> NameNews::publish(TimePoint now, const Entries& changed) {
  for (const dns::Entry& entry : changed)
    batch_.insert_or_assign({dns::lower_case(entry.name), entry.container, entry.address}, entry);
  return take_batch(now);
}

std::optional<Bytes> NameNews::take_batch(TimePoint now) {
  const bool waits = now < batch_not_before_ && batch_.size() < dns::kEntriesOfOnePeerMax;
  if (batch_.empty() || waits) return std::nullopt;
  batch_not_before_ = now + kNamesPause;
  Entries entries;
  for (auto& [key, entry] : std::exchange(batch_, {}))
    entries.push_back(std::move(entry));
  return message(now, std::move(entries));
}

NameNews::Heard NameNews::on_page(TimePoint now, PeerName from, ByteView message,
                                  const Known& known) {
  Heard heard = on_message(now, from, message, known);
  if (!heard.foreign.empty()) compare_soon(now);
  return heard;
}

void NameNews::compare_soon(TimePoint now) {
  compare_at_ =
      earliest(compare_at_, std::max<TimePoint>(now + kNamesCompareDelay, compare_not_before_));
}

NameNews::Heard NameNews::on_message(TimePoint now, PeerName from, ByteView message,
                                     const Known& known) {
  // Whoever sent it may only have relayed it, so the link is not to blame.
  const auto told = dns::parse_table(message);
  if (!told) return {};
  const std::int64_t ahead = std::clamp<std::int64_t>(told->sent, 0, kTimeMax) - unix_time(now);
  if (std::abs(ahead) > kClockDifferenceMax.count()) {
    skew_ = {.peer = from, .seconds = ahead, .heard = now};
    // Removals count all the same: a dead container's address may soon be another's.
    Entries removed = told->entries;
    std::erase_if(removed, [](const dns::Entry& entry) { return entry.alive(); });
    return merge(now, removed, known);
  }
  if (skew_ && skew_->peer == from) skew_.reset();
  return merge(now, told->entries, known);
}

void NameNews::on_peer_gone(TimePoint now, PeerName peer) {
  std::vector<std::string> names;
  for (const dns::Entry& entry : table_.entries_of(peer)) {
    if (entry.alive()) names.push_back(dns::lower_case(entry.name));
  }
  table_.forget_but_linger(peer);
  if (!names.empty()) lingering_until_[peer] = now + kNamesLinger;
  departed_.remember(now, peer, std::move(names));
  if (skew_ && skew_->peer == peer) skew_.reset();
}

bool NameNews::had_recently(TimePoint now, const std::string& name) const {
  return table_.has_entry(name) ||
         !departed_.hosts_with(name, now - std::chrono::seconds(dns::kTombstoneSeconds)).empty();
}

void NameNews::retain(TimePoint now, PeerName peer) {
  lingering_until_[peer] = now + 2 * kNamesLinger;
  retained_.insert(peer);
}

// Without tombstones, the peer's clock does not matter.
void NameNews::on_path_state(TimePoint now, PeerName peer, ByteView message) {
  const auto told = dns::parse_table(message);
  if (!told) return;
  table_.set_lingering(peer, told->entries);
  retain(now, peer);
}

NameNews::Heard NameNews::on_topology(TimePoint now, const Known& known) {
  // A host is back whose names we have dropped. Neighbors that kept them have no news to announce.
  const auto is_back = [&](const auto& entry) {
    return known(entry.first) && table_.hash_of(entry.first) == 0;
  };
  if (std::ranges::any_of(lingering_until_, is_back)) compare_soon(now);
  if (table_.size() != 0) compare_at_ = earliest(compare_at_, now + kNamesCompareAfterRoutes);
  Entries arrived;
  std::erase_if(strangers_, [&](const auto& stranger) {
    const auto& [until, entry] = stranger;
    const bool is_known = known(entry.origin);
    if (is_known && until > now) arrived.push_back(entry);
    return is_known || until <= now;
  });
  return arrived.empty() ? Heard() : merge(now, arrived, known);
}

NameNews::Heard NameNews::merge(TimePoint now, const Entries& told, const Known& known) {
  const bool knew_others = table_.knows_others();
  dns::Table::Merged merged = table_.merge(unix_time(now), told, known);
  const bool whole_table = !knew_others && merged.changed.size() > kPassedOnMax;
  if (whole_table) merged.changed.clear();
  std::erase_if(strangers_, [&](const auto& stranger) { return stranger.first <= now; });
  for (dns::Entry& stranger : merged.strangers) {
    if (strangers_.size() >= kStrangersMax) break;
    strangers_.emplace_back(now + kStrangersWait, std::move(stranger));
  }
  schedule_sweep(now);
  return {.own = std::move(merged.corrected),
          .foreign = std::move(merged.changed),
          .compare = whole_table};
}

std::optional<TimePoint> NameNews::next_deadline() const {
  std::optional<TimePoint> next = earliest(sweep_at_, compare_at_);
  if (!batch_.empty()) next = earliest(next, batch_not_before_);
  for (const auto& [peer, until] : lingering_until_)
    next = earliest(next, until);
  return next;
}

NameNews::Due NameNews::on_deadline(TimePoint now) {
  std::erase_if(lingering_until_, [&](const auto& entry) {
    if (entry.second > now) return false;
    table_.end_lingering(entry.first);
    retained_.erase(entry.first);
    return true;
  });
  if (sweep_at_ && *sweep_at_ <= now) {
    table_.sweep(unix_time(now));
    sweep_at_.reset();
    schedule_sweep(now);
  }
  Due due{.broadcast = take_batch(now), .compare = compare_at_ && *compare_at_ <= now};
  if (due.compare) {
    compare_at_.reset();
    compare_not_before_ = now + kNamesCompareInterval;
  }
  return due;
}

void NameNews::schedule_sweep(TimePoint now) {
  if (!sweep_at_ && table_.size() != table_.living_count()) sweep_at_ = now + kSweepEvery;
}

Bytes NameNews::message(TimePoint now, Entries entries) const {
  return dns::write_table({.sent = unix_time(now), .entries = std::move(entries)});
}

std::optional<Bytes> NameNews::state(TimePoint now) const {
  if (table_.size() == 0) return std::nullopt;
  Entries entries = table_.entries_of(self_);
  std::size_t text = text_size(entries);
  for (const auto& [origin, hash] : table_.origin_hashes()) {
    if (origin == self_) continue;
    Entries more = table_.entries_of(origin);
    text += text_size(more);
    if (entries.size() + more.size() > dns::kMessageEntriesMax || text > dns::kMessageTextMax)
      break;
    std::ranges::move(more, std::back_inserter(entries));
  }
  // Hosts that do without names relay what differs from before: let it be the same for a minute.
  return dns::write_table({.sent = unix_time(now) / 60 * 60, .entries = std::move(entries)});
}

std::optional<std::uint64_t> NameNews::hash() const {
  return table_.size() == 0 ? std::nullopt : std::optional(table_.hash());
}

std::vector<PartDigest> NameReplica::digests() const {
  std::vector<PartDigest> out;
  for (const auto& [origin, hash] : news_.table().origin_hashes())
    out.push_back({.key = origin.value(), .hash = hash});
  return out;
}

// Either side may have the newer entries of a host, so any difference is fetched.
Replica::Need NameReplica::need(const PartDigest& theirs) const {
  const auto origin = PeerName::make(theirs.key);
  if (!origin || news_.table().hash_of(*origin) == theirs.hash) return Need::no;
  return known_(*origin) ? Need::yes : Need::later;
}

PartsPage NameReplica::page(TimePoint now, std::span<const std::uint64_t> keys) const {
  NameNews::Entries entries;
  std::uint16_t count = 0;
  for (std::size_t size = 0; count < keys.size() && size < kPageBytes; ++count) {
    const auto origin = PeerName::make(keys[count]);
    if (!origin) continue;
    NameNews::Entries more = news_.table().entries_of(*origin);
    size += text_size(more) + more.size() * kNameEntryOverhead;
    std::ranges::move(more, std::back_inserter(entries));
  }
  return {.key_count = count, .message = news_.message(now, std::move(entries))};
}

}  // namespace weft::peer
