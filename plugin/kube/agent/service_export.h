// SPDX-License-Identifier: Apache-2.0
// Follows the exported Services, and has weaver register this node's ready pods under their names.
#pragma once

#include <optional>
#include <string>

#include "plugin/kube/agent/daemon_api.h"
#include "plugin/kube/agent/machine_of.h"
#include "plugin/kube/core/exported_services.h"
#include "plugin/kube/core/list_watch.h"

namespace weft::kube {

class ServiceExport {
 public:
  // All references outlive this.
  ServiceExport(io::EventLoop& loop, Machines& machines, Rng& rng, DaemonApi& daemon,
                std::string node);

  void start(TimePoint now, Effects& out);
  // Returns false if the effect is not about Services or EndpointSlices.
  bool take(const Effect& effect);
  void on_daemon_up();
  void on_daemon_ended() { is_daemon_up_ = false; }
  // Why the names may be outdated; empty if they are not.
  std::string trouble() const;

 private:
  void send();
  std::string watch_error() const;

  io::EventLoop& loop_;
  DaemonApi& daemon_;
  MachineOf<ListWatch> slices_, services_;
  ExportedServices exported_;
  std::optional<std::string> sent_;  // to the running weaver
  bool is_daemon_up_ = false, is_sending_ = false;
  std::string refusal_;
  io::Timer timer_;
};

}  // namespace weft::kube
