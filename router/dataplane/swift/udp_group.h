// SPDX-License-Identifier: Apache-2.0
// The workers' UDP sockets, which share the port of sleeve's socket (SO_REUSEPORT). A filter in the
// kernel passes datagrams whose first byte is even to sleeve's socket. The second byte, the
// sender's stream, chooses the worker for all others, whatever port they came from.
#pragma once

#include <memory>
#include <vector>

#include "base/endpoint.h"
#include "base/os/unique_fd.h"
#include "base/result.h"
#include "router/dataplane/swift/core/thread_layout.h"
#include "router/dataplane/swift/send_queue.h"

namespace weft::swift {

struct WorkerSockets {
  // Receives on the common port, and can send from it.
  UniqueFd common;
  // Sends from a port of its own, which makes a flow that RSS and GRO can tell from others. The
  // worker discards what arrives there.
  UniqueFd own;
  // Receives and sends on a second port that all workers share, for direct paths; or there is none.
  UniqueFd direct;
  // The kernel joins received datagrams into trains (UDP_GRO; Linux 5.0 and later).
  bool receives_trains = false;
  // The same for all threads of a group.
  std::shared_ptr<SendQueueGroup> send_queues;
  // A thread that carries both kinds counts as light.
  SendQueueLimit::Flows flows = SendQueueLimit::Flows::light;
};

// Opens the sockets of each thread beside `control`, which is bound to `at` and the only one
// there. All are non-blocking, set DF, and receive trains in one piece if the kernel can do that.
// Works on the calling thread's namespace. After a failure `control` gets all datagrams, as before.
Result<std::vector<WorkerSockets>> open_udp_group(int control, Endpoint at, ThreadLayout layout);

// The port that a socket is bound to.
std::uint16_t port_of(const UniqueFd& socket);

// Opens the workers' sockets for direct paths, steered alike, on one port of the address of `at`
// that the kernel chooses: behind one NAT each host needs a port of its own. Returns it.
Result<std::uint16_t> open_direct_port(std::vector<WorkerSockets>& sockets, Endpoint at,
                                       ThreadLayout layout);

}  // namespace weft::swift
