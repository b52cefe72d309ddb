// SPDX-License-Identifier: Apache-2.0
// One round of `weave ping`: an echo request to each of some hosts, and what came of it.
#pragma once

#include <chrono>
#include <functional>
#include <optional>
#include <vector>

#include "base/peer_name.h"
#include "base/time_point.h"
#include "router/dataplane/status.h"

namespace weft::daemon {

inline constexpr std::chrono::seconds kPingTimeout{2};

struct PingRequest {
  std::vector<PeerName> peers;
  bool full_size = false;
};

struct PingResult {
  PeerName peer;
  std::optional<dataplane::PingPath> path;  // none: nothing could be sent
  std::optional<Duration> round_trip{};     // none: no reply in time
};

using PingDone = std::function<void(const std::vector<PingResult>&)>;

}  // namespace weft::daemon
