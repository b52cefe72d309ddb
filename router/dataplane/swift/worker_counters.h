// SPDX-License-Identifier: Apache-2.0
// The counters of a packet worker, as plain values.
#pragma once

#include <cstdint>

#include "router/dataplane/swift/core/status.h"

namespace weft::swift {

struct TapCounters {
  std::uint64_t reads = 0;
  std::uint64_t writes = 0;
  std::uint64_t malformed = 0;     // read with an invalid header
  std::uint64_t write_failed = 0;  // the kernel refused the frame, or had no memory
};

struct SendCounters {
  std::uint64_t calls = 0;
  std::uint64_t too_big = 0;      // datagrams larger than the link's MTU, probes included
  std::uint64_t buffer_full = 0;  // datagrams dropped: too much waits in the host's queue
  std::uint64_t failed = 0;       // datagrams dropped: no route, refused by a firewall, …
};

// Since the start of the worker.
struct WorkerCounters {
  Counters path;
  TapCounters tap;
  SendCounters sending;
  std::uint64_t receive_calls = 0;
  std::uint64_t waits = 0;            // for input
  std::uint64_t reports_dropped = 0;  // the control thread did not keep up
};

}  // namespace weft::swift
