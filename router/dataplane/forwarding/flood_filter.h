// SPDX-License-Identifier: Apache-2.0
// Duplicate suppression and storm control for flooded frames. A plain rate limit would also
// throttle multicast streams, so this limits only what a disagreement about the topology produces:
// copies that arrive off the source's tree, and repeats of one frame. See docs/wire/flooding.md.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <vector>

#include "base/bytes.h"
#include "base/peer_name.h"
#include "base/time_point.h"
#include "router/dataplane/forwarding/drops.h"

namespace weft::overlay {

class FloodFilter {
 public:
  // How long a frame is remembered after its last copy. It is shorter than the second after which
  // ARP and neighbor discovery send the same request again.
  static constexpr std::chrono::milliseconds kWindow{500};
  // The same for the first copy that another neighbor brings. An overloaded relay delays its copy
  // by seconds, whereas a frame that the source sends again comes the same way.
  static constexpr std::chrono::seconds kDetourWindow{5};
  // The limits per source, as the time that one frame costs; a burst may use up kWindow. Off-tree
  // frames share the control thread's queue with heartbeats, and must not fill it.
  static constexpr std::chrono::milliseconds kOffTreeCost{1};
  static constexpr std::chrono::milliseconds kRepeatCost{20};

  // A copy from a neighbor that is not our parent in the tree of `source`. The first one passes,
  // because the parent may not know that it is ours. `sender` may be unknown.
  Drop on_off_tree(TimePoint now, PeerName source, ByteView frame, PeerName sender);
  // Any copy from the parent. If the parent has changed while the frame was in flight, the new one
  // brings it again, and relaying that would double the copies for all hosts further down.
  Drop on_parent(TimePoint now, PeerName source, ByteView frame, PeerName parent);
  // A copy from a parent that may not check reverse paths, and so may be part of a loop.
  Drop on_unmarked(TimePoint now, PeerName source, ByteView frame);
  // Whether to deliver such a copy. It counts with the off-tree copies, because a packet worker may
  // have delivered a marked one from an earlier parent.
  bool delivers_unmarked(TimePoint now, PeerName source, ByteView frame, PeerName parent);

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
  struct Relayed {
    std::uint64_t hash = 0;
    TimePoint until;
    PeerName parent;
  };
  struct Delivery {
    std::uint64_t hash = 0;
    TimePoint until;
    PeerName sender;
  };
  // The times at which each limit has its full burst again (the generic cell rate algorithm).
  struct Budget {
    TimePoint off_tree;
    TimePoint repeats;
  };

  // Returns the frame's entry, which is a new one if the frame is not remembered.
  Seen& find(TimePoint now, PeerName source, ByteView frame);
  bool is_late_copy(TimePoint now, std::uint64_t hash, PeerName sender);
  void note_delivery(TimePoint now, std::uint64_t hash, PeerName sender);
  // Returns whether the sender is new for this delivery.
  bool add_sender(const Delivery& delivery, PeerName sender);
  Budget& budget_of(PeerName source);

  std::vector<Seen> seen_ = std::vector<Seen>(kFrames);
  std::vector<Relayed> relayed_ = std::vector<Relayed>(kFrames);
  std::vector<Delivery> deliveries_ = std::vector<Delivery>(kFrames);
  // Hashes of a delivery and another neighbor that has brought its frame since.
  std::vector<std::uint64_t> senders_ = std::vector<std::uint64_t>(kFrames);
  std::vector<Budget> budgets_ = std::vector<Budget>(kSources);
};

}  // namespace weft::overlay
