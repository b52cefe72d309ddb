// SPDX-License-Identifier: Apache-2.0
// One packet worker: a thread that carries frames between one queue of the TAP device and its own
// sockets, as its Forwarder decides. It shares only a BurstBudget with other workers, takes no
// lock, and sleeps when there is nothing to do.
#pragma once

#include <thread>

#include "router/dataplane/swift/core/batching_policy.h"
#include "router/dataplane/swift/datagram_source.h"
#include "router/dataplane/swift/udp_group.h"
#include "router/dataplane/swift/worker_link.h"

namespace weft::swift {

class Worker final : private OrderHandler {
 public:
  struct Parts {
    Forwarder::Config forwarder;
    int tap_fd = -1;  // the caller's, and outlives the worker
    WorkerSockets sockets;
    WorkerLink& link;  // outlives the worker
  };
  // Nothing runs before start(). The destructor stops the thread and waits for it.
  explicit Worker(Parts parts);
  ~Worker() override;
  void start();
  // Returns when the thread has ended.
  void stop();

 private:
  struct Readable {
    bool datagrams = false;
    bool frames = false;
    bool direct = false;
  };

  void run();
  bool take_orders();  // true: some may be left
  void look_for_spec();
  void read_frames();
  void read_datagrams(DatagramSource& source);
  void end_batch();
  void note_too_big(const Train& train);
  void note_refusals();
  Readable wait(int timeout_ms);
  void publish();

  void on_learn(const Learnt& learnt) override;
  void on_forget(PeerName peer) override;
  void on_transmit(const Forwarder::Transmit& where, ByteView frame) override;
  void on_handed_over(PeerName source, ByteView frame) override;
  void on_probe(std::uint32_t tunnel, const Probe& probe, const ProbeWay& way) override;
  void on_candidates(std::uint32_t tunnel, const Candidates& candidates) override;

  WorkerSockets sockets_;
  int tap_fd_;
  WorkerLink& link_;
  Forwarder forwarder_;
  TapQueue tap_;
  DatagramSource source_;
  std::optional<DatagramSource> direct_source_;
  TrainSender sender_;
  UniqueFd epoll_;
  Output out_;
  BatchingPolicy policy_;
  TimePoint now_;  // of this turn
  std::uint64_t waits_ = 0;
  // State of reports that are sent once, or seldom.
  bool told_refused_ = false;
  bool told_lost_ = false;
  std::optional<TimePoint> told_too_big_;
  std::thread thread_;
};

}  // namespace weft::swift
