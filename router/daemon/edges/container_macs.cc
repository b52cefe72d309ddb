// SPDX-License-Identifier: Apache-2.0
#include "router/daemon/edges/container_macs.h"

#include <algorithm>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <utility>

#include "router/daemon/control/log.h"
#include "router/host/linux/bridge.h"
#include "router/host/linux/bridge_hosts.h"
#include "router/host/linux/bridge_plumbing.h"
#include "router/host/linux/neighbour.h"
#include "router/host/linux/pod_guard.h"
#include "router/host/linux/tap.h"

namespace weft::daemon {
namespace {

namespace net = linux_net;

struct PortMac {
  MacAddr mac;
  bool is_fixed = false;  // by the anti-spoofing rules of the CNI plugin
};
using MacsByPort = std::map<net::IfIndex, PortMac>;

constexpr Duration kClaimInterval = std::chrono::seconds(10);
// Two hosts with the same address take it from each other in turn, each within an interval.
constexpr Duration kContestedWithin = 2 * kClaimInterval + std::chrono::seconds(2);
// A nested address is claimed no more often, so that a duplicate or a loop does not flap.
constexpr Duration kNestedClaimPause = std::chrono::minutes(1);

// Anti-spoofing rules have the last word, or a container could take another's address by changing
// its own. They are read last, because they exist before the container's programs start.
Result<MacsByPort> macs_behind(net::Netlink& nl, const std::vector<net::Link>& ports) {
  MacsByPort macs;
  for (const net::Link& port : ports) {
    if (!port.peer_is_elsewhere || !port.running) continue;
    if (const auto inside = net::find_peer_link(nl, port)) macs[port.index] = {inside->mac};
  }
  if (macs.empty()) return macs;
  auto nft = net::Nft::open();
  if (!nft) return nft.error();
  const auto guards = net::list_guards(*nft);
  if (!guards) return guards.error();
  for (const net::Link& port : ports) {
    const net::PodGuard* guard = guards->find(port.name);
    if (guard != nullptr && macs.contains(port.index))
      macs[port.index] = {.mac = guard->mac, .is_fixed = net::is_pod_end(port)};
  }
  return macs;
}

// Those of `macs` that are behind the port of a container or a virtual machine. Behind a physical
// port, another host's address more likely means a loop.
std::set<MacAddr> nested_macs(net::Netlink& nl, const std::vector<net::Link>& ports,
                              const std::set<MacAddr>& macs) {
  if (macs.empty()) return {};
  const auto learned = net::bridge_macs(nl);
  if (!learned) return {};
  std::set<MacAddr> out;
  for (const auto& [mac, index] : *learned) {
    if (!macs.contains(mac)) continue;
    const auto port = std::ranges::find(ports, index, &net::Link::index);
    if (port == ports.end() || port->name == net::kTapEnd) continue;
    if (port->peer_is_elsewhere || port->kind == "tun") out.insert(mac);
  }
  return out;
}

// The watcher calls look() and claim() in turn, never at once.
class ContainerMacs {
 public:
  ContainerMacs(std::string bridge, ClaimMacs claim)
      : bridge_(std::move(bridge)), claim_(std::move(claim)) {}

  void look() { looked_ = read_ports(); }
  host_watch::Finding claim(TimePoint now);

 private:
  struct Taken {
    TimePoint at;
    std::string from;
    bool again = false;
  };
  Result<void> read_ports();
  bool follow_nested(TimePoint now, const std::vector<MacAddr>& contested);
  Conditions report(const std::map<MacAddr, std::string>& duplicates);
  void announce(net::Netlink& nl, const net::Link& bridge, const std::vector<net::Link>& ports);

  std::string bridge_;
  ClaimMacs claim_;
  Result<void> looked_;
  std::optional<MacsByPort> known_;
  std::vector<MacAddr> present_;
  // These wait for the next look, by when the packet workers have taken the claim.
  std::set<MacAddr> unannounced_;
  std::map<MacAddr, Taken> taken_;  // lately, from another host
  std::map<MacAddr, std::string> logged_;
  // A contested address is looked for, claimed if it is nested, and then announced.
  std::set<MacAddr> suspected_, nested_;
  std::map<MacAddr, TimePoint> nested_claimed_at_;
  std::set<MacAddr> nested_unannounced_;
};

Result<void> ContainerMacs::read_ports() {
  present_.clear();
  auto nl = net::Netlink::open();
  if (!nl) return nl.error();
  const auto bridge = net::find_link(*nl, bridge_);
  // The bridge has a check of its own.
  if (!bridge) return {};
  const auto ports = net::bridge_ports(*nl, bridge->index);
  if (!ports) return ports.error();
  auto macs = macs_behind(*nl, *ports);
  if (!macs) return macs.error();
  for (const auto& [port, behind] : *macs)
    present_.push_back(behind.mac);
  // A container that has left since the last look may already run on another host.
  std::erase_if(unannounced_,
                [this](MacAddr mac) { return std::ranges::count(present_, mac) == 0; });
  unannounced_.merge(std::exchange(nested_unannounced_, {}));
  announce(*nl, *bridge, *ports);
  nested_ = nested_macs(*nl, *ports, suspected_);
  for (const auto& [port, behind] : *macs) {
    // A restart of weaver moves no container. The plugin has announced a fixed address, and if that
    // frame met another host's entry, claim() repeats it.
    if (!known_ || behind.is_fixed) continue;
    const auto before = known_->find(port);
    if (before == known_->end() || before->second.mac != behind.mac)
      unannounced_.insert(behind.mac);
  }
  known_ = std::move(*macs);
  return {};
}

host_watch::Finding ContainerMacs::claim(TimePoint now) {
  std::erase_if(taken_, [&](const auto& entry) {
    return now - entry.second.at > kContestedWithin ||
           std::ranges::count(present_, entry.first) == 0;
  });
  ClaimedMacs claimed = claim_(present_);
  for (const auto& [mac, from] : claimed.moved) {
    unannounced_.insert(mac);
    const bool again = taken_.contains(mac);
    taken_[mac] = {.at = now, .from = from, .again = again};
  }
  host_watch::Finding finding;
  finding.unsure =
      follow_nested(now, claimed.contested) || (!present_.empty() && !unannounced_.empty());
  for (const auto& [mac, taken] : taken_) {
    if (!taken.again) continue;
    claimed.duplicates[mac] = taken.from;
    finding.unsure = true;  // to take the address back as soon as the other container is gone
  }
  finding.conditions = report(claimed.duplicates);
  if (!looked_) {
    finding.conditions.push_back(Condition::advice(
        "container-macs-unread"_code,
        "cannot read the containers' MAC addresses (" + to_string(looked_.error()) +
            "), so one that brings its address from another host can be unreachable for 10 "
            "minutes"));
  }
  return finding;
}

// Returns whether the next look is needed soon.
bool ContainerMacs::follow_nested(TimePoint now, const std::vector<MacAddr>& contested) {
  std::erase_if(nested_claimed_at_,
                [now](const auto& entry) { return now - entry.second >= kNestedClaimPause; });
  for (const MacAddr mac : std::exchange(nested_, {})) {
    nested_claimed_at_[mac] = now;
    if (!claim_({mac}).moved.empty()) nested_unannounced_.insert(mac);
  }
  const std::set<MacAddr> before = std::exchange(suspected_, {});
  for (const MacAddr mac : contested) {
    if (!nested_claimed_at_.contains(mac)) suspected_.insert(mac);
  }
  return !nested_unannounced_.empty() || !std::ranges::includes(before, suspected_);
}

Conditions ContainerMacs::report(const std::map<MacAddr, std::string>& duplicates) {
  Conditions all;
  for (const auto& [mac, host] : duplicates) {
    all.push_back(Condition::problem(
        "mac-duplicate"_code,
        "MAC address " + mac.text() + " is also in use on another host, " + host +
            ", so traffic is lost; remove one of the containers ('weave ps'), or give it another "
            "address or VRRP router ID",
        mac.text()));
    if (!logged_.contains(mac)) log(LogLevel::warning, "overlay", all.back().text);
  }
  logged_ = duplicates;
  Conditions some;
  append_some(some, std::move(all), "MAC addresses are also in use on other hosts");
  return some;
}

// After a failure, the container's own next broadcast has the same effect.
void ContainerMacs::announce(net::Netlink& nl, const net::Link& bridge,
                             const std::vector<net::Link>& ports) {
  const auto macs = std::exchange(unannounced_, {});
  if (macs.empty()) return;
  for (const net::Link& port : ports) {
    if (port.name != net::kTapEnd && port.name != net::kBridgeEnd) continue;
    for (const MacAddr mac : macs)
      static_cast<void>(net::forget_bridge_mac(nl, port.index, mac));
  }
  static_cast<void>(net::announce_macs(bridge.index, macs));
}

}  // namespace

void watch_container_macs(io::EventLoop& loop, host_watch::HostWatcher& watcher, std::string bridge,
                          ClaimMacs claim) {
  const auto macs = std::make_shared<ContainerMacs>(std::move(bridge), std::move(claim));
  watcher.keep_slowly({.name = "containers' MAC addresses",
                       .interval = kClaimInterval,
                       .pause = std::chrono::milliseconds(300)},
                      {.links = true}, [macs, &loop] {
                        macs->look();
                        return [macs, &loop] {
                          return macs->claim(loop.now());
                        };
                      });
}

}  // namespace weft::daemon
