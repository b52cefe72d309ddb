// SPDX-License-Identifier: Apache-2.0
#include "router/host/linux/overlay_fence.h"

#include <string>

#include "router/host/linux/bridge_plumbing.h"
#include "router/host/linux/tap.h"

namespace weft::linux_net {
namespace {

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

std::string render_overlay_fence() {
  const std::string table = " table bridge " + std::string(kFenceTable) + "\n";
  return "add" + table + "delete" + table + "add" + table + fence_chain("prerouting", "iifname") +
         fence_chain("postrouting", "oifname");
}

}  // namespace weft::linux_net
