// SPDX-License-Identifier: Apache-2.0
// Effects that the control machine of a tunnel asks of the data plane, as values.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/endpoint.h"
#include "base/log.h"
#include "router/dataplane/swift/core/tunnel_wire.h"
#include "router/dataplane/swift/core/wire.h"

namespace weft::swift {

// How a probe leaves, unless as the tunnel's frames do.
struct ProbeWay {
  Endpoint to;                    // port 0: the tunnel's other end
  bool direct = false;            // from the port of direct paths
  std::uint8_t time_to_live = 0;  // 0: as usual
  bool first_hop_only = false;    // see Train
  bool optional = false;          // see Train
  std::uint8_t datagrams = 1;     // more: the probe is the last of a GSO batch of that many
};

struct ProbeOut {  // for the worker with that stream, by Forwarder::on_probe
  std::uint8_t stream = 0;
  Probe probe;
  ProbeWay way{};
};

struct TunnelEffects {
  std::vector<TaggedBody> controls;  // to the other end, over the link's TCP connection
  std::vector<ProbeOut> probes;
  std::vector<LogLine> log;            // the caller fills in component, peer and address
  bool spec_changed = false;           // Tunnel::spec() has changed
  bool overdue = false;                // several heartbeats in a row are unanswered
  std::optional<Endpoint> outside;     // see Path::look_outside
  std::optional<std::string> refused;  // the other end will not do it for the life of the link
};

}  // namespace weft::swift
