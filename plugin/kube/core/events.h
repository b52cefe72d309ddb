// SPDX-License-Identifier: Apache-2.0
// Kubernetes Events on nodes and pods, which `kubectl describe` shows. Repetitions are
// deduplicated: they raise the count of one Event, at growing intervals. Different ones are rate
// limited by a token bucket, so that a problem never floods the API server. Events that the server
// did not accept are kept, and sent once it accepts another.
#pragma once

#include <map>
#include <string>

#include "base/rng.h"
#include "base/time_point.h"
#include "plugin/kube/core/http.h"

namespace weft::kube {

// The token bucket of client-go: a burst, then one each five minutes.
inline constexpr int kEventBurst = 25;
inline constexpr Duration kEventRefill = std::chrono::minutes(5);
// Delay before the first repetition is written; it doubles up to the maximum.
inline constexpr Duration kRepeatFirst = std::chrono::minutes(1);
inline constexpr Duration kRepeatMax = std::chrono::minutes(30);
// The server forgets Events after an hour; so do we.
inline constexpr Duration kEventLife = std::chrono::hours(1);
inline constexpr std::size_t kEventsMax = 256;
inline constexpr std::size_t kEventMessageMax = 1024;  // the server's limit
// Limits for Events that the server did not accept: how many are kept (the oldest are dropped), and
// how often one of them is tried again.
inline constexpr std::size_t kUnsaidMax = 20;
inline constexpr Duration kUnsaidRetry = std::chrono::seconds(30);

struct EventSubject {
  std::string kind;        // "Node", "Pod", …
  std::string name_space;  // of a pod
  std::string name;
  std::string uid;  // a node's is its name, as with the kubelet
  std::string api_version = "v1";
};
EventSubject node_subject(const std::string& node);

struct EventText {
  bool warning = false;
  std::string reason;  // CamelCase, one word
  std::string message;
};

// A request, and the key of its Event for on_answer.
struct EventRequest {
  std::string key;
  HttpCall request;
};

//   sending ─taken─▶ said ─deleted at the server─▶ sending
//      └─not taken─▶ unsaid ─said again, or the server takes something─▶ sending
class Events {
 public:
  struct Config {
    std::string component = "weave-kube";
    std::string node;
    WallOffset wall;
    // All nodes report the same about the same object. An Event's name is made from its content, so
    // that there is one Event and not one a node.
    bool shared = false;
  };
  // `rng` outlives this.
  Events(Config config, Rng& rng) : config_(std::move(config)), rng_(rng) {}

  // Returns the request for this Event, or nothing if it was sent lately or the rate limit is
  // reached.
  std::optional<EventRequest> on_event(TimePoint now, const EventSubject& subject,
                                       const EventText& text);
  // Call for the answer to each request; no status if none came. Returns the next request to send.
  std::optional<EventRequest> on_answer(TimePoint now, const std::string& key,
                                        std::optional<unsigned> status);
  // Call when the server accepts requests, or at next_deadline(). Returns the next request that it
  // did not accept before.
  std::optional<EventRequest> on_server(TimePoint now);
  // When to call on_server(); it may change with on_event() and on_answer().
  std::optional<TimePoint> next_deadline() const;
  std::uint64_t dropped_count() const { return dropped_count_; }

 private:
  enum class State : std::uint8_t { sending, said, unsaid };
  struct Said {
    EventSubject subject;
    EventText text;
    std::string name, name_space;
    TimePoint first, written;
    State state = State::sending;
    Duration interval = kRepeatFirst;
    std::uint64_t count = 1;
  };

  using Entry = std::map<std::string, Said>::value_type;

  std::optional<EventRequest> repeat(TimePoint now, const std::string& key, Said& said);
  std::optional<EventRequest> say(TimePoint now, const std::string& key, Said& said) const;
  bool take_token(TimePoint now);
  void forget_old(TimePoint now);
  void drop_unsaid();
  const Entry* oldest_unsaid() const;
  std::string name_of(const EventSubject& subject, const EventText& text) const;
  HttpCall first_time(TimePoint now, const Said& said) const;
  HttpCall again(TimePoint now, const Said& said) const;

  Config config_;
  Rng& rng_;
  std::map<std::string, Said> said_;
  int tokens_ = kEventBurst;
  TimePoint refilled_at_;
  std::uint64_t dropped_count_ = 0;
};

}  // namespace weft::kube
