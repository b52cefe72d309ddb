// SPDX-License-Identifier: Apache-2.0
#include "router/host/linux/mesh_routing.h"

#include <algorithm>
#include <cerrno>
#include <map>
#include <utility>

#include <linux/fib_rules.h>
#include <linux/rtnetlink.h>

#include "router/host/linux/internal/request.h"
#include "router/host/linux/masquerade.h"

namespace weft::linux_net {
namespace {

// Before the main table's rule (32766), and before wg-quick's.
constexpr std::uint32_t kExitRulePriority = 32'000;
// On connections that came to a container from outside the mesh: replies leave the way they came.
constexpr std::uint32_t kInboundMark = 0x1000;

bool leads_same_way(const Route& a, const Route& b) {
  return a.kind == b.kind && a.gateway == b.gateway &&
         (a.kind != RouteKind::unicast || a.link == b.link);
}

bool lacks_family(const Error& error) {
  return error.sys_errno == EOPNOTSUPP || error.sys_errno == EAFNOSUPPORT;
}

Result<bool> change_exit_rule(Netlink& nl, Family family, const std::string& bridge, bool add,
                              std::uint32_t table) {
  Request request(add ? RTM_NEWRULE : RTM_DELRULE,
                  add ? NLM_F_REQUEST | NLM_F_CREATE | NLM_F_EXCL : NLM_F_REQUEST);
  request.fixed(fib_rule_hdr{.family = address_family(family), .action = FR_ACT_TO_TBL});
  request.text(FRA_IIFNAME, bridge).u32(FRA_TABLE, table).u8(FRA_PROTOCOL, kMeshProtocol);
  if (table == kMainTable) {
    // VPN clients override the default route by two routes of length 1.
    request.u32(FRA_PRIORITY, kExitRulePriority).u32(FRA_SUPPRESS_PREFIXLEN, 1);
  } else {
    request.u32(FRA_PRIORITY, kExitRulePriority + 1).u32(FRA_FWMARK, 0);
    request.u32(FRA_FWMASK, kInboundMark);
  }
  const auto done = nl.call(request, "cannot change the routing rule");
  if (done) return true;
  if (done.error().sys_errno == (add ? EEXIST : ENOENT)) return false;
  if (!add && lacks_family(done.error())) return false;
  return done.error();
}

class RouteRulesText {
 public:
  explicit RouteRulesText(const RouteRules& rules)
      : rules_(rules),
        ip_(to_string(nft_family(rules.range.family()))),
        table_(" " + ip_ + " " + std::string(kRoutesNftTable)),
        bridge_("\"" + rules.bridge + "\" "),
        text_("add table" + table_ + "\ndelete table" + table_ + "\nadd table" + table_ + "\n") {
    masquerade();
    if (!rules.routed.empty() || rules.exit) guard_output();
    if (!rules.untracked.empty()) skip_tracking();
    if (rules.exit) mark_inbound();
  }
  const std::string& text() const { return text_; }

 private:
  void chain(const std::string& name, const std::string& hook) {
    chain_ = name;
    text_ += "add chain" + table_ + " " + name + " { type " + hook + "; policy accept; }\n";
  }
  void rule(const std::string& text) {
    text_ += "add rule" + table_ + " " + chain_ + " " + text + "\n";
  }
  std::string to(const IpNet& net) const {
    return net.prefix_len() == 0 ? "" : ip_ + " daddr " + net.text() + " ";
  }
  std::string from_range() const { return ip_ + " saddr " + rules_.range.text() + " "; }
  std::string beyond_range() const { return ip_ + " daddr != " + rules_.range.text() + " "; }

  void masquerade() {
    chain("postrouting", "nat hook postrouting priority 101");
    rule(to(rules_.range) + "return");
    rule(ip_ + " daddr " + (ip_ == "ip" ? "224.0.0.0/3" : "fe00::/7") + " return");
    for (const IpNet& net : rules_.unmasqueraded)
      rule(to(net) + "return");
    if (rules_.kept_into_mesh) keep_sources(*rules_.kept_into_mesh);
    // Whatever the source: the far side knows no route back to this host's other networks.
    for (const IpNet& net : rules_.routed)
      rule("oifname " + bridge_ + to(net) + "masquerade");
    if (rules_.exit) rule("oifname " + bridge_ + from_range() + "masquerade");
    for (const IpNet& net : rules_.served)
      rule("oifname != " + bridge_ + from_range() + to(net) + "masquerade");
  }

  // Other sites' packets then arrive with their own addresses, to which the LAN has no route back.
  void keep_sources(const IpNet& sources) {
    rule(keep_sources_rule(rules_.bridge, sources));
    if (rules_.served.empty()) return;
    for (const IpNet& net : rules_.routed) {
      if (std::ranges::count(rules_.unmasqueraded, net) != 0) continue;
      rule("oifname != " + bridge_ + ip_ + " saddr " + net.text() + " masquerade");
    }
  }

  void guard_output() {
    chain("output", "filter hook output priority 0");
    // NAT traversal would find a "direct" path to a private address through the overlay itself.
    for (const std::uint16_t port : rules_.udp_ports)
      rule("oifname " + bridge_ + beyond_range() + "udp sport " + std::to_string(port) + " drop");
    // A redirected container would stay with a failed gateway. ICMP's type 5 lies where a port
    // does.
    rule("oifname " + bridge_ +
         (ip_ == "ip" ? "meta l4proto icmp th sport 1280-1535" : "icmpv6 type nd-redirect") +
         " drop");
  }

  // Seeing one direction only, connection tracking calls packets invalid, and firewalls drop them.
  void skip_tracking() {
    chain("untracked", "filter hook prerouting priority -300");
    for (const IpNet& net : rules_.untracked)
      rule("iifname " + bridge_ + from_range() + beyond_range() + to(net) + "notrack");
  }

  // After DNAT, which gives a published port's packets the container's address.
  void mark_inbound() {
    const std::string bit = std::to_string(kInboundMark);
    chain("inbound", "filter hook prerouting priority -90");
    rule("iifname != " + bridge_ + to(rules_.range) + "ct state new ct mark set ct mark or " + bit);
    rule("ct mark and " + bit + " == " + bit + " meta mark set meta mark or " + bit);
  }

  const RouteRules& rules_;
  std::string ip_, table_, bridge_, text_, chain_;
};

}  // namespace

Result<RouteChanges> keep_mesh_routes(Netlink& nl, const std::vector<Route>& wanted) {
  const auto present = routes_of_protocol(nl, kMeshProtocol);
  if (!present) return present.error();
  std::map<std::pair<std::uint32_t, IpNet>, Route> unwanted;
  for (const Route& route : *present)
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

Result<bool> keep_exit_rules(Netlink& nl, Family family, const std::string& bridge, bool wanted) {
  bool changed = false;
  // The exit table must never apply without the rule before it.
  for (const std::uint32_t table :
       {wanted ? kMainTable : kExitTable, wanted ? kExitTable : kMainTable}) {
    const auto done = change_exit_rule(nl, family, bridge, wanted, table);
    if (!done) return done;
    changed = changed || *done;
  }
  return changed;
}

std::string render_route_rules(const RouteRules& rules) {
  return RouteRulesText(rules).text();
}

Result<> remove_route_rules(Nft& nft, Family family) {
  const auto gone = nft.delete_table(nft_family(family), kRoutesNftTable);
  return !gone && lacks_family(gone.error()) ? Result<>() : gone;
}

Result<> remove_mesh_routing(Nft& nft, const std::string& bridge) {
  auto nl = Netlink::open();
  if (!nl) return nl.error();
  for (const Family family : kFamilies) {
    if (const auto gone = keep_exit_rules(*nl, family, bridge, false); !gone) return gone.error();
    if (auto gone = remove_route_rules(nft, family); !gone) return gone;
  }
  if (const auto gone = keep_mesh_routes(*nl, {}); !gone) return gone.error();
  return {};
}

}  // namespace weft::linux_net
