// SPDX-License-Identifier: Apache-2.0
#include "router/host/linux/overlay_fence.h"

#include <cerrno>
#include <string>

#include "router/host/linux/bridge_plumbing.h"
#include "router/host/linux/tap.h"

namespace weft::linux_net {
namespace {

constexpr std::string_view kFenceTable = "weft_fence";

std::string fence_chain(const std::string& hook, const std::string& match) {
  const std::string chain = " bridge " + std::string(kFenceTable) + " " + hook;
  std::string out =
      "add chain" + chain + " { type filter hook " + hook + " priority -300; policy accept; }\n";
  const std::string rule = "add rule" + chain + " " + match + " \"";
  for (const std::string_view port : {kBridgeEnd, kTapEnd})
    out.append(rule).append(port).append("\" drop\n");
  return out;
}

}  // namespace

Result<void, Failure> set_overlay_fence(Nft& nft, bool fenced) {
  const auto table = nft.snapshot(NftFamily::bridge, kFenceTable);
  if (fenced) {
    if (table) return {};
    return nft.apply("add table bridge " + std::string(kFenceTable) + "\n" +
                     fence_chain("prerouting", "iifname") + fence_chain("postrouting", "oifname"));
  }
  if (!table && table.error().code == Errc::not_found) return {};
  const auto gone = nft.delete_table(NftFamily::bridge, kFenceTable);
  if (gone || gone.error().sys_errno == EOPNOTSUPP) return {};
  return Failure::of(gone.error(), "nftables");
}

}  // namespace weft::linux_net
