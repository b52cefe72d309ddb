// SPDX-License-Identifier: Apache-2.0
// One deadline for a whole invocation: runtimes kill slow plugins, and an answer "try again" is
// worth more than silence.
#pragma once

#include <algorithm>
#include <chrono>

#include "base/time_point.h"

namespace weft::cni {

class Deadline {
 public:
  explicit Deadline(Duration total) : end_(std::chrono::steady_clock::now() + total) {}

  // Time limit of one step that wants at most `cap`. Never less than a moment, so that a step fails
  // by its own timeout, with its own message.
  Duration left(Duration cap) const {
    constexpr Duration kMoment = std::chrono::milliseconds(50);
    return std::clamp<Duration>(end_ - std::chrono::steady_clock::now(), kMoment, cap);
  }
  bool passed() const { return std::chrono::steady_clock::now() >= end_; }

 private:
  std::chrono::steady_clock::time_point end_;
};

struct Timeouts {
  Duration add_total = std::chrono::seconds(40);
  // Enough for a ring to form and for a request for space.
  Duration allocate = std::chrono::seconds(25);
  Duration call = std::chrono::seconds(5);
  Duration rollback_total = std::chrono::seconds(10);
  Duration del_total = std::chrono::seconds(30);
  Duration delegate = std::chrono::seconds(30);
  Duration name = std::chrono::seconds(2);
  // How long STATUS retries. This outlasts a restart or handover of weaver, and stays far below the
  // 30 s after which the kubelet takes a silent runtime for dead.
  Duration status_total = std::chrono::seconds(5);
  // The least that one check of the daemon's readiness may take.
  Duration probe = std::chrono::milliseconds(400);
  // Limits for weave-npc to enforce a container's policies, and to learn that it is gone.
  Duration policy = std::chrono::seconds(2);
  Duration policy_goodbye = std::chrono::milliseconds(500);
  // For releases that earlier calls had to leave undone.
  Duration catch_up = std::chrono::seconds(3);
};

}  // namespace weft::cni
