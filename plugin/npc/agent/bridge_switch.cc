// SPDX-License-Identifier: Apache-2.0
#include "plugin/npc/agent/bridge_switch.h"

#include <utility>

#include "router/host/linux/bridge_netfilter.h"

namespace weft::npc {
namespace {

namespace net = linux_net;

constexpr Duration kLookEvery = std::chrono::seconds(1);

// Returns false if it was on already, or there is no bridge.
Result<bool> switch_on(const std::string& bridge, bool ipv6) {
  auto nl = net::Netlink::open();
  if (!nl) return nl.error();
  const auto now = net::bridge_netfilter(*nl, bridge);
  if (!now && now.error().code == Errc::not_found) return false;
  if (!now) return now.error();
  if (!*now) return Error{Errc::unsupported, 0, "this kernel was built without br_netfilter"};
  const net::BridgeNetfilter wanted{.ipv4 = true, .ipv6 = ipv6 || (*now)->ipv6};
  if (**now == wanted) return false;
  const auto link = net::find_link(*nl, bridge);
  if (!link) return link.error();
  if (auto done = net::set_bridge_netfilter(*nl, link->index, wanted); !done) return done.error();
  return true;
}

}  // namespace

BridgeSwitch::BridgeSwitch(io::EventLoop& loop, std::string bridge, kube::Log log)
    : loop_(loop),
      bridge_(std::move(bridge)),
      log_(std::move(log)),
      timer_(loop, [this] { look(); }) {
  look();
}

void BridgeSwitch::need_ipv6() {
  if (!std::exchange(ipv6_, true)) look();
}

void BridgeSwitch::look() {
  timer_.arm(loop_.now() + kLookEvery);
  std::string problem;
  if (!net::bridge_netfilter_loaded()) {
    problem =
        "br_netfilter is not loaded, so Services between pods fail and pods with policies are "
        "unreachable: on the node, run modprobe br_netfilter";
  } else if (const auto changed = switch_on(bridge_, ipv6_); !changed) {
    problem = "bridge " + bridge_ + ": " + to_string(changed.error());
  } else if (*changed) {
    log_(kube::line(LogLevel::info, "policy",
                    "frames on bridge " + bridge_ +
                        " now pass through netfilter (nf_call_iptables" +
                        (ipv6_ ? ", nf_call_ip6tables)" : ")")));
  }
  // Logged only if the second look finds it too: weave-kube, which may load modules, has this one
  // loaded when it starts.
  const bool stands = !problem.empty() && problem == problem_;
  if (stands && problem != said_) log_(kube::line(LogLevel::error, "policy", problem));
  if (stands || problem.empty()) said_ = problem;
  problem_ = std::move(problem);
}

}  // namespace weft::npc
