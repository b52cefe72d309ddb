// SPDX-License-Identifier: Apache-2.0
// Which machine the state belongs to, by the UUID that its firmware or hypervisor gives it.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "base/time_point.h"
#include "gossip/clones.h"

namespace weft::daemon {

struct StoredMachine {
  std::string uuid;  // empty: none is known
  bool yielded = false;
  friend bool operator==(const StoredMachine&, const StoredMachine&) = default;
};

// Follows the record through one run of weaver.
class MachineRecord {
 public:
  static constexpr Duration kAdoptAfter = std::chrono::hours(24);

  // `uuid` is this machine's, or empty. `confirmed` is the value of --confirm-move.
  MachineRecord(StoredMachine stored, std::string uuid, std::string_view confirmed);

  struct Mesh {
    bool connected = false;
    bool collides = false;  // another host has this host's name
    bool yielded = false;
  };
  // Call it every few seconds.
  void on_mesh(TimePoint now, const Mesh& mesh);

  gossip::MachineState state() const;
  const StoredMachine& to_store() const { return stored_; }

 private:
  StoredMachine stored_;
  std::string uuid_;
  Duration undisputed_{};  // the time connected since the last collision
  std::optional<TimePoint> connected_at_;
};

}  // namespace weft::daemon
