// SPDX-License-Identifier: Apache-2.0
#include "plugin/kube/agent/mesh_probe.h"

namespace weft::kube {

MeshProbe::MeshProbe(io::EventLoop& loop, DaemonApi& daemon, OnConditions on_conditions)
    : loop_(loop),
      daemon_(daemon),
      on_conditions_(std::move(on_conditions)),
      timer_(loop, [this] { look(); }) {}

void MeshProbe::start(bool rejoins) {
  if (rejoins) await_until_ = loop_.now() + kPeerPatience;
  timer_.arm(loop_.now() + kPeriodFirst);
}

void MeshProbe::look() {
  timer_.arm(loop_.now() + (awaits_peer() ? kPeriodFirst : kPeriod));
  daemon_.overview([this](const DaemonApi::Overview& overview) {
    if (!overview.isolated) await_until_.reset();
    on_conditions_(overview.conditions);
  });
}

}  // namespace weft::kube
