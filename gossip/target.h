// SPDX-License-Identifier: Apache-2.0
// A peer to connect to, as an operator writes it: "host[:port]".
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "base/ip_addr.h"

namespace weft::gossip {

struct Target {
  std::string text;                   // as given; "forget" must repeat it
  std::string host;                   // an address without brackets, or a name
  std::optional<IpAddr> address;      // none if the host must be looked up: a name, or with a zone
  std::optional<std::uint16_t> port;  // as given; none: the mesh's own port

  // Whether the host is written as an IPv6 address.
  bool is_ipv6() const { return address ? !address->is_ipv4() : !zone().empty(); }
  // The "eth0" of "fe80::2%eth0".
  std::string zone() const {
    const std::size_t percent = host.find('%');
    return percent == std::string::npos ? std::string() : host.substr(percent + 1);
  }

  // The error says what is wrong with this target; the caller names it.
  static Result<Target> parse(std::string_view text);
};

}  // namespace weft::gossip
