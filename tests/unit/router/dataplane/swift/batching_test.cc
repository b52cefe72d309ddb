// SPDX-License-Identifier: Apache-2.0
// When a packet thread batches frames, and how that changes its scheduling policy.
#include <thread>
#include <vector>

#include <doctest/doctest.h>
#include <sched.h>
#include <sys/resource.h>

#include "router/dataplane/swift/core/batching_policy.h"
#include "router/dataplane/swift/thread_scheduling.h"

namespace weft::swift {
namespace batching_test {

using namespace std::chrono_literals;

struct Load {
  Duration interval;  // between frames
  int group = 1;      // the frames that a batching thread finds in one turn
  std::vector<std::size_t> sizes{100};
};

class SimulatedThread {
 public:
  // Returns the share of that time in which the thread was batching.
  double run(const Load& load, Duration time) {
    Duration batching{};
    for (const TimePoint end = now_ + time; now_ < end;) {
      const int frames = policy_.batching() ? load.group : 1;
      now_ += frames * load.interval;
      if (policy_.batching()) batching += frames * load.interval;
      for (int i = 0; i < frames; ++i)
        policy_.on_frame(load.sizes[sent_++ % load.sizes.size()]);
      policy_.end_turn(now_);
    }
    return static_cast<double>(batching.count()) / static_cast<double>(time.count());
  }
  void idle_for_one_window() {
    now_ += BatchingPolicy::kWindow;
    policy_.end_turn(now_);
  }
  bool batching() const { return policy_.batching(); }

 private:
  BatchingPolicy policy_;
  TimePoint now_{1h};
  std::size_t sent_ = 0;
};

TEST_CASE("batching: many clients with small or medium responses are batched") {
  CHECK(SimulatedThread().run({.interval = 20us, .group = 8}, 1s) > 0.95);
  CHECK(SimulatedThread().run({.interval = 50us, .group = 8, .sizes = {30'000, 100}}, 1s) > 0.95);
}

TEST_CASE("batching: fewer than 5,000 frames a second are never batched") {
  CHECK(SimulatedThread().run({.interval = 210us, .group = 8}, 1s) == 0);
}

TEST_CASE("batching: a bulk transfer is never batched, although most frames are acknowledgments") {
  CHECK(SimulatedThread().run({.interval = 20us, .group = 8, .sizes = {64'000, 66, 66}}, 1s) == 0);
}

TEST_CASE("batching: one fast client waits only during short trials, until others join it") {
  SimulatedThread thread;
  const double share = thread.run({.interval = 100us}, 5s);
  CHECK(share > 0);
  CHECK(share < 0.1);
  thread.run({.interval = 20us, .group = 8}, 250ms);
  CHECK(thread.batching());
}

TEST_CASE("batching: a pause ends it, and does not delay its return") {
  SimulatedThread thread;
  const Load load{.interval = 20us, .group = 8};
  thread.run(load, 110ms);
  REQUIRE(thread.batching());
  thread.idle_for_one_window();
  thread.idle_for_one_window();
  CHECK_FALSE(thread.batching());
  thread.run(load, 25ms);
  CHECK(thread.batching());
}

void set_policy(int policy) {
  const sched_param none{};
  CHECK(::sched_setscheduler(0, policy, &none) == 0);
}

TEST_CASE("thread scheduling: batching changes the policy and keeps the nice level") {
  std::thread([] {
    set_policy(SCHED_OTHER);
    CHECK(::setpriority(PRIO_PROCESS, 0, 19) == 0);
    ThreadScheduling scheduling;
    scheduling.set_batching(true);
    CHECK(::sched_getscheduler(0) == SCHED_BATCH);
    scheduling.set_batching(false);
    CHECK(::sched_getscheduler(0) == SCHED_OTHER);
    CHECK(::getpriority(PRIO_PROCESS, 0) == 19);
  }).join();
}

TEST_CASE("thread scheduling: a policy that the operator has set stays") {
  for (const int policy : {SCHED_BATCH, SCHED_IDLE}) {
    std::thread([policy] {
      set_policy(policy);
      ThreadScheduling scheduling;
      for (const bool wanted : {true, false}) {
        scheduling.set_batching(wanted);
        CHECK(::sched_getscheduler(0) == policy);
      }
    }).join();
  }
}

TEST_CASE("thread scheduling: a policy that the operator sets during batching stays") {
  std::thread([] {
    ThreadScheduling scheduling;
    scheduling.set_batching(true);
    set_policy(SCHED_IDLE);
    scheduling.set_batching(false);
    CHECK(::sched_getscheduler(0) == SCHED_IDLE);
  }).join();
}

}  // namespace batching_test
}  // namespace weft::swift
