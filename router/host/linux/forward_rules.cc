// SPDX-License-Identifier: Apache-2.0
#include "router/host/linux/forward_rules.h"

#include <algorithm>

#include "router/host/linux/dns_rules.h"
#include "router/host/linux/masquerade.h"

namespace weft::linux_net {
namespace {

std::string from_device(const std::string& device) {
  return device.empty() ? "" : "iifname \"" + device + "\" ";
}

// With br_netfilter, bridged frames pass the hooks too, with the bridge as both interfaces.
std::string from_outside(const ForwardRules& rules) {
  return "iifname != \"" + rules.bridge + "\" ";
}

std::string into_mesh(const ForwardRules& rules) {
  return "oifname \"" + rules.bridge + "\" ";
}

std::string counted_as(const ForwardRules& rules, std::string_view reason,
                       const std::string& verdict = "drop") {
  return (rules.counts_drops ? "counter " : "") + verdict + " comment \"" + std::string(reason) +
         "\"";
}

class FilterText {
 public:
  explicit FilterText(Family family)
      : ip_(to_string(nft_family(family))),
        table_(" " + ip_ + " " + std::string(kNftTable)),
        text_("add table" + table_ + "\n") {}

  // Keeps the rules that the chain has.
  void declare(const std::string& name) { text_ += "add chain" + table_ + " " + name + "\n"; }
  void chain(const std::string& name, const std::string& hook = "", const char* type = "filter") {
    declare(hook.empty() ? name
                         : name + " { type " + type + " hook " + hook + "; policy accept; }");
    chain_ = table_ + " " + name;
    text_ += "flush chain" + chain_ + "\n";
  }
  void rule(const std::string& text) { text_ += "add rule" + chain_ + " " + text + "\n"; }
  void rules_from(const std::vector<std::string>& devices, const std::string& rest) {
    for (const std::string& device : devices)
      if (is_plain_name(device)) rule(from_device(device) + rest);
  }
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

// Accepts the sources that may reach everything, drops forged ones, and returns the others.
void add_admission(const ForwardRules& rules, FilterText& out) {
  out.chain("forged");
  out.rule(counted_as(rules, kForgedSource));
  out.chain("admit");
  out.rules_from({"lo"}, "accept");
  out.rules_from(rules.admitted_devices, "accept");
  // A provider may number its routers from the same range, and their ICMP errors must arrive.
  if (rules.family == Family::ipv4) out.rule("meta l4proto icmp ct state related accept");
  // A forged source could otherwise match a tracked connection.
  for (const IpNet& address : rules.addresses)
    out.rules_for("saddr", {address.subnet()}, "goto forged");
  // Not all established connections, or those of a network that is no longer admitted would last.
  out.rule("ct direction reply accept");
  out.rule("ct state related accept");
  out.rules_for("saddr", rules.listed, "accept");
  out.rules_from(rules.docker_bridges, "return");
  for (const auto& [device, sources] : rules.admitted) {
    if (device.empty() || is_plain_name(device))
      out.rules_for("saddr", sources, from_device(device) + "accept");
  }
}

void add_inbound(const ForwardRules& rules, FilterText& out) {
  out.declare("refuse_dns");
  if (!rules.docker_bridges.empty()) out.chain(kDockerDropChain);
  out.rules_from(rules.docker_bridges, counted_as(rules, kFromDocker));
  out.chain("inbound");
  out.rule("jump admit");
  // Only at published ports, so that outside servers numbered within the range can still reply.
  out.rules_for("saddr", rules.container_ranges, "ct status dnat goto forged");
  out.rule("ct status dnat accept");
  if (!rules.docker_bridges.empty()) out.rule(std::string("jump ") + kDockerDropChain);
  out.rule("jump refuse_dns");
  out.rule(counted_as(rules, kNotAdmitted));
}

// A container's address on such a network may be real or forged, so the server must not see it.
void add_unmasqueraded_clients(const ForwardRules& rules, FilterText& out) {
  if (rules.unmasqueraded_devices.empty()) return;
  out.chain("hide_container");
  out.rules_for("saddr", rules.container_ranges, "masquerade");
  out.chain("published_nat", "postrouting priority 90", "nat");
  out.rules_from(rules.unmasqueraded_devices,
                 into_mesh(rules) + "ct status dnat jump hide_container");
  // Only a first packet, which lacks IPS_CONFIRMED (8), or one of a masqueraded connection. Any
  // other belongs to a connection that began within the mesh.
  out.chain("published");
  out.rules_for("saddr", rules.container_ranges, "ct status & 8 == 0 accept");
  out.rules_for("saddr", rules.container_ranges, "ct direction original ct status snat accept");
}

// Before DNAT, after which a ClusterIP looks like a published port. IPVS forwards nothing at all.
void add_cluster_ips(const ForwardRules& rules, FilterText& out) {
  if (rules.cluster_ips.empty()) return;
  out.chain("cluster_ips");
  out.rule("jump admit");
  out.rule(counted_as(rules, kClusterIp));
  out.chain("to_services", "prerouting priority -140");
  out.rules_for("daddr", rules.cluster_ips, from_outside(rules) + "jump cluster_ips");
}

}  // namespace

std::string render_inbound_filter(const ForwardRules& rules) {
  if (rules.addresses.empty()) return "";
  FilterText out(rules.family);
  add_admission(rules, out);
  add_inbound(rules, out);
  add_unmasqueraded_clients(rules, out);
  add_cluster_ips(rules, out);
  out.chain("to_mesh", "forward priority -10");
  if (rules.filters_only_docker) {
    out.rules_from(rules.docker_bridges, into_mesh(rules) + "jump inbound");
    return out.text();
  }
  out.rules_from(rules.unmasqueraded_devices, into_mesh(rules) + "ct status dnat jump published");
  out.rule(into_mesh(rules) + from_outside(rules) + "jump inbound");
  out.chain("mesh_address");
  out.rules_from(rules.docker_bridges, "accept");
  out.rule("goto inbound");
  // Linux accepts a packet for any of its addresses on any interface, even without forwarding.
  out.chain("to_mesh_address", "input priority -10");
  for (const IpNet& address : rules.addresses) {
    out.rules_for("daddr", {IpNet::single(address.addr())},
                  from_outside(rules) + "jump mesh_address");
  }
  return out.text();
}

std::string render_inbound_additions(const ForwardRules& rules) {
  if (rules.addresses.empty()) return "";
  FilterText out(rules.family);
  if (rules.filters_only_docker) {
    // Docker can create a network while weaver is stopped.
    out.chain("from_new_bridges", "forward priority -9");
    out.rule(from_device(std::string(kDockerBridgePrefix) + "*") + from_outside(rules) +
             into_mesh(rules) + "jump inbound");
  }
  if (!rules.rejects_dns) return out.text();
  // Only this error makes every resolver ask its next server at once.
  const std::string icmp = rules.family == Family::ipv4 ? "icmp" : "icmpv6";
  const std::string reject =
      counted_as(rules, kNotAdmitted, "reject with " + icmp + " port-unreachable");
  out.chain("refuse_dns");
  for (const IpNet& address : rules.addresses) {
    for (const char* port : {"udp dport 53 ", "tcp dport 53 "})
      out.rules_for("daddr", {IpNet::single(address.addr())}, port + reject);
  }
  return out.text();
}

std::string render_invalid_filter(const ForwardRules& rules) {
  if (rules.masqueraded_from.empty() && rules.masqueraded_to.empty()) return "";
  FilterText out(rules.family);
  out.chain("skipped_by_nat");
  // Such connections may pass this host in one direction only, which makes their packets invalid.
  out.rules_for("saddr", rules.unmasqueraded_from, "accept");
  out.rules_for("daddr", rules.unmasqueraded_to, "accept");
  out.rules_for("saddr", rules.masqueraded_from, counted_as(rules, kInvalidState));
  out.rules_for("daddr", rules.masqueraded_to, counted_as(rules, kInvalidState));
  // After IPVS, which translates its replies at priority 100 without connection tracking.
  out.chain("from_mesh", "forward priority 110");
  out.rule("ct state invalid iifname \"" + rules.bridge + "\" oifname != \"" + rules.bridge +
           "\" jump skipped_by_nat");
  return out.text();
}

}  // namespace weft::linux_net
