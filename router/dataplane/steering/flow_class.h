// SPDX-License-Identifier: Apache-2.0
// Decides whether a flow is light or heavy, with a leaky bucket: each byte adds to the flow's debt,
// and time pays it off. A change of class is a change of queue, which can reorder frames. So slow
// flows never change, and fast ones do it once, at the safest moment that they offer.
//
// This is C for the steering program, and C++ for its loader and its tests.
#pragma once

#include <linux/types.h>

// NOLINTBEGIN(readability-identifier-naming): these are names of C.

#define WEFT_INLINE static inline __attribute__((always_inline))

// The sizes of the tables. Flows that use one bucket at the same time count as one.
enum { WEFT_FLOW_BUCKETS = 16384, WEFT_SERVICES = 4096, WEFT_DATAGRAMS = 1024 };

// All times and debts are in nanoseconds.
static const __u64 WEFT_COST_PER_BYTE = 800;  // 10 Mbit/s
// After this long, a flow's earlier frames have normally left the queues of both hosts.
static const __u64 WEFT_PAUSE = 20000000;
// A burst of 750 kB. A flow that owes more becomes heavy after its next pause.
static const __u64 WEFT_BURST_DEBT = 600000000;
// A flow that owes two such bursts becomes heavy without a pause.
static const __u64 WEFT_FORCED_DEBT = 1200000000;
// A heavy flow stays so until it owes nothing, which takes at most this long.
static const __u64 WEFT_DEBT_MAX = 10000000000;
// A TCP connection that owes more than 125 kB is a transfer, and adds to its service's debt.
static const __u64 WEFT_TRANSFER_DEBT = 100000000;
// A transfer's debt is compared at this interval, to see whether it still grows.
static const __u64 WEFT_SAMPLE_INTERVAL = 50000000;
// A connection that starts as heavy stays so for at least this long.
static const __u64 WEFT_HEAVY_START = 1000000000;
// A larger step of the acknowledgment number, in bytes, means another connection.
static const __u32 WEFT_ACKNOWLEDGED_MAX = 1 << 20;

struct weft_bucket {
  __u64 paid_off_at;
  __u64 heavy_until;
  __u64 seen_at;
  __u64 sampled_at;
  __u64 sampled_debt;
  __u32 flow;            // of the latest frame
  __u32 acknowledgment;  // the latest of TCP
};

// The TCP connections between two addresses that have the same server port.
struct weft_service {
  __u64 paid_off_at;
};

// Only the first fragment of a datagram has the ports, so it leaves its flow for the others.
struct weft_datagram {
  __u32 identity;
  __u32 flow;
};

struct weft_frame {
  __u32 flow;  // a hash
  __u32 size;
  __u32 acknowledgment;
  __u8 is_tcp;
  __u8 is_syn;
};

WEFT_INLINE __u64 weft_debt(__u64 paid_off_at, __u64 now) {
  return paid_off_at > now ? paid_off_at - now : 0;
}

WEFT_INLINE __u64 weft_at_most(__u64 value, __u64 limit) {
  return value < limit ? value : limit;
}

// These count too, so that a download's acknowledgments stay on the thread that has its data.
WEFT_INLINE __u32 weft_bytes_received(struct weft_bucket* bucket, const struct weft_frame* frame) {
  if (!frame->is_tcp) return 0;
  const int is_first = frame->is_syn || bucket->acknowledgment == 0;
  const __u32 step = frame->acknowledgment - bucket->acknowledgment;
  bucket->acknowledgment = frame->acknowledgment;
  return is_first || step > WEFT_ACKNOWLEDGED_MAX ? 0 : step;
}

// A transfer is an upload if its debt still grows after a burst would have ended. Uploads that
// share a slow uplink each owe little, so they would otherwise fill the light queues for seconds.
WEFT_INLINE int weft_is_upload(struct weft_bucket* bucket, int is_transfer, __u64 debt, __u64 now) {
  if (is_transfer && now < bucket->sampled_at + WEFT_SAMPLE_INTERVAL) return 0;
  const int has_grown = is_transfer && debt > bucket->sampled_debt;
  bucket->sampled_at = now;
  // The first interval does not count, because the debt also grows during a burst.
  bucket->sampled_debt = is_transfer ? debt : WEFT_DEBT_MAX;
  return has_grown;
}

// Processors may race for a bucket, which only leaves a frame uncounted.
WEFT_INLINE int weft_is_heavy(struct weft_bucket* bucket, struct weft_service* service,
                              const struct weft_frame* frame, __u64 now) {
  const int paused = now > bucket->seen_at + WEFT_PAUSE;
  // A flow does not inherit the debt of one that has ended.
  if (paused && bucket->flow != frame->flow) bucket->paid_off_at = bucket->heavy_until = 0;
  bucket->flow = frame->flow;
  bucket->seen_at = now;

  const __u64 debt = weft_debt(bucket->paid_off_at, now);
  const __u64 cost = (frame->size + weft_bytes_received(bucket, frame)) * WEFT_COST_PER_BYTE;
  const __u64 paid_off_at = now + weft_at_most(debt + cost, WEFT_DEBT_MAX);
  bucket->paid_off_at = paid_off_at;

  const int is_transfer = frame->is_tcp && debt > WEFT_TRANSFER_DEBT;
  const int is_upload = weft_is_upload(bucket, is_transfer, debt, now);

  // A transfer of a megabyte ends before it becomes heavy, but a series of them would fill the
  // light queue. So the next one starts as heavy, while it has nothing to overtake. A single long
  // stream cannot cause that, because only its start counts.
  if (is_transfer && debt < WEFT_FORCED_DEBT) {
    const __u64 owed = weft_debt(service->paid_off_at, now) + cost;
    service->paid_off_at = now + weft_at_most(owed, 2 * WEFT_FORCED_DEBT);
  }
  if (frame->is_syn && paused && weft_debt(service->paid_off_at, now) > WEFT_FORCED_DEBT)
    bucket->heavy_until = now + WEFT_HEAVY_START;

  const __u64 allowed = paused ? WEFT_BURST_DEBT : WEFT_FORCED_DEBT;
  if (now >= bucket->heavy_until && debt <= allowed && !is_upload) return 0;
  if (paid_off_at > bucket->heavy_until) bucket->heavy_until = paid_off_at;
  return 1;
}

// NOLINTEND(readability-identifier-naming)
