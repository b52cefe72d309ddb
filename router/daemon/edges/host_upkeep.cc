// SPDX-License-Identifier: Apache-2.0
// The part of HostNetwork that maintains what prepare() set up.
#include <algorithm>
#include <memory>
#include <utility>

#include "base/text.h"
#include "router/daemon/control/log.h"
#include "router/daemon/edges/host_network.h"
#include "router/host/linux/addr.h"
#include "router/host/linux/tap.h"
#include "router/host/netfilter/iptables.h"

namespace weft::daemon {
namespace {

namespace net = linux_net;
using host_watch::Finding;

// Each part is checked at this interval, and on change notifications, with at least this pause.
constexpr Duration kInterval = std::chrono::seconds(10);
constexpr Duration kPause = std::chrono::seconds(1);
// A wrong rule against spoofing cuts a container off.
constexpr Duration kGuardPause = std::chrono::milliseconds(300);
// Checking other owners' filters runs programs, so it is done less often.
constexpr Duration kOthersInterval = std::chrono::seconds(60);
constexpr Duration kOthersPause = std::chrono::seconds(3);
// iptables-legacy sends no notifications; asking for the state of its filter is two system calls.
constexpr Duration kLegacyInterval = std::chrono::seconds(2);

Finding wrong(std::string text) {
  return {.put_back = {}, .wrong = {std::move(text)}};
}

std::array<netfilter::LegacyFilter, 2> legacy_filters() {
  return {netfilter::legacy_filter(Family::ipv4), netfilter::legacy_filter(Family::ipv6)};
}

void log_removal(const netfilter::WeaveRemoved& removed) {
  if (removed.any())
    log(LogLevel::info, "netfilter", "removed Weave's leftover rules: " + removed.text());
  for (const std::string& problem : removed.problems) {
    log(LogLevel::warning, "netfilter",
        "cannot remove Weave's leftover rules: " + problem + "; 'weave reset' tries again");
  }
}

// The host's addresses, including the link-local ones of the bridge.
Result<std::vector<net::IfAddr>> addresses_with_link_local(net::Netlink& nl, net::IfIndex bridge) {
  auto all = net::list_addrs(nl);
  if (!all) return all;
  const auto link_local = net::link_local_addrs(nl, bridge);
  if (!link_local) return link_local.error();
  all->insert(all->end(), link_local->begin(), link_local->end());
  return all;
}

}  // namespace

void HostNetwork::watch(host_watch::HostWatcher& watcher, IsDockerMac is_docker_mac) {
  is_docker_mac_ = std::move(is_docker_mac);
  watcher.keep({.name = "bridge " + options_.bridge, .interval = kInterval, .pause = kPause},
               {.links = true, .addresses = true}, [this] { return restore_bridge(); });
  watcher.keep({.name = "anti-spoofing rules", .interval = kInterval, .pause = kGuardPause},
               {.own_rules = true}, [this] { return restore_guards(); });
  watcher.keep_slowly(
      {.name = "other firewalls", .interval = kOthersInterval, .pause = kOthersPause},
      {.other_rules = true}, look_at_other_filters());
  watcher.keep({.name = "iptables-legacy", .interval = kLegacyInterval, .pause = kLegacyInterval},
               {}, [&watcher, seen = legacy_filters()]() mutable {
                 const auto now = legacy_filters();
                 if (std::exchange(seen, now) != now) watcher.on_changes({.other_rules = true});
                 return Finding{};
               });
}

net::BridgeSpec HostNetwork::bridge_spec() const {
  return {.bridge = options_.bridge,
          .name = name_,
          .mtu_if_new = mtu_,
          .mtu = mtu_,
          .capture = capture_};
}

Result<BridgeDrift> HostNetwork::bridge_drift(net::Netlink& nl) const {
  const auto links = net::list_links(nl);
  if (!links) return links.error();
  const auto bridge = std::ranges::find(*links, options_.bridge, &net::Link::name);
  const auto addresses =
      addresses_with_link_local(nl, bridge == links->end() ? net::IfIndex{} : bridge->index);
  if (!addresses) return addresses.error();
  std::set<net::IfIndex> docker_ports;
  for (const net::Link& link : *links) {
    if (link.master || !is_docker_veth(link)) continue;
    const auto inside = net::find_peer_link(nl, link);
    if (inside && is_docker_mac_(inside->mac)) docker_ports.insert(link.index);
  }
  return compare_bridge({.name = options_.bridge,
                         .mac = MacAddr::of(name_),
                         .mtu = mtu_,
                         .capture = capture_,
                         .addresses = exposed_addresses(),
                         .docker_ports = std::move(docker_ports)},
                        *links, *addresses);
}

std::vector<IpNet> HostNetwork::exposed_addresses() const {
  std::vector<IpNet> out;
  for (const Exposed& e : exposed_)
    std::ranges::copy(mapping_.of(e.address), std::back_inserter(out));
  return out;
}

Finding HostNetwork::restore_bridge() {
  auto nl = net::Netlink::open();
  if (!nl) return wrong("rtnetlink: " + to_string(nl.error()));
  const auto before = bridge_drift(*nl);
  if (!before) return wrong(to_string(before.error()));
  if (before->texts.empty()) {
    hairpin_ = before->hairpin;
    undersized_ = before->undersized;
    if (before->oversized.empty()) return {};
    return wrong(
        "it drops large packets of containers whose MTU is above " + std::to_string(mtu_) +
        ", such as the one at " + before->oversized.front() +
        "; recreate them, and Docker's network weave if they use it, or set mtu to its old value");
  }
  const Result<> repaired = repair_bridge(*nl, *before);
  const auto after = bridge_drift(*nl);
  if (!after) return wrong(to_string(after.error()));
  Finding out;
  for (const std::string& text : before->texts) {
    const bool still =
        std::find(after->texts.begin(), after->texts.end(), text) != after->texts.end();
    if (!still) out.put_back.push_back(text);
  }
  if (!after->texts.empty()) {
    out.wrong.push_back("cannot restore " + join(after->texts, ", ") +
                        (repaired ? "" : ": " + to_string(repaired.error())) + "; restart weaver");
  }
  return out;
}

// Repairs all that it can, and returns the last error.
Result<> HostNetwork::repair_bridge(net::Netlink& nl, const BridgeDrift& drift) {
  Result<> result;
  const auto note = [&](const auto& done) {
    if (!done) result = done.error();
  };
  if (drift.plumbing && ensure_port_) note(ensure_port_());
  if (drift.plumbing) note(net::ensure_bridge(bridge_spec()));
  for (const IpNet& address : drift.addresses)
    note(net::add_bridge_address(options_.bridge, address));
  const auto bridge = net::find_link(nl, options_.bridge);
  if (!bridge) return result ? bridge.error() : result.error();
  for (const net::Link& end : drift.pod_ends) {
    const auto seen = hairpin_.find(end.index);
    const bool hairpin = seen == hairpin_.end() || seen->second;
    note(net::plug_in_pod_end(nl, end, bridge->index, hairpin));
  }
  return result;
}

Finding HostNetwork::restore_bridge_routes() const {
  // restore_bridge() reports these three failures.
  auto nl = net::Netlink::open();
  if (!nl) return {};
  const auto bridge = net::find_link(*nl, options_.bridge);
  if (!bridge) return {};
  const auto addresses = addresses_with_link_local(*nl, bridge->index);
  if (!addresses) return {};
  Finding out;
  for (const Family family : kFamilies) {
    std::vector<IpNet> desired = exposed_addresses();
    std::erase_if(desired, [family](const IpNet& one) { return one.family() != family; });
    if (desired.empty()) continue;
    const auto routes = net::link_routes(*nl, bridge->index, family);
    if (!routes) return wrong(to_string(routes.error()));
    for (const IpNet& address : addresses_without_route(desired, *bridge, *addresses, *routes)) {
      const std::string text = "route " + address.subnet().text();
      const auto added = net::add_prefix_route(*nl, bridge->index, address);
      if (!added) out.wrong.push_back("cannot restore " + text + ": " + to_string(added.error()));
      if (added && *added) out.put_back.push_back(text);
    }
  }
  return out;
}

// The CNI plugin makes these rules when a container comes; here they are kept as they were made.
Finding HostNetwork::restore_guards() {
  auto nft = net::Nft::open();
  if (!nft) return wrong(to_string(nft.error()));
  const auto table = net::list_guard_entries(*nft);
  const auto records = attachments::read_guard_records(options_.cni_state_dir);
  if (!table) {
    const bool needed = std::any_of(records.begin(), records.end(),
                                    [](const auto& record) { return record.guard.has_value(); });
    return needed ? wrong(to_string(table.error())) : Finding();  // a kernel that has none
  }
  auto nl = net::Netlink::open();
  const auto links = nl ? net::list_links(*nl) : Result<std::vector<net::Link>>(nl.error());
  if (!links) return wrong(to_string(links.error()));
  const GuardRepair repair = guard_drift_.look(*table, records, *links);
  Finding out{.put_back = {}, .wrong = {}, .unsure = repair.unsure};
  if (!repair.any()) return out;
  const auto done = nft->apply((repair.rules ? net::render_guard_rules() : "") +
                               (repair.rules6 ? net::render_guard_rules6() : "") +
                               net::render_guard_entries(repair.stale, {}) +
                               net::render_guard_entries(repair.remove, repair.add));
  if (done) {
    if (!repair.text().empty()) out.put_back.push_back(repair.text());
  } else if (done.error().cause.code == Errc::not_found) {
    out.unsure = true;  // the plugin has removed something meanwhile
  } else {
    out.wrong.push_back(repair.text() + " differ from what was set up: " + done.error().text);
  }
  return out;
}

host_watch::HostWatcher::SlowRestore HostNetwork::look_at_other_filters() {
  // Weave's policies protect pods until weave-npc has its own in force and removes Weave's.
  const auto part = options_.expect_npc ? netfilter::WeavePart::others : netfilter::WeavePart::all;
  return [this, bridge = options_.bridge, part, docker_user = docker_user_of(options_),
          first = std::make_shared<bool>(true)] {
    const auto removed = std::exchange(*first, false) ? netfilter::remove_weave(bridge, part)
                                                      : netfilter::WeaveRemoved();
    return [this, removed, forwarding = netfilter::accept_forwarding(bridge, docker_user)] {
      log_removal(removed);
      on_forwarding(forwarding);
      return Finding{};
    };
  };
}

void HostNetwork::on_forwarding(netfilter::Forwarding now) {
  for (const std::string& filter : now.changed) {
    log(LogLevel::info, "netfilter",
        "restored the ACCEPT rules for bridge " + options_.bridge + " in " + filter);
  }
  if (now.problems != forwarding_.problems) {
    for (const std::string& problem : now.problems)
      log(LogLevel::warning, "netfilter", problem);
  }
  forwarding_ = std::move(now);
}

}  // namespace weft::daemon
