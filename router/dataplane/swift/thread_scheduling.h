// SPDX-License-Identifier: Apache-2.0
// The kernel's scheduling policy and time slice for a packet thread (see sched(7)). None of this
// needs a privilege, and if the kernel refuses a change, the thread runs as before.
#pragma once

namespace weft::swift {

// It applies to the thread that creates it, which alone may use it.
class ThreadScheduling {
 public:
  ThreadScheduling();

  // Switches between SCHED_OTHER and SCHED_BATCH, in which a thread that wakes up preempts no
  // other. A policy that the operator has set stays, even if it is SCHED_BATCH.
  void set_batching(bool wanted);

 private:
  bool wanted_ = false;
  bool switched_ = false;  // SCHED_BATCH is our own choice
};

}  // namespace weft::swift
