// SPDX-License-Identifier: Apache-2.0
/* Chooses the queue of the TAP device for each frame. With N workers, heavy flows use the first N
 * queues, and light flows the next N. */
#include <linux/bpf.h>

#include "flow_class.h"

/* The loader puts a map's descriptor where its address is taken. */
struct map;
extern struct map workers, buckets, services, datagrams;

static void* (*const lookup)(const struct map*, const void* key) = (void*)BPF_FUNC_map_lookup_elem;
static __u64 (*const monotonic)(void) = (void*)BPF_FUNC_ktime_get_ns;
/* Yields zeros if the frame is too short. */
static long (*const load_bytes)(const struct __sk_buff*, __u32 at, void* to,
                                __u32 size) = (void*)BPF_FUNC_skb_load_bytes;

#define ETHERNET_HEADER 14
#define IPV4_HEADER 20
#define IPV6_HEADER 40
#define IPV6_FRAGMENT_HEADER 8
#define TCP 6
#define UDP 17
#define IPV6_FRAGMENT 44
#define SCTP 132
#define TCP_SYN 0x02
/* In network order. */
#define IPV4 0x0008
#define IPV6 0xdd86
#define IPV4_MORE_FRAGMENTS 0x0020
#define IPV4_OFFSET 0xff1f
#define IPV6_OFFSET 0xf8ff

enum part { WHOLE, FIRST_FRAGMENT, LATER_FRAGMENT };

struct network {
  __u32 source, destination;
  __u32 protocol;  /* 0 if the frame has no transport header */
  __u32 transport; /* the position of that header */
  enum part part;
  __u32 identification; /* of a fragment */
};

struct transport {
  __u16 source, destination;
  __u32 sequence, acknowledgment;
  __u8 header_size, flags;
  __u16 window;
};

WEFT_INLINE struct network ipv4_of(const struct __sk_buff* frame) {
  __u32 header[IPV4_HEADER / 4];
  load_bytes(frame, ETHERNET_HEADER, header, sizeof header);
  const __u32 fragment = header[1] >> 16;
  struct network found = {.source = header[3],
                          .destination = header[4],
                          .protocol = header[2] >> 8 & 0xff,
                          .transport = ETHERNET_HEADER + (header[0] & 0xf) * 4,
                          .identification = header[1] & 0xffff};
  if (fragment & IPV4_MORE_FRAGMENTS) found.part = FIRST_FRAGMENT;
  if (fragment & IPV4_OFFSET) found.part = LATER_FRAGMENT;
  return found;
}

/* A flow with other extension headers is hashed without ports, whether it is fragmented or not. */
WEFT_INLINE struct network ipv6_of(const struct __sk_buff* frame) {
  __u32 header[IPV6_HEADER / 4];
  load_bytes(frame, ETHERNET_HEADER, header, sizeof header);
  struct network found = {.source = header[2] ^ header[3] ^ header[4] ^ header[5],
                          .destination = header[6] ^ header[7] ^ header[8] ^ header[9],
                          .protocol = header[1] >> 16 & 0xff,
                          .transport = ETHERNET_HEADER + IPV6_HEADER};
  if (found.protocol != IPV6_FRAGMENT) return found;
  load_bytes(frame, found.transport, header, IPV6_FRAGMENT_HEADER);
  found.protocol = header[0] & 0xff;
  found.transport += IPV6_FRAGMENT_HEADER;
  found.part = header[0] >> 16 & IPV6_OFFSET ? LATER_FRAGMENT : FIRST_FRAGMENT;
  found.identification = header[1];
  return found;
}

WEFT_INLINE struct network network_of(const struct __sk_buff* frame) {
  if (frame->protocol == IPV4) return ipv4_of(frame);
  if (frame->protocol == IPV6) return ipv6_of(frame);
  /* The ends of the two MAC addresses. */
  __u32 source, destination;
  load_bytes(frame, 2, &destination, 4);
  load_bytes(frame, 8, &source, 4);
  return (struct network){.source = source, .destination = destination};
}

WEFT_INLINE __u32 mix(__u32 address, __u16 port) {
  __u64 value = ((__u64)address << 16 | port) * 0x9e3779b97f4a7c15;
  return (value ^ value >> 32) * 0x9e3779b97f4a7c15 >> 32;
}

/* Both directions of a flow have the same hash, so the thread that delivers a request also reads
 * the response. The kernel's own hash is not symmetric, and forwarded packets may lack it. */
WEFT_INLINE __u32 hash_of(const struct network* network, __u16 source, __u16 destination) {
  return mix(network->source, source) + mix(network->destination, destination);
}

/* A fragment that arrives before the first one keeps `flow`, the hash of its addresses. */
WEFT_INLINE __u32 flow_of_fragment(const struct network* network, __u32 flow) {
  const __u32 identity = mix(mix(network->source, network->identification) ^ network->destination,
                             network->identification >> 16);
  const __u32 number = identity % WEFT_DATAGRAMS;
  struct weft_datagram* datagram = lookup(&datagrams, &number);
  if (!datagram) return flow;
  if (network->part == LATER_FRAGMENT)
    return datagram->identity == identity ? datagram->flow : flow;
  *datagram = (struct weft_datagram){.identity = identity, .flow = flow};
  return flow;
}

/* Clients choose their ports from a high range, so the lower port is taken for the server's. */
WEFT_INLINE __u32 service_of(const struct network* network, const struct transport* transport) {
  const __u16 port =
      weft_at_most(__builtin_bswap16(transport->source), __builtin_bswap16(transport->destination));
  return hash_of(network, port, port) % WEFT_SERVICES;
}

__attribute__((section("socket/steer"), used)) int steer(const struct __sk_buff* frame) {
  const struct network network = network_of(frame);
  const __u32 protocol = network.part == LATER_FRAGMENT ? 0 : network.protocol;
  struct transport transport = {};
  if (protocol == TCP) {
    load_bytes(frame, network.transport, &transport, sizeof transport);
  } else if (protocol == UDP || protocol == SCTP) {
    load_bytes(frame, network.transport, &transport, 4);
  }
  struct weft_frame seen = {.flow = hash_of(&network, transport.source, transport.destination),
                            .size = frame->len,
                            .acknowledgment = __builtin_bswap32(transport.acknowledgment),
                            .is_tcp = protocol == TCP,
                            .is_syn = transport.flags & TCP_SYN};
  if (network.part != WHOLE) seen.flow = flow_of_fragment(&network, seen.flow);

  __u32 number = 0;
  const __u32* count = lookup(&workers, &number);
  if (!count) return 0;
  number = seen.flow % WEFT_FLOW_BUCKETS;
  struct weft_bucket* bucket = lookup(&buckets, &number);
  if (!bucket) return 0;
  number = service_of(&network, &transport);
  struct weft_service* service = lookup(&services, &number);
  if (!service) return 0;
  const __u32 worker = seen.flow / WEFT_FLOW_BUCKETS % *count;
  return weft_is_heavy(bucket, service, &seen, monotonic()) ? worker : *count + worker;
}
