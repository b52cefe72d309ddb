// SPDX-License-Identifier: Apache-2.0
#include "router/host/linux/masquerade.h"

#include <algorithm>

#include "router/host/linux/dns_rules.h"

namespace weft::linux_net {
namespace {

// The kernel refuses overlapping intervals; adjacent ones are merged for a smaller set.
std::vector<IpRange> merged(std::vector<IpRange> ranges) {
  std::erase_if(ranges, [](const IpRange& r) { return r.empty(); });
  std::sort(ranges.begin(), ranges.end());
  std::vector<IpRange> out;
  for (const IpRange& r : ranges) {
    if (!out.empty() && r.start <= out.back().end) {
      out.back().end = std::max(out.back().end, r.end);
    } else {
      out.push_back(r);
    }
  }
  return out;
}

// Docker masquerades the whole range in a table of its own, and the first translation counts.
std::string preempt_docker(const HostRules& rules, const std::string& ip,
                           const std::string& table) {
  if (!rules.published || rules.unmasqueraded_to.empty()) return "";
  std::string out = "add chain" + table +
                    " unmasqueraded { type nat hook postrouting priority 99; policy accept; }\n";
  const std::string rule =
      "add rule" + table + " unmasqueraded iifname \"" + rules.bridge + "\" " + ip + " daddr ";
  for (const IpNet& net : rules.unmasqueraded_to)
    out.append(rule).append(net.text()).append(" snat to ").append(ip).append(" saddr\n");
  return out;
}

}  // namespace

bool is_masqueraded(const HostRules& rules) {
  if (std::ranges::none_of(rules.exposed, &ExposedCidr::nat)) return false;
  if (rules.family == Family::ipv4) return true;
  return IpNet::parse("fc00::/7")->contains(rules.mapping.in(rules.family, Ipv4Addr{}));
}

NftFamily nft_family(Family family) {
  return family == Family::ipv4 ? NftFamily::ip : NftFamily::ip6;
}

std::string keep_sources_rule(const std::string& bridge, const IpNet& sources) {
  const std::string ip(to_string(nft_family(sources.family())));
  const std::string from = sources.prefix_len() == 0 ? "" : ip + " saddr " + sources.text() + " ";
  return "oifname \"" + bridge + "\" " + from + "ct status & dnat == 0 return";
}

// A chain for NAT makes the kernel follow every connection of the host, the overlay's own packets
// included, so there is none as long as no subnet needs it.
std::string render_host_rules(const HostRules& rules) {
  const bool ipv4 = rules.family == Family::ipv4;
  const std::string ip(to_string(nft_family(rules.family)));
  const std::string table = " " + ip + " " + std::string(kNftTable);
  std::string out = "add table" + table + "\ndelete table" + table + "\nadd table" + table + "\n";
  if (!is_masqueraded(rules)) return out;
  const auto spelt = [&](auto number) {
    return rules.mapping.in(rules.family, number);
  };
  const std::string rule = "add rule" + table + " postrouting ";
  const std::string from = ip + " saddr ", to = ip + " daddr ";
  if (rules.no_masq_local || rules.kept_to_local) {
    std::string ranges;
    for (const IpRange& r : merged(rules.local_ranges)) {
      ranges += (ranges.empty() ? "" : ", ") + spelt(r.start).text() + "-" +
                spelt(Ipv4Addr{r.end.value - 1}).text();
    }
    out += "add set" + table + " local_ranges { type " + (ipv4 ? "ipv4_addr" : "ipv6_addr") +
           "; flags interval; ";
    out += ranges.empty() ? "}\n" : "elements = { " + ranges + " }; }\n";
  }
  out += "add chain" + table +
         " postrouting { type nat hook postrouting priority 100; policy accept; }\n";
  for (const IpNet& sources : rules.kept_into_mesh)
    out.append(rule).append(keep_sources_rule(rules.bridge, sources)).append("\n");
  if (rules.no_masq_local) out += rule + to + "@local_ranges return\n";
  if (rules.kept_to_local) out += rule + to + "@local_ranges ct status & dnat == 0 return\n";
  if (rules.published)
    out += rule + to + spelt(*rules.published).text() + " ct status dnat return\n";
  // The next weaver reads these addresses from the comments.
  for (const Ipv4Addr address : rules.published_static) {
    const std::string text = spelt(address).text();
    out.append(rule).append(to).append(text).append(" ct status dnat return");
    out.append(" comment \"").append(text).append("\"\n");
  }
  for (const IpNet& net : rules.unmasqueraded_to)
    out.append(rule).append(to).append(net.text()).append(" return\n");
  for (const IpNet& net : rules.unmasqueraded_from)
    out.append(rule).append(from).append(net.text()).append(" return\n");
  // 224.0.0.0/3 has multicast and 255.255.255.255. With br_netfilter, bridged frames pass here too.
  const auto rules_of = [&](const std::string& subnet) {
    return rule + from + subnet + " " + to + (ipv4 ? "224.0.0.0/3" : "ff00::/8") + " return\n" +
           rule + to + subnet + " " + from + "!= " + subnet + " masquerade\n" +  //
           rule + from + subnet + " " + to + "!= " + subnet + " masquerade\n";
  };
  for (const ExposedCidr& exposed : rules.exposed)
    if (exposed.nat) out += rules_of(spelt(exposed.address).subnet().text());
  return out + preempt_docker(rules, ip, table);
}

bool may_masquerade(const HostRules& rules, const IpAddr& from, const IpAddr& to) {
  return is_masqueraded(rules) && std::ranges::any_of(rules.exposed, [&](const ExposedCidr& one) {
           const IpNet subnet = rules.mapping.in(rules.family, one.address);
           return one.nat && subnet.contains(from) != subnet.contains(to);
         });
}

Result<> remove_host_rules(Nft& nft) {
  if (auto gone = nft.delete_table(NftFamily::ip, kDnsTable); !gone) return gone;
  if (auto gone = nft.delete_table(NftFamily::ip, kNftTable); !gone) return gone;
  // A kernel without IPv6 holds no such table.
  auto gone = nft.delete_table(NftFamily::ip6, kNftTable);
  return !gone && gone.error().sys_errno == EOPNOTSUPP ? Result<>() : gone;
}

}  // namespace weft::linux_net
