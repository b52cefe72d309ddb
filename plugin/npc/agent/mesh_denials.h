// SPDX-License-Identifier: Apache-2.0
// Turns the packets that access rules deny into log lines, metrics and suggestions, with the names
// of both ends. Pure.
#pragma once

#include <deque>
#include <map>
#include <string>
#include <vector>

#include "plugin/npc/agent/deny_log.h"
#include "plugin/npc/core/mesh_compiler.h"
#include "router/rules/denials.h"

namespace weft::npc {

class MeshDenials {
 public:
  // A container may send before its host has reported it, so packets wait this long for names.
  static constexpr Duration kWaitForNames = std::chrono::seconds(1);

  void on_packet(TimePoint now, linux_net::LoggedPacket packet, const MeshRules& mesh);
  // Returns the lines to be logged. A repeated attempt is logged once a minute.
  std::vector<std::string> on_deadline(TimePoint now, const MeshRules& mesh);
  std::optional<TimePoint> next_deadline() const;

  // Of the last minute.
  std::vector<DenyLog::Refused> refused(TimePoint now) const;
  const rules::Denials& totals() const { return totals_; }
  std::uint64_t lost() const { return lost_ + totals_.unrecorded(); }

 private:
  struct Logged {
    TimePoint at;
    bool enforced = false;
  };
  struct Waiting {
    TimePoint until;
    linux_net::LoggedPacket packet;
    rules::End from, to;  // as known when it came, since a container may end meanwhile
  };
  std::optional<std::string> record(TimePoint now, const Waiting& waiting, const MeshRules& mesh);

  std::deque<Waiting> waiting_;
  std::map<std::tuple<IpAddr, Endpoint, std::uint8_t>, Logged> logged_;
  rules::Denials totals_;
  std::uint64_t lost_ = 0;
};

}  // namespace weft::npc
