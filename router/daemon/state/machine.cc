// SPDX-License-Identifier: Apache-2.0
#include "router/daemon/state/machine.h"

#include <utility>

namespace weft::daemon {

MachineRecord::MachineRecord(StoredMachine stored, std::string uuid, std::string_view confirmed)
    : stored_(std::move(stored)), uuid_(std::move(uuid)) {
  if (uuid_.empty()) return;
  if (stored_.uuid.empty() || stored_.uuid == uuid_ || confirmed == uuid_)
    stored_ = {.uuid = uuid_};
}

void MachineRecord::on_mesh(TimePoint now, const Mesh& mesh) {
  if (state() != gossip::MachineState::changed) return;
  if (mesh.connected && connected_at_) undisputed_ += now - *connected_at_;
  connected_at_ = mesh.connected ? std::optional(now) : std::nullopt;
  if (mesh.collides) undisputed_ = {};
  stored_.yielded = mesh.yielded;
  if (!mesh.yielded && undisputed_ >= kAdoptAfter) stored_.uuid = uuid_;
}

gossip::MachineState MachineRecord::state() const {
  if (uuid_.empty() || uuid_ == stored_.uuid) return gossip::MachineState::unchanged;
  return stored_.yielded ? gossip::MachineState::yielded : gossip::MachineState::changed;
}

}  // namespace weft::daemon
