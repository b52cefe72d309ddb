// SPDX-License-Identifier: Apache-2.0
// The invariants about what must work again: shares return, routes find a gateway, and advice
// helps.
#pragma once

#include "base/condition.h"
#include "tests/sim/lifecycle/ledger.h"

namespace weft::sim::lifecycle {

// Invariant 9. A deadline holds only while nothing disturbs the hosts that must meet it.
class ShareWatch {
 public:
  // Both outlive this.
  ShareWatch(const Fleet& fleet, Ledger& ledger) : fleet_(fleet), ledger_(ledger) {}

  void before(const Step& step);
  void after_healing();
  // Returns whether a deadline is still running.
  bool check();

 private:
  struct Deadline {
    TimePoint at;
    std::size_t host = 0;
    std::string breach;
    std::function<bool()> is_met;
  };
  void expect_return(std::size_t host, bool leaves);
  void expect_first_share(std::size_t host);
  void expect_reclaimed(std::size_t host);
  void check_reserve();

  const Fleet& fleet_;
  Ledger& ledger_;
  TimePoint disturbed_at_{};
  std::vector<Deadline> deadlines_;
};

// Invariant 10, with the product's planner on each host that the admin's host reaches.
void check_gateways(const Fleet& fleet, Ledger& ledger);

// For invariant 11: the conditions of the admin's host, once absent hosts have been gone for long.
Conditions admins_conditions(const Fleet& fleet);

}  // namespace weft::sim::lifecycle
