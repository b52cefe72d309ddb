// SPDX-License-Identifier: Apache-2.0
// The destination of a byte stream: an IPv4 or IPv6 address with a port, or a unix socket.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <variant>

#include "base/endpoint.h"
#include "router/io/http_address.h"

namespace weft::io {

struct StreamAddress {
  std::variant<Endpoint, UnixPath> where;

  StreamAddress() = default;
  StreamAddress(Endpoint at) : where(at) {}  // NOLINT(google-explicit-constructor)
  StreamAddress(const HttpAddress& at);      // NOLINT(google-explicit-constructor)

  // A literal address without brackets: "10.96.0.1", "fd00::1", "fe80::1%eth0". Nothing: a name.
  static std::optional<StreamAddress> literal(std::string_view host, std::uint16_t port);
  // "10.96.0.1:443", "[fd00::1]:443", "/run/weave.sock".
  std::string text() const;
  friend bool operator==(const StreamAddress&, const StreamAddress&) = default;
};

}  // namespace weft::io
