// SPDX-License-Identifier: Apache-2.0
#include "router/dns/core/forwarding.h"

#include <algorithm>

namespace weft::dns {

std::optional<OpenQuestion> Forwarding::on_question(TimePoint now, Ipv4Addr client,
                                                    std::size_t servers, Steps& out, Haste haste) {
  const auto known = shares_.find(client);
  const Share none;
  const Share& share = known == shares_.end() ? none : known->second;
  const bool may_wait =
      share.queued.size() < kQueuedOfOneClientMax && queries_.size() - open_ < kQueuedMax;
  if (servers == 0 || (!has_place(share) && !may_wait)) return std::nullopt;
  const OpenQuestion question{++last_};
  Query& query = queries_[question];
  query.client = client;
  query.servers = servers;
  query.haste = haste;
  query.client_waits_until = query.end = now + patience_;
  if (haste == Haste::hurried) query.client_waits_until = now + kHurriedPatience;
  schedule(question, query, query.end);
  shares_[client].queued.insert(question);
  start_queued(now, out);
  return question;
}

bool Forwarding::has_place(const Share& share) const {
  if (share.open < kOpenGuaranteed) return open_ < 2 * kOpenQuestionsMax;
  return share.open < kOpenOfOneClientMax && open_ < kOpenQuestionsMax;
}

// A free place goes to the client that has the fewest.
void Forwarding::start_queued(TimePoint now, Steps& out) {
  while (queries_.size() > open_) {
    Share* next = nullptr;
    for (auto& [client, share] : shares_) {
      if (!share.queued.empty() && (next == nullptr || share.open < next->open)) next = &share;
    }
    if (next == nullptr || !has_place(*next)) return;
    const OpenQuestion question = next->queued.extract(next->queued.begin()).value();
    ++next->open;
    ++open_;
    Query& query = queries_.at(question);
    query.started = now;
    ask_next(now, question, query, out);
  }
}

void Forwarding::ask_next(TimePoint now, OpenQuestion question, Query& query, Steps& out) {
  const std::size_t server = query.asked++;
  out.push_back({.question = question, .server = server});
  const auto silent = silent_until_.find(server);
  const bool was_silent = silent != silent_until_.end() && now < silent->second;
  const Duration wait =
      was_silent || query.haste == Haste::hurried ? kNextServerAfterSilent : kNextServerAfter;
  schedule(question, query, query.asked == query.servers ? query.end : now + wait);
}

void Forwarding::schedule(OpenQuestion question, Query& query, TimePoint at) {
  due_.erase({query.next, question});
  query.next = std::min({at, query.client_waits_until, query.end});
  due_.emplace(query.next, question);
}

void Forwarding::on_failure(TimePoint now, OpenQuestion question, std::size_t server, Steps& out) {
  const auto found = queries_.find(question);
  if (found == queries_.end()) return;
  Query& query = found->second;
  if (!query.failed.insert(server).second) return;
  if (query.asked < query.servers) return ask_next(now, question, query, out);
  if (query.failed.size() < query.servers) return;  // one of them may still answer
  give_up(question, out);
  start_queued(now, out);
}

void Forwarding::on_answer(TimePoint now, OpenQuestion question, std::size_t server, Steps& out) {
  const auto found = queries_.find(question);
  if (found == queries_.end()) return;
  const Query& query = found->second;
  silent_until_.erase(server);
  for (std::size_t earlier = 0; earlier < server; ++earlier) {
    const bool silent = now - query.started >= kNextServerAfter && !query.failed.contains(earlier);
    if (silent) silent_until_[earlier] = now + kSilenceRememberedFor;
  }
  close(question);
  start_queued(now, out);
}

void Forwarding::give_up(OpenQuestion question, Steps& out) {
  out.push_back({.question = question, .server = {}});
  close(question);
}

void Forwarding::close(OpenQuestion question) {
  const Query query = std::move(queries_.extract(question).mapped());
  due_.erase({query.next, question});
  Share& share = shares_.at(query.client);
  if (share.queued.erase(question) == 0) {
    --share.open;
    --open_;
  }
  if (share.open == 0 && share.queued.empty()) shares_.erase(query.client);
}

void Forwarding::on_deadline(TimePoint now, Steps& out) {
  while (!due_.empty() && due_.begin()->first <= now) {
    const OpenQuestion question = due_.begin()->second;
    Query& query = queries_.at(question);
    if (query.end <= now) {
      give_up(question, out);
    } else if (query.client_waits_until <= now) {
      out.push_back({.question = question, .server = {}, .stays_open = true});
      query.client_waits_until = query.end;
      const bool has_unasked_server = query.asked != 0 && query.asked < query.servers;
      schedule(question, query, has_unasked_server ? now : query.end);
    } else {
      ask_next(now, question, query, out);
    }
  }
  start_queued(now, out);
}

std::optional<TimePoint> Forwarding::next_deadline() const {
  return due_.empty() ? std::nullopt : std::optional(due_.begin()->first);
}

}  // namespace weft::dns
