// SPDX-License-Identifier: Apache-2.0
#include "router/trace/core/sightings.h"

#include <algorithm>

namespace weft::trace {

std::string Rule::text() const {
  const std::string where = "chain " + family + " " + table + " " + chain;
  if (handle == 0) return where + ", by its policy";
  return where + (number == 0 ? "" : ", rule " + std::to_string(number)) + " (handle " +
         std::to_string(handle) + (comment.empty() ? "" : ", \"" + comment + "\"") + ")";
}

Sightings of_clients(Sightings all, std::set<Endpoint> clients,
                     const std::set<IpAddr>& own_addresses) {
  std::vector<TestPacket> requests;
  std::set<Endpoint> own_sockets;
  for (const FrameSeen& frame : all.frames) {
    if (!frame.packet.reply) requests.push_back(frame.packet);
  }
  for (const HookSeen& hook : all.hooks) {
    if (hook.packet.reply) continue;
    requests.push_back(hook.packet);
    if (hook.rule.family != "bridge" && hook.rule.chain == "output-first")
      own_sockets.insert(hook.packet.source);
  }
  std::set<std::pair<Endpoint, std::uint16_t>> asked;
  for (const TestPacket& request : requests) {
    if (clients.contains(request.source)) asked.emplace(request.destination, request.size);
  }
  for (const TestPacket& request : requests) {
    // Neighbor requests have no port, and are never masqueraded.
    if (request.source.port != 0 && own_addresses.contains(request.source.ip) &&
        !own_sockets.contains(request.source) &&
        asked.contains({request.destination, request.size})) {
      clients.insert(request.source);
    }
  }
  const auto is_foreign = [&clients](const auto& seen) {
    return !clients.contains(seen.packet.reply ? seen.packet.destination : seen.packet.source);
  };
  std::erase_if(all.frames, is_foreign);
  std::erase_if(all.hooks, is_foreign);
  return all;
}

std::set<Endpoint> clients_behind(const Sightings& all, const std::set<int>& devices,
                                  const std::set<MacAddr>& macs) {
  std::set<Endpoint> out;
  for (const FrameSeen& frame : all.frames) {
    if (!frame.packet.reply && !frame.outgoing && devices.contains(frame.device) &&
        macs.contains(frame.source_mac)) {
      out.insert(frame.packet.source);
    }
  }
  return out;
}

}  // namespace weft::trace
