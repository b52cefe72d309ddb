// SPDX-License-Identifier: Apache-2.0
#include "plugin/kube/host/kernel_options.h"

#include <cerrno>

#include "router/host/linux/bridge.h"
#include "router/host/linux/netns.h"
#include "router/host/linux/nft.h"
#include "router/host/linux/veth.h"

namespace weft::kube {
namespace {

Result<> try_bridge() {
  auto nl = linux_net::Netlink::open();
  if (!nl) return nl.error();
  const auto made = linux_net::create_bridge(*nl, "bridge");
  return made ? Result<>() : made.error();
}

Result<> try_veth() {
  auto nl = linux_net::Netlink::open();
  if (!nl) return nl.error();
  return linux_net::create_veth(
      *nl, {.name = "one", .peer_name = "other", .mtu = 1500, .mac = {}, .peer_mac = {}});
}

// A rule in a new base chain.
KernelOption nft_option(const std::string& name, const std::string& family, const std::string& hook,
                        const std::string& rule) {
  const std::string chain = family + " probe " + name;
  const std::string commands = "add table " + family + " probe\nadd chain " + chain + " { type " +
                               hook + " priority 0; policy accept; }\nadd rule " + chain + " " +
                               rule + "\n";
  return {name, [commands]() -> Result<> {
            auto nft = linux_net::Nft::open();
            if (!nft) return nft.error();
            const auto done = nft->apply(commands);
            return done ? Result<>() : done.error().cause;
          }};
}

}  // namespace

std::vector<KernelOption> needed_kernel_options(bool anti_spoofing, bool policies) {
  const std::string filter = "filter hook prerouting", nat = "nat hook postrouting";
  std::vector<KernelOption> out{{"CONFIG_BRIDGE", try_bridge},
                                {"CONFIG_VETH", try_veth},
                                nft_option("CONFIG_NF_TABLES_IPV4", "ip", filter, "accept"),
                                nft_option("CONFIG_NFT_NAT", "ip", nat, "accept"),
                                nft_option("CONFIG_NFT_MASQ", "ip", nat, "masquerade"),
                                nft_option("CONFIG_NFT_CT", "ip", filter, "ct state invalid drop")};
  if (anti_spoofing || policies) {
    out.push_back(nft_option("CONFIG_NF_TABLES_BRIDGE", "bridge", filter, "accept"));
  }
  if (!policies) return out;
  for (const auto& [name, rule] :
       {std::pair("CONFIG_NF_TABLES_INET", "accept"),
        std::pair("CONFIG_NF_CONNTRACK_MARK", "ct mark and 0x1 != 0 accept"),
        std::pair("CONFIG_NFT_FIB_INET", "fib saddr type local accept"),
        std::pair("CONFIG_NFT_LIMIT", "limit rate 10/second burst 20 packets accept"),
        std::pair("CONFIG_NFT_LOG", "log prefix \"probe\" group 86 snaplen 96")}) {
    out.push_back(nft_option(name, "inet", filter, rule));
  }
  return out;
}

Result<std::string> missing_kernel_option(const std::vector<KernelOption>& options) {
  const auto scratch = linux_net::NetNs::create();
  if (!scratch) return scratch.error();
  for (const KernelOption& option : options) {
    const Result<> used = linux_net::run_in(*scratch, option.use);
    if (used) continue;
    const int why = used.error().sys_errno;
    if (why != EOPNOTSUPP && why != ENOENT && why != EPROTONOSUPPORT && why != EAFNOSUPPORT) {
      return used.error();
    }
    return option.name +
           " is missing, or its module cannot be loaded; see \"Kernel and runtime\" in "
           "docs/kubernetes.md";
  }
  return std::string();
}

}  // namespace weft::kube
