// SPDX-License-Identifier: Apache-2.0
#include "router/daemon/edges/route_installer.h"

#include <algorithm>
#include <set>
#include <utility>

#include "router/host/linux/mesh_routing.h"
#include "router/host/linux/sysctl.h"

namespace weft::daemon {
namespace {

std::vector<linux_net::Route> kernel_routes(const std::vector<routes::Decision>& decisions,
                                            linux_net::IfIndex bridge) {
  using linux_net::RouteKind;
  std::vector<linux_net::Route> out;
  for (const routes::Decision& decision : decisions) {
    linux_net::Route route{
        .metric = linux_net::kMeshMetric,
        .table = decision.is_default() ? linux_net::kExitTable : linux_net::kMainTable,
        .protocol = linux_net::kMeshProtocol,
        .kind = RouteKind::next_table};
    for (const IpNet& to : std::set(decision.bypass.begin(), decision.bypass.end())) {
      route.to = to;
      out.push_back(route);
    }
    route.kind = RouteKind::unreachable;
    if (decision.next_hop && bridge) {
      route.kind = RouteKind::unicast;
      route.gateway = decision.next_hop;
      route.link = bridge;
    }
    for (const IpNet& to : decision.pieces) {
      route.to = to;
      out.push_back(route);
    }
  }
  return out;
}

// `rules` has the destinations that are not masqueraded.
void add_decisions(const std::vector<routes::Decision>& decisions, bool tracks_bridged,
                   linux_net::RouteRules& rules) {
  for (const routes::Decision& decision : decisions) {
    const IpNet& prefix = decision.wanted.prefix;
    if (prefix.family() != rules.range.family()) continue;
    if (decision.state == routes::State::gateway) rules.served.push_back(prefix);
    if (decision.pieces.empty()) continue;
    if (decision.is_default()) {
      rules.exit = true;
      continue;
    }
    rules.routed.push_back(prefix);
    for (const IpNet& kept : rules.unmasqueraded) {
      if (tracks_bridged || !kept.overlaps(prefix)) continue;
      rules.untracked.push_back(kept.prefix_len() > prefix.prefix_len() ? kept : prefix);
    }
  }
}

}  // namespace

host_watch::Finding RouteInstaller::install(const std::vector<routes::Decision>& decisions,
                                            const std::vector<IpNet>& ranges,
                                            const RouteSurroundings& around) {
  host_watch::Finding out;
  auto nl = linux_net::Netlink::open();
  if (!nl) return {.wrong = {"rtnetlink: " + to_string(nl.error())}};
  std::vector<IpNet> transparent;
  for (const routes::Decision& decision : decisions) {
    if (!decision.wanted.masquerade) transparent.push_back(decision.wanted.prefix);
  }
  network_.set_unmasqueraded(transparent);
  std::set<Family> exits;
  for (const Family family : kFamilies) {
    const auto range = std::ranges::find(ranges, family, &IpNet::family);
    linux_net::RouteRules rules{.bridge = options_.bridge, .udp_ports = udp_ports_};
    if (range != ranges.end()) {
      rules.range = *range;
      rules.kept_into_mesh = network_.kept_into_mesh(family);
      rules.unmasqueraded = network_.unmasqueraded(family);
      const auto tracks = around.tracks_bridged.find(family);
      add_decisions(decisions, tracks != around.tracks_bridged.end() && tracks->second, rules);
    }
    const bool needed = rules.exit || !rules.routed.empty() || !rules.served.empty();
    keep_table(family, needed ? linux_net::render_route_rules(rules) : "", out);
    if (rules.exit) exits.insert(family);
  }
  const auto changes = linux_net::keep_mesh_routes(*nl, kernel_routes(decisions, around.bridge));
  if (!changes) out.wrong.push_back(to_string(changes.error()));
  if (changes && !changes->refused.empty()) {
    const auto& [to, why] = changes->refused.front();
    out.wrong.push_back("cannot add the route to " + to.text() + ": " + to_string(why));
  }
  if (changes && !changes->added.empty()) out.put_back.push_back(changes->added.front().text());
  for (const Family family : kFamilies)
    keep_policy(*nl, family, exits.contains(family), out);
  return out;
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
  if (same) out.put_back.emplace_back("the nftables rules");
}

void RouteInstaller::keep_policy(linux_net::Netlink& nl, Family family, bool exit,
                                 host_watch::Finding& out) const {
  // Without it a strict rp_filter ignores the mark, and drops packets to published ports.
  constexpr std::string_view kMarkCounts = "net/ipv4/conf/all/src_valid_mark";
  if (exit && family == Family::ipv4) {
    const auto value = linux_net::read_sysctl(kMarkCounts);
    if (value && *value == "0" && !linux_net::write_sysctl(kMarkCounts, "1")) {
      out.wrong.emplace_back("cannot set net.ipv4.conf.all.src_valid_mark=1; set it by hand");
    }
  }
  const auto changed = linux_net::keep_exit_rules(nl, family, options_.bridge, exit);
  if (!changed) return out.wrong.push_back(to_string(changed.error()));
  if (*changed && exit) out.put_back.emplace_back("the routing rules");
}

}  // namespace weft::daemon
