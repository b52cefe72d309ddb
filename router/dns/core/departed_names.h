// SPDX-License-Identifier: Apache-2.0
// The names that hosts had when they went offline. They no longer resolve, but they explain why.
#pragma once

#include <cstddef>
#include <deque>
#include <string>
#include <string_view>
#include <vector>

#include "base/peer_name.h"
#include "base/time_point.h"

namespace weft::dns {

class DepartedNames {
 public:
  // Beyond these limits, the oldest departures are forgotten.
  static constexpr std::size_t kNamesMax = 65'536;
  static constexpr std::size_t kHostsMax = 1024;

  // Replaces the host's earlier names. `names` are in lowercase.
  void remember(TimePoint now, PeerName host, std::vector<std::string> names);
  // The hosts that had this name, and went offline at `since` or later.
  std::vector<PeerName> hosts_with(std::string_view name, TimePoint since = TimePoint::min()) const;

 private:
  struct Departure {
    PeerName host;
    TimePoint at;
    std::vector<std::string> names;  // sorted
  };

  std::deque<Departure> departures_;  // oldest first
};

}  // namespace weft::dns
