// SPDX-License-Identifier: Apache-2.0
// The data plane's output, collected over a batch: datagrams to send, frames for the bridge, events
// for the mesh node, and orders for the packet workers.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "base/endpoint.h"
#include "base/log.h"
#include "gossip/link_id.h"
#include "router/dataplane/fastdp/core/maps.h"
#include "router/dataplane/forwarding/ping_frame.h"
#include "router/dataplane/swift/core/nat/pairs.h"
#include "router/dataplane/swift/core/output.h"
#include "router/dataplane/swift/core/packets/forwarder.h"
#include "router/dataplane/swift/core/spec.h"

namespace weft::dataplane {

// A UDP datagram to send. `df`: through the don't-fragment path (source address `local`); on
// EMSGSIZE call on_path_mtu with the value of IP_MTU.
struct Datagram {
  gossip::LinkId link;
  Endpoint to;
  IpAddr local;
  bool df = false;
  // VXLAN. It must leave as the kernel path's frames do, so `local` is not set.
  bool as_kernel = false;
  std::size_t offset = 0;  // in Output::arena
  std::size_t size = 0;
};

struct InjectedFrame {  // an Ethernet frame for the local bridge
  std::size_t offset = 0;
  std::size_t size = 0;
};

// Filled by the data plane, emptied by the driver with clear(), which keeps the memory. After
// on_captured or on_datagram it must not be emptied or exchanged before flush(): datagrams are
// still being built in its arena.
struct Output {
  Bytes arena;
  std::size_t arena_used = 0;  // the rest is spare room
  std::uint64_t batch = 0;     // counts clear()
  std::vector<Datagram> datagrams;
  std::vector<InjectedFrame> frames;
  // Rare events, for the peer and the log.
  struct Control {
    gossip::LinkId link;
    Bytes payload;
  };
  struct Failed {
    gossip::LinkId link;
    std::string reason;
  };
  struct Answering {
    gossip::LinkId link;
    bool answering = false;
  };
  struct TcpFrames {  // a control message of the overlay tcp
    gossip::LinkId link;
    Bytes payload;
    std::size_t count = 0;  // of frames
  };
  struct PingReply {
    PeerName peer;
    std::uint64_t id = 0;
    int mtu = 0;  // of the peer's first hop towards us
  };
  struct TraceMessage {
    overlay::PathMessage kind = overlay::PathMessage::trace_request;
    PeerName peer;
    Bytes bytes;
  };
  std::vector<Control> control;                        // send_overlay_control
  std::vector<gossip::LinkId> established;             // on_overlay_established
  std::vector<Failed> failed;                          // on_overlay_failed
  std::vector<Answering> answering;                    // on_overlay_answering
  std::vector<std::pair<gossip::LinkId, bool>> lossy;  // on_overlay_lossy
  std::vector<gossip::LinkId> stalled;                 // on_overlay_stalled
  std::vector<gossip::LinkId> cut;                     // on_overlay_cut, after `answering`
  std::vector<gossip::LinkId> overdue;                 // on_overlay_overdue
  std::vector<PeerName> in_use;                        // on_traffic
  std::vector<TcpFrames> tcp_frames;                   // send_overlay_frames, after `control`
  std::vector<PingReply> ping_replies;
  std::vector<TraceMessage> trace_messages;
  std::vector<LogLine> log;

  // For the kernel's programs, in this order and before `spec`.
  std::vector<fastdp::Store> stores;

  // For swift's packet workers.
  struct SwiftProbe {  // Forwarder::on_probe of the worker with that stream
    std::uint32_t tunnel = 0;
    std::uint8_t stream = 0;
    swift::Probe probe;
    swift::ProbeWay way;
  };
  struct SwiftTransmit {  // Forwarder::on_transmit of any one worker
    swift::Forwarder::Transmit where;
    std::size_t offset = 0;  // in the arena
    std::size_t size = 0;
  };
  struct HandedOver {  // Forwarder::on_handed_over of the worker that has the stream
    PeerName source;
    std::size_t offset = 0;
    std::size_t size = 0;
  };
  // Set if the workers' desired state has changed: pass it to each, and call on_spec_applied with
  // its version when all have applied it.
  std::shared_ptr<const swift::Spec> spec;
  std::vector<SwiftProbe> probes;  // after `spec`
  // Forwarder::on_candidates of the worker kNamingStream, after `probes`.
  std::vector<swift::Pairs::Naming> namings;
  std::vector<SwiftTransmit> transmits;  // after `spec`
  std::vector<HandedOver> handed_over;   // after `spec`
  std::vector<swift::Learnt> learnt;     // Forwarder::learn of every worker
  std::vector<PeerName> forgotten;       // Forwarder::forget of every worker
  // For other hosts, wherever they are: on_pair_message there.
  std::vector<swift::Pairs::Message> pair_messages;
  std::vector<std::pair<PeerName, Bytes>> path_messages;  // received from these hosts

  ByteView bytes(const HandedOver& h) const { return ByteView(arena).subspan(h.offset, h.size); }
  ByteView bytes(const SwiftTransmit& t) const { return ByteView(arena).subspan(t.offset, t.size); }
  ByteView bytes(const Datagram& d) const { return ByteView(arena).subspan(d.offset, d.size); }
  ByteView bytes(const InjectedFrame& f) const { return ByteView(arena).subspan(f.offset, f.size); }
  void clear();
};

}  // namespace weft::dataplane
