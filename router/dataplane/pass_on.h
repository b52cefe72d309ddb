// SPDX-License-Identifier: Apache-2.0
// The one exit for a frame that the control thread sends towards other peers. Whether relays may
// read it is asked here, so that no caller can forget it.
#pragma once

#include "router/dataplane/dataplane.h"
#include "router/dataplane/swift/core/packets/sealed_frame.h"

namespace weft::dataplane {

// for_each_hop(carry) calls carry(hop, destination) for each neighbour that is to get the frame.
template <class ForEachHop>
void Dataplane::pass_on(TimePoint now, const Departure& departure, ByteView frame,
                        ForEachHop for_each_hop, Output& out) {
  const bool is_ours = departure.source == config_.name && !departure.flood;
  if (is_ours && must_seal(departure.destination) &&
      !swift::is_sealed_frame(frame, departure.source, departure.destination)) {
    return send_by_workers(departure.destination, frame, out);
  }
  for_each_hop([&](PeerName hop, PeerName destination) {
    Link* link = find(hop);
    if (link == nullptr) {
      ++counters_.dropped[overlay::Drop::no_route];
      return;
    }
    if (departure.relayed) ++counters_.relayed_frames;
    const sleeve::Frame whole{departure.source, destination, frame};
    const bool by_sleeve = departure.unsent_by_swift && !link->tcp_granted() &&
                           link->sleeve_alive() && link->sleeve->established();
    const auto sent = by_sleeve ? send_by_sleeve(*link, whole, departure.flood, out)
                                : send(*link, whole, departure.flood, out);
    on_sent(now, *link, whole, sent, out);
  });
}

}  // namespace weft::dataplane
