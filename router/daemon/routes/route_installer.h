// SPDX-License-Identifier: Apache-2.0
// Makes the kernel match a RoutePlan, and restores what another program removes.
#pragma once

#include <map>
#include <string>
#include <utility>
#include <vector>

#include "router/daemon/options/options.h"
#include "router/daemon/routes/boot_guard.h"
#include "router/daemon/routes/filter_counters.h"
#include "router/daemon/routes/plan/route_plan.h"
#include "router/host/linux/owned_table.h"
#include "router/host/watch/host_watcher.h"
#include "router/io/helper_thread.h"

namespace weft::daemon {

class RouteInstaller {
 public:
  // `loop` and `counters` outlive this.
  RouteInstaller(io::EventLoop& loop, const Options& options, FilterCounters& counters)
      : loop_(loop),
        counters_(counters),
        bridge_(options.bridge),
        boot_guard_(loop, options.db_prefix + linux_net::kBootGuardFile),
        helper_(loop) {}

  // `installed` has our routes in the kernel, before and after. The finding lists all that had to
  // be changed, for whatever reason.
  host_watch::Finding install(const RoutePlan& plan, std::vector<linux_net::Route>& installed);
  // The part of it that every host has, also without routes.
  host_watch::Finding keep_nat(const RoutePlan& plan, Family family);
  // While there are no routes: reloading a saved ruleset can bring their tables back.
  host_watch::Finding remove_tables();

 private:
  using Tables = std::map<Family, linux_net::OwnedTable>;

  static Tables tables_named(std::string_view name);
  host_watch::Finding install_nat(const RoutePlan& plan, Family family);
  void keep_table(Family family, const std::string& text, host_watch::Finding& out);
  void delete_stale_flows();

  io::EventLoop& loop_;
  FilterCounters& counters_;
  std::string bridge_;
  Tables nat_ = tables_named(linux_net::kNftTable);
  Tables tables_ = tables_named(linux_net::kRoutesNftTable);
  bool first_ = true;              // an earlier run may have left settings
  RoutePlan plan_, scanned_plan_;  // the newest, and that of the last scan of the flows
  bool scan_due_ = false, scanning_ = false;
  BootGuard boot_guard_;
  io::HelperThread helper_;
};

}  // namespace weft::daemon
