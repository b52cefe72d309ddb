// SPDX-License-Identifier: Apache-2.0
// The control thread's interface to the packet workers. Every member is called on that thread.
#pragma once

#include <cstdint>
#include <memory>
#include <vector>

#include "router/dataplane/swift/worker.h"
#include "router/host/linux/tap.h"

namespace weft::swift {

class WorkerPool {
 public:
  struct Config {
    PeerName us;
    ThreadLayout layout{};
    std::size_t bridge_mtu = 65535;
    BigTcp big_tcp{};
    // The size of each worker's two queues, in bytes.
    std::size_t ring_bytes = std::size_t{1} << 20;
    std::uint64_t counter_high = std::uint64_t{1} << 30;
    bool traces = false;  // every decision is an event
  };
  // Starts one thread for each queue of `tap` and each element of `sockets`.
  WorkerPool(const Config& config, linux_net::Tap tap, std::vector<WorkerSockets> sockets);
  WorkerPool(const WorkerPool&) = delete;
  WorkerPool& operator=(const WorkerPool&) = delete;
  ~WorkerPool();

  int workers() const { return layout_.workers; }
  const linux_net::Tap& tap() const { return tap_; }
  // The ports that the workers send from, in order.
  const std::vector<std::uint16_t>& ports() const { return ports_; }

  // Orders to the workers. An order that finds a full queue is dropped and counted. Call wake()
  // after a series of them.
  void apply(const std::shared_ptr<const Spec>& spec);
  void learn(const Learnt& learnt);
  void forget(PeerName peer);
  // Sends by the worker that the frame's MAC addresses select, so that a flow keeps its order.
  void transmit(const Forwarder::Transmit& where, ByteView frame);
  // Opens a sealed frame by the worker that has its stream; see Forwarder::on_handed_over.
  void hand_over(PeerName source, ByteView frame);
  void probe(std::uint8_t stream, std::uint32_t tunnel, const Probe& probe, const ProbeWay& way);
  // Names our addresses to the host behind relays that has the keys `tunnel`.
  void name(std::uint32_t tunnel, const Candidates& candidates);
  void wake();
  // Writes a whole frame with complete checksums to the TAP device.
  void inject(ByteView frame) { tap_queue_.write_plain(frame); }

  // Readable when reports wait, or a Spec came into use.
  int fd() const { return bell_.fd(); }
  // Passes on waiting reports, a bounded number; afterwards fd() is readable if some are left.
  void take_reports(ReportHandler& handler);
  // True if all workers use the newest Spec.
  bool spec_in_use() const;

  std::uint64_t orders_dropped() const { return orders_dropped_; }
  std::vector<WorkerCounters> counters() const;  // of each thread
  const TapCounters& control_counters() const { return tap_queue_.counters(); }

 private:
  struct Member {
    std::unique_ptr<WorkerLink> link;
    std::unique_ptr<Worker> worker;  // after its link: destroyed first
    bool woken = true;
    unsigned quiet_orders = 0;  // queued since it was last woken
  };
  void note(Member& member, bool queued);

  ThreadLayout layout_;
  linux_net::Tap tap_;
  TapQueue tap_queue_;
  Doorbell bell_;
  std::vector<std::uint16_t> ports_;
  std::vector<Member> members_;
  std::uint64_t orders_dropped_ = 0;
};

}  // namespace weft::swift
