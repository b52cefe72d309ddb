// SPDX-License-Identifier: Apache-2.0
#include "router/host/linux/dump_retry.h"

#include <cerrno>
#include <thread>
#include <utility>

namespace weft::linux_net {
namespace {

// A dump holds the kernel's lock for network changes, so a pause lets the other program finish.
constexpr std::chrono::milliseconds kDumpPause{50};

thread_local std::chrono::steady_clock::duration patience_left{0};

bool was_interrupted(const Result<>& dumped) {
  return !dumped && dumped.error().sys_errno == EAGAIN;
}

}  // namespace

DumpPatience::DumpPatience(std::chrono::milliseconds total)
    : outer_(std::exchange(patience_left, total)) {}

DumpPatience::~DumpPatience() {
  patience_left = outer_;
}

Result<> retry_dump(const std::function<Result<>()>& dump) {
  Result<> dumped = dump();
  for (int attempt = 1; attempt < kImmediateDumpAttempts && was_interrupted(dumped); ++attempt)
    dumped = dump();
  while (was_interrupted(dumped) && patience_left.count() > 0) {
    const auto start = std::chrono::steady_clock::now();
    std::this_thread::sleep_for(kDumpPause);
    dumped = dump();
    patience_left -= std::chrono::steady_clock::now() - start;
  }
  return dumped;
}

}  // namespace weft::linux_net
