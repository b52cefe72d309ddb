// SPDX-License-Identifier: Apache-2.0
/* Chooses the queue of the TAP device for each frame. With N workers, heavy flows use the first N
 * queues, and light flows the next N. */
#include <linux/bpf.h>

#include "buckets.h"

#define INLINE static inline __attribute__((always_inline))

/* The loader puts a map's descriptor where its address is taken. */
struct map;
extern struct map workers, buckets;

static void* (*const lookup)(const struct map*, const void* key) = (void*)BPF_FUNC_map_lookup_elem;
static __u64 (*const monotonic)(void) = (void*)BPF_FUNC_ktime_get_ns;
/* Yields zeros if the frame is too short. */
static long (*const load_bytes)(const struct __sk_buff*, __u32 at, void* to,
                                __u32 size) = (void*)BPF_FUNC_skb_load_bytes;

#define ETHERNET_HEADER 14
#define IPV6_HEADER 40
#define TCP 6
#define UDP 17
#define SCTP 132
/* In network order. */
#define IPV4 0x0008
#define IPV6 0xdd86
#define FRAGMENT_BITS 0xff3f

/* Each byte adds to its flow's debt, and time pays it off. These are nanoseconds. */
#define COST_PER_BYTE 800     /* 10 Mbit/s */
#define LIGHT_DEBT 100000000  /* a burst of 125 kB */
#define HEAVY_DEBT 1000000000 /* a heavy flow must pause this long to start afresh */

/* A larger step of the acknowledgment number means another connection. */
#define ACKNOWLEDGED_MAX (1 << 20)

struct flow {
  __u32 hash;
  __u32 acknowledgment; /* 0 unless it is TCP */
};

INLINE __u32 mix(__u32 address, __u32 port) {
  __u64 value = ((__u64)address << 16 | port) * 0x9e3779b97f4a7c15;
  return (value ^ value >> 32) * 0x9e3779b97f4a7c15 >> 32;
}

/* Both directions of a flow have the same hash, so the thread that delivers a request also reads
 * the response. The kernel's own hash is not symmetric, and forwarded packets may lack it. */
INLINE struct flow flow_of(const struct __sk_buff* frame) {
  __u32 header[IPV6_HEADER / 4];
  __u32 source, destination, protocol = 0, transport = 0;
  if (frame->protocol == IPV4) {
    load_bytes(frame, ETHERNET_HEADER, header, 20);
    source = header[3];
    destination = header[4];
    if ((header[1] >> 16 & FRAGMENT_BITS) == 0) protocol = header[2] >> 8 & 0xff;
    transport = (header[0] & 0xf) * 4;
  } else if (frame->protocol == IPV6) {
    load_bytes(frame, ETHERNET_HEADER, header, IPV6_HEADER);
    source = header[2] ^ header[3] ^ header[4] ^ header[5];
    destination = header[6] ^ header[7] ^ header[8] ^ header[9];
    protocol = header[1] >> 16 & 0xff;
    transport = IPV6_HEADER;
  } else {
    /* The ends of the two MAC addresses. */
    load_bytes(frame, 2, &destination, 4);
    load_bytes(frame, 8, &source, 4);
  }
  struct {
    __u16 source, destination;
    __u32 sequence, acknowledgment;
  } start = {};
  if (protocol == TCP) {
    load_bytes(frame, ETHERNET_HEADER + transport, &start, sizeof start);
  } else if (protocol == UDP || protocol == SCTP) {
    load_bytes(frame, ETHERNET_HEADER + transport, &start, 4);
  }
  return (struct flow){mix(source, start.source) + mix(destination, start.destination),
                       __builtin_bswap32(start.acknowledgment)};
}

/* These count too, so that a download's acknowledgments stay on the thread that has its data. */
INLINE __u32 bytes_received(struct weft_bucket* bucket, __u32 acknowledgment) {
  const __u32 step = acknowledgment - bucket->acknowledgment;
  bucket->acknowledgment = acknowledgment;
  return step <= ACKNOWLEDGED_MAX ? step : 0;
}

/* Processors may race for a bucket, which only leaves a frame uncounted. */
INLINE int is_heavy(__u64* paid_off_at, __u32 size) {
  const __u64 now = monotonic();
  const __u64 until = *paid_off_at;
  const __u64 before = until > now ? until - now : 0;
  __u64 debt = before + (__u64)size * COST_PER_BYTE;
  /* A change of queue can reorder frames, so a flow near the limit must not change often. */
  if (debt > HEAVY_DEBT || (debt > LIGHT_DEBT && before <= LIGHT_DEBT)) debt = HEAVY_DEBT;
  *paid_off_at = now + debt;
  return debt > LIGHT_DEBT;
}

__attribute__((section("socket/steer"), used)) int steer(const struct __sk_buff* frame) {
  const struct flow flow = flow_of(frame);
  const __u32 first = 0;
  const __u32 number = flow.hash % WEFT_FLOW_BUCKETS;
  const __u32* count = lookup(&workers, &first);
  if (!count) return 0;
  struct weft_bucket* bucket = lookup(&buckets, &number);
  if (!bucket) return 0;
  const __u32 worker = flow.hash / WEFT_FLOW_BUCKETS % *count;
  const __u32 size = frame->len + bytes_received(bucket, flow.acknowledgment);
  return is_heavy(&bucket->paid_off_at, size) ? worker : *count + worker;
}
