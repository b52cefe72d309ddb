// SPDX-License-Identifier: Apache-2.0
/* What the programs of the kernel path and weaver share: the layout of the BPF maps. In C, since
 * the programs are. All values of arrays are of eight bytes, so that each is written by one store.
 *
 * A short ID is the 12-bit number by which a peer goes in VXLAN headers (docs/wire/fastdp.md). */
#ifndef ROUTER_FASTDP_PROGRAMS_LAYOUT_H_
#define ROUTER_FASTDP_PROGRAMS_LAYOUT_H_

#include <linux/types.h>

// NOLINTBEGIN(readability-identifier-naming): named as the kernel's are

enum {
  WEFT_SHORT_IDS = 4096,
  WEFT_ROUTE = 0x1000,  /* in a value of `route`: there is one */
  WEFT_PARENT = 0x2000, /* likewise: it names a parent */
  WEFT_HOPS = 16384,    /* of all broadcast trees together */
  WEFT_NEAR = 4096,
  /* MAC addresses of our pods, and of all others: of these as many as in overlay::MacTable. */
  WEFT_OWN_MACS = 4096,
  WEFT_OTHER_MACS = 114688,
  /* Hops that one run of a program floods to; the verifier looks at each. */
  WEFT_FLOOD_RUN = 64,
  /* Of one tree, in all its runs: what the number of a run has room for. */
  WEFT_FLOOD_MAX = 16 * WEFT_FLOOD_RUN,
  /* Seconds after which a MAC address that is seen again gets a new stamp. */
  WEFT_STAMP_INTERVAL = 30,
};

/* Added to the destination's short ID in a frame for the relay device; see core/relayed.h. */
enum {
  WEFT_TAG_FLOOD_COPY = 0x2000,
  WEFT_TAG_CONTEST = 0x4000,
};

/* `conf`, one value. */
struct weft_conf {
  __u32 own;   /* our short ID */
  __u32 port;  /* interface index of the VXLAN device, which is the bridge's port */
  __u32 user;  /* of the TAP device behind it */
  __u32 relay; /* of the TAP device for others' frames that user space takes on; 0: none */
  __u32 now;   /* seconds of the monotonic clock, for stamps; weaver keeps it going */
  __u32 private_unicast; /* user space looks up unknown addresses, so they are not flooded */
};

/* `link`, by neighbour's short ID: IPv4 address in the low half, then the link's MTU. 0: user space
 * carries the link. */
static inline __u64 weft_link(__u32 remote, __u32 mtu) {
  return remote | (__u64)mtu << 32;
}
static inline __u32 weft_link_remote(__u64 link) {
  return (__u32)link;
}
static inline __u32 weft_link_mtu(__u64 link) {
  return (__u32)(link >> 32) & 0xffff;
}

/* `route`, by destination's short ID: the neighbour's, with WEFT_ROUTE. 0: no route. The high half
 * is the IPv4 address of our parent in that peer's broadcast tree, or 0 if the parent has no plain
 * link. Routes that were adopted from a version without this check lack WEFT_PARENT. */
static inline __u64 weft_route(__u32 neighbour, __u32 parent) {
  return neighbour | WEFT_ROUTE | WEFT_PARENT | (__u64)parent << 32;
}
static inline int weft_route_is_off_tree(__u64 route, __u32 sender) {
  return (route & WEFT_PARENT) != 0 && (__u32)(route >> 32) != sender;
}

/* `tree`, by origin's short ID: first of its hops in `hop`, how many, and whether user space has
 * hops, too. */
static inline __u64 weft_tree(__u32 first, __u32 count, int user) {
  return first | (__u64)count << 32 | (__u64)(user != 0) << 48;
}
static inline __u32 weft_tree_first(__u64 tree) {
  return (__u32)tree;
}
static inline __u32 weft_tree_count(__u64 tree) {
  return (__u32)(tree >> 32) & 0xffff;
}
static inline int weft_tree_user(__u64 tree) {
  return (int)(tree >> 48 & 1);
}

/* `own` and `macs`, by MAC address (six bytes as in a frame, then two zeros): where it lives, and
 * when it was last stamped. */
struct weft_mac {
  __u32 peer; /* short ID */
  __u32 stamp;
};

/* `beat`, by neighbour's short ID: its latest heartbeat with the UID that `want` asks for. */
struct weft_beat {
  __u16 count; /* of all heartbeats */
  __u16 at;    /* when it came: weft_instant() */
  __u16 length;
  __u16 stated; /* the length that stands in it */
};

/* Of the monotonic clock, in units of about a millisecond; a minute later it wraps to 0. */
static inline __u16 weft_instant(__u64 nanoseconds) {
  return (__u16)(nanoseconds >> 20);
}

/* `traffic`, by another peer's short ID: when ordinary frames last came from it, and went to it. In
 * seconds as `now` in `conf`. */
struct weft_traffic {
  __u32 received;
  __u32 sent;
};

/* `count`, per CPU. */
enum {
  WEFT_SENT, /* frames of our bridge that needed nothing but the kernel */
  WEFT_SENT_BYTES,
  WEFT_RECEIVED,
  WEFT_RECEIVED_BYTES,
  WEFT_RELAYED,
  WEFT_TO_USER,  /* frames of our bridge that user space carries */
  WEFT_TO_RELAY, /* frames of others that user space takes on */
  WEFT_HEARTBEATS,
  WEFT_FOREIGN, /* dropped: from an address that no plain link has */
  WEFT_CONFLICT,
  WEFT_LOOPED,
  WEFT_NO_ROUTE,
  WEFT_UNKNOWN_SOURCE,
  WEFT_MALFORMED, /* no Ethernet header, or a multicast source */
  WEFT_FLOODED,   /* copies that were sent along broadcast trees */
  WEFT_COUNTERS = 16,
};
struct weft_counters {
  __u64 of[WEFT_COUNTERS];
};

// NOLINTEND(readability-identifier-naming)

#endif
