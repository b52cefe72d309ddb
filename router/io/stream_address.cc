// SPDX-License-Identifier: Apache-2.0
#include "router/io/stream_address.h"

#include <net/if.h>

namespace weft::io {

StreamAddress::StreamAddress(const HttpAddress& at) {
  if (const auto* path = std::get_if<UnixPath>(&at.where)) {
    where = *path;
  } else {
    where = std::get<Endpoint>(at.where);
  }
}

std::optional<StreamAddress> StreamAddress::literal(std::string_view host, std::uint16_t port) {
  const std::size_t percent = host.find('%');
  const auto ip = IpAddr::parse(host.substr(0, percent));
  if (!ip) return std::nullopt;
  Endpoint at{.ip = *ip, .port = port};
  if (percent == std::string_view::npos) return at;
  at.scope = ::if_nametoindex(std::string(host.substr(percent + 1)).c_str());
  if (at.scope == 0 || ip->is_ipv4()) return std::nullopt;
  if (!ip->link_local()) at.scope = 0;  // as the kernel names such a sender
  return at;
}

std::string StreamAddress::text() const {
  if (const auto* path = std::get_if<UnixPath>(&where)) return path->path;
  return std::get<Endpoint>(where).text();
}

}  // namespace weft::io
