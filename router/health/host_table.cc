// SPDX-License-Identifier: Apache-2.0
#include "router/health/host_table.h"

#include <algorithm>
#include <utility>

namespace weft::health {
namespace {

// A host that leaves gives its addresses away and then exits. One that stays online for longer has
// only donated them.
constexpr std::chrono::seconds kHandoverTime{30};
// A host that is back without a new report has restarted. After this time, it has been rolled back.
constexpr std::chrono::seconds kReportAwaited{60};
constexpr std::chrono::hours kTransientKept{24};
// For hosts that were offline at the time. A name on the member list is kept for as long as that.
constexpr std::chrono::hours kDepartureKept{30 * 24};

TimePoint from_unix(std::int64_t seconds, TimePoint now, WallOffset wall) {
  const std::int64_t now_seconds = std::max<std::int64_t>(wall.unix_seconds(now), 0);
  return now -
         std::chrono::seconds(now_seconds - std::clamp<std::int64_t>(seconds, 0, now_seconds));
}

bool is_owner(const MeshView& view, PeerName name) {
  return view.owners && view.owners->contains(name);
}

}  // namespace

HostTable::HostTable(PeerName self, TimePoint now, WallOffset wall,
                     const std::vector<StoredHost>& stored)
    : self_(self) {
  for (const StoredHost& row : stored) {
    if (row.departed != 0) {
      departures_[row.name] = {.at = from_unix(row.departed, now, wall),
                               .announced = row.announced,
                               .nickname = row.nickname,
                               .address = row.address};
      continue;
    }
    Host& host = hosts_[row.name] = {.name = row.name,
                                     .nickname = row.nickname,
                                     .address = row.address,
                                     .version = row.version,
                                     .missed_since = now,
                                     .listed = row.listed,
                                     .owner = row.owner,
                                     .mesh_addresses = row.mesh_addresses};
    if (row.last_seen != 0) host.last_seen = from_unix(row.last_seen, now, wall);
  }
}

template <class Value>
void HostTable::set(Value& field, const Value& value) {
  if (field == value) return;
  field = value;
  ++revision_;
}

void HostTable::update(TimePoint now, const MeshView& view) {
  learn_departures(now, view);
  add_hosts(now, view);
  for (auto at = hosts_.begin(); at != hosts_.end();) {
    Host& host = at->second;
    observe(now, view, host);
    take_report(now, view, host);
    const bool left = has_left(now, view, host);
    const bool expired =
        host.presence == Presence::offline &&
        (hosts_.size() + departures_.size() > kRememberedMax ||
         (!host.permanent() && (!host.last_seen || now >= *host.last_seen + kTransientKept)));
    if (!left && !expired) {
      ++at;
      continue;
    }
    if (left) {
      Departure& departure = departures_.try_emplace(host.name, Departure{.at = now}).first->second;
      departure.nickname = host.nickname;
      departure.address = host.address;
    }
    at = hosts_.erase(at);
    ++revision_;
  }
  choose_announced(view);
}

// A departure holds only for a host that is offline and owns nothing, so a false one hides little.
void HostTable::learn_departures(TimePoint now, const MeshView& view) {
  for (const auto& [reporter, report] : view.reports) {
    for (const PeerName name : report.departures) {
      const bool matters = hosts_.contains(name) || view.listed.contains(name);
      if (!matters || view.present.contains(name) || is_owner(view, name)) continue;
      if (departures_.try_emplace(name, Departure{.at = now}).second) ++revision_;
    }
  }
  revision_ += std::erase_if(departures_, [&](const auto& entry) {
    const auto present = view.present.find(entry.first);
    if (present != view.present.end() && present->second.reachable) return true;
    if (is_owner(view, entry.first)) return now >= entry.second.at + kHandoverTime;
    return now >= entry.second.at + kDepartureKept && !view.listed.contains(entry.first);
  });
}

void HostTable::add_hosts(TimePoint now, const MeshView& view) {
  const auto add = [&](PeerName name, bool always) {
    if (hosts_.contains(name) || (!always && has_departed(name))) return;
    hosts_[name] = {.name = name, .missed_since = now};
    ++revision_;
  };
  for (const auto& [name, present] : view.present)
    add(name, false);
  for (const PeerName name : view.listed)
    add(name, false);
  if (!view.owners) return;
  for (const auto& [name, nickname] : *view.owners) {
    add(name, true);
    if (hosts_[name].nickname.empty()) set(hosts_[name].nickname, nickname);
  }
}

void HostTable::observe(TimePoint now, const MeshView& view, Host& host) {
  const auto present = view.present.find(host.name);
  if (present == view.present.end()) return set(host.presence, Presence::offline);
  const MeshView::Present& seen = present->second;
  if (!seen.nickname.empty()) set(host.nickname, seen.nickname);
  if (!seen.address.empty()) set(host.address, seen.address);
  set(host.presence, seen.reachable ? Presence::online : Presence::unreachable);
  // A paused host is alive, although it is not seen.
  host.missed_since = now;
  if (seen.reachable) host.last_seen = now;
}

void HostTable::take_report(TimePoint now, const MeshView& view, Host& host) {
  const auto report = view.reports.find(host.name);
  const bool online = host.presence == Presence::online;
  if (report != view.reports.end()) {
    host.health = report->second.health;
    set(host.version, host.health->version);
    set(host.mesh_addresses, host.health->addresses);
  }
  const bool current = online && report != view.reports.end() && report->second.current;
  const bool awaited = online && !current && !host.version.empty();
  host.back_since = awaited ? host.back_since.value_or(now) : std::optional<TimePoint>();
  if (host.back_since && now >= *host.back_since + kReportAwaited) {
    host.health = nullptr;
    set(host.version, std::string());
    set(host.mesh_addresses, {});
  }
  if (current || !host.health) {
    host.stale_since.reset();
  } else if (!host.stale_since) {
    host.stale_since = host.last_seen.value_or(now);
  }
}

// Also updates the host's membership, whose end is one sign of its departure.
bool HostTable::has_left(TimePoint now, const MeshView& view, Host& host) {
  const bool owns = is_owner(view, host.name);
  const bool listed = view.listed.contains(host.name);
  if (owns) host.owned_at = now;
  if (host.presence != Presence::offline || owns) {
    set(host.owner, host.owned_at && now < *host.owned_at + kHandoverTime);
    set(host.listed, listed || (host.listed && host.presence != Presence::online));
    return false;
  }
  // An empty ring or member list has been lost or not yet received, and removes nobody.
  const bool removed =
      (host.owner && view.owners) || (host.listed && !listed && !view.listed.empty());
  if (listed) set(host.listed, true);
  return removed || has_departed(host.name) || (host.health && host.health->leaving);
}

// One host repeats each departure for those that missed it: the one with the lowest name.
void HostTable::choose_announced(const MeshView& view) {
  std::set<PeerName> announced_by_lower;
  bool is_lowest = true;
  for (const auto& [reporter, report] : view.reports) {
    if (reporter >= self_) break;
    if (!report.current) continue;
    is_lowest = false;
    announced_by_lower.insert(report.departures.begin(), report.departures.end());
  }
  // A host that is alone, as after its start, does not know whether it is the lowest.
  is_lowest = is_lowest && view.reports.size() > 1;
  for (auto& [name, departure] : departures_) {
    set(departure.announced,
        (departure.announced || is_lowest) && !announced_by_lower.contains(name));
  }
}

void HostTable::remove(TimePoint now, PeerName name) {
  const auto host = hosts_.find(name);
  if (name == self_ || host == hosts_.end() || host->second.presence == Presence::online) return;
  departures_[name] = {.at = now, .announced = true};
  ++revision_;
}

std::string HostTable::nickname(PeerName name) const {
  if (const auto host = hosts_.find(name); host != hosts_.end()) return host->second.nickname;
  const auto departure = departures_.find(name);
  return departure == departures_.end() ? "" : departure->second.nickname;
}

std::string HostTable::address(PeerName name) const {
  if (const auto host = hosts_.find(name); host != hosts_.end()) return host->second.address;
  const auto departure = departures_.find(name);
  return departure == departures_.end() ? "" : departure->second.address;
}

std::vector<PeerName> HostTable::announced() const {
  std::vector<std::pair<TimePoint, PeerName>> by_time;
  for (const auto& [name, departure] : departures_) {
    if (departure.announced) by_time.emplace_back(departure.at, name);
  }
  std::sort(by_time.rbegin(), by_time.rend());
  by_time.resize(std::min(by_time.size(), kDeparturesMax));
  std::vector<PeerName> out;
  out.reserve(by_time.size());
  for (const auto& [at, name] : by_time)
    out.push_back(name);
  return out;
}

std::vector<StoredHost> HostTable::stored(WallOffset wall) const {
  std::vector<StoredHost> out;
  for (const auto& [name, host] : hosts_) {
    if (name == self_ || has_departed(name)) continue;
    out.push_back({.name = name,
                   .nickname = host.nickname,
                   .address = host.address,
                   .version = host.version,
                   .last_seen = host.last_seen ? wall.unix_seconds(*host.last_seen) : 0,
                   .listed = host.listed,
                   .owner = host.owner,
                   .mesh_addresses = host.mesh_addresses});
  }
  for (const auto& [name, departure] : departures_) {
    out.push_back({.name = name,
                   .nickname = nickname(name),
                   .address = address(name),
                   .departed = std::max<std::int64_t>(wall.unix_seconds(departure.at), 1),
                   .announced = departure.announced});
  }
  return out;
}

}  // namespace weft::health
