// SPDX-License-Identifier: Apache-2.0
// TCP sockets and what they have carried, from the kernel's sock_diag (linux/inet_diag.h), of IPv4
// and of IPv6 sockets that speak IPv4. It costs nothing per packet, but each listing walks the
// kernel's table of all connections of all namespaces.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <vector>

#include "base/bytes.h"
#include "base/endpoint.h"
#include "router/host/linux/netns.h"

namespace weft::linux_net {

// Of one namespace; more are left out.
inline constexpr std::size_t kTcpSocketsMax = 50'000;

struct TcpSocket {
  std::uint64_t id = 0;  // the kernel's cookie, which no other socket ever gets
  Endpoint local, remote;
  bool listens = false;
  unsigned unanswered = 0;    // how often it has repeated a SYN
  std::uint64_t carried = 0;  // bytes of payload that have arrived, in either direction
  std::uint64_t sent = 0, sent_again = 0;  // bytes of payload
  std::chrono::microseconds round_trip{};  // 0: not measured

  friend bool operator==(const TcpSocket&, const TcpSocket&) = default;
};

// Parses one of the kernel's answers; nothing if it is no such socket. Pure.
std::optional<TcpSocket> parse_tcp_socket(ByteView message);

Result<std::vector<TcpSocket>> list_tcp_sockets(const NetNs& ns);

// The user that holds the connected socket from `local` to `remote`, in this thread's namespace.
// Nothing if there is none, or if it is closed already: the kernel then reports uid 0.
std::optional<std::uint32_t> tcp_socket_owner(Endpoint local, Endpoint remote);

}  // namespace weft::linux_net
