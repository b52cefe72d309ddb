// SPDX-License-Identifier: Apache-2.0
// Keeps the fence: disconnects an ephemeral host that has ended (peer::Peer::is_fenced), and on any
// host the addresses that their owner has denied. Makes an expired host join again.
#pragma once

#include <functional>
#include <string>

#include "base/address_mapping.h"
#include "base/condition.h"
#include "router/host/linux/overlay_fence.h"
#include "router/io/event_loop.h"

namespace weft::peer {
class Peer;
}

namespace weft::daemon {

class MeshConfig;

// Since the boot.
Duration time_suspended();

class LeaseGuard {
 public:
  // Restarts the daemon under a new name, or says why it cannot.
  using Rejoin = std::function<Result<void, Failure>()>;
  // The first three outlive this.
  LeaseGuard(io::EventLoop& loop, const peer::Peer& peer, MeshConfig& config,
             const AddressMapping& mapping, Rejoin rejoin);

  // Whether the whole host may be disconnected, also by the table of the previous run.
  bool fenced() const;
  void add_conditions(Conditions& out) const;

 private:
  void update();
  bool awaits_owners() const;
  std::string wanted_table() const;
  void keep_table();
  void try_rejoin();
  std::string why_lapsed() const;

  io::EventLoop& loop_;
  const peer::Peer& peer_;
  const MeshConfig& config_;
  AddressMapping mapping_;
  Rejoin rejoin_;
  TimePoint rejoin_at_{};
  bool awaited_revocation_ = false;
  std::string rejoin_obstacle_;
  linux_net::OwnedTable fence_{linux_net::NftFamily::bridge, linux_net::kFenceTable};
  std::string table_, problem_;
  // Denials are not stored, so the previous run's table stays until the owners have answered.
  bool inherited_ = linux_net::has_fence_table();
  TimePoint started_;
  io::Timer timer_;
};

}  // namespace weft::daemon
