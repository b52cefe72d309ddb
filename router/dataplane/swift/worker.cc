// SPDX-License-Identifier: Apache-2.0
#include "router/dataplane/swift/worker.h"

#include <array>
#include <csignal>
#include <ctime>
#include <string>
#include <utility>

#include <pthread.h>
#include <sys/epoll.h>
#include <sys/socket.h>

#include "router/dataplane/swift/thread_scheduling.h"

namespace weft::swift {
namespace {

// The most that one turn takes from one side before it checks the other. Bytes count the frames
// made; a second-level cache holds a good part of them. Smaller turns do not shorten the round trip
// under load, and cost throughput.
constexpr std::size_t kFramesPerTurn = 64;
constexpr std::size_t kBytesPerTurn = 256 * 1024;
constexpr std::size_t kOrdersPerTurn = 256;
// At most one report of a datagram that was too big in this time.
constexpr std::chrono::milliseconds kTooBigInterval{100};

TimePoint monotonic_now() {
  timespec now{};
  ::clock_gettime(CLOCK_MONOTONIC, &now);
  return TimePoint(std::chrono::seconds(now.tv_sec) + std::chrono::nanoseconds(now.tv_nsec));
}

// Replies to a thread's own port exist only for connection tracking. A socket filter could drop
// them, but the kernel would count each as a UDP receive error.
void discard_datagram(int socket) {
  static_cast<void>(::recv(socket, nullptr, 0, MSG_DONTWAIT));
}

}  // namespace

Worker::Worker(Parts parts)
    : sockets_(std::move(parts.sockets)),
      tap_fd_(parts.tap_fd),
      link_(parts.link),
      forwarder_(parts.forwarder),
      tap_(parts.tap_fd),
      source_(sockets_.common.value()),
      sender_(sockets_),
      epoll_(::epoll_create1(EPOLL_CLOEXEC)) {
  for (const int fd : {link_.bell().fd(), sockets_.common.value(), tap_fd_, sockets_.own.value(),
                       sockets_.direct.value()}) {
    epoll_event wanted{.events = EPOLLIN, .data = {.fd = fd}};
    ensure(fd < 0 || ::epoll_ctl(epoll_.value(), EPOLL_CTL_ADD, fd, &wanted) == 0,
           "no file descriptor or memory left for a worker's epoll");
  }
  if (sockets_.direct.valid()) direct_source_.emplace(sockets_.direct.value());
}

Worker::~Worker() {
  stop();
}

void Worker::stop() {
  if (!thread_.joinable()) return;
  link_.stop();
  thread_.join();
}

void Worker::start() {
  // The control thread handles signals.
  sigset_t all;
  sigset_t before;
  sigfillset(&all);
  ::pthread_sigmask(SIG_SETMASK, &all, &before);
  thread_ = std::thread([this] { run(); });
  ::pthread_sigmask(SIG_SETMASK, &before, nullptr);
}

void Worker::run() {
  ::pthread_setname_np(::pthread_self(), "swift");
  ThreadScheduling scheduling;
  bool more_orders = true;
  while (!link_.stopped()) {
    const int idle_ms = policy_.batching() ? static_cast<int>(BatchingPolicy::kWindow.count()) : -1;
    // The doorbell does not ring again for orders that a turn has left.
    const Readable readable = wait(more_orders ? 0 : idle_ms);
    now_ = monotonic_now();
    more_orders = take_orders();
    if (readable.frames) read_frames();
    if (readable.datagrams) read_datagrams(source_);
    if (readable.direct) read_datagrams(*direct_source_);
    policy_.end_turn(now_);
    scheduling.set_batching(policy_.batching());
    publish();
  }
}

// One call in each turn is cheaper than reads that find nothing.
Worker::Readable Worker::wait(int timeout_ms) {
  ++waits_;
  std::array<epoll_event, 5> events{};
  const int count = ::epoll_wait(epoll_.value(), events.data(), events.size(), timeout_ms);
  Readable readable;
  for (int i = 0; i < count; ++i) {
    const epoll_event& event = events[static_cast<std::size_t>(i)];
    const int fd = event.data.fd;
    if ((event.events & EPOLLERR) != 0) sender_.read_timestamps(fd);
    if (fd == link_.bell().fd()) link_.bell().silence();
    if (fd == sockets_.own.value() && (event.events & EPOLLIN) != 0) discard_datagram(fd);
    readable.datagrams |= fd == sockets_.common.value();
    readable.frames |= fd == tap_fd_;
    readable.direct |= fd == sockets_.direct.value();
  }
  return readable;
}

bool Worker::take_orders() {
  const std::size_t taken = link_.take_orders(kOrdersPerTurn, *this, [this] { look_for_spec(); });
  if (taken > 0) end_batch();
  return taken == kOrdersPerTurn;
}

void Worker::look_for_spec() {
  const auto spec = link_.specs().take();
  if (!spec) return;
  // Orders may have begun a batch, which belongs to the Spec that was in force then.
  end_batch();
  forwarder_.apply(*spec);
  link_.specs().acknowledge();
  link_.announce_spec();
}

void Worker::read_frames() {
  std::size_t frames = 0;
  while (frames < kFramesPerTurn && out_.arena.used() < kBytesPerTurn) {
    const auto frame = tap_.read();
    if (!frame) break;
    ++frames;
    policy_.on_frame(frame->room.size() - Forwarder::kHeadroom);
    forwarder_.on_super_frame(now_, frame->header, frame->room, out_);
  }
  if (frames > 0) end_batch();
  note_refusals();
}

void Worker::read_datagrams(DatagramSource& source) {
  for (std::span datagrams = source.fetch(); !datagrams.empty(); datagrams = source.fetch_more()) {
    for (const DatagramSource::Datagram& datagram : datagrams) {
      forwarder_.on_datagram(now_, datagram.from, datagram.bytes, out_);
      if (out_.full()) end_batch();
    }
  }
  end_batch();
}

void Worker::end_batch() {
  forwarder_.flush(now_, out_);
  for (const Train& train : out_.trains) {
    if (sender_.send(now_, train) == Sent::too_big) note_too_big(train);
  }
  for (const Injection& injection : out_.injections) {
    policy_.on_frame(injection.size);
    tap_.write(injection, out_);
  }
  for (const Event& event : out_.events)
    link_.report(event);
  for (const FrameForControl& frame : out_.for_control) {
    link_.report(frame, std::span(out_.hops).subspan(frame.first_hop, frame.hop_count));
  }
  out_.clear();
  link_.announce();
}

void Worker::note_too_big(const Train& train) {
  if (told_too_big_ && now_ - *told_too_big_ < kTooBigInterval) return;
  told_too_big_ = now_;
  link_.report(TooBig{.tunnel = train.tunnel, .to = train.to, .local = train.local});
}

void Worker::note_refusals() {
  if (sender_.refusal() && !std::exchange(told_refused_, true)) {
    link_.report(TrainsRefused{*sender_.refusal()});
    link_.announce();
  }
  if (tap_.lost() && !std::exchange(told_lost_, true)) {
    static_cast<void>(::epoll_ctl(epoll_.value(), EPOLL_CTL_DEL, tap_fd_, nullptr));
    link_.report(TapLost{.sys_errno = *tap_.lost()});
    link_.announce();
  }
}

void Worker::publish() {
  link_.publish({.path = forwarder_.counters(),
                 .tap = tap_.counters(),
                 .sending = sender_.counters(),
                 .receive_calls = source_.calls() + (direct_source_ ? direct_source_->calls() : 0),
                 .waits = waits_});
}

void Worker::on_learn(const Learnt& learnt) {
  forwarder_.learn(now_, learnt.mac, learnt.peer);
}
void Worker::on_forget(PeerName peer) {
  forwarder_.forget(peer);
}
void Worker::on_transmit(const Forwarder::Transmit& where, ByteView frame) {
  forwarder_.on_transmit(now_, where, frame, out_);
}
void Worker::on_handed_over(PeerName source, ByteView frame) {
  forwarder_.on_handed_over(now_, source, frame, out_);
}
void Worker::on_probe(std::uint32_t tunnel, const Probe& probe, const ProbeWay& way) {
  forwarder_.on_probe(tunnel, probe, way, out_);
}
void Worker::on_candidates(std::uint32_t tunnel, const Candidates& candidates) {
  forwarder_.on_candidates(tunnel, candidates, out_);
}

}  // namespace weft::swift
