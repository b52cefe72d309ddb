// SPDX-License-Identifier: Apache-2.0
// The routing table of --route-table: the prefixes that lead to this host, for a BGP daemon beside
// us to announce. Nothing looks the table up, so forwarding does not change.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "ipam-crdt/ring.h"
#include "ipam-crdt/status.h"
#include "router/daemon/status/snapshot.h"
#include "router/host/watch/host_watcher.h"

namespace weft::daemon {

// The ring as far as it says who owns what.
ipam::RingData owners_in(const ipam::AllocatorStatus& status);

class RouteTable {
 public:
  // `table` 0: none is wanted.
  RouteTable(std::string bridge, std::uint32_t table, const AddressMapping& mapping)
      : bridge_(std::move(bridge)), table_(table), mapping_(mapping) {}

  // Has `watcher` maintain the routes; if none are wanted, removes those of an earlier run. Call it
  // after the bridge's part, which must be repaired first. Outlives `watcher`.
  void watch(host_watch::HostWatcher& watcher);
  // Takes what owners_in() gives. Before the first call an earlier run's routes stay as they are.
  // False if the kernel refused a route; the watcher's next check reports which.
  [[nodiscard]] bool on_ring(const ipam::RingData& ring, PeerName us);
  // Empties the table, or fills it again. A revoked host's prefixes are another's.
  void withdraw(bool withdrawn);

  std::optional<RouteTableStatus> status() const;

 private:
  host_watch::Finding restore();
  std::vector<IpNet> announced() const;

  std::string bridge_;
  std::uint32_t table_;
  AddressMapping mapping_;
  std::vector<ipam::RingEntry> entries_;        // of the ring that `prefixes_` come from
  std::optional<std::vector<IpNet>> prefixes_;  // none: the ring is not known yet
  bool withdrawn_ = false;
  bool new_prefixes_ = false;  // the kernel may not have all of them yet
};

}  // namespace weft::daemon
