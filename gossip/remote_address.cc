// SPDX-License-Identifier: Apache-2.0
#include "gossip/remote_address.h"

namespace weft::gossip {

RemoteAddress::RemoteAddress(std::string_view text) {
  if (text.empty()) return;
  const auto parsed = text.starts_with('[') ? std::nullopt : Endpoint::parse(text);
  // A port with leading zeros parses, too, but would be written back differently: keep the original
  // text.
  if (parsed && text.substr(text.rfind(':') + 1) == std::to_string(parsed->port)) {
    *this = RemoteAddress(*parsed);
  } else {
    odd_ = std::make_shared<const std::string>(text);
  }
}

RemoteAddress::RemoteAddress(const Endpoint& at) : plain_(at.ip.is_ipv4()) {
  if (plain_) {
    number_ = {.ip = at.ip.last_32_bits(), .port = at.port};
  } else {
    odd_ = std::make_shared<const std::string>(at.text());
  }
}

std::optional<Endpoint> RemoteAddress::endpoint() const {
  if (plain_) return Endpoint{.ip = number_.ip, .port = number_.port};
  const auto parsed = odd_ ? Endpoint::parse(*odd_) : std::nullopt;
  return parsed && !parsed->ip.is_ipv4() ? parsed : std::nullopt;
}

std::string RemoteAddress::text() const {
  if (plain_) return endpoint()->text();
  return odd_ ? *odd_ : std::string();
}

}  // namespace weft::gossip
