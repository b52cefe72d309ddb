// SPDX-License-Identifier: Apache-2.0
// Reflector: keeps a copy of one kind of objects equal to the API server's. It lists them page by
// page, then watches from the end of the list. It survives failures of servers and networks: lists
// that expire half-way, watches that end, hang or lie, and refusals with or without Retry-After.
//
//   idle ─start─▶ listing ─last page─▶ watching
//                  ▲  │ failed           │ ended: from the last version      │ 410, damaged,
//                  │  ▼                  ▼                                   ▼ too long
//                  └─ waiting(list) ◀─   waiting(watch)                  waiting(list)
#pragma once

#include <array>
#include <map>
#include <set>
#include <span>
#include <string>
#include <string_view>

#include "base/rng.h"
#include "base/time_point.h"
#include "plugin/kube/core/back_off.h"
#include "plugin/kube/core/effects.h"
#include "plugin/kube/core/watch_event.h"

namespace weft::kube {

// A watch that is silent for this long counts as a dead connection. An API server sends a bookmark
// every minute (kube-apiserver: bookmarkFrequency) once anything of the kind has changed. Bookmarks
// are not guaranteed: without them a watch restarts this often, which costs nothing.
inline constexpr std::chrono::milliseconds kWatchSilence{75'000};
// Who wrote which field of an object: half of its text, and for the server's own use.
inline constexpr std::array<std::string_view, 1> kManagedFields{"metadata.managedFields"};

class ListWatch {
 public:
  struct Config {
    Resource resource = Resource::nodes;
    std::string path;                  // "/api/v1/nodes"
    std::string label_selector{};      // empty: all objects
    std::size_t page_limit = 250;      // objects a page
    std::size_t objects_max = 50'000;  // beyond it there is an error instead of more memory
    Duration too_many_wait = std::chrono::minutes(5);  // until the list is read again after that
    // Left out of the objects; see lean_json.h. The array outlives the ListWatch.
    std::span<const std::string_view> leave_out = kManagedFields;
  };
  struct Status {
    bool synced = false;  // since the start; the copy may be old while last_error says why
    std::size_t objects = 0;
    std::string last_error;  // empty: all is well
  };
  // `rng` and `ids` outlive this.
  ListWatch(Config config, Rng& rng, RequestIds& ids);

  void start(TimePoint now, Effects& out);
  // The same objects are served elsewhere now, as in another version of their API. The next request
  // goes there.
  void move_to(std::string path) { config_.path = std::move(path); }
  void on_response(TimePoint now, RequestId id, const HttpResponse& response, Effects& out);
  void on_stream_open(TimePoint now, RequestId id, const HttpResponse& head, Effects& out);
  void on_stream_bytes(TimePoint now, RequestId id, ByteView bytes, Effects& out);
  void on_stream_end(TimePoint now, RequestId id, StreamEnd why, Effects& out);
  void on_failure(TimePoint now, RequestId id, const Error& error, Effects& out);
  void on_deadline(TimePoint now, Effects& out);
  std::optional<TimePoint> next_deadline() const { return deadline_; }

  Status status() const;

 private:
  enum class Phase : std::uint8_t { idle, waiting, listing, watching };
  enum class Then : std::uint8_t { list, watch };

  void list_page(TimePoint now, Effects& out);
  void take_page(TimePoint now, Json page, Effects& out);
  void finish_list(TimePoint now, Effects& out);
  void watch(TimePoint now, Effects& out);
  // Returns false if the event ended the watch.
  bool take_event(TimePoint now, WatchEvent event, Effects& out);
  // Returns false if there is no room for it.
  bool upsert(const ObjectMeta& meta, Json object, Effects& out);
  std::string too_many() const;
  std::string selection() const;  // the end of a query
  // Goes on without what there is no room for.
  void leave_out_rest(TimePoint now, Effects& out);
  void forget_all(Effects& out);
  // Ends the work under way and waits.
  struct Trouble {
    std::string why;
    Then then = Then::list;
    LogLevel level = LogLevel::warning;
    std::optional<std::chrono::seconds> at_least{};
    bool is_outage = false;  // no API server has answered
  };
  void on_expired();
  void give_up(TimePoint now, const Trouble& trouble, Effects& out);
  void note(const Trouble& trouble, Duration wait, Effects& out);

  Config config_;
  Rng& rng_;
  RequestIds& ids_;
  std::size_t page_limit_;  // less than the configured one while objects are large
  Phase phase_ = Phase::idle;
  Then then_ = Then::list;
  RequestId request_;
  std::optional<TimePoint> deadline_;
  BackOff back_off_;
  std::map<std::string, std::string> known_;  // key → resource version
  std::set<std::string> listed_;              // keys of the list under way
  std::string continue_;                      // where its next page begins
  std::string version_;                       // the watch starts here
  WatchLines lines_;
  bool opened_ = false;   // the watch was accepted
  bool heard_ = false;    // the last watch brought something, even if only a bookmark
  TimePoint due_;         // when the watch should end by itself
  bool expired_ = false;  // a watch has expired, and none has worked since
  bool synced_ = false;
  std::optional<TimePoint> list_again_;  // objects were left out; by then some may have gone
  bool refilling_ = false;               // the list is read again for them alone
  std::string last_error_, last_logged_;
  int barren_count_ = 0;  // accepted watches in a row that brought nothing
  int outage_count_ = 0;  // requests without an API server since the last list or watch
  std::uint64_t failure_count_ = 0;
};

}  // namespace weft::kube
