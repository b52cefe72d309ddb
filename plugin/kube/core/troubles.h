// SPDX-License-Identifier: Apache-2.0
// Selects the problems of weaver's report that become Events: those that have stood for a
// while, once for each time they appear, and rate limited.
#pragma once

#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "base/condition.h"
#include "base/ip_addr.h"
#include "base/time_point.h"

namespace weft::kube {

// Begins the codes of the notices that we sent to weaver ourselves. Events exist for them already.
inline constexpr std::string_view kOwnCodePrefix = "kube-";
// Shorter troubles end by themselves, as with peers that are just starting. With the delays of
// polling, an Event follows within 30 s.
inline constexpr Duration kTroublePatience = std::chrono::seconds(20);
// At most this many an hour, to leave room for other Events.
inline constexpr std::size_t kTroublesTold = 10;
inline constexpr Duration kTroublesPeriod = std::chrono::hours(1);

class Troubles {
 public:
  // Takes all conditions of a report, and returns the texts to report now. `starting` has nodes
  // whose network has never been up: conditions about their addresses do not count yet.
  std::vector<std::string> on_report(TimePoint now, const Conditions& conditions,
                                     const std::set<IpAddr>& starting = {});

 private:
  struct Standing {
    TimePoint since;
    bool told = false;
  };

  std::map<std::string, Standing> standing_;  // by code and subject
  std::vector<TimePoint> told_at_;            // within the last hour
};

}  // namespace weft::kube
