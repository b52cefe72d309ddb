// SPDX-License-Identifier: Apache-2.0
#include "router/trace/core/trace_tables.h"

namespace weft::trace {
namespace {

std::string marker_chain(const std::string& chain, const std::string& hook, int priority) {
  return "add chain" + chain + " { type filter hook " + hook + " priority " +
         std::to_string(priority) + "; policy accept; }\n";
}

// The limit keeps a cookie that matches real traffic from slowing that down.
std::string tracing_rules(const Probe& probe, const std::string& chain) {
  std::string out;
  for (const Pattern& pattern : patterns_of(probe)) {
    out += "add rule" + chain;
    for (const auto& [offset, size, value] : pattern.fields) {
      out += " @nh," + std::to_string(8 * offset) + "," + std::to_string(8 * size) + " " +
             std::to_string(value);
    }
    out += " limit rate 50/second burst 50 packets meta nftrace set 1\n";
  }
  return out;
}

}  // namespace

std::string render_trace_chains(const Probe& probe, const TraceTable& table) {
  constexpr int kAroundAllFilters = 9999;
  const std::string prefix = " " + table.family + " " + table.name + " ";
  if (table.family == "netdev") {
    std::string devices;
    for (const std::string& device : table.devices)
      devices.append(devices.empty() ? "\"" : ", \"").append(device).append("\"");
    const std::string chain = prefix + "ingress-first";
    return marker_chain(chain, "ingress devices = { " + devices + " }", -kAroundAllFilters) +
           tracing_rules(probe, chain);
  }
  std::string out;
  for (const std::string hook : {"prerouting", "input", "forward", "output", "postrouting"}) {
    const std::string chain = prefix + hook;
    out += marker_chain(chain + "-first", hook, -kAroundAllFilters);
    out += marker_chain(chain + "-last", hook, kAroundAllFilters);
    if (hook == "prerouting" || hook == "output") out += tracing_rules(probe, chain + "-first");
  }
  return out;
}

}  // namespace weft::trace
