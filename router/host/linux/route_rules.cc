// SPDX-License-Identifier: Apache-2.0
#include "router/host/linux/route_rules.h"

#include <algorithm>

#include "router/host/linux/masquerade.h"

namespace weft::linux_net {
namespace {

// `mark` is "ct mark" or "meta mark".
std::string clear_path(const std::string& mark) {
  return mark + " set " + mark + " and " + std::to_string(~kPathMarkMask);
}
std::string set_path(const std::string& mark, std::uint32_t path) {
  return clear_path(mark) + " " + mark + " set " + mark + " or " + std::to_string(path_mark(path));
}
std::string connection_path(const std::string& comparison, std::uint32_t path) {
  return "ct mark and " + std::to_string(kPathMarkMask) + " " + comparison + " " +
         std::to_string(path_mark(path)) + " ";
}

class RouteRulesText {
 public:
  explicit RouteRulesText(const RouteRules& rules)
      : rules_(rules),
        ip_(to_string(nft_family(rules.range.family()))),
        table_(" " + ip_ + " " + std::string(kRoutesNftTable)),
        bridge_("\"" + rules.bridge + "\" "),
        text_("add table" + table_ + "\ndelete table" + table_ + "\nadd table" + table_ + "\n") {}

  std::string all() {
    masquerade();
    const bool steers = rules_.exit || rules_.has_reply_paths();
    if (!rules_.routed.empty() || steers) guard_output();
    if (!rules_.untracked.empty()) skip_tracking();
    if (!rules_.entries.empty()) note_gateways();
    if (rules_.has_reply_paths()) mark_replies();
    if (ip_ == "ip6" && steers) pass_reverse_path_filter();
    clamp_mss();
    return guard();
  }
  std::string guard() {
    if (rules_.exit) mark_inbound();
    guard_forwarding();
    return text_;
  }

 private:
  void chain(const std::string& name, const std::string& hook) {
    chain_ = name;
    text_ += "add chain" + table_ + " " + name +
             (hook.empty() ? "\n" : " { type " + hook + "; policy accept; }\n");
  }
  void rule(const std::string& text) {
    text_ += "add rule" + table_ + " " + chain_ + " " + text + "\n";
  }
  std::string to(const IpNet& net) const {
    return net.prefix_len() == 0 ? "" : ip_ + " daddr " + net.text() + " ";
  }
  std::string from_range() const { return ip_ + " saddr " + rules_.range.text() + " "; }
  std::string beyond_range() const { return ip_ + " daddr != " + rules_.range.text() + " "; }
  std::string from_beyond_range() const { return ip_ + " saddr != " + rules_.range.text() + " "; }
  std::string to_multicast() const {
    return ip_ + " daddr " + (ip_ == "ip" ? "224.0.0.0/3 " : "fe00::/7 ");
  }

  void masquerade() {
    chain("postrouting", "nat hook postrouting priority 101");
    rules_to(rules_.routeless, from_beyond_range() + "masquerade");
    rule(to(rules_.range) + "return");
    rule(to_multicast() + "return");
    for (const IpNet& net : rules_.unmasqueraded)
      rule(to(net) + "return");
    if (!rules_.kept_into_mesh.empty()) keep_sources();
    // Whatever the source: the far side knows no route back to this host's other networks.
    for (const IpNet& net : rules_.routed)
      rule("oifname " + bridge_ + to(net) + "masquerade");
    if (rules_.exit) rule("oifname " + bridge_ + from_range() + "masquerade");
    for (const IpNet& net : rules_.served)
      rule("oifname != " + bridge_ + from_range() + to(net) + "masquerade");
  }

  // Other sites' packets then arrive with their own addresses, to which the LAN has no route back.
  void keep_sources() {
    for (const IpNet& sources : rules_.kept_into_mesh)
      rule(keep_sources_rule(rules_.bridge, sources));
    for (const IpNet& net : rules_.served)
      rule("iifname " + bridge_ + "oifname != " + bridge_ + to(net) + "masquerade");
  }

  // Machines on a LAN may drop the ICMP errors that path MTU discovery needs.
  void clamp_mss() {
    chain("mss", "filter hook forward priority -150");
    const std::string clamp =
        "tcp flags syn tcp option maxseg size set " + std::to_string(rules_.mss);
    const bool gateway = !rules_.served.empty();
    rule("iifname != " + bridge_ + "oifname " + bridge_ + (gateway ? "" : beyond_range()) + clamp);
    rule("iifname " + bridge_ + "oifname != " + bridge_ + (gateway ? "" : from_beyond_range()) +
         clamp);
    // A host on that network answers directly what has come through a gateway.
    for (const IpNet& net : gateway ? std::vector<IpNet>() : rules_.unmasqueraded)
      rule("iifname " + bridge_ + "oifname != " + bridge_ + to(net) + clamp);
  }

  // This needs neither routes nor routing rules, which other programs delete or override.
  void guard_forwarding() {
    const std::string reject =
        ip_ == "ip" ? "reject with icmp host-unreachable" : "reject with icmpv6 no-route";
    chain("guard", "filter hook forward priority -5");
    rule("iifname != " + bridge_ + "accept");
    rule("oifname " + bridge_ + "accept");
    // Runtimes list the host's servers after weaver's, and ask them when it has no answer.
    for (const char* port : {"udp dport 53 ", "tcp dport 53 "}) {
      if (rules_.exit && rules_.dns_via_exit) rule(from_range() + port + reject);
    }
    // First, because such a network is an exception to a route around it.
    for (const auto& [uplink, nets] : rules_.not_behind)
      rules_to(nets, "meta oif " + std::to_string(uplink) + " " + reject);
    rules_to(rules_.subnet_guard.except, "accept");
    rules_to(rules_.subnet_guard.to, reject);
    if (rules_.exit_guard.to.empty()) return;
    rule("meta mark and " + std::to_string(kInboundMark) + " != 0 accept");
    rule(to_multicast() + "accept");
    rules_to(rules_.exit_guard.except, "accept");
    // Without a condition, router/host/netfilter would take this for a firewall, and open it.
    rule(beyond_range() + reject);
  }

  void rules_to(const std::vector<IpNet>& nets, const std::string& verdict) {
    rules_for("daddr", nets, verdict);
  }
  void rules_for(const char* field, const std::vector<IpNet>& nets, const std::string& verdict) {
    constexpr std::size_t kPerSet = 256;  // so that its elements fit into one netlink attribute
    for (std::size_t first = 0; first < nets.size(); first += kPerSet) {
      std::string text = ip_ + " " + field + " { ";
      for (std::size_t i = first; i < std::min(first + kPerSet, nets.size()); ++i)
        text.append(i == first ? "" : ", ").append(nets[i].text());
      rule(text.append(" } ").append(verdict));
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

  // For each packet, because a LAN's router may change to another gateway; and after the mangle
  // table, where `CONNMARK --save-mark` would erase it.
  void note_gateways() {
    chain("note_gateway", "");
    for (const auto& [entry, nets] : rules_.entries) {
      const auto& [path, gateway] = entry;
      rules_for("saddr", nets,
                "ether saddr " + gateway.text() + " " + connection_path("!=", path) +
                    set_path("ct mark", path));
    }
    // Also at forward, because in Linux 5.10 `ether saddr` matches no bridged packet afterward.
    for (const std::string hook : {"input", "forward", "postrouting"}) {
      chain("requests_" + hook, "filter hook " + hook + " priority -140");
      rule(from_beyond_range() + "ct direction original jump note_gateway");
    }
  }

  void mark_replies() {
    chain("replies", "");
    rules_to(rules_.other_subnets, set_path("meta mark", kOnLinkPath));
    rule(to(rules_.range) + "return");
    for (const auto& [entry, nets] : rules_.entries)
      rules_to(nets, connection_path("==", entry.first) + set_path("meta mark", entry.first));
    // After DNAT, and after `CONNMARK --restore-mark`, which gives requests the mark too.
    chain("replies_prerouting", "filter hook prerouting priority 900");
    rule("iifname " + bridge_ + clear_path("meta mark"));
    rule("ct direction reply jump replies");
    // After a change of gateway, the network's side of a running flow can arrive here first.
    if (!rules_.other_subnets.empty()) {
      rules_for("saddr", rules_.served_unmasqueraded,
                "iifname != " + bridge_ + to(rules_.range) + "jump replies");
    }
    chain("replies_output", "route hook output priority -90");
    rule("ct direction reply jump replies");
    // The kernel path would route its own packets by the mark.
    chain("replies_postrouting", "filter hook postrouting priority -140");
    rule("oifname " + bridge_ + clear_path("meta mark"));
  }

  // firewalld checks the way back of IPv6 packets by their mark, at priority 10.
  void pass_reverse_path_filter() {
    chain("before_rpfilter", "filter hook prerouting priority -90");
    rule("iifname " + bridge_ + set_path("meta mark", kOnLinkPath));
    chain("after_rpfilter", "filter hook prerouting priority 800");
    rule("iifname " + bridge_ + clear_path("meta mark"));
  }

  const RouteRules& rules_;
  std::string ip_, table_, bridge_, text_, chain_;
};

}  // namespace

std::string render_route_rules(const RouteRules& rules) {
  return RouteRulesText(rules).all();
}

std::string render_boot_guard(RouteRules rules) {
  if (rules.subnet_guard.to.empty() && rules.exit_guard.to.empty()) return "";
  rules.not_behind.clear();  // a boot renumbers interfaces
  return RouteRulesText(rules).guard();
}

}  // namespace weft::linux_net
