// SPDX-License-Identifier: Apache-2.0
#include "router/io/internal/socket.h"

#include <cerrno>
#include <cstring>

#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include "router/io/unix_socket.h"

namespace weft::io {

Error socket_error(int sys_errno, std::string_view what) {
  switch (sys_errno) {
    case ECONNREFUSED:
    case ENOENT:
      return {Errc::refused, sys_errno, what};
    case EADDRINUSE:
      return {Errc::conflict, sys_errno, what};
    default:
      return {Errc::system, sys_errno, what};
  }
}

namespace {

template <class Native>
SocketAddress wrap(const Native& native) {
  SocketAddress out;
  std::memcpy(&out.bytes, &native, sizeof native);
  out.size = sizeof native;
  return out;
}

sockaddr_un unix_address(const std::string& path) {
  sockaddr_un address{};
  address.sun_family = AF_UNIX;
  path.copy(address.sun_path, sizeof address.sun_path - 1);
  return address;
}

}  // namespace

SocketAddress to_socket_address(const StreamAddress& address) {
  if (const auto* path = std::get_if<UnixPath>(&address.where)) {
    return wrap(unix_address(path->path));
  }
  const IpSocketAddress ip = IpSocketAddress::of(std::get<Endpoint>(address.where));
  return ip.any.sa_family == AF_INET ? wrap(ip.four) : wrap(ip.six);
}

Endpoint local_endpoint(int fd) {
  IpSocketAddress address;
  socklen_t size = sizeof address;
  if (::getsockname(fd, &address.any, &size) != 0) return {};
  return address.endpoint();
}

Endpoint remote_endpoint(int fd) {
  IpSocketAddress address;
  socklen_t size = sizeof address;
  if (::getpeername(fd, &address.any, &size) != 0) return {};
  return address.endpoint();
}

void set_option(int fd, int level, int name, int value) {
  ::setsockopt(fd, level, name, &value, sizeof value);
}

Result<UniqueFd> open_socket(int type, int family) {
  UniqueFd fd(::socket(family, type | SOCK_CLOEXEC | SOCK_NONBLOCK, 0));
  if (fd.value() < 0) return socket_error(errno, "cannot open a socket");
  return fd;
}

Result<UniqueFd> open_socket_for(int type, const IpAddr& ip) {
  auto fd = open_socket(type, ip.is_ipv4() ? AF_INET : AF_INET6);
  if (!fd || ip.is_ipv4()) return fd;
  set_option(fd->value(), IPPROTO_IPV6, IPV6_V6ONLY, 0);  // whatever net.ipv6.bindv6only says
  if (!ip.any()) set_option(fd->value(), IPPROTO_IP, IP_FREEBIND, 1);
  return fd;
}

Result<> bind_socket(int fd, Endpoint at) {
  const IpSocketAddress address = IpSocketAddress::of(at);
  if (::bind(fd, &address.any, address.size()) != 0) {
    return socket_error(errno, "cannot bind to the address");
  }
  return {};
}

Result<UniqueFd> listen_tcp(Endpoint at) {
  auto fd = open_socket_for(SOCK_STREAM, at.ip);
  if (!fd) return fd;
  set_option(fd->value(), SOL_SOCKET, SO_REUSEADDR, 1);
  constexpr std::string_view kLoopback = "lo";
  if (at.ip.loopback() && ::setsockopt(fd->value(), SOL_SOCKET, SO_BINDTODEVICE, kLoopback.data(),
                                       kLoopback.size()) != 0) {
    return socket_error(errno, "cannot restrict the socket to the loopback device");
  }
  if (auto bound = bind_socket(fd->value(), at); !bound) return bound.error();
  if (::listen(fd->value(), kBacklog) != 0) return socket_error(errno, "cannot listen");
  return fd;
}

Result<UniqueFd> listen_unix(const std::string& path) {
  UniqueFd fd = bind_unix(path);
  if (fd.valid()) return fd;
  if (errno == EEXIST) {
    return Error{Errc::conflict, EEXIST, "a file with the socket's name is in the way"};
  }
  if (errno == EADDRINUSE) {
    return socket_error(EADDRINUSE, "another process is listening on that socket");
  }
  return Error{Errc::system, errno, "cannot bind the unix socket"};
}

Result<UniqueFd> dial_unix(const std::string& path) {
  UniqueFd fd = connect_unix(path);
  if (!fd.valid()) return socket_error(errno, "cannot connect");
  return fd;
}

Result<UniqueFd> accept_one(int listener) {
  while (true) {
    UniqueFd fd(::accept4(listener, nullptr, nullptr, SOCK_CLOEXEC | SOCK_NONBLOCK));
    if (fd.value() >= 0) return fd;
    // Skip connections that broke while they waited.
    if (errno == EINTR || errno == ECONNABORTED || errno == EPROTO) continue;
    return socket_error(errno, "cannot accept a connection");
  }
}

}  // namespace weft::io
