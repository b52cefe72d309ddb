// SPDX-License-Identifier: Apache-2.0
// Loads the BPF program that separates light flows from heavy ones at the TAP device.
#pragma once

#include <cstdint>

#include "base/os/root_wire.h"
#include "base/os/unique_fd.h"
#include "base/result.h"

namespace weft::steering {

// The program is for a device with two queues per worker. The root helper loads it, if there is
// one.
Result<UniqueFd> load_program(std::uint32_t workers);
os::RootMessage serve_load_program(const os::RootMessage& request);

}  // namespace weft::steering
