// SPDX-License-Identifier: Apache-2.0
#include "router/host/linux/mesh_routing.h"

#include <algorithm>
#include <cerrno>
#include <map>
#include <utility>

#include <linux/fib_rules.h>
#include <linux/rtnetlink.h>

#include "base/text.h"
#include "router/host/linux/internal/request.h"
#include "router/host/linux/link.h"
#include "router/host/linux/masquerade.h"
#include "router/host/linux/sysctl.h"

namespace weft::linux_net {
namespace {

// Before the main table's rule (32766).
constexpr std::uint32_t kExitRulePriority = 32'000;

bool leads_same_way(const Route& a, const Route& b) {
  return a.kind == b.kind && a.protocol == b.protocol && a.gateway == b.gateway &&
         (a.kind != RouteKind::unicast || a.link == b.link);
}

bool lacks_family(const Error& error) {
  return error.sys_errno == EOPNOTSUPP || error.sys_errno == EAFNOSUPPORT;
}

Result<bool> change_routing_rule(Netlink& nl, Family family, const std::string& bridge, bool add,
                                 const RoutingRule& rule) {
  Request request(add ? RTM_NEWRULE : RTM_DELRULE,
                  add ? NLM_F_REQUEST | NLM_F_CREATE | NLM_F_EXCL : NLM_F_REQUEST);
  request.fixed(fib_rule_hdr{.family = address_family(family), .action = FR_ACT_TO_TBL});
  if (rule.table <= kExitTable) request.text(FRA_IIFNAME, bridge);
  request.u32(FRA_TABLE, rule.table).u8(FRA_PROTOCOL, rule.protocol);
  request.u32(FRA_PRIORITY, rule.priority);
  if (rule.table == kMainTable) {
    // VPN clients override the default route by two routes of length 1.
    request.u32(FRA_SUPPRESS_PREFIXLEN, 1);
  } else if (rule.table > kExitTable) {
    request.u32(FRA_FWMARK, path_mark(rule.table - kExitTable)).u32(FRA_FWMASK, kPathMarkMask);
  } else {
    request.u32(FRA_FWMARK, 0).u32(FRA_FWMASK, kInboundMark);
  }
  const auto done = nl.call(request, "cannot change the routing rule");
  if (done) return true;
  if (done.error().sys_errno == (add ? EEXIST : ENOENT)) return false;
  return done.error();
}

// wg-quick names no priority, so the kernel puts its two rules just before ours. Its `not fwmark`
// rule would take all traffic. A priority that somebody has chosen is respected.
std::uint32_t exit_rule_priority(const std::vector<RoutingRule>& rules) {
  constexpr std::uint32_t kAutomaticMin = kExitRulePriority - 100;
  const auto tunnel = std::ranges::find_if(rules, [](const RoutingRule& rule) {
    return rule.inverted && rule.priority >= kAutomaticMin && rule.priority < kExitRulePriority;
  });
  return tunnel == rules.end() ? kExitRulePriority : tunnel->priority - 3;
}

}  // namespace

bool is_mesh_route(const Route& route) {
  return route.protocol == kMeshProtocol ||
         (route.protocol == kProtectedProtocol && route.kind == RouteKind::next_table &&
          route.metric == kMeshMetric);
}

Result<RouteChanges> keep_mesh_routes(Netlink& nl, const std::vector<Route>& present,
                                      const std::vector<Route>& wanted) {
  std::map<std::pair<std::uint32_t, IpNet>, Route> unwanted;
  for (const Route& route : present)
    unwanted.emplace(std::pair(route.table, route.to), route);
  RouteChanges out;
  for (const Route& route : wanted) {
    const auto old = unwanted.extract({route.table, route.to});
    if (old && leads_same_way(old.mapped(), route)) continue;
    if (const auto done = replace_route(nl, route)) {
      out.added.push_back(route.to);
    } else {
      out.refused.emplace_back(route.to, done.error());
    }
  }
  for (const auto& [key, route] : unwanted) {
    if (const auto gone = delete_route(nl, route); !gone) return gone.error();
    out.removed.push_back(route.to);
  }
  return out;
}

Result<std::vector<RoutingRule>> list_routing_rules(Netlink& nl, Family family,
                                                    const std::string& bridge) {
  Request request(RTM_GETRULE, NLM_F_REQUEST | NLM_F_DUMP);
  request.fixed(fib_rule_hdr{.family = address_family(family)});
  const auto parse = [&](nlmsghdr* answer) -> std::optional<RoutingRule> {
    if (answer->nlmsg_type != RTM_NEWRULE) return std::nullopt;
    const auto* fixed = static_cast<const fib_rule_hdr*>(nlmsg_data(answer));
    const Attributes<FRA_MAX> attributes(answer, sizeof(fib_rule_hdr));
    RoutingRule rule{.priority = attributes.u32(FRA_PRIORITY).value_or(0),
                     .table = attributes.u32(FRA_TABLE).value_or(fixed->table),
                     .inverted = (fixed->flags & FIB_RULE_INVERT) != 0,
                     .protocol = attributes.u8(FRA_PROTOCOL).value_or(0)};
    const bool for_exit = attributes.text(FRA_IIFNAME) == bridge &&
                          (rule.table == kMainTable || rule.table == kExitTable);
    rule.ours = (rule.protocol == kProtectedProtocol || rule.protocol == kMeshProtocol) &&
                (for_exit || attributes.u32(FRA_FWMASK) == kPathMarkMask);
    return rule;
  };
  auto rules = collect<RoutingRule>(nl, request, "cannot list routing rules", parse);
  if (!rules && lacks_family(rules.error())) return std::vector<RoutingRule>();
  return rules;
}

Result<bool> keep_routing_rules(Netlink& nl, Family family, const std::string& bridge,
                                const std::set<std::uint32_t>& tables) {
  auto present = list_routing_rules(nl, family, bridge);
  if (!present) return present.error();
  const std::uint32_t priority = exit_rule_priority(*present);
  std::erase_if(*present, [](const RoutingRule& rule) { return !rule.ours; });
  std::vector<RoutingRule> wanted;
  for (const std::uint32_t table : tables) {
    // The exit table must never apply without the rule before it.
    if (table == kExitTable) wanted.push_back({priority, kMainTable});
    wanted.push_back({table == kExitTable ? priority + 1 : priority - 1, table});
  }
  std::vector<std::pair<bool, RoutingRule>> steps;
  for (const RoutingRule& rule : wanted) {
    const auto is_same = [&rule](const RoutingRule& other) {
      return other.priority == rule.priority && other.table == rule.table &&
             other.protocol == rule.protocol;
    };
    if (std::erase_if(*present, is_same) == 0) steps.emplace_back(true, rule);
  }
  for (auto rule = present->rbegin(); rule != present->rend(); ++rule)
    steps.emplace_back(false, *rule);
  for (const auto& [add, rule] : steps) {
    if (auto done = change_routing_rule(nl, family, bridge, add, rule); !done) return done;
  }
  return !steps.empty() && steps.front().first;
}

// The greater of the interface's and the global value counts, and any above 1 means loose. Ours
// also records the previous value.
Result<> keep_loose_rp_filter(const std::string& bridge, bool wanted) {
  const auto number_at = [](const std::string& path) {
    const auto text = read_sysctl(path);
    return text ? parse_u64(*text).value_or(0) : 0;
  };
  const std::string path = "net/ipv4/conf/" + bridge + "/rp_filter";
  const std::uint64_t own = number_at(path);
  const bool strict = std::max(own, number_at("net/ipv4/conf/all/rp_filter")) == 1;
  if (wanted ? !strict : own < kMeshProtocol) return {};
  const auto done =
      write_sysctl(path, std::to_string(wanted ? own + kMeshProtocol : own - kMeshProtocol));
  return done ? Result<>() : done.error();
}

// The kernel takes any number but 0 for "on". Ours lets `weave reset` and the next run of weaver
// tell our setting from another program's.
Result<> keep_src_valid_mark(Netlink& nl, const std::set<std::string>& interfaces) {
  const std::string ours = std::to_string(kMeshProtocol);
  const auto links = list_links(nl);
  if (!links) return links.error();
  for (const Link& link : *links) {
    const bool wanted = interfaces.contains(link.name);
    if (link.master && !wanted) continue;  // there may be thousands of containers
    const std::string path = "net/ipv4/conf/" + link.name + "/src_valid_mark";
    const auto value = read_sysctl(path);
    if (!value || *value != (wanted ? "0" : ours)) continue;
    if (const auto done = write_sysctl(path, wanted ? ours : "0"); !done) return done.error();
  }
  return {};
}

Result<> remove_route_rules(Nft& nft, Family family) {
  const auto gone = nft.delete_table(nft_family(family), kRoutesNftTable);
  return !gone && lacks_family(gone.error()) ? Result<>() : gone;
}

Result<> remove_mesh_routing(Nft& nft, const std::string& bridge) {
  auto nl = Netlink::open();
  if (!nl) return nl.error();
  for (const Family family : kFamilies) {
    if (const auto gone = keep_routing_rules(*nl, family, bridge, {}); !gone) return gone.error();
    if (auto gone = remove_route_rules(nft, family); !gone) return gone;
  }
  const auto present = select_routes(*nl, is_mesh_route);
  if (!present) return present.error();
  if (const auto gone = keep_mesh_routes(*nl, *present, {}); !gone) return gone.error();
  if (auto undone = keep_loose_rp_filter(bridge, false); !undone) return undone;
  return keep_src_valid_mark(*nl, {});
}

}  // namespace weft::linux_net
