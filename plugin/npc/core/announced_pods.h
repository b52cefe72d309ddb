// SPDX-License-Identifier: Apache-2.0
// News of other nodes' pods as weaver words it for weave-npc: GET /pods of weaver.sock.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "plugin/npc/core/events.h"

namespace weft::npc {

// Weaver keeps no more than 4,096 announcements, of less than 2 KiB with both forms of each
// number.
inline constexpr std::size_t kAnnouncedPodsTextMax = std::size_t{8} * 1024 * 1024;
inline constexpr std::size_t kAnnouncedPodsMax = 4096;

struct AnnouncedPods {
  std::string next;  // a number: what comes after these
  std::vector<Announcement> pods;
};
Result<AnnouncedPods> parse_announced_pods(std::string_view text);

}  // namespace weft::npc
