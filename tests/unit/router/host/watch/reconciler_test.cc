// SPDX-License-Identifier: Apache-2.0
#include "router/host/watch/core/reconciler.h"

#include <doctest/doctest.h>

using namespace weft;
using namespace weft::host_watch;
using namespace std::chrono_literals;

namespace {

using Ids = std::vector<Reconciler::Id>;

struct Bench {
  Bench() { upkeep.add(now, {.name = "bridge", .interval = 10s, .pause = 1s}); }

  // Lets time pass and looks at what is due.
  bool looks(Duration passed) {
    now = now + passed;
    return upkeep.take_due(now) == Ids{0};
  }
  std::size_t finds(Finding finding = {}) {
    return upkeep.on_finding(now, 0, std::move(finding)).size();
  }

  TimePoint now{100s};
  Reconciler upkeep;
};

}  // namespace

TEST_CASE("upkeep: interval: a part is looked at at once, then from time to time") {
  Bench bench;
  CHECK_FALSE(bench.upkeep.settled());
  CHECK(bench.looks(0s));
  CHECK_FALSE(bench.looks(20s));  // the look is under way
  CHECK_FALSE(bench.upkeep.next_deadline());
  CHECK(bench.finds() == 0);
  CHECK(bench.upkeep.settled());
  CHECK_FALSE(bench.looks(9s));
  CHECK(bench.looks(1s));
}

TEST_CASE("upkeep: change: is looked at within a moment, but many not more often than the pause") {
  Bench bench;
  CHECK(bench.looks(0s));
  bench.finds();
  bench.upkeep.on_change(bench.now, 0);
  CHECK_FALSE(bench.looks(100ms));
  CHECK(bench.looks(100ms));
  bench.finds();
  bench.upkeep.on_change(bench.now, 0);
  CHECK_FALSE(bench.looks(900ms));
  CHECK(bench.looks(100ms));
  bench.upkeep.on_change(bench.now, 0);  // while it is looked at
  bench.finds();
  CHECK(bench.looks(1s));
}

TEST_CASE("upkeep: wrong: what cannot be put right is told until it is, and tried again soon") {
  Bench bench;
  CHECK(bench.looks(0s));
  CHECK(bench.finds({.put_back = {}, .wrong = {"it is gone"}}) == 1);
  CHECK(bench.upkeep.problems(bench.now) ==
        Conditions{Condition::problem("host-setup-wrong"_code, "bridge: it is gone", "bridge")});
  CHECK(bench.looks(2s));
  CHECK(bench.finds({.put_back = {}, .wrong = {"it is gone"}}) == 0);  // logged once
  CHECK(bench.looks(2s));
  CHECK(bench.finds({.put_back = {"it"}, .wrong = {}}) == 1);
  CHECK(bench.upkeep.problems(bench.now).empty());
}

TEST_CASE("upkeep: unsure: what may be half done is looked at again in a moment") {
  Bench bench;
  CHECK(bench.looks(0s));
  CHECK(bench.finds({.put_back = {}, .wrong = {}, .unsure = true}) == 0);
  CHECK(bench.upkeep.problems(bench.now).empty());
  CHECK_FALSE(bench.looks(200ms));
  CHECK(bench.looks(100ms));
  bench.finds();
  CHECK_FALSE(bench.looks(9s));
}

TEST_CASE("upkeep: fight: a program that takes it again and again is told of for a minute") {
  Bench bench;
  for (int i = 0; i < 5; ++i) {
    CHECK(bench.upkeep.problems(bench.now).empty());
    CHECK(bench.looks(i == 0 ? 0s : 10s));
    bench.finds({.put_back = {"10.32.0.1/12"}, .wrong = {}});
  }
  const auto problems = texts_of(bench.upkeep.problems(bench.now), Severity::problem);
  REQUIRE(problems.size() == 1);
  CHECK(problems[0].find("10.32.0.1/12") != std::string::npos);
  CHECK(bench.upkeep.problems(bench.now + 30s).empty());
}

TEST_CASE("upkeep: long look: a program that waits for a lock is told of") {
  Bench bench;
  CHECK(bench.looks(0s));
  CHECK(bench.upkeep.problems(bench.now + 30s).empty());
  CHECK(bench.upkeep.problems(bench.now + 31s).size() == 1);
  bench.finds();
  CHECK(bench.upkeep.problems(bench.now + 31s).empty());
}

TEST_CASE("upkeep: conditions: they hold until the next check") {
  Bench bench;
  const Conditions advice{Condition::advice("container-macs-unread"_code, "no netlink")};
  CHECK(bench.looks(0s));
  bench.finds({.conditions = advice});
  CHECK(bench.upkeep.problems(bench.now) == advice);
  CHECK(bench.looks(10s));
  bench.finds();
  CHECK(bench.upkeep.problems(bench.now).empty());
}
