// SPDX-License-Identifier: Apache-2.0
// The compiler against the evaluator: on cases that are written down, and on clusters from seeds.
// WEFT_CLUSTERS=FROM..TO plays others, or one that failed again.
#include <cstdlib>

#include <doctest/doctest.h>

#include "base/text.h"
#include "tests/unit/plugin/npc/core/cases.h"
#include "tests/unit/plugin/npc/core/generator.h"
#include "tests/unit/plugin/npc/core/letters.h"

namespace generated_test {

using namespace weft;
using namespace weft::npc;
using namespace weft::npc::test;

namespace {

constexpr int kRounds = 3;        // of changes, each looked at
constexpr int kChangesMax = 12;   // in a round
constexpr int kConnections = 60;  // in a round

std::pair<std::uint64_t, std::uint64_t> seeds() {
  const char* given = std::getenv("WEFT_CLUSTERS");
  const std::string text = given == nullptr ? "1..40" : given;
  const auto dots = text.find("..");
  REQUIRE_MESSAGE(dots != std::string::npos, "WEFT_CLUSTERS looks like 1..40");
  return {*parse_u64(text.substr(0, dots)), *parse_u64(text.substr(dots + 2))};
}

void play(std::uint64_t seed) {
  Generator generator(seed);
  World world(generator.node_count(), generator.options());
  generator.build(world);
  for (int round = 0; round < kRounds; ++round) {
    CAPTURE(round);
    world.settle();
    for (int i = 0; i < kConnections; ++i)
      world.connects(generator.connection(world));
    world.catch_up();
    world.settle();
    for (auto& host : world.hosts()) {
      CHECK_MESSAGE(host.kernel.text() == world.rewrite(host).text(), host.name,
                    ": what changed bit by bit is not what is made at once");
    }
    for (int i = 0; i < kChangesMax; ++i)
      generator.change(world);
  }
}

}  // namespace

TEST_CASE("compiler: cases: 230 ways to write policies do what the evaluator says") {
  const auto cases = policy_cases();
  CHECK(cases.size() == 230);
  for (const Case& one : cases) {
    CAPTURE(one.name);
    Letters letters;
    for (const auto& step : one.steps) {
      for (const Change& change : step) {
        if (change.object.is_null()) {
          letters.world.forget(change.kind, change.key);
        } else {
          letters.world.tell(change.kind, change.object);
        }
      }
      letters.probe();
    }
  }
}

TEST_CASE("compiler: clusters: rules of generated clusters do what the evaluator says") {
  const auto [from, to] = seeds();
  for (std::uint64_t seed = from; seed <= to; ++seed) {
    CAPTURE(seed);
    play(seed);
  }
}

}  // namespace generated_test
