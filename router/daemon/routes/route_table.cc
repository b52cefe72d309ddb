// SPDX-License-Identifier: Apache-2.0
#include "router/daemon/routes/route_table.h"

#include <utility>

#include "ipam-crdt/ring_prefixes.h"
#include "router/host/linux/link.h"
#include "router/host/linux/route.h"

namespace weft::daemon {
namespace {

// The kernel sends no notice of routes to whom listens for links, and drops a link's routes when it
// goes down.
constexpr Duration kTableInterval = std::chrono::seconds(10);
constexpr Duration kTablePause = std::chrono::seconds(1);

}  // namespace

ipam::RingData owners_in(const ipam::AllocatorStatus& status) {
  ipam::RingData ring{.universe = status.universe, .holder = {}, .entries = {}, .seeds = {}};
  for (const ipam::RingEntryStatus& entry : status.entries)
    ring.entries.push_back({.token = entry.token, .peer = entry.peer});
  return ring;
}

void RouteTable::watch(host_watch::HostWatcher& watcher) {
  if (table_ == 0) {
    prefixes_.emplace();
    static_cast<void>(restore());
    return;
  }
  watcher.keep({.name = "routes in table " + std::to_string(table_),
                .interval = kTableInterval,
                .pause = kTablePause},
               {.links = true}, [this] { return restore(); });
}

bool RouteTable::on_ring(const ipam::RingData& ring, PeerName us) {
  if (table_ == 0 || (prefixes_ && ring.entries == entries_)) return true;
  entries_ = ring.entries;
  prefixes_ = mapping_.of(ipam::prefixes_to(ring, us));
  new_prefixes_ = true;
  return restore().wrong.empty();
}

void RouteTable::withdraw(bool withdrawn) {
  if (table_ == 0 || std::exchange(withdrawn_, withdrawn) == withdrawn) return;
  new_prefixes_ = true;
  static_cast<void>(restore());
}

std::vector<IpNet> RouteTable::announced() const {
  return prefixes_ && !withdrawn_ ? *prefixes_ : std::vector<IpNet>();
}

std::optional<RouteTableStatus> RouteTable::status() const {
  if (table_ == 0) return std::nullopt;
  return RouteTableStatus{.table = table_, .prefixes = announced()};
}

host_watch::Finding RouteTable::restore() {
  host_watch::Finding out;
  if (!prefixes_) return out;
  auto nl = linux_net::Netlink::open();
  const auto bridge = nl ? linux_net::find_link(*nl, bridge_) : Result<linux_net::Link>(nl.error());
  // Without a bridge that is up there can be no route. HostNetwork restores it.
  if (!bridge || !bridge->up) return out;
  const auto changes = linux_net::keep_routes(*nl, bridge->index, table_, announced());
  if (!changes) {
    out.wrong.push_back(to_string(changes.error()));
    return out;
  }
  for (const auto& [to, why] : changes->refused) {
    out.wrong.push_back("cannot add the route to " + to.text() + ": " + to_string(why) +
                        "; see: ip route show table " + std::to_string(table_));
  }
  if (std::exchange(new_prefixes_, false)) return out;  // nobody took anything
  for (const IpNet& to : changes->added)
    out.put_back.push_back(to.text());
  for (const IpNet& to : changes->removed)
    out.put_back.push_back("no route to " + to.text());
  return out;
}

}  // namespace weft::daemon
