// SPDX-License-Identifier: Apache-2.0
// An endpoint as the kernel takes and gives it. A socket of both families sends to either form, and
// names IPv4 senders as ::ffff:a.b.c.d, which IpAddr takes for IPv4.
#pragma once

#include <cstring>

#include <netinet/in.h>
#include <sys/socket.h>

#include "base/endpoint.h"

namespace weft {

union IpSocketAddress {
  sockaddr_in6 six{};
  sockaddr_in four;
  sockaddr any;

  static IpSocketAddress of(const Endpoint& at) {
    IpSocketAddress out;
    if (at.ip.is_ipv4()) {
      out.four = {.sin_family = AF_INET,
                  .sin_port = htons(at.port),
                  .sin_addr = {htonl(at.ip.last_32_bits().value)},
                  .sin_zero = {}};
      return out;
    }
    out.six.sin6_family = AF_INET6;
    out.six.sin6_port = htons(at.port);
    out.six.sin6_scope_id = at.scope;
    std::memcpy(&out.six.sin6_addr, at.ip.octets().data(), IpAddr::kSize);
    return out;
  }

  socklen_t size() const { return any.sa_family == AF_INET ? sizeof four : sizeof six; }

  // Zeros if it is no IP address.
  Endpoint endpoint() const {
    if (any.sa_family == AF_INET) {
      return {.ip = Ipv4Addr{ntohl(four.sin_addr.s_addr)}, .port = ntohs(four.sin_port)};
    }
    if (any.sa_family != AF_INET6) return {};
    IpAddr::Octets octets{};
    std::memcpy(octets.data(), &six.sin6_addr, octets.size());
    return {.ip = IpAddr(octets), .port = ntohs(six.sin6_port), .scope = six.sin6_scope_id};
  }
};

}  // namespace weft
