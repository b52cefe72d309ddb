// SPDX-License-Identifier: Apache-2.0
#include "router/host/linux/dns_rules.h"

#include "base/self_test_port.h"
#include "base/text.h"
#include "router/host/linux/link.h"

namespace weft::linux_net {
namespace {

// "add chain ip weft-dns REST"
std::string dns_command(std::string_view verb, const std::string& rest) {
  return std::string(verb) + " ip " + std::string(kDnsTable) + " " + rest + "\n";
}

std::string counting_chain(const DnsRules& rules, const std::string& name, int priority) {
  std::string out = dns_command("add chain", name + " { type filter hook input priority " +
                                                 std::to_string(priority) + "; policy accept; }");
  const std::string match = name + " ether saddr != " + kTestPortMac.text() + " ip daddr " +
                            rules.server.text() + " udp dport 53 iifname \"";
  for (const std::string& bridge : rules.bridges)
    out += dns_command("add rule", match + bridge + "\" counter");
  return out;
}

}  // namespace

bool is_plain_name(std::string_view bridge) {
  return valid_link_name(bridge) && bridge.find_first_of("\"\\*") == std::string_view::npos;
}

std::string render_dns_rules(const DnsRules& rules) {
  // Filters of iptables, ufw and firewalld have priorities near 0.
  constexpr int kAroundFilters = 290;
  std::string out =
      dns_command("add table", "") + dns_command("delete table", "") + dns_command("add table", "");
  out += counting_chain(rules, std::string(kDnsArrivedChain), -kAroundFilters);
  out += counting_chain(rules, std::string(kDnsPassedChain), kAroundFilters);
  if (rules.redirected_servers.empty()) return out;
  out += dns_command("add set", "fallback { type ipv4_addr; flags timeout; timeout 25s; }");
  out +=
      dns_command("add chain", "divert { type nat hook prerouting priority -100; policy accept; }");
  for (const char* protocol : {"udp", "tcp"}) {
    out += dns_command("add rule", "divert ip saddr " + rules.redirected_clients.text() +
                                       " ip daddr @fallback " + protocol + " dport 53 dnat to " +
                                       rules.server.text());
  }
  return out + render_dns_renewal(rules);
}

std::string render_dns_renewal(const DnsRules& rules) {
  if (rules.redirected_servers.empty()) return "";
  std::vector<std::string> servers;
  servers.reserve(rules.redirected_servers.size());
  for (const Ipv4Addr server : rules.redirected_servers)
    servers.push_back(server.text());
  return dns_command("flush set", "fallback") +
         dns_command("add element", "fallback { " + join(servers, ", ") + " }");
}

}  // namespace weft::linux_net
