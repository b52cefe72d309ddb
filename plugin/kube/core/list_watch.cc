// SPDX-License-Identifier: Apache-2.0
#include "plugin/kube/core/list_watch.h"

#include <algorithm>
#include <utility>

#include "base/http/http_text.h"
#include "plugin/kube/core/lean_json.h"

namespace weft::kube {

namespace {

// Duration of a watch, in seconds. Servers end watches by themselves; a random end in this range
// spreads the agents' reconnections.
constexpr std::uint64_t kWatchLeast = 300;
constexpr std::uint64_t kWatchSpread = 300;
// Duration of a watch that has brought nothing yet. A server sends nothing, not even bookmarks, for
// a kind of object that has not changed since the server's start (kube-apiserver:
// Cacher.dispatchEvents). Such a watch must end before its silence looks like a dead connection.
constexpr std::uint64_t kQuietLeast = 45;
constexpr std::uint64_t kQuietSpread = 20;
static_assert(std::chrono::seconds(kQuietLeast + kQuietSpread) < kWatchSilence);
// Number of successive watches that were accepted and brought nothing, after which the list is read
// again. A server restored from a backup may not know the version we wait for, and say nothing.
constexpr int kBarrenMax = 3;
// After this many requests that reached no API server, the list is read again, because etcd may
// have been restored meanwhile. Comparing versions would not show that: a restored etcd soon reuses
// them. A single failure is more likely one of several servers that restarts.
constexpr int kOutageAfter = 2;
// The longest pause during an outage, so that its end is noticed within half a minute.
constexpr std::chrono::seconds kOutagePause{8}, kOutageSpread{10};
constexpr unsigned kFirstServerError = 500;
// A watch that ends early by no more than this has still lasted as long as requested.
constexpr std::chrono::seconds kEarlyMax{1};
constexpr std::string_view kComponent = "kube";
constexpr int kGone = 410;

bool gone(const ApiStatus& status) {
  return status.code == kGone || status.reason == "Expired" || status.reason == "Gone";
}

std::string advice(unsigned status) {
  if (status == 401) return " (the service account's token is not accepted)";
  if (status == 403) return " (the ClusterRole weave-net must allow list and watch)";
  return "";
}

}  // namespace

ListWatch::ListWatch(Config config, Rng& rng, RequestIds& ids)
    : config_(std::move(config)), rng_(rng), ids_(ids), page_limit_(config_.page_limit) {}

void ListWatch::start(TimePoint now, Effects& out) {
  list_page(now, out);
}

void ListWatch::list_page(TimePoint now, Effects& out) {
  if (continue_.empty()) {
    listed_.clear();
    list_again_.reset();
  }
  phase_ = Phase::listing;
  request_ = ids_.next();
  std::string target = config_.path + "?limit=" + std::to_string(page_limit_) + selection();
  if (!continue_.empty()) target += "&continue=" + percent_encode(continue_);
  deadline_ = now + kRequestTimeout + kAnswerGrace;
  out.emplace_back(Send{request_, api_request({.target = std::move(target)})});
}

void ListWatch::on_response(TimePoint now, RequestId id, const HttpResponse& response,
                            Effects& out) {
  if (id != request_ || phase_ != Phase::listing) return;
  request_ = {};
  if (response.status != 200) {
    return give_up(now,
                   {.why = "listing: " + refusal_text(response.status, response.body) +
                           advice(response.status),
                    .at_least = retry_after_of(response),
                    .is_outage = response.status >= kFirstServerError},
                   out);
  }
  auto page =
      parse_lean(response.body, kResponseBodyMax, {.fields = config_.leave_out, .around = 2});
  if (!page) return give_up(now, {.why = "listing: the response " + to_string(page.error())}, out);
  if (response.body.size() < kResponseBodyMax / 8) {
    page_limit_ = std::min(2 * page_limit_, config_.page_limit);
  }
  take_page(now, std::move(*page), out);
}

void ListWatch::take_page(TimePoint now, Json page, Effects& out) {
  Json items = page.contains("items") ? std::move(page["items"]) : Json();
  const Json* meta = member(page, "metadata");
  const std::string version = meta != nullptr ? text_of(*meta, "resourceVersion") : "";
  if (version.empty() || !(items.is_array() || items.is_null())) {
    return give_up(now, {.why = "listing: the response is not a list"}, out);
  }
  for (Json& item : items) {
    auto object = parse_meta(item);
    if (!object) return give_up(now, {.why = "listing: " + to_string(object.error())}, out);
    if (upsert(*object, std::move(item), out)) {
      listed_.insert(object->key());
      continue;
    }
    if (synced_) {
      leave_out_rest(now, out);
      continue;
    }
    // Half a list is no basis for anything, and the next one may hold others.
    forget_all(out);
    return give_up(
        now,
        {.why = too_many(),
         .at_least = std::chrono::duration_cast<std::chrono::seconds>(config_.too_many_wait)},
        out);
  }
  version_ = version;
  continue_ = text_of(*meta, "continue");
  if (continue_.empty()) return finish_list(now, out);
  list_page(now, out);
}

bool ListWatch::upsert(const ObjectMeta& meta, Json object, Effects& out) {
  const std::string key = meta.key();
  auto known = known_.find(key);
  if (known == known_.end()) {
    if (known_.size() >= config_.objects_max) return false;
    known = known_.emplace(key, "").first;
  } else if (!meta.resource_version.empty() && known->second == meta.resource_version) {
    return true;  // most objects of a repeated list are known
  }
  known->second = meta.resource_version;
  out.emplace_back(Upsert{config_.resource, key, std::move(object)});
  return true;
}

std::string ListWatch::selection() const {
  const std::string& selector = config_.label_selector;
  return selector.empty() ? "" : "&labelSelector=" + percent_encode(selector);
}

std::string ListWatch::too_many() const {
  return "there are more than " + std::to_string(config_.objects_max) +
         " objects, which is this agent's limit";
}

// Who is served already is better off without the newest objects than without any news.
void ListWatch::leave_out_rest(TimePoint now, Effects& out) {
  if (list_again_) return;
  list_again_ = now + config_.too_many_wait;
  note({.why = too_many()}, config_.too_many_wait, out);
}

void ListWatch::forget_all(Effects& out) {
  for (const auto& [key, version] : known_)
    out.emplace_back(Deleted{config_.resource, key});
  known_.clear();
  listed_.clear();
}

void ListWatch::finish_list(TimePoint now, Effects& out) {
  for (auto at = known_.begin(); at != known_.end();) {
    if (listed_.contains(at->first)) {
      ++at;
      continue;
    }
    out.emplace_back(Deleted{config_.resource, at->first});
    at = known_.erase(at);
  }
  listed_.clear();
  // What was left out finds room now where others have gone. Once: in a large cluster some have
  // gone after every list.
  refilling_ = list_again_ && known_.size() < config_.objects_max && !refilling_;
  if (refilling_) return list_page(now, out);
  synced_ = true;
  outage_count_ = 0;
  out.emplace_back(Synced{config_.resource});
  watch(now, out);
}

void ListWatch::watch(TimePoint now, Effects& out) {
  phase_ = Phase::watching;
  opened_ = false;
  lines_ = {};
  request_ = ids_.next();
  deadline_ = now + kWatchSilence + kAnswerGrace;
  const std::uint64_t seconds =
      heard_ ? kWatchLeast + rng_.below(kWatchSpread) : kQuietLeast + rng_.below(kQuietSpread);
  heard_ = false;
  due_ = now + std::chrono::seconds(seconds);
  std::string target = config_.path + "?watch=true&allowWatchBookmarks=true&resourceVersion=" +
                       percent_encode(version_) + "&timeoutSeconds=" + std::to_string(seconds) +
                       selection();
  out.emplace_back(Send{.id = request_,
                        .request = api_request({.target = std::move(target)}, kWatchSilence),
                        .stream = true});
}

void ListWatch::on_stream_open(TimePoint now, RequestId id, const HttpResponse& head,
                               Effects& out) {
  if (id != request_ || phase_ != Phase::watching) return;
  deadline_ = now + kWatchSilence + kAnswerGrace;
  if (head.status == kOk) {
    opened_ = true;
    outage_count_ = 0;
    if (!list_again_) last_error_.clear();
    return;
  }
  const bool expired = head.status == kGone;
  if (expired) on_expired();
  give_up(now,
          {.why = expired ? "the watch's resourceVersion has expired"
                          : "watching: refused with " + std::to_string(head.status) +
                                advice(head.status),
           .then = expired ? Then::list : Then::watch,
           .level = expired ? LogLevel::info : LogLevel::warning,
           .at_least = retry_after_of(head),
           .is_outage = head.status >= kFirstServerError},
          out);
}

void ListWatch::on_stream_bytes(TimePoint now, RequestId id, ByteView bytes, Effects& out) {
  if (id != request_ || phase_ != Phase::watching || !opened_) return;
  deadline_ = now + kWatchSilence + kAnswerGrace;
  if (auto ok = lines_.feed(bytes); !ok) {
    return give_up(now, {.why = "watching: " + to_string(ok.error())}, out);
  }
  while (auto line = lines_.next()) {
    auto event = parse_watch_event(*line, config_.leave_out);
    if (!event) return give_up(now, {.why = "watching: " + to_string(event.error())}, out);
    if (!take_event(now, std::move(*event), out)) return;
  }
}

bool ListWatch::take_event(TimePoint now, WatchEvent event, Effects& out) {
  if (event.type == WatchEventType::error) {
    const ApiStatus& status = *event.status;
    const bool expired = gone(status);
    if (expired) on_expired();
    give_up(now,
            {.why = expired ? "the watch's resourceVersion has expired"
                            : "watching: the server reports " + std::to_string(status.code) + " " +
                                  status.reason + ": " + status.message,
             .level = expired ? LogLevel::info : LogLevel::warning,
             .at_least = status.retry_after},
            out);
    return false;
  }
  const std::string key = event.meta.key();
  if (event.type == WatchEventType::deleted) {
    if (known_.erase(key) != 0) out.emplace_back(Deleted{config_.resource, key});
  } else if (event.type != WatchEventType::bookmark &&
             !upsert(event.meta, std::move(event.object), out)) {
    leave_out_rest(now, out);
  }
  version_ = event.meta.resource_version;
  heard_ = true;
  expired_ = false;
  back_off_.reset();  // only an event counts as success: a server may accept every watch and end it
                      // at once
  failure_count_ = 0;
  barren_count_ = 0;
  return true;
}

void ListWatch::on_stream_end(TimePoint now, RequestId id, StreamEnd why, Effects& out) {
  if (id != request_ || phase_ != Phase::watching) return;
  request_ = {};
  if (why == StreamEnd::silent) {
    return give_up(now, {.why = "the watch timed out", .then = Then::watch}, out);
  }
  // A server ends a watch when its time is over. Half a line means that it was cut short.
  const bool usual = why == StreamEnd::complete && !lines_.partial();
  if (usual && opened_ && now + kEarlyMax >= due_) {
    expired_ = false;
    back_off_.reset();
    failure_count_ = 0;
  }
  give_up(now,
          {.why = usual ? "the watch ended" : "the watch was cut short",
           .then = Then::watch,
           .level = usual ? LogLevel::debug : LogLevel::warning},
          out);
}

void ListWatch::on_failure(TimePoint now, RequestId id, const Error& error, Effects& out) {
  if (id != request_) return;
  request_ = {};
  if (phase_ == Phase::listing) {
    if (error.code == Errc::too_large && page_limit_ > 1) {
      page_limit_ /= 2;
      return list_page(now, out);
    }
    return give_up(now, {.why = "listing: " + to_string(error), .is_outage = true}, out);
  }
  give_up(now, {.why = "watching: " + to_string(error), .then = Then::watch, .is_outage = true},
          out);
}

void ListWatch::on_deadline(TimePoint now, Effects& out) {
  if (!deadline_ || now < *deadline_) return;
  if (phase_ == Phase::listing) return give_up(now, {.why = "listing: no answer"}, out);
  if (phase_ == Phase::watching) {
    return give_up(now, {.why = "the watch timed out", .then = Then::watch}, out);
  }
  if (then_ == Then::list) return list_page(now, out);
  watch(now, out);
}

// This is a server's first answer after an outage, so the outage's long delays are over. A server
// that lets every watch expire is still backed off from.
void ListWatch::on_expired() {
  if (!std::exchange(expired_, true)) back_off_.reset();
}

void ListWatch::give_up(TimePoint now, const Trouble& trouble, Effects& out) {
  if (request_) out.emplace_back(Cancel{request_});
  request_ = {};
  phase_ = Phase::waiting;
  then_ = trouble.then;
  const bool barren = then_ == Then::watch && opened_ && !heard_;
  if (barren && ++barren_count_ >= kBarrenMax) then_ = Then::list;
  if (trouble.is_outage) outage_count_ = std::min(outage_count_ + 1, kOutageAfter);
  const bool in_outage = outage_count_ == kOutageAfter;
  if (in_outage) then_ = Then::list;
  if (list_again_ && now >= *list_again_) then_ = Then::list;
  if (then_ == Then::list) barren_count_ = 0;
  // Start a list that failed half-way from the beginning: its continuation may be the fault.
  continue_.clear();
  lines_ = {};
  Duration wait = back_off_.next(rng_, trouble.at_least);
  if (in_outage) {
    const auto spread = rng_.below(static_cast<std::uint64_t>(Duration(kOutageSpread).count()));
    wait =
        std::min(wait, std::max<Duration>(kOutagePause, trouble.at_least.value_or(kOutagePause)) +
                           Duration(static_cast<Duration::rep>(spread)));
  }
  deadline_ = now + wait;
  note(trouble, wait, out);
}

void ListWatch::note(const Trouble& trouble, Duration wait, Effects& out) {
  if (trouble.level == LogLevel::debug) return;
  ++failure_count_;
  // Proxies cut watches off, and servers without bookmarks fall silent. So report only a failure
  // that repeats before any event.
  if (trouble.then == Then::watch && opened_ && failure_count_ == 1) return;
  const bool repeated = trouble.why == last_logged_;
  last_error_ = last_logged_ = trouble.why;
  // Log the same failure the 1st, 2nd, 4th, 8th … time.
  if (repeated && (failure_count_ & (failure_count_ - 1)) != 0) return;
  const auto tenths = std::chrono::duration_cast<std::chrono::milliseconds>(wait).count() / 100;
  out.emplace_back(LogLine{.level = trouble.level,
                           .component = std::string(kComponent),
                           .text = "following " + std::string(to_string(config_.resource)) + ": " +
                                   trouble.why + "; retrying in " + std::to_string(tenths / 10) +
                                   "." + std::to_string(tenths % 10) + " s"});
}

ListWatch::Status ListWatch::status() const {
  return {.synced = synced_, .objects = known_.size(), .last_error = last_error_};
}

}  // namespace weft::kube
