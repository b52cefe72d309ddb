// SPDX-License-Identifier: Apache-2.0
// Sends trains of datagrams, each by one system call with UDP_SEGMENT. If the kernel or the network
// card on the way to a host cannot do that, datagrams to it are sent singly, and trains are tried
// again after a while, since routes change.
#pragma once

#include <array>
#include <cstdint>
#include <optional>

#include "base/time_point.h"
#include "router/dataplane/swift/core/output.h"
#include "router/dataplane/swift/send_queue.h"
#include "router/dataplane/swift/udp_group.h"
#include "router/dataplane/swift/worker_counters.h"

namespace weft::swift {

// Trains to this host were refused with this errno.
struct TrainRefusal {
  IpAddr to;
  int sys_errno = 0;
  friend bool operator==(const TrainRefusal&, const TrainRefusal&) = default;
};

enum class Sent : std::uint8_t { done, too_big, dropped };

class TrainSender {
 public:
  static constexpr std::chrono::seconds kTryAgain{60};

  // The sockets outlive this.
  explicit TrainSender(const WorkerSockets& sockets);

  // too_big and dropped mean: at least one datagram of the train was.
  Sent send(TimePoint now, const Train& train);
  // Call it when epoll reports EPOLLERR for `fd`.
  void read_timestamps(int fd);
  const SendCounters& counters() const { return counters_; }
  // The first refusal of trains; none: there was none.
  const std::optional<TrainRefusal>& refusal() const { return first_refusal_; }

 private:
  // Hosts that are remembered to refuse trains. If there are more, they share the slots, and are
  // tried more often.
  static constexpr std::size_t kRefusingMax = 16;
  struct Refusing {
    IpAddr to;
    TimePoint until;
  };

  Sent send_admitted(TimePoint now, int fd, const Train& train, bool timestamp);
  bool refuses(TimePoint now, const IpAddr& to) const;
  void note_refusal(TimePoint now, const IpAddr& to, int sys_errno);
  // Returns 0 or the errno.
  int send_whole(int fd, const Train& train, bool timestamp);
  Sent send_singly(int fd, const Train& train, bool timestamp);
  Sent count_failure(int sys_errno, std::uint64_t datagrams);

  SendCounters counters_;
  std::array<SendQueue, 3> queues_;  // by SourcePort
  bool call_failed_ = false;         // for the current train, even if another attempt succeeded
  std::optional<TrainRefusal> first_refusal_;
  std::array<Refusing, kRefusingMax> refusing_{};
  std::size_t next_refusing_ = 0;  // the slot to reuse next
};

}  // namespace weft::swift
