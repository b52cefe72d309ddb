// SPDX-License-Identifier: Apache-2.0
#include "router/daemon/map/traffic_watch.h"

#include <algorithm>
#include <ctime>
#include <utility>

namespace weft::daemon {
namespace {

constexpr Duration kFresh = std::chrono::seconds(2);
constexpr int kShare = 50;  // times as long as a reading took there is none
constexpr Duration kFirstPause = std::chrono::seconds(1);
// Who has closed the page asks no more.
constexpr Duration kForgetAfter = std::chrono::seconds(30);
constexpr std::size_t kAskersMax = 64;

// Of this thread on a processor: waiting for weave-npc costs nobody anything.
Duration thread_time() {
  timespec now{};
  ::clock_gettime(CLOCK_THREAD_CPUTIME_ID, &now);
  return std::chrono::seconds(now.tv_sec) + std::chrono::nanoseconds(now.tv_nsec);
}

}  // namespace

TrafficWatch::TrafficWatch(io::EventLoop& loop, TrafficReader::Sources sources)
    : loop_(loop),
      sources_(std::move(sources)),
      helper_(loop),
      timer_(loop, [this] { on_timer(); }) {}

void TrafficWatch::ask(Answer answer) {
  asked_at_ = loop_.now();
  if (latest_ && asked_at_ < fresh_until_) return answer(*latest_);
  if (waiting_.size() >= kAskersMax) return answer(latest_.value_or(Traffic{}));
  waiting_.push_back(std::move(answer));
  if (reader_ && !latest_) return;  // the second reading is under way, or the timer brings it
  if (!reader_) reader_ = std::make_shared<TrafficReader>(sources_);
  read();
}

void TrafficWatch::on_timer() {
  if (!waiting_.empty()) return read();
  const TimePoint over = asked_at_ + kForgetAfter;
  if (loop_.now() < over) return timer_.arm(over);
  reader_.reset();
  latest_.reset();
}

void TrafficWatch::read() {
  if (reading_) return;
  reading_ = helper_.run([this, reader = reader_]() -> io::HelperThread::Then {
    const Duration began = thread_time();
    Traffic traffic = reader->read();
    return [this, took = thread_time() - began, traffic = std::move(traffic),
            compared = reader->compared()]() mutable {
      on_read(took, std::move(traffic), compared);
    };
  });
  if (!reading_) timer_.arm(loop_.now() + kFirstPause);
}

void TrafficWatch::on_read(Duration took, Traffic traffic, bool compared) {
  reading_ = false;
  const TimePoint now = loop_.now();
  if (!compared) return timer_.arm(now + kFirstPause);
  latest_ = std::move(traffic);
  fresh_until_ = now + std::max(kFresh, kShare * took);
  for (const Answer& answer : std::exchange(waiting_, {}))
    answer(*latest_);
  timer_.arm(now + kForgetAfter);
}

}  // namespace weft::daemon
