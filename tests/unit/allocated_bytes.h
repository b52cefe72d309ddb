// SPDX-License-Identifier: Apache-2.0
// Measures the heap, for tests of memory limits.
#pragma once

#include <cstddef>

#include <malloc.h>

// Only a build with a sanitizer has this function, and mallinfo2() reports nothing there.
// NOLINTNEXTLINE(bugprone-reserved-identifier,readability-identifier-naming)
extern "C" std::size_t __sanitizer_get_current_allocated_bytes() __attribute__((weak));

namespace weft {

inline bool is_sanitized() {
  return __sanitizer_get_current_allocated_bytes != nullptr;
}

inline std::size_t allocated_bytes() {
  if (is_sanitized()) return __sanitizer_get_current_allocated_bytes();
  const auto heap = mallinfo2();
  return heap.uordblks + heap.hblkhd;  // Large blocks are mapped, and counted separately.
}

}  // namespace weft
