// SPDX-License-Identifier: Apache-2.0
// Kernel sockets. Asio makes them without close-on-exec, so ours are made here and given to Asio.
#pragma once

#include <string>
#include <string_view>

#include <netinet/in.h>
#include <sys/socket.h>

#include "base/endpoint.h"
#include "base/os/unique_fd.h"
#include "base/result.h"
#include "base/socket/ip_socket_address.h"
#include "router/io/stream_address.h"

namespace weft::io {

// `what` must be a literal.
Error socket_error(int sys_errno, std::string_view what);

// An address of any family in the kernel's format.
struct SocketAddress {
  sockaddr_storage bytes{};
  socklen_t size = 0;
  int family() const { return bytes.ss_family; }
  const sockaddr* get() const { return reinterpret_cast<const sockaddr*>(&bytes); }
};
SocketAddress to_socket_address(const StreamAddress& address);

Endpoint local_endpoint(int fd);
Endpoint remote_endpoint(int fd);

void set_option(int fd, int level, int name, int value);

// A non-blocking, close-on-exec socket of this type (SOCK_STREAM, SOCK_DGRAM).
Result<UniqueFd> open_socket(int type, int family);
// The same for binding it to `ip`. With "::" it takes IPv4, too. Another address of IPv6 need not
// be usable yet: for its first seconds it is tentative.
Result<UniqueFd> open_socket_for(int type, const IpAddr& ip);
Result<> bind_socket(int fd, Endpoint at);

// Connections that may wait before the kernel refuses more.
inline constexpr int kBacklog = 1024;
// Returns a bound and listening socket. One of 127.0.0.0/8 hears this host only: with
// route_localnet, which kube-proxy sets, others could reach such addresses, too.
Result<UniqueFd> listen_tcp(Endpoint at);
// As http_server.h says: mode 0600, a stale socket is replaced, a served one refused.
Result<UniqueFd> listen_unix(const std::string& path);
Result<UniqueFd> dial_unix(const std::string& path);
// Accepts one waiting connection, non-blocking and close-on-exec. The error EAGAIN: none waits.
Result<UniqueFd> accept_one(int listener);

}  // namespace weft::io
