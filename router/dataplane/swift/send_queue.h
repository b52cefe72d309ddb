// SPDX-License-Identifier: Apache-2.0
// Applies a SendQueueLimit to a UDP socket, with the kernel's count of queued bytes (TIOCOUTQ) and
// its transmit timestamps (SO_TIMESTAMPING).
#pragma once

#include <cstdint>
#include <vector>

#include "router/dataplane/swift/core/send_queue_limit.h"

namespace weft::swift {

// What the send queues of all packet threads share.
struct SendQueueGroup {
  BurstBudget burst_budget;
  // Complete before the first thread starts, and open until the last one has stopped.
  std::vector<int> sockets, light_sockets;
};

class SendQueue {
 public:
  // The socket and the group outlive this. `fd` is -1 if the worker has no such socket.
  SendQueue(int fd, SendQueueGroup& group, SendQueueLimit::Flows flows);

  int fd() const { return fd_; }
  SendQueueLimit::Verdict admit(TimePoint now, const SendQueueLimit::Batch& batch);
  // Empties the socket's error queue. Until then, epoll reports EPOLLERR.
  void read_timestamps();
  // Needed when a call that requested a timestamp has failed, since it may have used up a number.
  void restart_numbering();

 private:
  int fd_;
  // Light flows do not count the queues of heavy ones, or an upload would leave no room for bursts.
  const std::vector<int>& counted_sockets_;
  SendQueueLimit limit_;
};

}  // namespace weft::swift
