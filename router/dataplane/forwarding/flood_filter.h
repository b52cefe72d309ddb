// SPDX-License-Identifier: Apache-2.0
// Duplicate suppression and storm control for flooded frames. A plain rate limit would also
// throttle multicast streams, so this limits only what a disagreement about the topology produces:
// copies that arrive off the source's tree, and repeats of one frame. See docs/wire/flooding.md.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "base/peer_name.h"
#include "base/time_point.h"
#include "router/dataplane/forwarding/drops.h"
#include "router/dataplane/forwarding/flood_log.h"

namespace weft::overlay {

class FloodFilter {
 public:
  // How long a frame is remembered after its last copy. It is shorter than the second after which
  // ARP and neighbor discovery send the same request again.
  static constexpr std::chrono::milliseconds kWindow{500};
  // The limits per source, as the time that one frame costs; a burst may use up kWindow. Off-tree
  // frames share the control thread's queue with heartbeats, and must not fill it.
  static constexpr std::chrono::milliseconds kOffTreeCost{1};
  static constexpr std::chrono::milliseconds kRepeatCost{20};

  // A copy from a neighbor that is not our parent in the tree of `source`. The first one passes,
  // because the parent may not know that it is ours. `sender` may be unknown.
  Drop on_off_tree(TimePoint now, FloodId flood, PeerName sender);
  // Any copy from the parent. If the parent has changed while the frame was in flight, the new one
  // brings it again, and relaying that would double the copies for all hosts further down. The
  // kernel path may have a parent of its own, which counts as unknown.
  Drop on_parent(TimePoint now, FloodId flood, PeerName parent);
  // A copy from a parent that may not check reverse paths, and so may be part of a loop.
  Drop on_unmarked(TimePoint now, FloodId flood, ByteView frame);
  // Whether this copy is the first that any thread puts into the bridge.
  bool delivers(TimePoint now, FloodId flood, PeerName sender);

  const std::shared_ptr<FloodLogs>& logs() const { return logs_; }
  void share(std::shared_ptr<FloodLogs> logs) { logs_ = std::move(logs); }

 private:
  // A collision forgets a frame, which lets a duplicate pass, or makes two sources share a limit.
  static constexpr std::size_t kFrames = 2048;
  static constexpr std::size_t kSources = 256;

  struct Seen {
    std::uint64_t hash = 0;
    TimePoint until;           // copies before this time are repeats
    TimePoint off_tree_until;  // the same for off-tree copies alone
    bool from_parent = false;
  };
  // The times at which each limit has its full burst again (the generic cell rate algorithm).
  struct Budget {
    TimePoint off_tree;
    TimePoint repeats;
  };

  // Returns the frame's entry, which is a new one if the frame is not remembered.
  Seen& find(TimePoint now, FloodId flood);
  Budget& budget_of(PeerName source);

  std::vector<Seen> seen_ = std::vector<Seen>(kFrames);
  std::vector<Budget> budgets_ = std::vector<Budget>(kSources);
  std::shared_ptr<FloodLogs> logs_ = std::make_shared<FloodLogs>();
};

}  // namespace weft::overlay
