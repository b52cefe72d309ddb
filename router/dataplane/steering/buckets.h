// SPDX-License-Identifier: Apache-2.0
// What the steering program and its loader share.
#pragma once

#include <linux/types.h>

// NOLINTBEGIN(readability-identifier-naming): these are names of C.

// Flows that share a bucket count as one.
enum { WEFT_FLOW_BUCKETS = 16384 };

struct weft_bucket {
  __u64 paid_off_at;     // monotonic time in nanoseconds
  __u32 acknowledgment;  // the latest of TCP
};

// NOLINTEND(readability-identifier-naming)
