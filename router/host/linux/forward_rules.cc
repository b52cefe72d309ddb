// SPDX-License-Identifier: Apache-2.0
#include "router/host/linux/forward_rules.h"

#include <algorithm>

#include "router/host/linux/dns_rules.h"
#include "router/host/linux/masquerade.h"

namespace weft::linux_net {
namespace {

class FilterText {
 public:
  explicit FilterText(Family family)
      : ip_(to_string(nft_family(family))),
        table_(" " + ip_ + " " + std::string(kNftTable)),
        text_("add table" + table_ + "\n") {}

  void chain(const std::string& name, const std::string& hook = "") {
    chain_ = table_ + " " + name;
    text_ += "add chain" + chain_ +
             (hook.empty() ? "" : " { type filter hook " + hook + "; policy accept; }") +
             "\nflush chain" + chain_ + "\n";
  }
  void rule(const std::string& text) { text_ += "add rule" + chain_ + " " + text + "\n"; }
  void rules_for(const char* field, const std::vector<IpNet>& nets, const std::string& rest) {
    constexpr std::size_t kPerSet = 256;  // so that its elements fit into one netlink attribute
    if (nets.size() == 1) return rule(ip_ + " " + field + " " + nets.front().text() + " " + rest);
    for (std::size_t first = 0; first < nets.size(); first += kPerSet) {
      std::string text = ip_ + " " + field + " { ";
      for (std::size_t i = first; i < std::min(first + kPerSet, nets.size()); ++i)
        text.append(i == first ? "" : ", ").append(nets[i].text());
      rule(text.append(" } ").append(rest));
    }
  }
  const std::string& text() const { return text_; }

 private:
  std::string ip_, table_, text_, chain_;
};

std::string accept_from(const std::string& device) {
  return device.empty() ? "accept" : "iifname \"" + device + "\" accept";
}

}  // namespace

std::string render_inbound_filter(const ForwardRules& rules) {
  if (rules.addresses.empty()) return "";
  FilterText out(rules.family);
  out.chain("inbound");
  out.rule(accept_from("lo"));
  for (const std::string& bridge : rules.local_bridges)
    if (is_plain_name(bridge)) out.rule(accept_from(bridge));
  // A provider may number its routers from the same range, and their ICMP errors must arrive.
  if (rules.family == Family::ipv4) out.rule("meta l4proto icmp ct state related accept");
  // A forged source could otherwise match a tracked connection, or use a published port.
  for (const IpNet& address : rules.addresses)
    out.rules_for("saddr", {address.subnet()}, "drop");
  // Not all established connections, or those of a network that is no longer admitted would last.
  out.rule("ct direction reply accept");
  out.rule("ct state related accept");
  out.rule("ct status dnat accept");
  for (const auto& [device, sources] : rules.admitted) {
    if (device.empty() || is_plain_name(device))
      out.rules_for("saddr", sources, accept_from(device));
  }
  out.rule("drop");
  // With br_netfilter, bridged frames pass here too, with the bridge as both interfaces.
  const std::string from_outside = "iifname != \"" + rules.bridge + "\" jump inbound";
  out.chain("to_mesh", "forward priority -10");
  out.rule("oifname \"" + rules.bridge + "\" " + from_outside);
  // Linux accepts a packet for any of its addresses on any interface, even without forwarding.
  out.chain("to_mesh_address", "input priority -10");
  for (const IpNet& address : rules.addresses)
    out.rules_for("daddr", {IpNet::single(address.addr())}, from_outside);
  return out.text();
}

std::string render_invalid_filter(const ForwardRules& rules) {
  if (rules.masqueraded_from.empty() && rules.masqueraded_to.empty()) return "";
  FilterText out(rules.family);
  out.chain("skipped_by_nat");
  // Such connections may pass this host in one direction only, which makes their packets invalid.
  out.rules_for("saddr", rules.unmasqueraded_from, "accept");
  out.rules_for("daddr", rules.unmasqueraded_to, "accept");
  out.rules_for("saddr", rules.masqueraded_from, "drop");
  out.rules_for("daddr", rules.masqueraded_to, "drop");
  // After IPVS, which translates its replies at priority 100 without connection tracking.
  out.chain("from_mesh", "forward priority 110");
  out.rule("ct state invalid iifname \"" + rules.bridge + "\" oifname != \"" + rules.bridge +
           "\" jump skipped_by_nat");
  return out.text();
}

}  // namespace weft::linux_net
