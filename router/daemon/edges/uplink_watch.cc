// SPDX-License-Identifier: Apache-2.0
#include "router/daemon/edges/uplink_watch.h"

#include <algorithm>
#include <utility>

namespace weft::daemon {

UplinkWatch::Change UplinkWatch::on_look(const std::vector<linux_net::Link>& links,
                                         const std::vector<linux_net::IfAddr>& addresses,
                                         std::string_view bridge) {
  std::set<int> running;
  for (const linux_net::Link& link : links) {
    if (link.running && !link.loopback && link.name != bridge && link.kind != "dummy") {
      running.insert(link.index.value);
    }
  }
  std::set<IpAddr> assigned;
  std::set<IpAddr> usable;
  for (const linux_net::IfAddr& own : addresses) {
    assigned.insert(own.address.addr());
    if (running.contains(own.link.value)) usable.insert(own.address.addr());
  }
  Change change{.gone = std::exchange(assigned_, std::move(assigned))};
  std::erase_if(change.gone, [this](const IpAddr& ip) { return assigned_.contains(ip); });
  change.gained = usable_ && !std::ranges::includes(*usable_, usable);
  usable_ = std::move(usable);
  return change;
}

}  // namespace weft::daemon
