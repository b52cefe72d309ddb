// SPDX-License-Identifier: Apache-2.0
// MAC flapping detection. A frame from our bridge contests its source address if another host had
// that address last. One contest is a move or a VRRP failover; a series means that both use it.
#pragma once

#include <chrono>
#include <cstddef>
#include <map>
#include <vector>

#include "base/mac.h"
#include "base/peer_name.h"
#include "base/time_point.h"

namespace weft::overlay {

class MacContests {
 public:
  // A burst counts once, and so does a frame that both the kernel and a packet worker report.
  static constexpr std::chrono::milliseconds kBurst{500};
  // A longer pause ends a series. VRRP routers advertise every second by default.
  static constexpr std::chrono::seconds kPauseMax{10};
  static constexpr int kSeriesMin = 5;
  static constexpr std::size_t kAddressesMax = 64;

  MacContests() { series_.reserve(kAddressesMax); }

  void note(TimePoint now, MacAddr mac, PeerName other);
  void forget(MacAddr mac);
  // The addresses that two hosts use now, each with the other host.
  std::map<MacAddr, PeerName> duplicates(TimePoint now) const;
  // All that are contested now, even once.
  std::vector<MacAddr> contested(TimePoint now) const;
  // Grows with each contest of a series, until that has become a duplicate.
  std::size_t changes() const { return changes_; }

 private:
  struct Series {
    MacAddr mac;
    PeerName other;
    TimePoint last;
    int length = 1;
  };
  std::vector<Series> series_;
  std::size_t changes_ = 0;
};

}  // namespace weft::overlay
