// SPDX-License-Identifier: Apache-2.0
#include "router/dataplane/swift/thread_scheduling.h"

#include <cstdint>
#include <optional>
#include <utility>

#include <sched.h>
#include <sys/syscall.h>
#include <unistd.h>

namespace weft::swift {
namespace {

// A short slice also means an early deadline: a thread that wakes up need not wait until a busy
// process has used up its own, ten times longer slice. Kernels before Linux 6.12 ignore it.
constexpr std::uint64_t kSliceNs = 300'000;

// The first version of struct sched_attr in linux/sched/types.h, which libc may not declare.
struct SchedulingAttributes {
  std::uint32_t size = sizeof(SchedulingAttributes);
  std::uint32_t policy = 0;
  std::uint64_t flags = 0;
  std::int32_t nice = 0;
  std::uint32_t priority = 0;
  std::uint64_t runtime = 0;
  std::uint64_t deadline = 0;
  std::uint64_t period = 0;
};

std::optional<SchedulingAttributes> read_attributes() {
  SchedulingAttributes attributes;
  if (::syscall(SYS_sched_getattr, 0, &attributes, sizeof attributes, 0) != 0) return std::nullopt;
  return attributes;
}

bool write_attributes(SchedulingAttributes attributes) {
  attributes.runtime = kSliceNs;
  return ::syscall(SYS_sched_setattr, 0, &attributes, 0) == 0;
}

bool switch_policy(std::uint32_t from, std::uint32_t to) {
  auto attributes = read_attributes();
  if (!attributes || attributes->policy != from) return false;
  attributes->policy = to;
  return write_attributes(*attributes);
}

}  // namespace

ThreadScheduling::ThreadScheduling() {
  if (const auto attributes = read_attributes()) write_attributes(*attributes);
}

void ThreadScheduling::set_batching(bool wanted) {
  if (std::exchange(wanted_, wanted) == wanted) return;
  if (wanted) {
    switched_ = switch_policy(SCHED_OTHER, SCHED_BATCH);
  } else if (switched_) {
    switch_policy(SCHED_BATCH, SCHED_OTHER);
  }
}

}  // namespace weft::swift
