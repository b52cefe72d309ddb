// SPDX-License-Identifier: Apache-2.0
// Cuts established connections that policies now forbid, and restores those that are allowed again.
// It sets bits in the connection's mark (conntrack), and the first rule drops by that. Deleting
// the conntrack entry would not do: the server's next packet would make another.
#pragma once

#include <cstdint>
#include <optional>

#include "plugin/kube/agent/log.h"
#include "plugin/npc/core/node_policy.h"
#include "router/host/linux/flow_table.h"
#include "router/io/event_loop.h"

namespace weft::npc {

// Each look reads the whole conntrack table.
inline constexpr Duration kCutInterval = std::chrono::seconds(4);

class ConnectionCutter {
 public:
  // `loop` and `policy` outlive this. If not `on`, it only restores what another run of this
  // program has cut.
  // `bits`: those of a cut connection's mark.
  ConnectionCutter(io::EventLoop& loop, const NodePolicy& policy, std::uint32_t bits, bool on,
                   linux_net::FlowTable flows, kube::Log log);

  void on_changed(bool permissions_taken);
  // Conntrack takes whoever sends first for the client of a connection that is older than the
  // rules. This enters an allowed one the right way round, so that the server's retransmission
  // passes.
  void on_denied_segment(Endpoint from, Endpoint to);
  // Visits the open connections that enforced access rules would cut.
  Result<> audit(const std::function<void(const Connection&)>& visit);
  std::uint64_t cut_total() const { return cut_total_; }

 private:
  void look();
  // False: the connection is gone.
  Result<bool> set_cut(const linux_net::Flow& flow, bool cut);

  io::EventLoop& loop_;
  const NodePolicy& policy_;
  std::uint32_t bits_;
  bool on_;
  linux_net::FlowTable flows_;
  kube::Log log_;
  io::Timer timer_;
  std::optional<TimePoint> looked_at_;
  bool any_cut_ = true;  // perhaps, also by another run
  std::uint64_t cut_total_ = 0;
};

}  // namespace weft::npc
