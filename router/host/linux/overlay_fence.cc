// SPDX-License-Identifier: Apache-2.0
#include "router/host/linux/overlay_fence.h"

#include <string>

#include "router/host/linux/bridge_plumbing.h"
#include "router/host/linux/tap.h"

namespace weft::linux_net {
namespace {

std::string add_to_fence(const std::string& kind, const std::string& text) {
  return "add " + kind + " bridge " + std::string(kFenceTable) + " " + text + "\n";
}

std::string empty_fence() {
  const std::string table = " table bridge " + std::string(kFenceTable) + "\n";
  return "add" + table + "delete" + table + "add" + table;
}

std::string fence_chain(const std::string& hook, const char* match, const char* verdict) {
  std::string out = add_to_fence(
      "chain", hook + " { type filter hook " + hook + " priority -300; policy accept; }");
  for (const std::string_view port : {kBridgeEnd, kTapEnd})
    out += add_to_fence("rule", hook + " " + match + " \"" + std::string(port) + "\" " + verdict);
  return out;
}

}  // namespace

std::string render_overlay_fence() {
  return empty_fence() + fence_chain("prerouting", "iifname", "drop") +
         fence_chain("postrouting", "oifname", "drop");
}

// ARP requests and neighbor solicitations for an address may come in, because their replies have
// it as their source. The owner's frames stay out too, or local containers would alternate between
// two holders.
std::string render_address_fence(const std::vector<IpAddr>& addresses) {
  if (addresses.empty()) return "";
  std::string out = empty_fence() + add_to_fence("set", "denied { type ipv4_addr; }") +
                    add_to_fence("set", "denied6 { type ipv6_addr; }") +
                    add_to_fence("chain", "sources") + add_to_fence("chain", "inbound");
  for (const IpAddr& one : addresses) {
    out +=
        add_to_fence("element", (one.is_ipv4() ? "denied { " : "denied6 { ") + one.text() + " }");
  }
  for (const char* rule : {"sources ip saddr @denied drop", "sources arp saddr ip @denied drop",
                           "sources ip6 saddr @denied6 drop", "inbound ip daddr @denied drop",
                           "inbound ip6 daddr @denied6 drop", "inbound jump sources"})
    out += add_to_fence("rule", rule);
  return out + fence_chain("prerouting", "iifname", "jump inbound") +
         fence_chain("postrouting", "oifname", "jump sources");
}

bool has_fence_table() {
  auto nft = Nft::open();
  return nft && nft->rules(NftFamily::bridge, kFenceTable, "prerouting");
}

}  // namespace weft::linux_net
