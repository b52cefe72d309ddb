// SPDX-License-Identifier: Apache-2.0
/* The data path of plain links in the kernel: three programs for traffic control (clsact, direct
 * action), which encapsulate frames as Weave's fastdp does, in VXLAN.
 *
 *   to_mesh    egress of the VXLAN device, the bridge's port: chooses the peer by MAC address
 *   from_mesh  its ingress: learns, relays, floods on, lets the frame into the bridge
 *   from_user  ingress of the TAP device behind it: what user space received enters by the same
 * port
 */
#include <linux/bpf.h>
#include <linux/pkt_cls.h>
#include <stddef.h>

#include "layout.h"

#define PROGRAM(name) __attribute__((section("tc/" name), used))
#define INLINE static inline __attribute__((always_inline))

/* The loader puts a map's descriptor where its address is taken. */
struct map;
extern struct map conf, link, route, tree, hop, near, want, beat, traffic, own, macs, counters;

static void* (*const lookup)(const struct map*, const void* key) = (void*)BPF_FUNC_map_lookup_elem;
static long (*const update)(const struct map*, const void* key, const void* value,
                            __u64 flags) = (void*)BPF_FUNC_map_update_elem;
static long (*const erase)(const struct map*, const void* key) = (void*)BPF_FUNC_map_delete_elem;
static __u64 (*const monotonic)(void) = (void*)BPF_FUNC_ktime_get_ns;
static long (*const get_tunnel_key)(struct __sk_buff*, struct bpf_tunnel_key*, __u32 size,
                                    __u64 flags) = (void*)BPF_FUNC_skb_get_tunnel_key;
static long (*const set_tunnel_key)(struct __sk_buff*, const struct bpf_tunnel_key*, __u32 size,
                                    __u64 flags) = (void*)BPF_FUNC_skb_set_tunnel_key;
static long (*const load_bytes)(const struct __sk_buff*, __u32 at, void* to,
                                __u32 size) = (void*)BPF_FUNC_skb_load_bytes;
static long (*const redirect)(__u32 interface, __u64 flags) = (void*)BPF_FUNC_redirect;
static long (*const clone_redirect)(struct __sk_buff*, __u32 interface,
                                    __u64 flags) = (void*)BPF_FUNC_clone_redirect;
static long (*const vlan_push)(struct __sk_buff*, __be16 protocol,
                               __u16 tag) = (void*)BPF_FUNC_skb_vlan_push;
static long (*const vlan_pop)(struct __sk_buff*) = (void*)BPF_FUNC_skb_vlan_pop;

#define ETHERNET_HEADER 14
#define TTL 64
/* 01:80:c2:00:00:00, as it lies in a frame. */
#define SPANNING_TREE 0xc28001
/* kTestOverlayMac of base/self_test_port.h, likewise. */
#define SELF_TEST 0x037466657702
#define UDP 17
/* EtherTypes in network order. */
#define IPV4 0x0008
#define SERVICE_VLAN 0xa888
#define SEALED 0xb688 /* swift::kSealedType */
/* Up to `tunnel_label`: what kernels before 5.19 know. The route then chooses the source address.
 */
#define KEY_SIZE offsetof(struct bpf_tunnel_key, tunnel_label) + sizeof(__u32)

struct addresses {
  __u64 to, from;
};

INLINE int is_multicast(__u64 mac) {
  return mac & 1;
}

/* As in forwarding.cc: 00:00:5e:00:01:xx and 00:00:5e:00:02:xx. */
INLINE int is_virtual_router(__u64 mac) {
  const __u64 prefix = mac & 0xffffffffff;
  return prefix == 0x01005e0000 || prefix == 0x02005e0000;
}

/* Two bytes at a time, since some machines' verifiers want them aligned. */
INLINE int read_addresses(struct __sk_buff* skb, struct addresses* a) {
  void *data = (void*)(long)skb->data, *end = (void*)(long)skb->data_end;
  const __u16* at = data;
  if (data + ETHERNET_HEADER > end) return 0;
  a->to = at[0] | (__u32)at[1] << 16 | (__u64)at[2] << 32;
  a->from = at[3] | (__u32)at[4] << 16 | (__u64)at[5] << 32;
  return 1;
}

INLINE const struct weft_conf* configuration(void) {
  const __u32 zero = 0;
  return lookup(&conf, &zero);
}

INLINE __u64 value_of(const struct map* map, __u32 key) {
  const __u64* value = lookup(map, &key);
  return value ? *(const volatile __u64*)value : 0;
}

INLINE void count(__u32 what, __u64 by) {
  const __u32 zero = 0;
  struct weft_counters* c = lookup(&counters, &zero);
  if (c) c->of[what] += by;
}

INLINE void count_frame(__u32 what, __u64 bytes) {
  const __u32 zero = 0;
  struct weft_counters* c = lookup(&counters, &zero);
  if (!c) return;
  c->of[what] += 1;
  c->of[what + 1] += bytes;
}

/* Written only when it changes: processors share the cache line. */
INLINE void note(volatile __u32* when, __u32 now) {
  if (*when != now) *when = now;
}

INLINE int drop(__u32 why) {
  count(why, 1);
  return TC_ACT_SHOT;
}

/* The link of the neighbour that leads to `destination`; *has_route tells "user space carries it"
 * from "there is none". */
INLINE __u64 next_link(__u32 destination, int* has_route) {
  const __u64 next = value_of(&route, destination);
  *has_route = next != 0;
  return next ? value_of(&link, next & 0xfff) : 0;
}

INLINE int address_to(struct __sk_buff* skb, __u64 to, __u32 from_id, __u32 to_id, __u8 ttl) {
  struct bpf_tunnel_key key = {};
  key.tunnel_id = to_id << 12 | from_id;
  key.remote_ipv4 = weft_link_remote(to);
  key.tunnel_ttl = ttl;
  return !set_tunnel_key(skb, &key, KEY_SIZE, BPF_F_ZERO_CSUM_TX | BPF_F_DONT_FRAGMENT);
}

/* A super-frame counts by its segments: at least IP and TCP headers, or UDP's, which are shorter,
 * and the payload of one. */
INLINE __u32 packet_size(const struct __sk_buff* skb) {
  const int ipv4 = skb->protocol == IPV4;
  __u8 protocol = 0;
  if (!skb->gso_size) return skb->len - ETHERNET_HEADER;
  load_bytes(skb, ETHERNET_HEADER + (ipv4 ? 9 : 6), &protocol, sizeof protocol);
  return skb->gso_size + (ipv4 ? 20 : 40) + (protocol == UDP ? 8 : 20);
}

INLINE int fits(const struct __sk_buff* skb, __u64 link_value) {
  return packet_size(skb) <= weft_link_mtu(link_value);
}

/* A copy to each of up to WEFT_FLOOD_RUN hops of the origin's tree, but not back to `except`. */
INLINE void flood_run(struct __sk_buff* skb, __u32 port, __u64 t, __u32 run, __u32 origin,
                      __u32 except) {
  const __u32 first = run * WEFT_FLOOD_RUN, n = weft_tree_count(t);
  for (__u32 i = 0; i < WEFT_FLOOD_RUN; i++) {
    if (first + i >= n) break;
    const __u32 neighbour =
        value_of(&hop, (weft_tree_first(t) + first + i) & (WEFT_HOPS - 1)) & 0xfff;
    const __u64 to = value_of(&link, neighbour);
    if (!to || weft_link_remote(to) == except) continue;
    address_to(skb, to, origin, neighbour, TTL);
    clone_redirect(skb, port, 0);
  }
}

/* A long tree takes several runs of to_mesh, each on a copy of its own. What a run is to do travels
 * in the tunnel key. Real keys have VNIs of 24 bits, so a run's number in the upper four of 32
 * marks one that is none. */
INLINE void give_run(struct __sk_buff* skb, __u32 port, __u32 run, __u32 origin, __u32 except) {
  struct bpf_tunnel_key key = {};
  key.tunnel_id = run << 28 | (except & 0xffff) << 12 | origin;
  key.tunnel_tos = except >> 16 & 0xff;
  key.tunnel_ttl = except >> 24;
  if (!set_tunnel_key(skb, &key, KEY_SIZE, 0)) clone_redirect(skb, port, 0);
}

INLINE int take_run(struct __sk_buff* skb, const struct weft_conf* c,
                    const struct bpf_tunnel_key* key) {
  const __u32 run = key->tunnel_id >> 28, origin = key->tunnel_id & 0xfff;
  flood_run(skb, c->port, value_of(&tree, origin), run, origin,
            (key->tunnel_id >> 12 & 0xffff) | (__u32)key->tunnel_tos << 16 |
                (__u32)key->tunnel_ttl << 24);
  return TC_ACT_SHOT;
}

/* A copy to each hop of the origin's tree that the kernel carries, but not back to `except`. True
 * if user space has hops, too. */
INLINE int flood(struct __sk_buff* skb, __u32 port, __u32 origin, __u32 except) {
  const __u64 t = value_of(&tree, origin);
  const __u32 n = weft_tree_count(t);
  flood_run(skb, port, t, 0, origin, except);
  for (__u32 run = 1; run < WEFT_FLOOD_MAX / WEFT_FLOOD_RUN; run++) {
    if (run * WEFT_FLOOD_RUN >= n) break;
    give_run(skb, port, run, origin, except);
  }
  /* Counted here: in the loop it would multiply what the verifier looks at. */
  if (n) count(WEFT_FLOODED, n);
  return weft_tree_user(t);
}

/* Two tags in front name the peers between which the frame travels. */
INLINE int push_names(struct __sk_buff* skb, __u32 source, __u32 destination) {
  return !vlan_push(skb, SERVICE_VLAN, destination) && !vlan_push(skb, SERVICE_VLAN, source);
}

INLINE int hand_up(struct __sk_buff* skb, const struct weft_conf* c, __u32 source,
                   __u32 destination) {
  if (!c->relay || !push_names(skb, source, destination)) return drop(WEFT_NO_ROUTE);
  count(WEFT_TO_RELAY, 1);
  return redirect(c->relay, 0);
}

/* False: the frame may still have tags, and must be dropped. */
INLINE int hand_up_copy(struct __sk_buff* skb, const struct weft_conf* c, __u32 source,
                        __u32 destination) {
  if (!c->relay) return 1;
  if (!push_names(skb, source, destination)) return 0;
  clone_redirect(skb, c->relay, 0);
  count(WEFT_TO_RELAY, 1);
  return !vlan_pop(skb) && !vlan_pop(skb);
}

/* Every relayed frame and every copy of a flood leaves here. The next hop's bridge would silently
 * drop one that exceeds its MTU, so user space takes those. Only copies have the full TTL. */
INLINE int send_addressed(struct __sk_buff* skb, const struct weft_conf* c,
                          const struct bpf_tunnel_key* key) {
  const __u32 source = key->tunnel_id & 0xfff, destination = key->tunnel_id >> 12 & 0xfff;
  int has_route = 0;
  const __u64 to = next_link(destination, &has_route);
  if (!to || fits(skb, to)) return TC_ACT_OK;
  return hand_up(skb, c, source, destination | (key->tunnel_ttl == TTL ? WEFT_TAG_FLOOD_COPY : 0));
}

/* Source addresses of our own pods. False: it lives behind another peer. */
INLINE int learn_own(struct __sk_buff* skb, const struct weft_conf* c, __u64 mac, __u64 to) {
  struct weft_mac* known = lookup(&own, &mac);
  if (known) {
    if (c->now - known->stamp > WEFT_STAMP_INTERVAL) known->stamp = c->now;
    return 1;
  }
  const struct weft_mac* other = lookup(&macs, &mac);
  if (other) {
    const int moves = is_virtual_router(mac);
    /* A sender whose frames are dropped soon repeats ARP, so user space needs only broadcasts. */
    if (!moves && !is_multicast(to)) return 0;
    if (!hand_up_copy(skb, c, other->peer, c->own | WEFT_TAG_CONTEST) || !moves) return 0;
    erase(&macs, &mac);
  }
  const struct weft_mac made = {.peer = c->own, .stamp = c->now};
  update(&own, &mac, &made, BPF_ANY);
  return 1;
}

/* What an overlay brings overrides what was known. */
INLINE void learn_other(const struct weft_conf* c, __u64 mac, __u32 peer) {
  struct weft_mac* known = lookup(&macs, &mac);
  if (known) {
    if (known->peer == peer && c->now - known->stamp <= WEFT_STAMP_INTERVAL) return;
    known->peer = peer;
    known->stamp = c->now;
    return;
  }
  const struct weft_mac made = {.peer = peer, .stamp = c->now};
  update(&macs, &mac, &made, BPF_ANY);
  erase(&own, &mac);
}

PROGRAM("to_mesh") int to_mesh(struct __sk_buff* skb) {
  const struct weft_conf* c = configuration();
  struct bpf_tunnel_key key;
  if (!c) return TC_ACT_SHOT;
  if (!get_tunnel_key(skb, &key, KEY_SIZE, 0)) {
    if (key.tunnel_id >> 28) return take_run(skb, c, &key);
    /* Addressed already: a copy made by flood(), or relayed by from_mesh. But the kernel's replies
     * to ARP requests that came from the mesh have the request's VNI, which names the asker as
     * their source. Their TTL is 0, ours never is. */
    if (key.tunnel_ttl) return send_addressed(skb, c, &key);
  }
  struct addresses mac;
  if (!read_addresses(skb, &mac) || is_multicast(mac.from)) return drop(WEFT_MALFORMED);
  if (mac.to == SPANNING_TREE) return TC_ACT_SHOT;
  if (mac.to == SELF_TEST) return redirect(c->user, 0);
  if (!learn_own(skb, c, mac.from, mac.to)) return drop(WEFT_CONFLICT);

  const struct weft_mac* there = is_multicast(mac.to) ? 0 : lookup(&macs, &mac.to);
  if (there) {
    int has_route = 0;
    const __u32 peer = there->peer & 0xfff;
    const __u64 to = next_link(peer, &has_route);
    if (to && fits(skb, to) && address_to(skb, to, c->own, peer, TTL)) {
      struct weft_traffic* t = lookup(&traffic, &peer);
      if (t) note(&t->sent, c->now);
      count_frame(WEFT_SENT, skb->len);
      return TC_ACT_OK;
    }
  } else if (!is_multicast(mac.to) && lookup(&own, &mac.to)) {
    return TC_ACT_SHOT; /* both ends are here */
  } else if (is_multicast(mac.to) || !c->private_unicast) {
    const __u32 size = skb->len;
    if (!flood(skb, c->port, c->own, 0)) {
      count_frame(WEFT_SENT, size);
      return TC_ACT_SHOT;
    }
  }
  count(WEFT_TO_USER, 1);
  return redirect(c->user, 0);
}

INLINE int on_heartbeat(struct __sk_buff* skb, __u32 source) {
  struct weft_beat* b = lookup(&beat, &source);
  __u64 uid = 0;
  __u16 stated = 0;
  count(WEFT_HEARTBEATS, 1);
  if (!b || load_bytes(skb, ETHERNET_HEADER, &uid, sizeof uid) ||
      load_bytes(skb, ETHERNET_HEADER + sizeof uid, &stated, sizeof stated)) {
    return TC_ACT_SHOT;
  }
  if (!uid || uid != value_of(&want, source)) return TC_ACT_SHOT;
  b->length = skb->len;
  b->stated = __builtin_bswap16(stated);
  b->at = weft_instant(monotonic());
  b->count++;
  return TC_ACT_SHOT;
}

INLINE int relay_on(struct __sk_buff* skb, const struct weft_conf* c,
                    const struct bpf_tunnel_key* key, __u32 source, __u32 destination) {
  int has_route = 0;
  const __u64 to = next_link(destination, &has_route);
  if (!has_route) return drop(WEFT_NO_ROUTE);
  if (!to) return hand_up(skb, c, source, destination);
  /* While routes differ, a frame could go to and fro or round: never back, and not for ever. */
  if (weft_link_remote(to) == key->remote_ipv4 || key->tunnel_ttl < 2) return drop(WEFT_LOOPED);
  if (!address_to(skb, to, source, destination, key->tunnel_ttl - 1)) return TC_ACT_SHOT;
  count(WEFT_RELAYED, 1);
  return redirect(c->port, 0);
}

PROGRAM("from_mesh") int from_mesh(struct __sk_buff* skb) {
  struct bpf_tunnel_key key;
  if (get_tunnel_key(skb, &key, KEY_SIZE, 0)) return TC_ACT_OK; /* from_user */
  const struct weft_conf* c = configuration();
  struct addresses mac;
  if (!c) return TC_ACT_SHOT;
  if (!read_addresses(skb, &mac)) return drop(WEFT_MALFORMED);
  const __u32 remote = key.remote_ipv4;
  const __u32 source = key.tunnel_id & 0xfff, destination = key.tunnel_id >> 12 & 0xfff;
  if (!lookup(&near, &remote)) return drop(WEFT_FOREIGN);
  if (source == c->own) {
    /* The kernel's own "fragmentation needed" comes back this way: for one of our pods, in the name
     * of another's, and with the address of the neighbour that the packet was for. */
    if (lookup(&own, &mac.to) && !lookup(&own, &mac.from)) return TC_ACT_OK;
    return drop(WEFT_LOOPED);
  }
  if (!mac.to && !mac.from) return on_heartbeat(skb, source);
  if (is_multicast(mac.from)) return drop(WEFT_MALFORMED);
  const __u64 back = value_of(&route, source);
  if (!back) return drop(WEFT_UNKNOWN_SOURCE);
  if (destination != c->own) return relay_on(skb, c, &key, source, destination);

  if (skb->protocol == SEALED && c->relay && !is_multicast(mac.to)) {
    /* By a host behind others, with which user space shares keys; or the pods' own. */
    return hand_up(skb, c, source, destination);
  }
  struct weft_traffic* t = lookup(&traffic, &source);
  /* A multicast is no reply, so it does not show that our frames arrive. */
  if (t && !is_multicast(mac.to)) note(&t->received, c->now);
  learn_other(c, mac.from, source);
  /* The reverse-path check: only our parent's floods go on. Of the other copies, user space lets
   * one into the bridge. A frame for a unicast address may have been routed here instead. */
  const int off_tree = weft_route_is_off_tree(back, remote);
  if (off_tree && is_multicast(mac.to) && c->relay) return hand_up(skb, c, source, source);
  count_frame(WEFT_RECEIVED, skb->len);
  if (off_tree || (!is_multicast(mac.to) && lookup(&own, &mac.to))) return TC_ACT_OK;
  if (flood(skb, c->port, source, remote) && !hand_up_copy(skb, c, source, c->own)) {
    return TC_ACT_SHOT;
  }
  return TC_ACT_OK;
}

PROGRAM("from_user") int from_user(struct __sk_buff* skb) {
  (void)skb;
  const struct weft_conf* c = configuration();
  return c ? redirect(c->port, BPF_F_INGRESS) : TC_ACT_SHOT;
}
