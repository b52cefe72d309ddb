// SPDX-License-Identifier: Apache-2.0
#include "router/cli/setup/firewall_remedy.h"

#include <algorithm>
#include <array>

#include "base/plain_word.h"
#include "base/text.h"
#include "router/cli/setup/firewalld.h"
#include "router/cli/setup/runtime_setup.h"
#include "router/dns/core/domain_name.h"

namespace weft::cli {
namespace {

Remedy by_ufw(const FirewallOpening& opening) {
  return {"ufw allow" + (opening.interface.empty() ? "" : " in on " + opening.interface) +
          (opening.source ? " from " + opening.source->text() : "") + " to " +
          (opening.destination ? opening.destination->text() : "any") + " port " +
          std::to_string(opening.port) +
          (opening.protocols.size() == 1 ? " proto " + opening.protocols.front() : "")};
}

// Another zone would open the port to its other interfaces too.
Remedy by_firewalld(const FirewallOpening& opening) {
  constexpr std::uint16_t kDns = 53;
  const std::string what = opening.port == kDns ? "service=dns"
                                                : "port=" + std::to_string(opening.port) + "/" +
                                                      opening.protocols.front();
  return {"firewall-cmd --permanent --zone=weave --add-" + what + " && firewall-cmd --reload",
          "docs/firewalls.md shows how to create that zone."};
}

Remedy by_iptables(const std::string& insert, const FirewallOpening& opening) {
  const std::string match = (opening.interface.empty() ? "" : " -i " + opening.interface) +
                            (opening.source ? " -s " + opening.source->text() : "") +
                            (opening.destination ? " -d " + opening.destination->text() : "");
  std::vector<std::string> commands;
  commands.reserve(opening.protocols.size());
  for (const std::string& protocol : opening.protocols) {
    commands.push_back(
        join({insert + match, "-p", protocol, "--dport", std::to_string(opening.port), "-j ACCEPT"},
             " "));
  }
  return {join(commands, " && "),
          "To keep it after a reboot, save the rules, as with netfilter-persistent save."};
}

Remedy by_nftables(const trace::Rule& rule, const FirewallOpening& opening) {
  const auto address = [](const char* end, const std::optional<IpAddr>& ip) -> std::string {
    return ip ? (ip->is_ipv4() ? " ip " : " ip6 ") + std::string(end) + " " + ip->text() : "";
  };
  const std::string protocol = opening.protocols.size() == 1
                                   ? opening.protocols.front()
                                   : "meta l4proto { " + join(opening.protocols, ", ") + " } th";
  return {join({"nft insert rule", rule.family, rule.table, rule.chain}, " ") +
              (opening.interface.empty() ? "" : " iifname " + opening.interface) +
              address("saddr", opening.source) + address("daddr", opening.destination) + " " +
              protocol + " dport " + std::to_string(opening.port) + " accept",
          "To keep it after a reboot, add that rule to the chain in /etc/nftables.conf."};
}

}  // namespace

bool ufw_runs() {
  return text_of_file("/etc/ufw/ufw.conf").contains("\nENABLED=yes");
}

FirewallManager local_firewall_manager() {
  return {.ufw = ufw_runs(), .firewalld = firewalld_runs()};
}

bool is_input_filter(const trace::Rule& rule) {
  return !rule.table.starts_with("weft") &&
         (dns::lower_case(rule.chain).contains("input") || rule.chain.starts_with("filter_IN_"));
}

std::optional<Remedy> remedy_for(const std::optional<trace::Rule>& rule,
                                 const FirewallOpening& opening, FirewallManager manager) {
  if (rule && !has_plain_names(*rule)) return std::nullopt;
  const std::string iptables = rule ? iptables_of(*rule) : "iptables";
  const bool is_filter = !iptables.empty() && (!rule || rule->table == "filter");
  // ufw's own rules come before the policy, but not before another program's rule in INPUT.
  const bool is_ufws = !rule || rule->handle == 0 || rule->chain.starts_with("ufw");
  if (is_filter && is_ufws && manager.ufw) return by_ufw(opening);
  if (rule ? rule->table == "firewalld" : manager.firewalld) return by_firewalld(opening);
  if (!rule) return by_iptables("iptables -I INPUT", opening);
  // iptables writes its chains in capitals, and cannot read rules that only nft can write.
  if (iptables.empty() || rule->chain == "input") return by_nftables(*rule, opening);
  return by_iptables(iptables + (is_filter ? "" : " -t " + rule->table) + " -I " + rule->chain,
                     opening);
}

std::string iptables_of(const trace::Rule& rule) {
  constexpr std::array<std::string_view, 5> kTables{"filter", "nat", "mangle", "raw", "security"};
  if (std::ranges::count(kTables, rule.table) == 0) return "";
  return rule.family == "ip" ? "iptables" : rule.family == "ip6" ? "ip6tables" : "";
}

bool has_plain_names(const trace::Rule& rule) {
  return is_plain_word(rule.family) && is_plain_word(rule.table) && is_plain_word(rule.chain);
}

}  // namespace weft::cli
