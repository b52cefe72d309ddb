// SPDX-License-Identifier: Apache-2.0
// Detects ARP and neighbor discovery spoofing between hosts: remembers who has announced an address
// that the source check gives to others, so that the status can name a host whose report is silent.
#pragma once

#include <chrono>
#include <cstddef>
#include <map>
#include <vector>

#include "base/time_point.h"
#include "router/dataplane/forwarding/source_check.h"

namespace weft::overlay {

struct FalseClaim {
  PeerName host;
  IpAddr address;
  friend bool operator==(const FalseClaim&, const FalseClaim&) = default;
};

class FalseClaims {
 public:
  // An address that moves is announced before the hosts' reports arrive.
  static constexpr std::chrono::seconds kGrace{5};
  static constexpr std::chrono::seconds kKept{20};  // after the last announcement
  static constexpr std::size_t kHostsMax = 64;

  void on_claim(TimePoint now, const FalseClaim& claim);
  // Forgets the claims that have come true. Null: no access rules are enforced.
  void on_sources(const SourceCheck* check);
  // At most one for each host.
  std::vector<FalseClaim> lasting(TimePoint now) const;

 private:
  struct Seen {
    IpAddr address;
    TimePoint first, last;
  };
  std::map<PeerName, Seen> seen_;
};

}  // namespace weft::overlay
