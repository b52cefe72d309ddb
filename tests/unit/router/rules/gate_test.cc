// SPDX-License-Identifier: Apache-2.0
#include "router/rules/gate.h"

#include <doctest/doctest.h>

#include "router/rules/rule_set.h"

namespace weft::rules {
namespace {

struct GatedHost {
  // Returns whether the host is closed.
  bool finds(const std::string& stamp, bool followed = true) {
    gate.update(now, stamp, followed);
    return gate.closed();
  }
  std::string want(std::string_view text, Mode mode = Mode::enforce) {
    gate.set_wanted(now, stamp_of(text, mode));
    return stamp_of(text, mode);
  }

  Gate gate;
  TimePoint now;
};

TEST_CASE("gate: a host is closed until this run has loaded the rules, and when they vanish") {
  GatedHost host;
  const std::string stamp = host.want("a");
  CHECK(host.finds(stamp, false));
  CHECK_FALSE(host.gate.loaded());
  CHECK(host.finds(stamp_of("older", Mode::enforce)));
  CHECK_FALSE(host.finds(stamp));
  CHECK(host.gate.loaded());
  CHECK(host.finds(""));
}

TEST_CASE("gate: previous rules last a limited time, however many changes follow") {
  GatedHost host;
  const std::string first = host.want("a");
  REQUIRE_FALSE(host.finds(first));
  host.now += std::chrono::hours(1);
  host.want("b");
  CHECK_FALSE(host.finds(first));
  CHECK_FALSE(host.gate.loaded());
  host.now += Gate::kCompileTime;
  const std::string last = host.want("c");
  CHECK(host.finds(first));
  CHECK_FALSE(host.finds(last));
}

TEST_CASE("gate: audit mode never closes, and does not stand in for enforced rules") {
  GatedHost host;
  const std::string audit = host.want("a", Mode::audit);
  CHECK_FALSE(host.finds("", false));
  CHECK_FALSE(host.finds(audit));
  host.want("a");
  CHECK(host.finds(audit));
}

}  // namespace
}  // namespace weft::rules
