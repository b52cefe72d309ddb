// SPDX-License-Identifier: Apache-2.0
// Queries that other servers must answer: decides which upstream server is asked next, when to give
// up, and how many a client may have open. Pure; router/dns/upstream.h sends and listens.
#pragma once

#include <compare>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "base/ip.h"
#include "base/time_point.h"

namespace weft::dns {

// Queries for which servers are being asked; each has up to three sockets.
inline constexpr std::size_t kOpenQuestionsMax = 1024;
inline constexpr std::size_t kOpenOfOneClientMax = 256;
// When all places are taken, a client still gets this many from a reserve of the same size.
inline constexpr std::size_t kOpenGuaranteed = 8;
// Queries that wait for a place.
inline constexpr std::size_t kQueuedMax = 8192;
inline constexpr std::size_t kQueuedOfOneClientMax = 1024;
// Then the next server is asked besides; an answer of the first still counts.
inline constexpr Duration kNextServerAfter = std::chrono::seconds(1);
// The same after a server that has lately been silent. It is still asked first: it may be the only
// one that knows the site's names, and may only have been slow.
inline constexpr Duration kNextServerAfterSilent = std::chrono::milliseconds(100);
inline constexpr Duration kSilenceRememberedFor = std::chrono::minutes(1);
// How long the client waits, if the query is probably for a container that is gone. The query stays
// open for the usual time, because a late reply shows that the servers work.
inline constexpr Duration kHurriedPatience = std::chrono::milliseconds(300);

enum class Haste : std::uint8_t { patient, hurried };

struct OpenQuestion {
  std::uint64_t value = 0;
  friend constexpr auto operator<=>(OpenQuestion, OpenQuestion) = default;
};

class Forwarding {
 public:
  struct Step {
    OpenQuestion question;
    std::optional<std::size_t> server;  // the one to ask now, by its place; none: give up
    bool stays_open = false;            // only the client gives up
  };
  using Steps = std::vector<Step>;

  explicit Forwarding(Duration patience) : patience_(patience) {}

  // A query for the first of `servers` servers, now or when there is a place for it. Nothing:
  // the queue is full, or there is no server.
  std::optional<OpenQuestion> on_question(TimePoint now, Ipv4Addr client, std::size_t servers,
                                          Steps& out, Haste haste = Haste::patient);
  // That server cannot be reached, or says that it cannot answer.
  void on_failure(TimePoint now, OpenQuestion question, std::size_t server, Steps& out);
  void on_answer(TimePoint now, OpenQuestion question, std::size_t server, Steps& out);
  // The numbers mean other servers from now on.
  void on_new_servers() { silent_until_.clear(); }

  void on_deadline(TimePoint now, Steps& out);
  std::optional<TimePoint> next_deadline() const;
  std::size_t open() const { return open_; }  // without those in the queue

 private:
  struct Query {
    Ipv4Addr client;
    Haste haste = Haste::patient;
    std::size_t servers = 0;
    std::size_t asked = 0;  // 0: it is in the queue
    std::set<std::size_t> failed;
    TimePoint started;
    TimePoint next;  // when another server is asked, or the client or the query gives up
    TimePoint client_waits_until;
    TimePoint end;
  };
  struct Share {
    std::size_t open = 0;
    std::set<OpenQuestion> queued;  // oldest first
  };

  bool has_place(const Share& share) const;
  void start_queued(TimePoint now, Steps& out);
  void ask_next(TimePoint now, OpenQuestion question, Query& query, Steps& out);
  void schedule(OpenQuestion question, Query& query, TimePoint at);
  void give_up(OpenQuestion question, Steps& out);
  void close(OpenQuestion question);

  Duration patience_;
  std::uint64_t last_ = 0;
  std::size_t open_ = 0;
  std::map<OpenQuestion, Query> queries_;
  std::set<std::pair<TimePoint, OpenQuestion>> due_;  // by Query::next
  std::map<Ipv4Addr, Share> shares_;
  std::map<std::size_t, TimePoint> silent_until_;
};

}  // namespace weft::dns
