// SPDX-License-Identifier: Apache-2.0
#include "base/endpoint.h"

#include "base/text.h"

namespace weft {

std::optional<Endpoint> Endpoint::parse(std::string_view text) {
  const std::size_t colon = text.rfind(':');
  if (colon == std::string_view::npos) return std::nullopt;
  std::string_view host = text.substr(0, colon);
  const bool in_brackets = host.starts_with('[') && host.ends_with(']');
  if (in_brackets) host = host.substr(1, host.size() - 2);
  if (in_brackets != host.contains(':')) return std::nullopt;
  const auto ip = IpAddr::parse(host);
  const auto port = parse_u64(text.substr(colon + 1));
  if (!ip || !port || *port > 65535) return std::nullopt;
  return Endpoint{.ip = *ip, .port = static_cast<std::uint16_t>(*port)};
}

std::string Endpoint::text() const {
  return bracketed(ip) + ":" + std::to_string(port);
}

std::string bracketed(const IpAddr& ip) {
  return ip.is_ipv4() ? ip.text() : "[" + ip.text() + "]";
}

}  // namespace weft
