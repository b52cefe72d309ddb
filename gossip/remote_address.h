// SPDX-License-Identifier: Apache-2.0
// The remote end of a connection as its owner reports it. Every peer of a mesh keeps one for each
// connection of all peers, so the usual "ip:port" of IPv4 takes eight bytes and no allocation. Any
// other text is kept unchanged, because it is passed on; so is "[fd99::2]:6783".
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "base/endpoint.h"

namespace weft::gossip {

class RemoteAddress {
 public:
  RemoteAddress() = default;
  RemoteAddress(std::string_view text);  // NOLINT: as a text is
  RemoteAddress(const char* text) : RemoteAddress(std::string_view(text)) {}         // NOLINT
  RemoteAddress(const std::string& text) : RemoteAddress(std::string_view(text)) {}  // NOLINT
  RemoteAddress(const Endpoint& at);                                                 // NOLINT

  std::string text() const;
  // For dialling. Returns nothing if the text is no address with a port.
  std::optional<Endpoint> endpoint() const;
  // For the wire, signatures and fingerprints. These have IPv6 as text, as hosts do that know no
  // IPv6: else they would take the record of a host with such a connection for forged.
  struct Number {
    Ipv4Addr ip;
    std::uint16_t port = 0;
    friend bool operator==(const Number&, const Number&) = default;
  };
  std::optional<Number> number() const { return plain_ ? std::optional(number_) : std::nullopt; }

  friend bool operator==(const RemoteAddress& a, const RemoteAddress& b) {
    if (a.plain_ || b.plain_) return a.plain_ == b.plain_ && a.number_ == b.number_;
    return a.odd_ && b.odd_ ? *a.odd_ == *b.odd_ : a.odd_ == b.odd_;
  }

 private:
  Number number_{};
  bool plain_ = false;
  std::shared_ptr<const std::string> odd_;  // any other text but the empty one
};

}  // namespace weft::gossip
