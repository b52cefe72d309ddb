// SPDX-License-Identifier: Apache-2.0
#include "router/daemon/routes/route_installer.h"

#include <algorithm>
#include <utility>

#include "router/daemon/control/log.h"
#include "router/host/linux/masquerade.h"
#include "router/host/linux/mesh_routing.h"

namespace weft::daemon {
namespace {

void install_routes(linux_net::Netlink& nl, const RoutePlan& plan,
                    std::vector<linux_net::Route>& installed, host_watch::Finding& out) {
  const auto changes = linux_net::keep_mesh_routes(nl, installed, plan.routes);
  if (!changes) return out.wrong.push_back(to_string(changes.error()));
  if (!changes->added.empty()) out.put_back.push_back(changes->added.front().text());
  const auto is_refused = [&](const linux_net::Route& route) {
    return std::ranges::any_of(changes->refused,
                               [&](const auto& one) { return one.first == route.to; });
  };
  std::erase_if(installed, std::not_fn(is_refused));
  std::ranges::remove_copy_if(plan.routes, std::back_inserter(installed), is_refused);
  if (changes->refused.empty()) return;
  const auto& [to, why] = changes->refused.front();
  out.wrong.push_back("cannot add the route to " + to.text() + ": " + to_string(why));
}

Result<> remove_flows_with_stale_nat(const RoutePlan& before, const RoutePlan& plan) {
  // A socket that is listing cannot delete.
  auto reader = linux_net::FlowTable::open();
  if (!reader) return reader.error();
  auto writer = linux_net::FlowTable::open();
  if (!writer) return writer.error();
  Result<> removed;
  const auto listed = reader->each([&](const linux_net::Flow& flow) {
    if (removed && has_stale_nat(flow, before, plan)) removed = writer->remove(flow);
  });
  return listed ? removed : listed;
}

}  // namespace

// The tables come first, because they guard against leaks while the routing changes.
host_watch::Finding RouteInstaller::install(const RoutePlan& plan,
                                            std::vector<linux_net::Route>& installed) {
  host_watch::Finding out;
  auto nl = linux_net::Netlink::open();
  if (!nl) return {.wrong = {"rtnetlink: " + to_string(nl.error())}};
  const bool may_have_sysctls = tables_.empty() || !plan_.src_valid_mark.empty();
  for (const Family family : kFamilies) {
    const auto table = plan.tables.find(family);
    keep_table(family,
               table == plan.tables.end() ? "" : linux_net::render_route_rules(table->second), out);
  }
  if ((may_have_sysctls || !plan.src_valid_mark.empty()) &&
      !linux_net::keep_src_valid_mark(*nl, plan.src_valid_mark)) {
    out.wrong.emplace_back("cannot set net.ipv4.conf.*.src_valid_mark=1; set it by hand");
  }
  install_routes(*nl, plan, installed, out);
  for (const Family family : kFamilies) {
    const bool exit = plan.tables.contains(family) && plan.tables.at(family).exit;
    const auto changed = linux_net::keep_exit_rules(*nl, family, bridge_, exit);
    if (!changed) out.wrong.push_back(to_string(changed.error()));
    if (changed && *changed && exit) out.put_back.emplace_back("the routing rules");
  }
  plan_ = plan;
  delete_stale_flows();
  return out;
}

// A host may track millions of flows, so another thread reads them.
void RouteInstaller::delete_stale_flows() {
  if (scanning_ || !std::exchange(scan_due_, false)) return;
  if (plan_.tables.empty() && scanned_plan_.tables.empty()) return;
  scanning_ = helper_.run([this, before = std::exchange(scanned_plan_, plan_), plan = plan_] {
    return [this, done = remove_flows_with_stale_nat(before, plan)] {
      if (!done) {
        log(LogLevel::warning, "routes",
            to_string(done.error()) + "; UDP flows may keep their previous source address");
      }
      scanning_ = false;
      delete_stale_flows();
    };
  });
}

void RouteInstaller::keep_table(Family family, const std::string& text, host_watch::Finding& out) {
  const auto known = tables_.find(family);
  const bool same = known != tables_.end() && known->second.text == text;
  if (same && text.empty()) return;
  auto nft = linux_net::Nft::open();
  if (!nft) return out.wrong.push_back(to_string(nft.error()));
  const auto list = [&] {
    auto listed = nft->snapshot(linux_net::nft_family(family), linux_net::kRoutesNftTable);
    return listed ? std::move(*listed) : Bytes();
  };
  const Bytes before = list();
  if (same && before == known->second.listed) return;
  tables_.erase(family);
  if (const auto done = nft->apply(text); !done) return out.wrong.push_back(done.error().text);
  if (text.empty() && !before.empty()) {
    const auto gone = linux_net::remove_route_rules(*nft, family);
    if (!gone) return out.wrong.push_back(to_string(gone.error()));
  }
  tables_[family] = {.text = text, .listed = list()};
  scan_due_ = true;
  if (same) out.put_back.emplace_back("the nftables rules");
}

}  // namespace weft::daemon
