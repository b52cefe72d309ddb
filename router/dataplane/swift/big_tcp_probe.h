// SPDX-License-Identifier: Apache-2.0
// Finds out whether the kernel handles BIG TCP packets, by sending some to a temporary TAP device.
// The version would not tell, because the support came in several steps, and vendors backport them.
#pragma once

#include "base/result.h"
#include "router/dataplane/swift/core/packets/big_tcp.h"

namespace weft::swift {

// An error says nothing about the kernel.
Result<BigTcp> probe_big_tcp();

}  // namespace weft::swift
