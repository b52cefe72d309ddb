// SPDX-License-Identifier: Apache-2.0
#include "router/dns/core/forwarding.h"

#include <doctest/doctest.h>

namespace forwarding_test {

using namespace weft;
using namespace weft::dns;
using namespace std::chrono_literals;

namespace {

constexpr TimePoint kStart{1h};
constexpr Ipv4Addr kClient{1}, kOther{2};

}  // namespace

TEST_CASE("forwarding: the next server is asked after a second, and the first may still answer") {
  Forwarding all(5s);
  Forwarding::Steps steps;
  const auto question = all.on_question(kStart, kClient, 2, steps);
  REQUIRE(question.has_value());
  CHECK(steps.back().server == 0);
  CHECK(all.next_deadline() == kStart + kNextServerAfter);
  all.on_deadline(kStart + kNextServerAfter, steps);
  CHECK(steps.back().server == 1);
  CHECK(all.next_deadline() == kStart + 5s);
  all.on_answer(kStart + 2s, *question, 0, steps);
  CHECK(all.open() == 0);
  CHECK_FALSE(all.next_deadline().has_value());
}

TEST_CASE("forwarding: a hurried query asks all three servers, and its client waits 300 ms") {
  Forwarding all(5s);
  Forwarding::Steps steps;
  REQUIRE(all.on_question(kStart, kClient, 3, steps, Haste::hurried).has_value());
  all.on_deadline(kStart + 100ms, steps);
  all.on_deadline(kStart + 200ms, steps);
  CHECK(steps.back().server == 2);
  CHECK(all.next_deadline() == kStart + 300ms);
  all.on_deadline(kStart + 300ms, steps);
  CHECK_FALSE(steps.back().server.has_value());
  CHECK(steps.back().stays_open);
  CHECK(all.next_deadline() == kStart + 5s);
  all.on_deadline(kStart + 5s, steps);
  CHECK_FALSE(steps.back().stays_open);
  CHECK(all.open() == 0);
}

TEST_CASE("forwarding: without any answer the question is given up in time") {
  Forwarding all(5s);
  Forwarding::Steps steps;
  REQUIRE(all.on_question(kStart, kClient, 1, steps).has_value());
  all.on_deadline(kStart + 4s, steps);
  CHECK(steps.size() == 1);
  all.on_deadline(kStart + 5s, steps);
  REQUIRE(steps.size() == 2);
  CHECK_FALSE(steps.back().server.has_value());
  CHECK(all.open() == 0);
}

TEST_CASE("forwarding: who fails is followed at once, and after the last it is over") {
  Forwarding all(5s);
  Forwarding::Steps steps;
  const auto question = all.on_question(kStart, kClient, 2, steps);
  all.on_failure(kStart, *question, 0, steps);
  CHECK(steps.back().server == 1);
  all.on_failure(kStart, *question, 0, steps);  // it says so twice
  CHECK(steps.size() == 2);
  all.on_failure(kStart, *question, 1, steps);
  CHECK_FALSE(steps.back().server.has_value());
  all.on_failure(kStart, *question, 1, steps);
  CHECK(steps.size() == 3);
}

TEST_CASE("forwarding: while another server may answer, a failure ends nothing") {
  Forwarding all(5s);
  Forwarding::Steps steps;
  const auto question = all.on_question(kStart, kClient, 2, steps);
  all.on_deadline(kStart + 1s, steps);
  all.on_failure(kStart + 1s, *question, 0, steps);
  CHECK(steps.size() == 2);
  CHECK(all.open() == 1);
}

TEST_CASE("forwarding: a silent server is still asked first, but not waited for") {
  Forwarding all(5s);
  Forwarding::Steps steps;
  const auto wait_at = [&](TimePoint now, std::size_t answering) {
    const OpenQuestion question = all.on_question(now, kClient, 2, steps).value();
    CHECK(steps.back().server == 0);
    const TimePoint next = all.next_deadline().value();
    all.on_deadline(next, steps);
    all.on_answer(next, question, answering, steps);
    return next - now;
  };
  CHECK(wait_at(kStart, 1) == kNextServerAfter);
  CHECK(wait_at(kStart + 2s, 1) == kNextServerAfterSilent);
  SUBCASE("until it answers") {
    CHECK(wait_at(kStart + 3s, 0) == kNextServerAfterSilent);
    CHECK(wait_at(kStart + 4s, 0) == kNextServerAfter);
  }
  SUBCASE("for a limited time") {
    CHECK(wait_at(kStart + 2s + kSilenceRememberedFor, 0) == kNextServerAfter);
  }
  SUBCASE("until the servers change") {
    all.on_new_servers();
    CHECK(wait_at(kStart + 3s, 0) == kNextServerAfter);
  }
}

TEST_CASE("forwarding: limits: a client's further queries wait in order, and then are refused") {
  Forwarding all(5s);
  Forwarding::Steps steps;
  std::vector<OpenQuestion> taken;
  while (const auto question = all.on_question(kStart, kClient, 1, steps))
    taken.push_back(*question);
  CHECK(taken.size() == kOpenOfOneClientMax + kQueuedOfOneClientMax);
  CHECK(steps.size() == kOpenOfOneClientMax);
  all.on_answer(kStart, taken.front(), 0, steps);
  CHECK(steps.back().question == taken[kOpenOfOneClientMax]);
  steps.clear();
  all.on_deadline(kStart + 5s, steps);
  CHECK(steps.size() == taken.size() - 1);  // each is given up, also those in the queue
  CHECK_FALSE(all.next_deadline().has_value());
  CHECK_FALSE(all.on_question(kStart, kClient, 0, steps).has_value());
}

TEST_CASE("forwarding: limits: clients that fill all places and the queue do not starve another") {
  Forwarding all(5s);
  Forwarding::Steps steps;
  for (std::uint32_t client = 10; client < 30; ++client) {
    while (all.on_question(kStart, {client}, 1, steps)) {
    }
  }
  CHECK(all.open() <= 2 * kOpenQuestionsMax);
  const auto question = all.on_question(kStart, kOther, 1, steps);
  CHECK(steps.back().question == question);
  CHECK(steps.back().server == 0);
}

}  // namespace forwarding_test
