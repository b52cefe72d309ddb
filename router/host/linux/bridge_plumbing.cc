// SPDX-License-Identifier: Apache-2.0
#include "router/host/linux/bridge_plumbing.h"

#include <algorithm>
#include <array>

#include "router/host/linux/addr.h"
#include "router/host/linux/bridge.h"
#include "router/host/linux/internal/capture_port.h"
#include "router/host/linux/internal/find_optional.h"
#include "router/host/linux/internal/settings.h"
#include "router/host/linux/neighbour.h"
#include "router/host/linux/sysctl.h"
#include "router/host/linux/tap.h"

namespace weft::linux_net {
namespace {

constexpr Error kNotABridge{
    Errc::conflict, 0,
    "an interface with the bridge's name is not a Linux bridge: run 'weave reset' and restart"};

// The bridge that we made, if it has another name now. Pods are its ports, and would be alone there
// if we made a second one. Bridges of others may have our MAC, too.
Result<std::optional<Link>> find_renamed(Netlink& nl, PeerName name) {
  const auto links = list_links(nl);
  if (!links) return links.error();
  const auto ports = [&](const Link& bridge) {
    return std::ranges::count(*links, bridge.index, &Link::master);
  };
  std::optional<Link> found;
  for (const Link& link : *links) {
    const bool ours =
        link.kind == "bridge" && link.alias == kOurAlias && link.mac == MacAddr::of(name);
    if (ours && (!found || ports(link) > ports(*found))) found = link;
  }
  return found;
}

// Finds the bridge, and gives it its name back if somebody has changed that.
Result<std::optional<Link>> find_ours(Netlink& nl, const BridgeSpec& spec) {
  auto found = find_optional(nl, spec.bridge);
  if (!found || *found) return found;
  auto renamed = find_renamed(nl, spec.name);
  if (!renamed || !*renamed) return renamed;
  if (auto done = set_link_name(nl, **renamed, spec.bridge); !done) return done.error();
  return find_optional(nl, spec.bridge);
}

Result<> adopt_or_create_bridge(Netlink& nl, const BridgeSpec& spec, BridgeState& state) {
  const auto found = find_ours(nl, spec);
  if (!found) return found.error();
  if (*found && (*found)->kind != "bridge") return kNotABridge;
  if (*found) {
    state.bridge = **found;
    if (spec.mtu && *spec.mtu != state.bridge.mtu) {
      return set_link_mtu(nl, state.bridge.index, *spec.mtu);
    }
    return {};
  }
  auto made = create_bridge(nl, spec.bridge);
  if (!made) return made.error();
  state.bridge = *made;
  state.created = true;
  if (auto done = set_link_alias(nl, made->index, kOurAlias); !done) return done;
  // The kernel adapts a bridge's MTU to its ports until the MTU is set.
  return set_link_mtu(nl, made->index, spec.mtu.value_or(spec.mtu_if_new));
}

Result<> settle_bridge(Netlink& nl, const BridgeSpec& spec, const Link& bridge) {
  // A MAC that is set no longer follows the lowest one of the ports.
  if (spec.name.value() != 0 && bridge.mac != MacAddr::of(spec.name)) {
    // Containers that Docker has started earlier must learn the new one. Without these settings
    // they do so only when their neighbor entries expire.
    static_cast<void>(write_sysctl("net/ipv4/conf/" + spec.bridge + "/arp_notify", "1"));
    static_cast<void>(write_sysctl("net/ipv6/conf/" + spec.bridge + "/ndisc_notify", "1"));
    if (auto done = set_link_mac(nl, bridge.index, MacAddr::of(spec.name)); !done) return done;
  }
  if (auto done = refuse_router_advertisements(spec.bridge); !done) return done;
  if (auto done = quicken_arp(spec.bridge); !done) return done;
  if (auto done = keep_other_addresses(spec.bridge); !done) return done;
  return set_link_up(nl, bridge.index);
}

Result<BridgeState> build(Netlink& nl, const BridgeSpec& spec, BridgeState& state) {
  if (auto done = adopt_or_create_bridge(nl, spec, state); !done) return done.error();
  const auto bridge = find_link(nl, state.bridge.index);
  if (!bridge) return bridge.error();
  if (auto done = settle_bridge(nl, spec, *bridge); !done) return done.error();
  if (auto done = settle_capture_port(nl, spec.capture, *bridge); !done) return done.error();
  const auto settled = find_link(nl, bridge->index);
  if (!settled) return settled.error();
  state.bridge = *settled;
  auto addresses = link_addrs(nl, bridge->index);
  if (!addresses) return addresses.error();
  state.addresses = std::move(*addresses);
  return state;
}

// Host ends of pods, of `weave attach` and of the Docker plug-in, and the capture pair.
bool is_our_veth(const Link& link) {
  constexpr std::array kPrefixes{std::string_view("vethwe"), std::string_view("vethwl")};
  return link.kind == "veth" &&
         std::any_of(kPrefixes.begin(), kPrefixes.end(),
                     [&](std::string_view p) { return link.name.starts_with(p); });
}

// A TAP device of ours, or the kernel data path's own port.
bool is_overlay_port(const Link& link) {
  if (link.kind == "vxlan") return link.name == kBridgeEnd;
  return link.kind == "tun" &&
         (link.name == kTapEnd || link.name == kUserEnd || link.name == kRelayEnd);
}

}  // namespace

Result<std::optional<FoundBridge>> find_bridge(Netlink& nl, std::string_view bridge) {
  const auto link = find_optional(nl, bridge);
  if (!link) return link.error();
  if (!*link) return std::optional<FoundBridge>();
  return std::optional<FoundBridge>(
      FoundBridge{.link = **link, .ours = (*link)->alias == kOurAlias});
}

Result<BridgeState> ensure_bridge(const BridgeSpec& spec) {
  auto nl = Netlink::open();
  if (!nl) return nl.error();
  BridgeState state;
  auto built = build(*nl, spec, state);
  // A new bridge that is unfinished must go, or the next start would adopt it as it is.
  if (!built && state.created) static_cast<void>(delete_link(*nl, state.bridge.index));
  return built;
}

Result<> remove_bridge(std::string_view bridge) {
  auto nl = Netlink::open();
  if (!nl) return nl.error();
  const auto links = list_links(*nl);
  if (!links) return links.error();
  for (const Link& link : *links) {
    const bool is_bridge =
        link.kind == "bridge" && (link.name == bridge || link.alias == kOurAlias);
    if (!is_bridge && !is_overlay_port(link) && !is_our_veth(link)) continue;
    const auto gone = delete_link(*nl, link.index);
    // The other end of a pair is deleted with the first.
    if (!gone && gone.error().code != Errc::not_found) return gone;
  }
  return {};
}

bool is_pod_end(const Link& link) {
  return is_our_veth(link) && link.peer_is_elsewhere;
}

Result<> plug_in_pod_end(Netlink& nl, const Link& end, IfIndex bridge, bool hairpin) {
  if (auto done = plug_in_link(nl, end.index, bridge); !done) return done;
  return set_port_hairpin(nl, end.index, hairpin);
}

Result<bool> add_bridge_address(std::string_view bridge, const IpNet& address) {
  auto nl = Netlink::open();
  if (!nl) return nl.error();
  const auto link = find_link(*nl, bridge);
  if (!link) return link.error();
  if (address.family() == Family::ipv6) {
    if (auto done = enable_ipv6(bridge); !done) return done.error();
  }
  const auto added = add_addr(*nl, link->index, address);
  if (!added) return added;
  if (auto told = announce_address(link->index, link->mac, address.addr()); !told) {
    return told.error();
  }
  return added;
}

Result<bool> delete_bridge_address(std::string_view bridge, const IpNet& address) {
  auto nl = Netlink::open();
  if (!nl) return nl.error();
  const auto link = find_link(*nl, bridge);
  if (!link) return link.error();
  return delete_addr(*nl, link->index, address);
}

}  // namespace weft::linux_net
