// SPDX-License-Identifier: Apache-2.0
// The overlays' UDP socket: one port, read and written in batches. It sends datagrams with and
// without "don't fragment": the kernel reads the socket's setting at the moment of sending, and
// only this thread sends. The kernel joins successive datagrams of equal size (UDP_GRO), which are
// split here.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>

#include "base/bytes.h"
#include "base/endpoint.h"
#include "router/io/event_loop.h"

namespace weft::io {

class SocketStore;

struct ReceivedDatagram {
  Endpoint from;
  ByteSpan bytes;  // may be changed in place; valid during the callback
};

struct OutgoingDatagram {
  Endpoint to;
  IpAddr from;  // zeros: the kernel chooses
  bool df = false;
  ByteView bytes;
};

struct UdpCounters {
  std::uint64_t received = 0, received_bytes = 0;
  std::uint64_t sent = 0, sent_bytes = 0;
  std::uint64_t too_big = 0;      // EMSGSIZE on the don't-fragment path
  std::uint64_t buffer_full = 0;  // dropped: the send buffer was full
  std::uint64_t send_errors = 0;  // dropped: no route, refused by a firewall, …
  std::uint64_t overflowed = 0;   // lost by the kernel: the receive buffer was full
};

class UdpSocket {
 public:
  using OnBatch = std::function<void(std::span<const ReceivedDatagram>)>;
  // Called during send() for each datagram that is too big for the path: its index in the batch,
  // and the path MTU (of the IP packet) that the kernel knows, 0 if it knows none.
  using OnTooBig = std::function<void(std::size_t index, int path_mtu)>;

  // 0.0.0.0 is every address of IPv4, :: of both families; port 0 is any. With `store` the socket
  // is taken from there, or kept there.
  static Result<std::unique_ptr<UdpSocket>> open(EventLoop& loop, Endpoint at,
                                                 SocketStore* store = nullptr);
  UdpSocket(const UdpSocket&) = delete;
  UdpSocket& operator=(const UdpSocket&) = delete;
  ~UdpSocket();

  // Begins to read. Call it once.
  void start(OnBatch on_batch);
  void send(std::span<const OutgoingDatagram> batch, const OnTooBig& on_too_big);
  Endpoint endpoint() const;
  // For options that concern a group of sockets on one port. This object still owns it.
  int fd() const;
  const UdpCounters& counters() const;

  struct State;
  explicit UdpSocket(std::shared_ptr<State> state);

 private:
  std::shared_ptr<State> state_;
};

// The path MTU towards `to` that the kernel has learnt, or the route's; 0 if there is no route.
int path_mtu(const IpAddr& from, Endpoint to);

// The address from which the kernel would send to `to`; nothing if there is no route. Sends
// nothing.
std::optional<IpAddr> source_towards(const IpAddr& to);

// False: the kernel was built or started without IPv6.
bool kernel_has_ipv6();

}  // namespace weft::io
