// SPDX-License-Identifier: Apache-2.0
#include "router/dataplane/swift/worker_pool.h"

#include <algorithm>
#include <utility>

#include "base/ensure.h"
#include "router/dataplane/swift/core/packets/sealed_frame.h"

namespace weft::swift {
namespace {

// Reports taken from one worker before the event loop looks at anything else.
constexpr std::size_t kReportsPerTurn = 1024;
// Destination and source, at the start of an Ethernet frame.
constexpr std::size_t kMacAddresses = 12;

// Selects by both MAC addresses, so that frames between the same two keep their order.
std::size_t spread(ByteView frame, std::size_t over) {
  std::size_t sum = 0;
  for (const Byte byte : frame.first(std::min(frame.size(), kMacAddresses)))
    sum = sum * 31 + std::to_integer<std::size_t>(byte);
  return sum % over;
}

}  // namespace

WorkerPool::WorkerPool(const Config& config, linux_net::Tap tap, std::vector<WorkerSockets> sockets)
    : layout_(config.layout), tap_(std::move(tap)), tap_queue_(tap_.fd(0)) {
  ensure(static_cast<int>(sockets.size()) == tap_.queues() && tap_.queues() == layout_.threads(),
         "swift: as many sockets as queues");
  for (std::size_t i = 0; i < sockets.size(); ++i) {
    ports_.push_back(port_of(sockets[i].own));
    auto link = std::make_unique<WorkerLink>(config.ring_bytes, bell_);
    auto worker = std::make_unique<Worker>(
        Worker::Parts{.forwarder = {.us = config.us,
                                    .thread = static_cast<int>(i),
                                    .layout = layout_,
                                    .bridge_mtu = config.bridge_mtu,
                                    .joins_udp = tap_.offloads().udp_segments,
                                    .big_tcp = config.big_tcp,
                                    .traces = config.traces,
                                    .counter_high = config.counter_high},
                      .tap_fd = tap_.fd(static_cast<int>(i)),
                      .sockets = std::move(sockets[i]),
                      .link = *link});
    members_.push_back({.link = std::move(link), .worker = std::move(worker)});
  }
  for (Member& member : members_)
    member.worker->start();
}

WorkerPool::~WorkerPool() {
  tap_.stop_steering();
  // Each thread reads the queue lengths of the others' sockets, so none may be closed before this.
  for (Member& member : members_)
    member.worker->stop();
}

void WorkerPool::note(Member& member, bool queued) {
  if (!queued) ++orders_dropped_;
  member.woken = false;
}

void WorkerPool::apply(const std::shared_ptr<const Spec>& spec) {
  for (Member& member : members_) {
    member.link->specs().post(spec);
    member.woken = false;
  }
}

// A worker takes its orders before any packet, so it need not wake up for each address.
void WorkerPool::learn(const Learnt& learnt) {
  constexpr unsigned kQuietOrdersMax = 64;
  for (Member& member : members_) {
    const bool queued = member.link->learn(learnt);
    if (!queued || ++member.quiet_orders >= kQuietOrdersMax) note(member, queued);
  }
}

void WorkerPool::forget(PeerName peer) {
  for (Member& member : members_)
    note(member, member.link->forget(peer));
}

void WorkerPool::transmit(const Forwarder::Transmit& where, ByteView frame) {
  // The last threads are those for light flows, if there are any.
  const auto light = std::span(members_).last(static_cast<std::size_t>(layout_.workers));
  Member& chosen = light[spread(frame, light.size())];
  note(chosen, chosen.link->transmit(where, frame));
}

void WorkerPool::hand_over(PeerName source, ByteView frame) {
  Member& owner = members_[static_cast<std::size_t>(layout_.thread_of(stream_of_sealed(frame)))];
  note(owner, owner.link->hand_over(source, frame));
}

void WorkerPool::probe(std::uint8_t stream, std::uint32_t tunnel, const Probe& probe,
                       const ProbeWay& way) {
  if (stream >= members_.size()) return;
  note(members_[stream], members_[stream].link->probe(tunnel, probe, way));
}

void WorkerPool::name(std::uint32_t tunnel, const Candidates& candidates) {
  Member& chosen = members_[kNamingStream];
  note(chosen, chosen.link->name(tunnel, candidates));
}

void WorkerPool::wake() {
  for (Member& member : members_) {
    if (std::exchange(member.woken, true)) continue;
    member.quiet_orders = 0;
    member.link->ring();
  }
}

void WorkerPool::take_reports(ReportHandler& handler) {
  bell_.silence();
  bool more = false;
  for (Member& member : members_) {
    more |= member.link->take_reports(kReportsPerTurn, handler) == kReportsPerTurn;
    // A newer Spec may have waited until the worker took the one that is now in use.
    if (member.link->specs().retry()) member.woken = false;
  }
  if (more) bell_.ring();
  wake();
}

bool WorkerPool::spec_in_use() const {
  for (const Member& member : members_) {
    if (!member.link->specs().acknowledged()) return false;
  }
  return true;
}

std::vector<WorkerCounters> WorkerPool::counters() const {
  std::vector<WorkerCounters> all;
  for (const Member& member : members_)
    all.push_back(member.link->counters());
  return all;
}

}  // namespace weft::swift
