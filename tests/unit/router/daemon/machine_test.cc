// SPDX-License-Identifier: Apache-2.0
#include "router/daemon/state/machine.h"

#include <doctest/doctest.h>

namespace weft::daemon::machine_test {

using enum gossip::MachineState;
using std::chrono::hours;

TEST_CASE("machine: only a readable UUID that differs from a stored one is a change") {
  CHECK(MachineRecord({}, "a", "").state() == unchanged);
  CHECK(MachineRecord({}, "a", "").to_store().uuid == "a");
  CHECK(MachineRecord({.uuid = "a"}, "", "").state() == unchanged);
  CHECK(MachineRecord({.uuid = "a"}, "", "").to_store().uuid == "a");
  CHECK(MachineRecord({.uuid = "a"}, "b", "").state() == changed);
  CHECK(MachineRecord({.uuid = "a"}, "b", "").to_store().uuid == "a");
}

TEST_CASE("machine: a clone stays out until the move to this very machine is confirmed") {
  MachineRecord clone({.uuid = "a"}, "b", "");
  clone.on_mesh({}, {.yielded = true});
  const StoredMachine stored = clone.to_store();
  CHECK(MachineRecord(stored, "b", "").state() == yielded);
  CHECK(MachineRecord(stored, "c", "b").state() == yielded);
  CHECK(MachineRecord(stored, "b", "b").to_store() == StoredMachine{.uuid = "b"});
  CHECK(MachineRecord(stored, "a", "").to_store() == StoredMachine{.uuid = "a"});
}

TEST_CASE("machine: a new UUID is adopted after a day connected without a collision") {
  MachineRecord record({.uuid = "a"}, "b", "");
  TimePoint now;
  const auto pass = [&](int count, MachineRecord::Mesh mesh) {
    for (int hour = 0; hour < count; ++hour)
      record.on_mesh(now += hours(1), mesh);
    return record.state();
  };
  CHECK(pass(100, {}) == changed);
  CHECK(pass(20, {.connected = true}) == changed);
  CHECK(pass(1, {.connected = true, .collides = true}) == changed);
  CHECK(pass(23, {.connected = true}) == changed);
  CHECK(pass(1, {.connected = true}) == unchanged);
  CHECK(record.to_store().uuid == "b");
}

}  // namespace weft::daemon::machine_test
