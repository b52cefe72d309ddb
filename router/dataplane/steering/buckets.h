// SPDX-License-Identifier: Apache-2.0
// What the steering program and its loader share.
#pragma once

// Flows that share a bucket count as one.
enum { WEFT_FLOW_BUCKETS = 16384 };  // NOLINT(readability-identifier-naming): C reads this too.
