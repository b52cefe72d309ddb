// SPDX-License-Identifier: Apache-2.0
// Source address validation between hosts (in the spirit of RFC 2827). Access rules match source
// addresses, so an IP packet is accepted only from the host that has reported its source, or that
// is its gateway. Immutable: the control thread and all packet workers share one.
#pragma once

#include <cstdint>
#include <optional>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "base/ip_addr.h"
#include "base/peer_name.h"

namespace weft::overlay {

class SourceCheck {
 public:
  struct Route {
    IpNet prefix;  // of length 0: the default route
    std::vector<PeerName> gateways;
  };
  struct Config {
    bool closed = false;  // the rules are not in force yet: no IP packet is accepted
    std::vector<std::pair<IpAddr, PeerName>> owners{};  // the unknown peer: nobody may use it
    std::vector<Route> routes{};
    std::vector<IpNet> range{};         // of containers: no route leads there
    std::vector<PeerName> reporting{};  // these may use no address that nobody reports
  };
  explicit SourceCheck(Config config);

  // `proven`: the frame came under the keys of `host`, not merely in its name. Never allocates.
  bool admits(ByteView frame, PeerName host, bool proven) const;
  // The host that a unicast IP frame is for, as far as the reports tell. Never allocates.
  std::optional<PeerName> host_for(ByteView frame) const;

 private:
  using Key6 = std::pair<std::uint64_t, std::uint64_t>;
  bool admits_ipv4(ByteView packet, PeerName host, bool proven) const;
  bool admits_ipv6(ByteView packet, PeerName host, bool proven) const;
  bool is_error_from_beyond(ByteView packet, PeerName host) const;
  bool admits_unreported(const IpAddr& source, PeerName host, bool proven) const;

  Config config_;  // without owners; the most specific route first
  std::vector<std::pair<std::uint32_t, PeerName>> owners4_;  // sorted
  std::vector<std::pair<Key6, PeerName>> owners6_;
};

}  // namespace weft::overlay
