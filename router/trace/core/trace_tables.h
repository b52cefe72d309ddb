// SPDX-License-Identifier: Apache-2.0
// The nftables tables of a trace. They set `nftrace` on a probe's packets, so that the kernel
// reports each rule that decides about them. Empty chains before and after each hook report their
// policy, which shows how far a packet has come. No rule has a verdict.
#pragma once

#include <string>
#include <vector>

#include "router/trace/core/test_packet.h"

namespace weft::trace {

struct TraceTable {
  std::string family;  // netdev, bridge, ip or ip6
  std::string name;
  std::vector<std::string> devices{};  // for netdev
};

// The commands that fill the table.
std::string render_trace_chains(const Probe& probe, const TraceTable& table);

}  // namespace weft::trace
