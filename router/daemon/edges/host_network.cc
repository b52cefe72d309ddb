// SPDX-License-Identifier: Apache-2.0
#include "router/daemon/edges/host_network.h"

#include <algorithm>

#include "base/text.h"
#include "router/daemon/control/log.h"
#include "router/daemon/state/state_writer.h"
#include "router/dataplane/packet/icmp.h"
#include "router/host/linux/addr.h"
#include "router/host/linux/forward_rules.h"
#include "router/host/linux/mesh_routing.h"
#include "router/host/linux/nft.h"
#include "router/host/linux/route.h"
#include "router/host/linux/sysctl.h"
#include "router/host/linux/tap.h"
#include "router/host/linux/underlay.h"

namespace weft::daemon {
namespace {

namespace net = linux_net;

constexpr int kMtuFloor = 576;
// A link with less loses IPv6 altogether. What does not fit the underlay travels in fragments.
constexpr int kMtuFloor6 = packet::kIpv6MtuMin;

// Leaves room for the largest overhead of an overlay: swift, relayed. Encrypted sleeve adds 4 bytes
// less. All pods have one MTU, so that it does not depend on who their peers are.
int mtu_for_pods(net::Netlink& nl, SocketFamilies families) {
  // A host without IPv4 will have links over IPv6, once it is told of a peer.
  families.ipv6 = families.ipv6 || !net::underlay_address(nl, {}, families);
  const auto own = net::underlay_address(nl, {}, families);
  const auto underlay = net::underlay_mtu(nl, {}, families);
  return (underlay ? *underlay : 1500) - swift::overhead_max(own ? own->family() : Family::ipv4);
}

// The requested MTU, limited to that of the capture port: a TAP device has a slightly smaller
// maximum than a bridge.
std::optional<int> bridge_mtu(int asked, net::CapturePort capture) {
  if (asked == 0) return std::nullopt;
  return capture == net::CapturePort::tap ? std::min(asked, net::kTapMtuMax) : asked;
}

// An address that this host has in one of the ranges, on another interface than the bridge.
std::optional<IpNet> address_within(const std::vector<IpNet>& ranges, const std::string& bridge) {
  auto nl = net::Netlink::open();
  if (!nl) return std::nullopt;
  const auto link = net::find_link(*nl, bridge);
  const auto addresses = net::list_addrs(*nl);
  if (!addresses) return std::nullopt;
  for (const net::IfAddr& a : *addresses) {
    if (link && a.link == link->index) continue;
    for (const IpNet& range : ranges)
      if (range.contains(a.address.addr())) return a.address;
  }
  return std::nullopt;
}

std::string flag_of(const IpNet& range) {
  return range.family() == Family::ipv4 ? "--ipalloc-range " + range.text()
                                        : "--ipalloc-range6, as " + range.text() + ",";
}

std::vector<net::Route> default_routes6() {
  auto nl = net::Netlink::open();
  auto routes = nl ? net::list_routes(*nl, Family::ipv6) : std::vector<net::Route>();
  if (!routes) return {};
  std::erase_if(*routes, [](const net::Route& route) { return !route.is_default(); });
  return std::move(*routes);
}

bool has_subnet_route6() {
  auto nl = net::Netlink::open();
  const auto routes =
      nl ? net::routes_of_protocol(*nl, net::kMeshProtocol) : std::vector<net::Route>();
  return routes && std::ranges::any_of(*routes, [](const net::Route& route) {
           return route.to.family() == Family::ipv6 && route.kind == net::RouteKind::unicast;
         });
}

// Forwarding makes the kernel deaf to routers on links with accept_ra=1, and takes at once the
// default route that they gave. So weaver does not turn it on.
std::string how_to_forward_ipv6(const std::vector<net::Route>& defaults) {
  std::string first;
  auto nl = net::Netlink::open();
  for (const net::Route& route : defaults) {
    if (!nl || route.protocol != net::kAdvertised) continue;
    const auto link = net::find_link(*nl, route.link);
    if (!link) continue;
    const std::string path = "net/ipv6/conf/" + link->name + "/accept_ra";
    const auto accepts = net::read_sysctl(path);
    // With slashes sysctl takes a name with a dot in it, too.
    if (accepts && *accepts == "1" && first.find(path) == std::string::npos) first += path + "=2 ";
  }
  return "sysctl -w " + first + "net.ipv6.conf.all.forwarding=1" +
         (first.empty() ? "" : ", in this order");
}

const char* bridge_advice(const Error& error) {
  if (error.sys_errno == EPERM) return "weaver needs CAP_NET_ADMIN: run it as root";
  if (error.sys_errno == EROFS)
    return "weaver sets the bridge's options in /proc/sys/net: make that writable, as by "
           "ReadWritePaths=/proc/sys/net";
  if (error.sys_errno == EAGAIN) return "another program keeps changing them: start weaver again";
  return "'weave reset' removes conflicting devices";
}

// An address brings a route into the mesh, and a packet that takes it can wait in the neighbor
// table until the links are up. So a filter comes first, and the full rules replace it. Those also
// report it if nftables fails.
void close_to_other_interfaces(const std::string& bridge, const AddressMapping& mapping,
                               const std::vector<Exposed>& exposed) {
  auto nft = net::Nft::open();
  for (const Family family : kFamilies) {
    if (!nft || !mapping.has(family)) continue;
    net::ForwardRules rules{.family = family, .bridge = bridge, .counts_drops = false};
    for (const Exposed& one : exposed)
      rules.addresses.push_back(mapping.in(family, one.address));
    static_cast<void>(nft->apply(net::render_inbound_filter(rules)));
  }
}

}  // namespace

std::optional<net::FoundBridge> HostNetwork::existing_bridge(const std::string& bridge) {
  auto nl = net::Netlink::open();
  if (!nl) return std::nullopt;
  auto found = net::find_bridge(*nl, bridge);
  if (!found) return std::nullopt;
  return *found;
}

Result<void, Failure> HostNetwork::prepare(PeerName name, const StoredState& stored,
                                           net::CapturePort capture, SocketFamilies families) {
  auto nl = net::Netlink::open();
  if (!nl) return Failure::of(nl.error(), "rtnetlink", "weaver must run as root");
  name_ = name;
  capture_ = capture;
  gateway_ = stored.gateway;
  const int floor = mapping_.has(Family::ipv6) ? kMtuFloor6 : kMtuFloor;
  net::BridgeSpec spec{
      .bridge = options_.bridge,
      .name = name,
      .mtu_if_new = std::max(floor, mtu_for_pods(*nl, families)),
      .mtu = bridge_mtu(options_.mtu != 0 ? options_.mtu : stored.docker.mtu, capture),
      .capture = capture};
  auto state = net::ensure_bridge(spec);
  if (!state) {
    return Failure::of(state.error(), "bridge " + options_.bridge, bridge_advice(state.error()));
  }
  mtu_ = state->bridge.mtu;
  if (options_.mtu == 0 && mtu_ == spec.mtu_if_new) weave_mtu_ = kWeaveMtu;
  log(LogLevel::info, "bridge",
      std::string(state->created ? "created " : "adopted ") + options_.bridge + ", MTU " +
          std::to_string(mtu_));
  if (mapping_.has(Family::ipv6) && mtu_ < kMtuFloor6) {
    return Failure::of({.code = Errc::conflict, .what = "IPv6 needs an MTU of 1280"},
                       "bridge " + options_.bridge,
                       "it has " + std::to_string(mtu_) + ": set --mtu=1280");
  }
  settle_addresses(*state, stored);
  return {};
}

// Without IPv6 the bridge keeps what it has of that, and so do the containers of before.
void HostNetwork::settle_addresses(const net::BridgeState& bridge, const StoredState& stored) {
  std::vector<IpNet> ours;
  for (const IpNet& address : bridge.addresses) {
    if (const auto ipv4 = address.ipv4()) ipv4_at_start_.push_back(*ipv4);
    if (mapping_.number_of(address)) ours.push_back(address);
  }
  const BridgeAddresses addresses =
      sort_addresses(numbers_in(ours), stored, bridge.bridge.alias == net::kOurAlias);
  if (ours.empty()) close_to_other_interfaces(options_.bridge, mapping_, addresses.exposed);
  for (const Exposed& e : addresses.exposed)
    give_back(e, bridge.addresses);
  foreign_ = addresses.foreign;
  exposed_stored_ = stored.exposed;
  const auto of_another_prefix = [this](const IpNet& address) {
    return !mapping_.number_of(address) &&
           std::ranges::count(exposed_, number_in(address), &Exposed::address) != 0;
  };
  if (mapping_.has(Family::ipv6)) static_cast<void>(remove_addresses(of_another_prefix));
}

// One that lacks its second family is exposed all the same: the watcher goes on, and says so.
void HostNetwork::give_back(const Exposed& exposed, const std::vector<IpNet>& present) {
  for (const IpNet& address : mapping_.of(exposed.address)) {
    if (std::ranges::count(present, address) != 0) continue;
    const auto added = net::add_bridge_address(options_.bridge, address);
    if (added || address != mapping_.first_of(exposed.address)) continue;
    log(LogLevel::warning, "bridge",
        "cannot restore " + address.text() + " on " + options_.bridge + ": " +
            to_string(added.error()) + "; run 'weave expose --no-forward' to get another address");
    return;
  }
  exposed_.push_back(exposed);
}

Result<> HostNetwork::remove_addresses(const std::function<bool(const IpNet&)>& unwanted) const {
  auto nl = net::Netlink::open();
  if (!nl) return nl.error();
  const auto link = net::find_link(*nl, options_.bridge);
  if (!link) return link.error();
  const auto addresses = net::link_addrs(*nl, link->index);
  if (!addresses) return addresses.error();
  for (const IpNet& address : *addresses) {
    if (!unwanted(address)) continue;
    if (const auto gone = net::delete_addr(*nl, link->index, address); !gone) return gone.error();
  }
  return {};
}

Result<void, Failure> HostNetwork::check_range(const Options& options, Cidr range) {
  const auto covered = address_within(mapping_of(options).of(range), options.bridge);
  if (!covered) return {};
  const bool ipv4 = covered->family() == Family::ipv4;
  return Failure::of({.code = Errc::conflict, .what = "the range covers this host's address"},
                     ipv4 ? flag_of(range) : "--ipalloc-range6",
                     covered->text() + " is on this host: choose another range");
}

std::vector<std::string> HostNetwork::range_overlaps(Cidr range) const {
  std::vector<std::string> out;
  auto nl = net::Netlink::open();
  if (!nl) return out;
  net::IfIndex bridge{};
  if (auto link = net::find_link(*nl, options_.bridge)) bridge = link->index;
  for (const IpNet& mapped : mapping_.of(range)) {
    const auto routes = net::overlapping_routes(*nl, mapped, bridge);
    for (const net::Route& route : routes ? *routes : std::vector<net::Route>()) {
      // A site routes its whole prefix somewhere, of which pods have a part.
      if (mapped.family() == Family::ipv6 && route.to.prefix_len() < mapped.prefix_len()) continue;
      out.push_back(flag_of(mapped) + " overlaps the host's route " + route.to.text() +
                    ": pods cannot reach what is behind it");
    }
  }
  return out;
}

bool HostNetwork::has_as_ipv4(Cidr number) const {
  return mapping_.has(Family::ipv4) || std::ranges::count(ipv4_at_start_, number) != 0;
}

bool HostNetwork::forwarding_off() const {
  if (!mapping_.has(Family::ipv4) || (exposed_.empty() && foreign_.empty())) return false;
  const auto value = net::read_sysctl("net/ipv4/ip_forward");
  return value && *value == "0";
}

std::vector<IpNet> HostNetwork::forward_from() const {
  if (options_.forward_from) return *options_.forward_from;
  if (!gateway_ && options_.route_table == 0) return {};
  return {IpNet::all(Family::ipv4), IpNet::all(Family::ipv6)};
}

// Whether it forwards from any network, although no option asks for that.
bool HostNetwork::is_open_by_default() const {
  if (options_.forward_from || forward_from().empty()) return false;
  // A route table does ask for it, but an empty list looks as if it admitted nobody.
  if (options_.route_table != 0 && !options_.forward_from_given) return false;
  return std::ranges::any_of(kFamilies, [this](Family family) {
    if (!mapping_.has(family) || subnets(family).empty()) return false;
    const auto forwards = net::read_sysctl(family == Family::ipv4 ? "net/ipv4/ip_forward"
                                                                  : "net/ipv6/conf/all/forwarding");
    return forwards && *forwards != "0";
  });
}

void HostNetwork::add_conditions(Conditions& out) const {
  if (is_open_by_default()) {
    out.push_back(Condition::advice(
        "forwarding-open"_code,
        std::string(options_.forward_from_given ? "an empty forward-from means any here, so "
                                                : "") +
            "any machine on this host's networks can reach all containers through it; set "
            "forward-from = \"none\" (--forward-from=none), or list the subnets that need this "
            "gateway"));
  }
  // It is advice, because the CNI plugin's `mtu` asks for it, and TCP works.
  if (!undersized_.empty()) {
    out.push_back(Condition::advice(
        "host-setup-wrong"_code, "containers whose MTU is below " + std::to_string(mtu_) +
                                     ", such as the one at " + undersized_.front() +
                                     ", do not receive larger UDP packets; recreate them with the "
                                     "bridge's MTU, and Docker's network weave if they use it"));
  }
  if (!mapping_.has(Family::ipv6)) return;
  const auto forwards = net::read_sysctl("net/ipv6/conf/all/forwarding");
  if (!forwards) {
    out.push_back(Condition::problem(
        "ipv6-unavailable"_code,
        "--ipalloc-range6 is set, but this kernel has no IPv6: no pod can start"));
  }
  if (!forwards || *forwards != "0" || exposed_.empty()) return;
  const auto routes = default_routes6();
  out.push_back(Condition::problem(
      "ipv6-forward-off"_code,
      "IPv6 is not forwarded, so pods cannot reach IPv6 addresses outside the mesh; run: " +
          how_to_forward_ipv6(routes) + ", and make it permanent in /etc/sysctl.d"));
  // Without a route out, forwarding would bring pods nowhere.
  const bool needed = !routes.empty() || options_.route_table != 0 || has_subnet_route6();
  if (!needed) out.back().severity = Severity::advice;
}

Result<void, Failure> HostNetwork::expose(Cidr address, bool skip_nat) {
  // The host would have two routes to its own neighbours. What is exposed already stays.
  const bool known = std::any_of(exposed_.begin(), exposed_.end(),
                                 [&](const Exposed& e) { return e.address == address; });
  if (const auto covered =
          known ? std::nullopt : address_within(mapping_.of(address), options_.bridge)) {
    return Failure{"the range " + address.text() + " covers this host's address: " +
                   covered->text() + " is on this host: choose another range"};
  }
  if (exposed_.empty() && foreign_.empty())
    close_to_other_interfaces(options_.bridge, mapping_, {{.address = address}});
  for (const IpNet& mapped : mapping_.of(address)) {
    const auto added = net::add_bridge_address(options_.bridge, mapped);
    if (added) continue;
    if (!known) static_cast<void>(net::delete_bridge_address(options_.bridge, address));
    return Failure{"cannot add " + mapped.text() + " to " + options_.bridge + ": " +
                   to_string(added.error())};
  }
  std::erase_if(exposed_, [&](const Exposed& e) { return e.address == address; });
  std::erase(foreign_, address);
  exposed_.push_back({.address = address, .skip_nat = skip_nat});
  if (const auto done = on_subnets_change_(); !done)
    return Failure{"cannot set the nftables rules: " + done.error().text};
  store_exposed();
  return {};
}

Result<void, Failure> HostNetwork::hide(Cidr address) {
  auto known = std::find_if(exposed_.begin(), exposed_.end(),
                            [&](const Exposed& e) { return e.address == address; });
  if (known == exposed_.end() && std::ranges::count(foreign_, address) == 0) {
    std::vector<std::string> present;
    for (const Exposed& e : exposed_)
      present.push_back(e.address.text());
    return Failure{address.text() + " is not exposed; exposed: " +
                   (present.empty() ? "nothing" : join(present, " "))};
  }
  const auto removed =
      remove_addresses([&](const IpNet& own) { return number_in(own) == address; });
  if (!removed) {
    return Failure{"cannot remove " + address.text() + " from " + options_.bridge + ": " +
                   to_string(removed.error())};
  }
  if (known != exposed_.end()) exposed_.erase(known);
  std::erase(ipv4_at_start_, address);
  std::erase(foreign_, address);
  if (const auto done = on_subnets_change_(); !done)
    return Failure{"cannot set the nftables rules: " + done.error().text};
  store_exposed();
  return {};
}

Result<void, Failure> HostNetwork::become_gateway() {
  if (std::exchange(gateway_, true)) return {};
  if (const auto done = on_subnets_change_(); !done) {
    gateway_ = false;
    return Failure{"cannot set the nftables rules: " + done.error().text};
  }
  state_.set(StateWriter::Setting::gateway, [](Store& store) { return store.set_gateway(); });
  return {};
}

// Only a change is written: exposing the same address again must succeed on a full disk.
void HostNetwork::store_exposed() {
  if (std::ranges::is_permutation(exposed_, std::exchange(exposed_stored_, exposed_))) return;
  state_.set(StateWriter::Setting::exposed,
             [exposed = exposed_](Store& store) { return store.set_exposed(exposed); });
}

std::vector<net::ExposedCidr> HostNetwork::subnets(Family family) const {
  std::vector<net::ExposedCidr> out;
  out.reserve(exposed_.size());
  for (const Exposed& e : exposed_)
    out.push_back({.address = e.address, .nat = !e.skip_nat});
  for (const Cidr address : foreign_) {
    const bool covered = std::ranges::any_of(
        exposed_, [&](const Exposed& e) { return e.address.contains(address.addr()); });
    if (!covered) out.push_back({.address = address, .nat = true});
  }
  // Numbers that are no addresses may be those of the host's own networks.
  std::erase_if(out, [&](const net::ExposedCidr& e) {
    return family == Family::ipv4 && !has_as_ipv4(e.address);
  });
  return out;
}

}  // namespace weft::daemon
