// SPDX-License-Identifier: Apache-2.0
// The forwarding rules that all overlays share: MAC learning as in a bridge (IEEE 802.1D), unicast
// to the peer that has the address, flooding along the broadcast tree of a frame's origin with a
// reverse-path check, split horizon, and a router's handling of packets that are too big. The data
// plane and the packet workers carry them out.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <vector>

#include "base/bytes.h"
#include "base/peer_name.h"
#include "base/time_point.h"
#include "router/dataplane/forwarding/drops.h"
#include "router/dataplane/forwarding/false_claims.h"
#include "router/dataplane/forwarding/flood_filter.h"
#include "router/dataplane/forwarding/flood_mark.h"
#include "router/dataplane/forwarding/forward_table.h"
#include "router/dataplane/forwarding/mac_table.h"
#include "router/dataplane/forwarding/request_router.h"
#include "router/dataplane/forwarding/source_check.h"
#include "router/dataplane/packet/fragment.h"
#include "router/dataplane/packet/icmp.h"

namespace weft::overlay {

struct Verdict {
  Drop drop = Drop::none;
  PeerName conflicting;  // the peer that has, or had until now, the source MAC of a captured frame
  // The MAC table has news of the frame's source: new, moved, or heard of again after a while.
  bool learnt = false;
  bool inject = false;  // into our bridge
  bool relay = false;   // (source, destination) to the next hop
  bool flood = false;   // (source, each next hop) along the broadcast tree of `source`
  // Its destination is unknown, and other hosts must not read it: it waits in MacLookups.
  bool look_up = false;
  // A neighbor that makes lookups has sent it to us alone, but its destination is not known here.
  bool misdirected = false;
  // With flood: it goes to no next hop.
  bool ends_here = false;
  // With inject: a flood that our parent did not bring. A packet worker leaves the injection to the
  // control thread, which recognizes the repeats of a loop in all overlays together.
  bool off_tree = false;
  // For RequestFallback: an ARP request or neighbor solicitation that is not flooded, or a reply.
  bool report_request = false;
  bool report_reply = false;
  FloodMark mark;        // for the next hops
  PeerName source;       // the peer whose bridge sent it; always set if `learnt`
  PeerName destination;  // with relay

  bool goes_on() const { return relay || (flood && !ends_here); }
};

// A frame on its way between two peers.
struct Passage {
  PeerName source;
  PeerName destination;  // not with flood
  bool flood = false;
  PeerName from;  // the neighbour that brought it; unknown for what begins here
  FloodMark mark;
};

class Forwarding {
 public:
  struct Config {
    PeerName us;
    // The MTU of the pods here. Other hosts' may be larger: then frames are fragmented or answered
    // before the bridge, which would drop them silently.
    std::size_t bridge_mtu = 65535;
    bool hands_over_off_tree = false;  // as a packet worker does: see Verdict::off_tree
  };
  // Counts what it drops in `dropped`, which outlives this.
  Forwarding(Config config, DropCounts& dropped)
      : config_(config), dropped_(dropped), requests_(config.us) {}

  // A frame that the local bridge sent out.
  Verdict on_captured(TimePoint now, ByteView frame);
  // An ordinary frame that `sender`, a neighbour, brought from `source` to `destination`.
  struct Names {
    PeerName sender;
    PeerName source;
    PeerName destination;
    FloodMark mark{};
    bool end_to_end = false;       // it came under the keys that we share with `source` alone
    bool marks_floods = false;     // it came by a tunnel in which every flood has a mark
    bool sender_looks_up = false;  // `sender` advertises `lookup1`
  };
  Verdict on_received(TimePoint now, const Names& names, ByteView frame);
  // A flood that a packet worker or the kernel received off its source's tree. True: inject it.
  bool admits_off_tree(TimePoint now, PeerName source, ByteView frame, PeerName sender);

  // In an encrypted mesh, a unicast frame is not flooded, since every host could then read it.
  void keep_unicast_private(bool on) { private_unicast_ = on; }
  bool keeps_unicast_private() const { return private_unicast_; }

  // For access rules; null: every source passes.
  void check_sources(std::shared_ptr<const SourceCheck> check) { sources_ = std::move(check); }
  const std::shared_ptr<const SourceCheck>& sources() const { return sources_; }
  // Ask before on_received(), for each frame. A relay could write any name as a frame's source.
  bool admits(const Names& names, ByteView frame) {
    if (!sources_ || names.destination != config_.us) return true;
    if (sources_->admits(frame, names.source, names.source == names.sender)) return true;
    ++dropped_[Drop::source_check];
    return false;
  }
  // For a frame that admits() has refused. Returns at most ten a second.
  std::optional<FalseClaim> false_claim_in(TimePoint now, const Names& names, ByteView frame);

  // Enters the source of a frame from the bridge of `peer`, which may be this host.
  MacTable::Learning learn(TimePoint now, MacAddr mac, PeerName peer);

  // Calls carry(hop, destination) for each neighbour that must get the frame next.
  template <class Carry>
  void for_each_hop(const Passage& passage, Carry carry);

  // For a frame to the bridge that fits_bridge() refuses. Acts as a router in front of the pods:
  // fragments it and calls put(fragmenter, size) for each fragment, or drops it. True if an answer
  // to `source` is ready; an unknown source, as of a flood, gets none.
  bool fits_bridge(ByteView frame) const { return packet::fits_mtu(frame, config_.bridge_mtu); }
  template <class Put>
  bool cut_for_bridge(ByteView frame, PeerName source, Put put);

  // Path MTU discovery: makes the ICMP answer to a frame that is too big for a path of `mtu`.
  // False: such a frame must not be answered.
  bool answer_too_big(ByteView frame, std::size_t mtu, PeerName source, PeerName destination);
  // An answer on its way back, as if the frame's destination had sent it.
  struct Answer {
    ByteView frame;  // valid until the next answer_too_big() or on_received()
    PeerName from;
    Verdict verdict;
  };
  // Returns the answer that is ready, once.
  std::optional<Answer> take_answer(TimePoint now);

  FloodFilter& floods() { return floods_; }
  RequestRouter& requests() { return requests_; }
  const RequestRouter& requests() const { return requests_; }
  MacTable& macs() { return macs_; }
  const MacTable& macs() const { return macs_; }
  ForwardTable& routes() { return routes_; }
  const ForwardTable& routes() const { return routes_; }

 private:
  // The limit on frames that wait for a lookup, for each group of addresses. They share the control
  // thread's queue with heartbeats, and a stream to an absent container must not fill it.
  static constexpr std::size_t kLookupGroups = 31;
  static constexpr std::uint32_t kLookupBurst = 256;
  static constexpr std::chrono::milliseconds kLookupEvery{5};

  Verdict drop(Verdict verdict) {
    ++dropped_[verdict.drop];
    return verdict;
  }
  bool is_for_us(ByteView frame) const;
  FloodMark own_mark() const;
  Verdict resolve_unknown(TimePoint now, ByteView frame, Verdict verdict);
  Verdict on_loopback(const Names& names, ByteView frame, Verdict verdict);
  Verdict direct_request(const RequestRouter::Route& route, Verdict verdict);
  Drop check_off_tree(TimePoint now, FloodId flood, PeerName sender);
  Verdict check_flood(TimePoint now, const Names& names, ByteView frame, Verdict verdict);

  Config config_;
  DropCounts& dropped_;
  MacTable macs_;
  ForwardTable routes_;
  FloodFilter floods_;
  RequestRouter requests_;
  std::shared_ptr<const SourceCheck> sources_;
  TimePoint next_false_claim_{};
  bool private_unicast_ = false;
  std::vector<gossip::TokenBucket> lookup_limits_{kLookupGroups, {kLookupBurst, kLookupEvery}};
  struct {
    bool ready = false;
    PeerName source;
    PeerName destination;
    packet::IcmpFrame frame;
  } answer_;
};

// True for the overlays' own frames on the data path: their first 14 bytes are zero. Such a frame
// never comes from, or goes to, a bridge.
bool is_special(ByteView frame);

template <class Carry>
void Forwarding::for_each_hop(const Passage& passage, Carry carry) {
  const auto pass = [&](PeerName hop, PeerName destination) {
    // Split horizon: while routes differ, two peers could pass a frame to and fro without end.
    if (hop == passage.from) {
      ++dropped_[Drop::looped];
    } else {
      carry(hop, destination);
    }
  };
  if (passage.flood) {
    for (const PeerName hop : routes_.flood_hops(passage.source))
      pass(hop, hop);
    return;
  }
  if (const auto hop = routes_.next_hop(passage.destination)) {
    pass(*hop, passage.destination);
  } else {
    ++dropped_[Drop::no_route];
  }
}

template <class Put>
bool Forwarding::cut_for_bridge(ByteView frame, PeerName source, Put put) {
  if (auto fragments = packet::Ipv4Fragmenter::make(frame, config_.bridge_mtu)) {
    while (const std::size_t size = fragments->next_size())
      put(*fragments, size);
    return false;
  }
  ++dropped_[Drop::too_big];
  return source.known() && answer_too_big(frame, config_.bridge_mtu, source, config_.us);
}

}  // namespace weft::overlay
