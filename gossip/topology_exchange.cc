// SPDX-License-Identifier: Apache-2.0
#include "gossip/topology_exchange.h"

#include <algorithm>

#include "gossip/summary.h"

namespace weft::gossip {
namespace {

constexpr std::chrono::seconds kOwnUpdateDelay{1};
// Neighbours with delta gossip compare summaries in every round of gossip. After a change they do
// so twice more, with this many, since news may miss a peer while routes change.
constexpr std::size_t kComparedAfterChange = 3;
constexpr unsigned kComparisonsAfterChange = 2;
// During changes two peers always differ by news in transit. Comparing would send it twice, so
// fewer do.
constexpr std::size_t kComparedAmidChanges = 1;
constexpr std::chrono::seconds kComparisonDelay{1};
constexpr std::chrono::seconds kComparisonInterval{2};
// First summaries sent this soon after the link has opened are taken to have crossed.
constexpr std::chrono::seconds kSummariesCrossFor{1};
// How long a newcomer waits for one neighbour to tell it everything before it turns to another.
constexpr std::chrono::seconds kTaughtFor{1};

// Each peer tells its own neighbors itself, so a full mesh needs no repair.
bool has_distant_peers(const Topology& topology, const Routes& routes, PeerName neighbor) {
  return std::ranges::any_of(routes.unicast_all(), [&](const auto& route) {
    return route.first != neighbor && topology.connection(route.first, neighbor) == nullptr;
  });
}

}  // namespace

std::optional<TopologyExchange::Order> TopologyExchange::next() {
  while (!orders_.empty()) {
    auto order = std::move(orders_.front());
    orders_.pop_front();
    if (auto* tell = std::get_if<Tell>(&order)) return std::move(*tell);
    if (auto* gossip = std::get_if<Gossip>(&order)) return std::move(*gossip);
    const auto& due = std::get<TreeNews>(order);
    News news = news_for(due);
    if (!news.empty()) return Gossip{{neighbours_.at(due.to).link}, {.news = std::move(news)}};
  }
  return std::nullopt;
}

void TopologyExchange::on_neighbour(TimePoint now, Neighbour neighbour) {
  const PeerName name = neighbour.introduced.name;
  topology_.introduce(std::move(neighbour.introduced));
  topology_.add_connection(
      {.peer = name, .remote_address = neighbour.remote, .outbound = neighbour.outbound});
  neighbours_.insert_or_assign(name, Session{.link = neighbour.link,
                                             .delta = neighbour.delta,
                                             .signatures = neighbour.signatures,
                                             .since = now});
  if (neighbour.delta) ++delta_count_;
  repair_short_id(now);
  note_change(now);
  note_own_change(now, name);
}

void TopologyExchange::on_neighbour_gone(TimePoint now, PeerName name) {
  const auto session = neighbours_.find(name);
  if (session->second.delta) --delta_count_;
  if (session->second.link == taught_by_) taught_until_ = {};
  neighbours_.erase(session);
  topology_.remove_connection(name);
  note_change(now);
  note_own_change(now, topology_.self().name);
}

void TopologyExchange::on_established(TimePoint now, PeerName neighbour) {
  topology_.establish_connection(neighbour);
  note_change(now);
  note_own_change(now, neighbour);
  // The neighbour routes packets to us only when it knows that we call the link established, so we
  // tell it at once, and the others with the next update. A neighbour without delta gossip is among
  // the others. It would relay our record before its own names us, and Weave drops records of peers
  // that nobody names, until the next round of gossip.
  const auto& session = neighbours_.at(neighbour);
  if (session.delta) tell_news(session, {{topology_.self().name, {.since = own_told_}}});
}

void TopologyExchange::on_address(TimePoint now, PeerName neighbor, const RemoteAddress& address) {
  ConnectionRecord connection = *topology_.connection(topology_.self().name, neighbor);
  if (std::exchange(connection.remote_address, address) == address) return;
  topology_.remove_connection(neighbor);
  topology_.add_connection(std::move(connection));
  note_change(now);
  note_own_change(now, neighbor);
}

void TopologyExchange::on_stalled(TimePoint now, PeerName neighbor) {
  topology_.establish_connection(neighbor, false);
  note_change(now);
  note_own_change(now, neighbor);
}

void TopologyExchange::note_change(TimePoint now) {
  if (!timers_.armed(Timer::comparison)) compared_after_change_ = changes_go_on_ = false;
  comparisons_left_ = kComparisonsAfterChange;
  timers_.arm_unless_armed(Timer::comparison, now + kComparisonDelay);
}

void TopologyExchange::note_own_change(TimePoint now, PeerName about) {
  own_update_about_.insert(about);
  own_update_about_.insert(topology_.self().name);
  timers_.arm_unless_armed(Timer::own_update, now + kOwnUpdateDelay);
}

void TopologyExchange::repair_short_id(TimePoint now) {
  if (topology_.reassign_short_id(rng_)) note_own_change(now, topology_.self().name);
}

void TopologyExchange::on_applied(TimePoint now, PeerName from, const Topology::Applied& applied) {
  if (!applied.changed.empty() || applied.own_outdated) note_change(now);
  if (applied.own_outdated) note_own_change(now, topology_.self().name);
  if (applied.own_short_id_lost) repair_short_id(now);
  if (applied.outdated.empty()) return;
  // Two runs of one peer are known. The new run can outbid the old one only when it hears of it, so
  // this goes back to the sender at once instead of in the next round of gossip.
  News news;
  for (const auto name : applied.outdated)
    news[name] = {};
  tell_news(neighbours_.at(from), std::move(news));
}

void TopologyExchange::on_deadline(TimePoint now) {
  timers_.run_expired(now, [this, now](Timer timer) {
    if (timer == Timer::own_update) tell_own_update();
    if (timer == Timer::comparison) compare_with_some(now);
  });
}

void TopologyExchange::on_summary(TimePoint now, PeerName from, const Summary& theirs) {
  auto& session = neighbours_.at(from);
  const bool first = !std::exchange(session.heard_summary, true);
  if (first && crosses_ours(now, session, theirs)) return;
  if (!may_teach_us(now, session, theirs)) return;
  const SummaryOptions options{.bits = theirs.bits, .signatures = session.signatures};
  auto ours = encoder_.summary(session.signatures);
  if (theirs.bits != ours.bits) {
    ours = summarize(topology_.peers(), routes_.unicast_all(), options);
  }
  const auto mask = differing_buckets(ours, theirs);
  if (mask == 0) return;
  orders_.emplace_back(
      Tell{session.link, list_versions(topology_.peers(), routes_.unicast_all(), options, mask)});
}

// The first summaries on a link cross. One answer settles both, so only the greater is answered: to
// a newcomer's its neighbours would list all that they know.
bool TopologyExchange::crosses_ours(TimePoint now, const Session& session,
                                    const Summary& theirs) const {
  const bool crossed = session.first_summary && now - session.since < kSummariesCrossFor;
  return crossed && *session.first_summary > SummaryHead(theirs.bits, theirs.total);
}

// If we answer somebody who knows much more than we do, we are told all of it. One neighbour at a
// time is enough: what only others know is found by the comparisons that follow every change.
bool TopologyExchange::may_teach_us(TimePoint now, const Session& session, const Summary& theirs) {
  if (theirs.bits <= bucket_bits(topology_.peers().size()) + 1) return true;
  if (now < taught_until_ && taught_by_ != session.link) return false;
  taught_by_ = session.link;
  taught_until_ = now + kTaughtFor;
  return true;
}

void TopologyExchange::on_versions(PeerName from, const Versions& theirs) {
  const auto& session = neighbours_.at(from);
  std::map<PeerName, const VersionEntry*> listed;
  for (const auto& entry : theirs.entries)
    listed[entry.name] = &entry;
  News news;
  Wanted wanted;
  signing_.sign_own();
  const auto ours =
      list_versions(topology_.peers(), routes_.unicast_all(),
                    {.bits = theirs.bits, .signatures = session.signatures}, theirs.mask);
  for (const auto& entry : ours.entries) {
    const auto found = listed.find(entry.name);
    if (found == listed.end()) {
      news[entry.name] = {};
      continue;
    }
    const auto& other = *found->second;
    const auto order = [](const VersionEntry& e) {
      return std::tuple(e.version, e.uid, e.has_short_id, e.has_signature);
    };
    // Who lacks the signature may lack its key, which only whole records have.
    const bool same_run = entry.uid == other.uid && entry.has_signature == other.has_signature;
    const std::uint64_t common = same_run ? std::min(entry.version, other.version) : 0;
    if (order(entry) > order(other)) news[entry.name] = {.since = common};
    if (order(entry) < order(other)) {
      wanted.entries.push_back({.name = entry.name, .version = common});
    }
    listed.erase(found);
  }
  for (const auto& [name, entry] : listed) {
    // We may know a peer without a route to it: it is about to be forgotten here, but may be news
    // there.
    const auto* stored = topology_.find(name);
    if (stored != nullptr && stored->uid == entry->uid && stored->version >= entry->version) {
      continue;
    }
    wanted.entries.push_back({.name = name});
  }
  if (!news.empty()) tell_news(session, std::move(news));
  if (!wanted.entries.empty()) orders_.emplace_back(Tell{session.link, std::move(wanted)});
}

void TopologyExchange::on_wanted(PeerName from, const Wanted& wanted) {
  News news;
  for (const auto& entry : wanted.entries) {
    if (topology_.find(entry.name) != nullptr) news[entry.name] = {.since = entry.version};
  }
  if (!news.empty()) tell_news(neighbours_.at(from), std::move(news));
}

TopologyExchange::Rebuilt TopologyExchange::rebuild(const Records& told) const {
  Rebuilt rebuilt;
  for (const auto& delta : told.records) {
    if (delta.stranger) rebuilt.strangers.insert(delta.name);
    if (auto record = topology_.rebuild(delta)) {
      rebuilt.records.push_back(std::move(*record));
    } else {
      rebuilt.wanted.entries.push_back({.name = delta.name, .version = topology_.fitting(delta)});
    }
  }
  return rebuilt;
}

void TopologyExchange::relay(PeerName from, const News& news) {
  if (!news.empty()) merge(relays_[from], news);
}

void TopologyExchange::on_routes_settled() {
  for (const auto& [except, news] : std::exchange(relays_, {})) {
    gossip_to(listeners(except), {.news = news});
    tell_along_tree(except, news);
  }
}

std::vector<PeerName> TopologyExchange::some_neighbours(PeerName except, bool delta) {
  if ((delta ? delta_count_ : neighbours_.size() - delta_count_) == 0) return {};
  std::set<PeerName> excluded{except};
  for (const auto& [name, session] : neighbours_) {
    if (session.delta != delta) excluded.insert(name);
  }
  return routes_.random_neighbours(excluded, rng_);
}

std::vector<PeerName> TopologyExchange::listeners(PeerName except) {
  auto chosen = some_neighbours(except, false);
  // Always include peers that only we can reach, such as the leaves of a star: the random choice
  // might skip them.
  for (const auto name : routes_.tree_neighbours()) {
    const auto session = neighbours_.find(name);
    const bool also = session != neighbours_.end() && !session->second.delta && name != except;
    if (also && std::ranges::find(chosen, name) == chosen.end()) chosen.push_back(name);
  }
  return chosen;
}

void TopologyExchange::gossip_to(const std::vector<PeerName>& peers, Datum datum) {
  std::vector<LinkId> to;
  for (const auto name : peers) {
    const auto session = neighbours_.find(name);
    if (session != neighbours_.end()) to.push_back(session->second.link);
  }
  if (!to.empty()) orders_.emplace_back(Gossip{std::move(to), std::move(datum)});
}

void TopologyExchange::tell_news(const Session& session, News news) {
  orders_.emplace_back(Gossip{{session.link}, {.news = std::move(news)}});
}

void TopologyExchange::tell_along_tree(PeerName except, const News& news) {
  std::shared_ptr<const News> shared;
  for (const auto name : routes_.tree_neighbours()) {
    const auto session = neighbours_.find(name);
    if (session == neighbours_.end() || !session->second.delta || name == except) continue;
    if (!shared) shared = std::make_shared<const News>(news);
    orders_.emplace_back(TreeNews{name, shared});
  }
}

News TopologyExchange::news_for(const TreeNews& due) const {
  News theirs;
  for (const auto& [name, item] : *due.news) {
    // Each peer tells its own neighbours itself.
    const bool told = !item.stranger && topology_.connection(name, due.to) != nullptr;
    if (name != due.to && !told) theirs.emplace(name, item);
  }
  return theirs;
}

void TopologyExchange::tell_own_update() {
  News about;
  for (const auto name : std::exchange(own_update_about_, {}))
    about[name] = {};
  gossip_to(listeners(PeerName()), {.news = std::move(about)});
  const auto& self = topology_.self();
  const News own{{self.name, {.since = std::exchange(own_told_, self.version)}}};
  std::vector<PeerName> others;
  for (const auto& [name, session] : neighbours_) {
    if (session.delta) others.push_back(name);
  }
  gossip_to(others, {.news = own});
}

void TopologyExchange::compare_with_some(TimePoint now) {
  changes_go_on_ = compared_after_change_ && comparisons_left_ == kComparisonsAfterChange;
  compared_after_change_ = true;
  if (comparisons_left_ > 0) --comparisons_left_;
  if (comparisons_left_ > 0) timers_.arm(Timer::comparison, now + kComparisonInterval);
  std::vector<PeerName> candidates;
  for (const auto& [name, session] : neighbours_) {
    if (session.delta) candidates.push_back(name);
  }
  std::vector<PeerName> chosen;
  const std::size_t count = changes_go_on_ ? kComparedAmidChanges : kComparedAfterChange;
  while (chosen.size() < count && !candidates.empty()) {
    const auto at = candidates.begin() + static_cast<std::ptrdiff_t>(rng_.below(candidates.size()));
    chosen.push_back(*at);
    *at = candidates.back();
    candidates.pop_back();
  }
  gossip_to(chosen, {.everything = true});
  // Weave cannot compare, and discards a record that arrives before the records that lead to it.
  auto without_delta = listeners(PeerName());
  if (changes_go_on_) without_delta.resize(std::min(without_delta.size(), count));
  for (const auto name : without_delta) {
    if (has_distant_peers(topology_, routes_, name)) gossip_to({name}, {.everything = true});
  }
}

std::vector<Bytes> TopologyExchange::encode_delta(PeerName to, const Datum& datum) {
  auto& session = neighbours_.at(to);
  auto messages = encoder_.differences(datum.news, session.signatures);
  if (!datum.everything) return messages;
  const auto& summary = encoder_.summary(session.signatures);
  if (!session.first_summary) session.first_summary = SummaryHead(summary.bits, summary.total);
  messages.push_back(write_delta(summary));
  return messages;
}

std::vector<Bytes> TopologyExchange::encode_whole(const Datum& datum) {
  return datum.everything ? encoder_.whole() : encoder_.records(datum.news);
}

}  // namespace weft::gossip
