// SPDX-License-Identifier: Apache-2.0
// Containers that `weave attach` has joined. No runtime tells weaver when one of them ends, but its
// interface goes with it: then its names end at once, and its addresses some minutes later, for it
// may only start again. Pure.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "base/time_point.h"

namespace weft::daemon {

inline constexpr Duration kAddressKeptFor = std::chrono::minutes(5);

class AttachedContainers {
 public:
  // The name of the interface that `weave attach` makes for a holder of addresses.
  using PortOf = std::string (*)(std::string_view holder);
  // `known`: those that an earlier run has seen.
  AttachedContainers(PortOf port_of, const std::set<std::string>& known);

  // `weave attach` has just joined it. Its interface may be gone by the next look.
  void add(const std::string& holder) { known_[holder].reset(); }

  struct Ended {
    std::vector<std::string> now;       // since the last look
    std::vector<std::string> long_ago;  // for them no address is to be kept; until they have none
  };
  // `holders` of addresses and names on this host, and the interfaces that it has now.
  Ended on_look(TimePoint now, const std::set<std::string>& holders,
                const std::set<std::string>& interfaces);

  // To be stored: their addresses are released even if the host restarts meanwhile.
  std::set<std::string> known() const;

 private:
  PortOf port_of_;
  std::map<std::string, std::optional<TimePoint>> known_;  // since when its interface is gone
};

}  // namespace weft::daemon
