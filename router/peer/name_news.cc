// SPDX-License-Identifier: Apache-2.0
#include "router/peer/name_news.h"

#include <algorithm>
#include <cstdlib>

#include "router/dns/core/table_wire.h"

namespace weft::peer {
namespace {

constexpr Duration kSweepEvery = std::chrono::minutes(1);
// Who hears more names at once has just come, and most of the mesh has them: it does not broadcast
// them.
constexpr std::size_t kPassedOnMax = 256;
constexpr std::int64_t kClockStepMin = 60;                // seconds
constexpr std::int64_t kTimeMax = std::int64_t{1} << 40;  // far beyond any clock, in seconds

}  // namespace

std::optional<Bytes> NameNews::set_clock(TimePoint now, WallOffset wall) {
  const std::int64_t step = wall.unix_seconds(now) - unix_time(now);
  wall_ = wall;
  if (std::abs(step) < kClockStepMin) return std::nullopt;
  if (skew_) skew_->seconds -= step;
  if (skew_ && std::abs(skew_->seconds) <= kClockDifferenceMax.count()) skew_.reset();
  if (table_.size() == 0) return std::nullopt;
  Entries own = table_.entries();
  std::erase_if(own, [&](const dns::Entry& entry) { return entry.origin != self_; });
  return message(now, std::move(own));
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
  const std::size_t before = table_.living_count();
  table_.forget_but_linger(peer);
  if (table_.living_count() != before) lingering_until_[peer] = now + kNamesLinger;
  if (skew_ && skew_->peer == peer) skew_.reset();
}

NameNews::Heard NameNews::on_topology(TimePoint now, const Known& known) {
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
  std::optional<TimePoint> next = sweep_at_;
  for (const auto& [peer, until] : lingering_until_)
    next = earliest(next, until);
  return next;
}

void NameNews::on_deadline(TimePoint now) {
  std::erase_if(lingering_until_, [&](const auto& entry) {
    if (entry.second <= now) table_.end_lingering(entry.first);
    return entry.second <= now;
  });
  if (!sweep_at_ || now < *sweep_at_) return;
  table_.sweep(unix_time(now));
  sweep_at_.reset();
  schedule_sweep(now);
}

void NameNews::schedule_sweep(TimePoint now) {
  if (!sweep_at_ && table_.size() != table_.living_count()) sweep_at_ = now + kSweepEvery;
}

Bytes NameNews::message(TimePoint now, Entries entries) const {
  return dns::write_table({.sent = unix_time(now), .entries = std::move(entries)});
}

std::optional<Bytes> NameNews::state(TimePoint now) const {
  if (table_.size() == 0) return std::nullopt;
  // Hosts that do without names relay what differs from before: let it be the same for a minute.
  return dns::write_table({.sent = unix_time(now) / 60 * 60, .entries = table_.entries()});
}

std::optional<std::uint64_t> NameNews::hash() const {
  return table_.size() == 0 ? std::nullopt : std::optional(table_.hash());
}

}  // namespace weft::peer
