// SPDX-License-Identifier: Apache-2.0
// Decides whether this agent may serve its node if no weave-npc enforces NetworkPolicy. If Weave's
// controller enforced policies there, the node would lose them silently, so it is not taken over.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

namespace weft::kube {

// A variable of the environment; 1: take over although policies are not enforced.
inline constexpr const char* kAllowUnenforced = "WEFT_ALLOW_UNENFORCED_POLICIES";

struct TakeoverFacts {
  std::optional<std::size_t> policy_count;  // none: the API server has not said
  std::string example;                      // one of the policies, "namespace/name"
  bool served_before = false;               // this node ran Weft already, according to its stored
                                            // state
  bool allowed = false;                     // the operator set kAllowUnenforced
  bool enforced = false;                    // by weave-npc
};

enum class Verdict : std::uint8_t {
  go,
  go_unenforced,  // and report it: log, Event, status
  wait,           // until the API server has said whether there are policies
  refuse,         // and report it; decide again when the policies change
};

constexpr bool is_go(Verdict verdict) {
  return verdict == Verdict::go || verdict == Verdict::go_unenforced;
}

struct TakeoverDecision {
  Verdict verdict = Verdict::wait;
  std::string reason;  // for log and status; empty: nothing to say
  // For an Event. The text does not depend on the single policies, or each change would make
  // another Event.
  std::string lasting;
};
TakeoverDecision decide_takeover(const TakeoverFacts& facts);

}  // namespace weft::kube
