// SPDX-License-Identifier: Apache-2.0
// Disconnects an ephemeral host's containers while it has no valid lease (router/peer/leases.h).
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "router/daemon/edges/mesh_config.h"
#include "router/host/linux/overlay_fence.h"

namespace weft::daemon {

// Since the boot.
Duration time_suspended();

class LeaseGuard {
 public:
  // All of them outlive this.
  LeaseGuard(io::EventLoop& loop, const peer::Peer& peer, MeshConfig& config);

  bool lapsed() const { return peer_.leases().has_lapsed(loop_.now()); }
  // Calls `then` once the lease is valid, or after some seconds. Containers start together with
  // weaver, which has to renew first.
  void await_renewal(std::function<void()> then);
  void add_conditions(Conditions& out) const;

 private:
  void update();

  io::EventLoop& loop_;
  const peer::Peer& peer_;
  const MeshConfig& config_;
  linux_net::OwnedTable fence_{linux_net::NftFamily::bridge, linux_net::kFenceTable};
  std::optional<bool> fenced_;
  std::string problem_;
  std::vector<std::function<void()>> waiting_;
  TimePoint give_up_at_{};
  io::Timer timer_;
};

}  // namespace weft::daemon
