// SPDX-License-Identifier: Apache-2.0
// Log lines for packets that policies refused: Weave's sentence, then the policy, the direction and
// the owners of the addresses. A repeated attempt is logged once a minute, with its count. Pure.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <tuple>
#include <vector>

#include "base/endpoint.h"
#include "base/time_point.h"
#include "plugin/npc/core/node_policy.h"
#include "router/host/linux/packet_log.h"

namespace weft::npc {

inline constexpr Duration kDenyRepeat = std::chrono::minutes(1);
// Limit of remembered attempts. Beyond it the oldest are forgotten and logged again.
inline constexpr std::size_t kDenialsMax = 4096;

class DenyLog {
 public:
  explicit DenyLog(Mode mode) : mode_(mode) {}

  // Returns the line to be logged, if any. `policy` tells what the rule stands for, and who owns
  // the addresses.
  std::optional<std::string> on_packet(TimePoint now, const linux_net::LoggedPacket& packet,
                                       const NodePolicy& policy);

  // What was refused in the last minute; nothing in audit mode, which refuses nothing.
  struct Refused {
    IpAddr from;
    Endpoint to;
    std::string protocol;  // "tcp"
    std::string why;       // empty: the rule is gone
  };
  std::vector<Refused> refused(TimePoint now) const;

 private:
  using Attempt = std::tuple<IpAddr, Endpoint, std::uint8_t>;
  struct Told {
    TimePoint at;
    TimePoint last{};         // attempt
    std::uint64_t since = 0;  // attempts that were not logged
    std::string why{};
  };
  void forget(TimePoint now);

  Mode mode_;
  std::map<Attempt, Told> told_;
};

}  // namespace weft::npc
