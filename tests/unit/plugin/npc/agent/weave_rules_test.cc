// SPDX-License-Identifier: Apache-2.0
#include "plugin/npc/agent/weave_rules.h"

#include <future>
#include <memory>
#include <string>
#include <vector>

#include <doctest/doctest.h>

namespace weft::npc {
namespace {

// Runs the loop until `reached`, but no longer than a loaded machine may need.
bool run_until(io::EventLoop& loop, const std::function<bool()>& reached) {
  const TimePoint give_up = loop.now() + std::chrono::seconds(20);
  while (!reached() && loop.now() < give_up)
    loop.run_for(std::chrono::milliseconds(5));
  return reached();
}

// iptables, which waits for its lock until somebody gives it.
struct SlowIptables {
  std::promise<void> begun;
  std::promise<void> lock;
};

}  // namespace

TEST_CASE("weave rules: while iptables waits for its lock, the event loop goes on") {
  io::EventLoop loop;
  std::vector<std::string> logged;
  int asked = 0;
  const auto iptables = std::make_shared<SlowIptables>();
  std::future<void> begun = iptables->begun.get_future();
  WeaveRules rules(loop,
                   {.outdated = [&asked] { return ++asked == 2; },
                    .remove =
                        [iptables] {
                          iptables->begun.set_value();
                          iptables->lock.get_future().wait();
                          return netfilter::WeaveRemoved{.rules = 2, .problems = {"one stays"}};
                        }},
                   [&logged](const LogLine& line) { logged.push_back(line.text); });
  rules.start();
  const auto has_begun = [&begun] {
    return begun.wait_for(std::chrono::seconds(0)) == std::future_status::ready;
  };
  REQUIRE(run_until(loop, has_begun));
  CHECK(asked == 2);

  bool answered = false;
  loop.post([&answered] { answered = true; });
  CHECK(run_until(loop, [&answered] { return answered; }));
  CHECK(logged.empty());

  iptables->lock.set_value();
  REQUIRE(run_until(loop, [&logged] { return logged.size() == 2; }));
  CHECK(logged[0] ==
        "removed the rules left by Weave's weave-npc: 2 rules and 0 chains of iptables");
  CHECK(logged[1] == "one stays");
}

}  // namespace weft::npc
