// SPDX-License-Identifier: Apache-2.0
#include "router/host/linux/policy_tables.h"

#include <algorithm>
#include <cerrno>

#include "router/host/linux/bridge_plumbing.h"
#include "router/host/linux/nft_elements.h"

namespace weft::linux_net {

Result<bool> has_policy_tables(Nft& nft) {
  const auto chains = nft.chains();
  if (!chains) return chains.error();
  return std::ranges::any_of(*chains,
                             [](const NftChain& chain) { return chain.table == kPolicyTable; });
}

Result<> remove_policy_tables(Nft& nft) {
  for (const NftFamily family : {NftFamily::inet, NftFamily::bridge}) {
    auto gone = nft.delete_table(family, kPolicyTable);
    // A kernel without the family holds no such table.
    if (!gone && gone.error().sys_errno != EOPNOTSUPP) return gone;
  }
  return open_overlay_port(nft);
}

Result<std::string> read_rules_stamp(Nft& nft) {
  const auto found = nft.elements().elements({.family = NftFamily::bridge,
                                              .table = std::string(kPolicyTable),
                                              .set = std::string(kRulesStampSet)});
  if (!found && found.error().code != Errc::not_found) return found.error();
  if (!found || found->size() != 1) return std::string();
  const std::string_view padded = as_text(found->front().key);
  return std::string(padded.substr(0, padded.find('\0')));
}

std::string render_closed_table() {
  const std::string table = " bridge " + std::string(kClosedTable);
  return "add table" + table + "\ndelete table" + table + "\nadd table" + table + "\nadd chain" +
         table +
         " arrival { type filter hook prerouting priority -300; policy accept; }\nadd rule" +
         table + " arrival iifname \"" + std::string(kBridgeEnd) + "\" ether type != arp drop\n";
}

Result<> open_overlay_port(Nft& nft) {
  // Even deleting an absent table notifies everyone who watches the firewall, weaver included.
  const auto table = nft.snapshot(NftFamily::bridge, kClosedTable);
  if (!table && table.error().code == Errc::not_found) return {};
  const auto gone = nft.delete_table(NftFamily::bridge, kClosedTable);
  return !gone && gone.error().sys_errno == EOPNOTSUPP ? Result<>() : gone;
}

std::string render_boot_policy(const std::string& bridge, const std::vector<IpNet>& ranges,
                               const std::vector<IpNet>& sources) {
  const std::string frames = " bridge " + std::string(kPolicyTable) + " ";
  const std::string packets = " inet " + std::string(kPolicyTable) + " ";
  const std::string stamp = frames + std::string(kRulesStampSet);
  const std::string chain = "boot { type filter hook forward priority -5; policy accept; }\n";
  std::string out = "add table" + frames + "\nadd table" + packets + "\nadd set" + stamp +
                    " { type ifname; }\nadd element" + stamp + " { \"" + std::string(kBootStamp) +
                    "\" }\nadd chain" + frames + chain + "add chain" + packets + chain;
  const auto drop = [&out](const std::string& rule, const std::vector<IpNet>& nets) {
    for (const IpNet& net : nets) {
      out += "add rule" + rule + (net.family() == Family::ipv4 ? " ip" : " ip6") + " saddr " +
             net.text() + " drop\n";
    }
  };
  drop(frames + "boot", ranges);
  drop(packets + "boot oifname \"" + bridge + "\"", sources);
  return out;
}

}  // namespace weft::linux_net
