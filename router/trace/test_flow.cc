// SPDX-License-Identifier: Apache-2.0
#include "router/trace/test_flow.h"

#include <algorithm>
#include <cerrno>
#include <chrono>

#include <netinet/in.h>
#include <poll.h>
#include <sys/socket.h>

#include "base/socket/ip_socket_address.h"
#include "router/dns/core/message.h"

namespace weft::trace {

Result<TestFlow> TestFlow::open(FlowSpec spec) {
  TestFlow flow(std::move(spec));
  if (flow.spec_.probe.kind == ProbeKind::neighbor) {
    auto frames = FrameSocket::open(flow.spec_.probe);
    if (!frames) return frames.error();
    flow.frames_.emplace(std::move(*frames));
  } else if (const auto opened = flow.open_sockets(); !opened) {
    return opened.error();
  }
  return flow;
}

Result<> TestFlow::open_sockets() {
  constexpr int kFlags = SOCK_CLOEXEC | SOCK_NONBLOCK;
  const Probe& probe = spec_.probe;
  client_.scope = static_cast<std::uint32_t>(spec_.device);
  auto own = IpSocketAddress::of(client_);
  socklen_t size = sizeof own;
  const int type = probe.kind == ProbeKind::syn ? SOCK_STREAM : SOCK_DGRAM;
  bound_.reset(::socket(own.any.sa_family, type | kFlags, 0));
  if (::bind(bound_.value(), &own.any, own.size()) != 0 ||
      ::getsockname(bound_.value(), &own.any, &size) != 0) {
    return Error{Errc::system, errno, "cannot bind a socket"};
  }
  client_ = {spec_.source, own.endpoint().port};
  if (probe.kind == ProbeKind::datagram) return {};
  raw_.reset(::socket(own.any.sa_family, SOCK_RAW | kFlags, protocol_of(probe)));
  if (!raw_.valid()) return Error{Errc::system, errno, "cannot open a raw socket"};
  const bool ipv4 = probe.target.is_ipv4();
  const int dont_fragment = IP_PMTUDISC_DO;
  ::setsockopt(raw_.value(), ipv4 ? SOL_IP : SOL_IPV6, ipv4 ? IP_MTU_DISCOVER : IPV6_MTU_DISCOVER,
               &dont_fragment, sizeof dont_fragment);
  return filter_socket(raw_.value(), probe);
}

// A request that cannot be sent gets no answer, and a trace then says why.
void TestFlow::send() {
  read();
  answered_ = refused_ = false;
  const Probe& probe = spec_.probe;
  RequestSpec request{.source = client_, .port = spec_.port, .source_mac = spec_.mac};
  if (frames_) return frames_->send(spec_.device, write_request_frame(probe, request));
  // Connecting again makes the socket learn a lower path MTU.
  const auto to = IpSocketAddress::of({probe.target, raw_.valid() ? std::uint16_t{0} : spec_.port,
                                       static_cast<std::uint32_t>(spec_.device)});
  if (::connect(fd(), &to.any, to.size()) != 0) return;
  if (spec_.full_size) {
    const bool ipv4 = probe.target.is_ipv4();
    int mtu = 0;
    socklen_t length = sizeof mtu;
    ::getsockopt(fd(), ipv4 ? SOL_IP : SOL_IPV6, ipv4 ? IP_MTU : IPV6_MTU, &mtu, &length);
    size_ = static_cast<std::size_t>(std::min(mtu, UINT16_MAX));
    if (spec_.size_max != 0) size_ = std::min(size_, spec_.size_max);
    request.size = size_;
  }
  const Bytes body = raw_.valid() ? write_request_body(probe, request) : spec_.query;
  ::send(fd(), body.data(), body.size(), 0);
}

void TestFlow::read() {
  if (frames_) {
    std::vector<FrameSeen> frames;
    frames_->read(frames);
    for (const FrameSeen& frame : frames) {
      if (!frame.packet.reply || frame.outgoing || frame.device != spec_.device ||
          frame.destination_mac != spec_.mac) {
        continue;
      }
      answered_ = true;
      macs_.insert(frame.source_mac);
    }
    return;
  }
  constexpr int kReadsMax = 64;
  Bytes buffer(dns::kUdpMax);
  for (int i = 0; i < kReadsMax; ++i) {
    // An ICMP error fails one call.
    const ssize_t size = ::recv(fd(), buffer.data(), buffer.size(), 0);
    if (size < 0 && errno == EAGAIN) return;
    if (size > 0) on_packet(ByteView(buffer).first(static_cast<std::size_t>(size)));
  }
}

void TestFlow::on_packet(ByteView bytes) {
  if (!raw_.valid()) {
    if (!dns::answers(spec_.query, bytes)) return;
    answered_ = true;
    answer_ = to_bytes(bytes);
    return;
  }
  // A raw socket of IPv6 leaves the IP header out.
  const Probe& probe = spec_.probe;
  Bytes whole = probe.target.is_ipv4()
                    ? Bytes()
                    : write_ip_header(probe.target, client_.ip, protocol_of(probe), bytes.size());
  append(whole, bytes);
  const auto packet = read_test_packet(probe, whole);
  if (!packet || !packet->reply || answered_) return;
  answered_ = true;
  refused_ = packet->refused;
  segment_max_ = largest_segment(probe, whole);
}

void await_answers(std::span<TestFlow> flows, Duration limit) {
  const auto end = std::chrono::steady_clock::now() + limit;
  for (;;) {
    std::vector<pollfd> waiting;
    for (TestFlow& flow : flows) {
      flow.read();
      if (!flow.answered()) waiting.push_back({flow.fd(), POLLIN, 0});
    }
    const auto left = (end - std::chrono::steady_clock::now()) / std::chrono::milliseconds(1);
    if (waiting.empty() || left <= 0) return;
    ::poll(waiting.data(), waiting.size(), static_cast<int>(left));
  }
}

}  // namespace weft::trace
