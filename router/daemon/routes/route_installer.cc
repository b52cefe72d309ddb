// SPDX-License-Identifier: Apache-2.0
#include "router/daemon/routes/route_installer.h"

#include <algorithm>
#include <utility>

#include "router/daemon/control/log.h"
#include "router/host/linux/masquerade.h"
#include "router/host/linux/mesh_routing.h"

namespace weft::daemon {
namespace {

using TableChange = linux_net::OwnedTable::Change;

std::string render_filter(const linux_net::ForwardRules& rules) {
  return linux_net::render_inbound_filter(rules) + linux_net::render_inbound_additions(rules) +
         linux_net::render_invalid_filter(rules);
}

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
  const bool may_have_sysctls = std::exchange(first_, false) || !plan_.src_valid_mark.empty();
  for (const Family family : kFamilies) {
    // A failure is reported by that table's own check.
    if (!install_nat(plan, family).put_back.empty()) out.put_back.emplace_back("masquerading");
    const auto table = plan.tables.find(family);
    keep_table(family,
               table == plan.tables.end() ? "" : linux_net::render_route_rules(table->second), out);
  }
  if ((may_have_sysctls || !plan.src_valid_mark.empty()) &&
      !linux_net::keep_src_valid_mark(*nl, plan.src_valid_mark)) {
    out.wrong.emplace_back("cannot set net.ipv4.conf.*.src_valid_mark=1; set it by hand");
  }
  if (!linux_net::keep_loose_rp_filter(bridge_, plan.loose_rp_filter)) {
    out.wrong.push_back("cannot set net.ipv4.conf." + bridge_ + ".rp_filter=2; set it by hand");
  }
  install_routes(*nl, plan, installed, out);
  for (const Family family : kFamilies) {
    const auto changed =
        linux_net::keep_routing_rules(*nl, family, bridge_, plan.routing_tables(family));
    if (!changed) out.wrong.push_back(to_string(changed.error()));
    if (changed && *changed) out.put_back.emplace_back("the routing rules");
  }
  boot_guard_.keep(plan.boot_guard);
  if (!boot_guard_.problem().empty()) out.wrong.push_back(boot_guard_.problem());
  plan_ = plan;
  delete_stale_flows();
  return out;
}

host_watch::Finding RouteInstaller::keep_nat(const RoutePlan& plan, Family family) {
  host_watch::Finding out = install_nat(plan, family);
  plan_.nat = plan.nat;
  // Before the first installation, the plan lacks the routes that the stored guard protects.
  if (!first_) boot_guard_.keep(plan.boot_guard);
  delete_stale_flows();
  return out;
}

host_watch::Finding RouteInstaller::remove_tables() {
  host_watch::Finding out;
  for (const Family family : kFamilies)
    keep_table(family, "", out);
  if (!boot_guard_.problem().empty()) out.wrong.push_back(boot_guard_.problem());
  return out;
}

// A host may track millions of flows, so another thread reads them.
void RouteInstaller::delete_stale_flows() {
  if (scanning_ || !std::exchange(scan_due_, false)) return;
  const bool masquerades =
      std::ranges::any_of(plan_.nat, [](const auto& one) { return !one.second.exposed.empty(); });
  if (!masquerades && plan_.tables.empty() && scanned_plan_.tables.empty()) return;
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
  const auto change = tables_.at(family).keep(text);
  if (!change) return out.wrong.push_back(change.error().text);
  if (*change == TableChange::none) return;
  scan_due_ = true;
  if (*change != TableChange::replaced) out.put_back.emplace_back("the nftables rules");
}

host_watch::Finding RouteInstaller::install_nat(const RoutePlan& plan, Family family) {
  const auto rules = plan.nat.find(family);
  if (rules == plan.nat.end()) return {};
  const linux_net::ForwardRules& filter = plan.filters.at(family);
  // NAT and the filter must not depend on the modules nft_reject and nft_counter.
  linux_net::ForwardRules basic = filter;
  basic.rejects_dns = basic.counts_drops = false;
  const std::string nat = linux_net::render_host_rules(rules->second);
  counters_.read(loop_.now(), family);
  const auto change = nat_.at(family).keep(nat + render_filter(filter), nat + render_filter(basic));
  if (!change) return {.wrong = {change.error().text}};
  if (*change == TableChange::none) return {};
  counters_.on_table_replaced(family);
  scan_due_ = true;
  if (*change == TableChange::replaced) return {};
  return {.put_back = {*change == TableChange::rules_restored ? "its rules" : "all of it"}};
}

RouteInstaller::Tables RouteInstaller::tables_named(std::string_view name) {
  return {{Family::ipv4, {linux_net::NftFamily::ip, name}},
          {Family::ipv6, {linux_net::NftFamily::ip6, name}}};
}

}  // namespace weft::daemon
