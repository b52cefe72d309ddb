// SPDX-License-Identifier: Apache-2.0
#include "router/trace/test_port.h"

#include <algorithm>
#include <array>
#include <chrono>

#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/self_test_port.h"
#include "base/socket/ip_socket_address.h"
#include "router/dataplane/packet/headers.h"
#include "router/host/linux/addr.h"
#include "router/host/linux/bridge.h"
#include "router/host/linux/bridge_plumbing.h"
#include "router/host/linux/flow_table.h"
#include "router/host/linux/next_hop.h"
#include "router/host/linux/sysctl.h"
#include "router/host/linux/tap.h"
#include "router/trace/packet_trace.h"
#include "router/trace/read_surroundings.h"

namespace weft::trace {
namespace {

namespace net = linux_net;

constexpr std::chrono::milliseconds kFrameWait{300};
// A bridge without an address of its own takes the lowest one of its ports.
constexpr MacAddr kHighestMac{0xfeffffffffff};

// A raw socket gets a datagram just before the server's socket does, so after the firewall.
UniqueFd listen_beside_server(const Probe& probe) {
  const auto at = IpSocketAddress::of({.ip = probe.target});
  UniqueFd fd(::socket(at.any.sa_family, SOCK_RAW | SOCK_CLOEXEC | SOCK_NONBLOCK, IPPROTO_UDP));
  const bool ready =
      fd.valid() && filter_socket(fd.value(), probe) && ::bind(fd.value(), &at.any, at.size()) == 0;
  return ready ? std::move(fd) : UniqueFd();
}

bool arrives(int fd, const SelfCheck& check) {
  const auto end = std::chrono::steady_clock::now() + kFrameWait;
  std::array<Byte, 128> buffer{};
  for (pollfd waiting{fd, POLLIN, 0};;) {
    const auto left = (end - std::chrono::steady_clock::now()) / std::chrono::milliseconds(1);
    if (left < 0 || ::poll(&waiting, 1, static_cast<int>(left)) <= 0) return false;
    const ssize_t size = ::read(fd, buffer.data(), buffer.size());
    if (size < 0) return false;
    if (check.goal == SelfCheck::Goal::dns) return true;
    Reader frame(ByteView(buffer).first(std::min(buffer.size(), static_cast<std::size_t>(size))));
    frame.skip(packet::kEthernetHeaderSize);
    if (read_test_packet(check.probe, frame.rest())) return true;
  }
}

// The SYN tests a new connection. After this frame, the datagram tests an established one.
std::optional<SelfCheck> opening_for(SelfCheck check) {
  if (check.goal != SelfCheck::Goal::mesh || check.probe.kind != ProbeKind::datagram)
    return std::nullopt;
  std::swap(check.probe.target, check.request.source.ip);
  std::swap(check.request.port, check.request.source.port);
  ++check.probe.cookie;
  check.request.size = 0;
  return check;
}

// Or the map and the policies would take it for a connection.
void forget_connection(const SelfCheck& check) {
  if (check.probe.kind == ProbeKind::neighbor) return;
  auto table = net::FlowTable::open();
  if (!table) return;
  static_cast<void>(table->remove(protocol_of(check.probe), check.request.source,
                                  {check.probe.target, check.request.port}));
}

// Only lookups. A route that rejects packets toward the outside is often intended.
std::string routing_obstacle(net::Netlink& nl, const net::Link& bridge, const IpAddr& container) {
  constexpr Ipv4Addr kOutside{0xcb007101};  // 203.0.113.1, of RFC 5737
  if (std::string why = why_not_forwarding(bridge.name, Family::ipv4); !why.empty()) return why;
  if (!net::find_next_hop(nl, {container})) {
    return "a route or routing rule rejects replies for " + container.text() +
           "; see ip route and ip rule";
  }
  const auto there = net::find_next_hop(nl, {kOutside, container, bridge.index});
  if (!there || there->local || there->link == bridge.index) return "";
  const auto uplink = net::find_link(nl, there->link);
  if (!uplink) return "";
  if (std::string why = why_not_forwarding(uplink->name, Family::ipv4); !why.empty()) return why;
  const auto back = net::find_next_hop(nl, {container, kOutside, uplink->index});
  if (!back || back->local || back->link == bridge.index) return "";
  return "routing table " + std::to_string(back->table) + " does not lead replies for " +
         container.text() + " to the bridge; see ip rule and ip route";
}

SelfTestResult test_routing(net::Netlink& nl, const net::Link& bridge,
                            const std::vector<IpNet>& gateways, const net::Link& port) {
  const auto addresses = net::peer_addrs(nl, port);
  if (!addresses || addresses->empty()) return SelfTestPassed{};
  const IpAddr& container = addresses->front().address.addr();
  const bool has_gateway = std::ranges::any_of(
      gateways, [&container](const IpNet& gateway) { return gateway.contains(container); });
  const std::string why =
      has_gateway && container.is_ipv4() ? routing_obstacle(nl, bridge, container) : "";
  if (why.empty()) return SelfTestPassed{};
  return SelfTestFailure{"routing", "containers cannot reach other networks: " + why};
}

SelfTestInconclusive could_not(const std::string& action, const Error& error) {
  return {"it could not " + action + " (" + to_string(error) + ")"};
}

}  // namespace

bool has_no_containers(const std::string& bridge) {
  auto nl = net::Netlink::open();
  if (!nl) return false;
  const auto found = net::find_link(*nl, bridge);
  if (!found) return false;
  const auto ports = net::bridge_ports(*nl, found->index);
  return ports && std::ranges::none_of(*ports, &net::Link::peer_is_elsewhere);
}

Result<> TestPort::plug_in(const std::string& bridge) {
  auto nl = net::Netlink::open();
  if (!nl) return nl.error();
  const auto found = net::find_link(*nl, bridge);
  const auto port = found ? ensure_port(*nl, *found) : found;
  return port ? Result<>() : port.error();
}

Result<net::Link> TestPort::ensure_port(net::Netlink& nl, const net::Link& bridge) {
  auto port = net::find_link(nl, kTestPort);
  if (port && port->kind != "tun")
    return Error{.code = Errc::refused, .what = "another interface has that name"};
  if (!port || !tap_.valid()) {
    auto opened = net::open_plain_tap(kTestPort);
    if (!opened) return opened.error();
    tap_ = std::move(*opened);
    static_cast<void>(
        net::write_sysctl("net/ipv6/conf/" + std::string(kTestPort) + "/disable_ipv6", "1"));
    port = net::find_link(nl, kTestPort);
  }
  if (!port || (port->up && port->master == bridge.index && port->mtu == bridge.mtu)) return port;
  Result<> done = net::set_link_mac(nl, port->index, kHighestMac);
  if (done) done = net::set_link_mtu(nl, port->index, bridge.mtu);
  if (done) done = net::set_link_master(nl, port->index, bridge.index);
  if (done) done = net::stop_flooding_to(nl, port->index);
  if (done) done = net::set_link_up(nl, port->index);
  if (!done) return done.error();
  return port;
}

// The bridge would flood a frame for an unknown MAC address to all containers.
Result<> TestPort::prepare(net::Netlink& nl, const net::Link& bridge,
                           const std::vector<net::Link>& ports) {
  const auto overlay = std::ranges::find_if(ports, [](const net::Link& port) {
    return port.name == net::kTapEnd || port.name == net::kBridgeEnd;
  });
  const auto port = ensure_port(nl, bridge);
  if (!port) return port.error();
  if (overlay == ports.end())
    return Error{.code = Errc::not_found, .what = "the bridge has no port to the overlay"};
  if (auto pinned = net::pin_bridge_mac(nl, port->index, kTestPortMac); !pinned) return pinned;
  return net::pin_bridge_mac(nl, overlay->index, kTestOverlayMac);
}

SelfTestResult TestPort::run_check(const SelfCheck& check) {
  const bool is_dns = check.goal == SelfCheck::Goal::dns;
  const UniqueFd server = is_dns ? listen_beside_server(check.probe) : UniqueFd();
  if (is_dns && !server.valid())
    return SelfTestInconclusive{"it could not open a raw socket at the DNS server's address"};
  // Late frames of earlier checks would pass for this one's.
  constexpr int kQueueLength = 1000;
  Byte unused{};
  for (int i = 0; i<kQueueLength&& ::read(tap_.value(), &unused, 1)> 0;)
    ++i;
  const auto send = [&](const SelfCheck& one) {
    const Bytes frame = write_request_frame(one.probe, one.request);
    return ::write(tap_.value(), frame.data(), frame.size()) > 0 &&
           arrives((is_dns ? server : tap_).value(), one);
  };
  if (const auto opening = opening_for(check)) send(*opening);
  const bool arrived = send(check);
  forget_connection(check);
  return arrived ? SelfTestResult(SelfTestPassed{}) : SelfTestFailure{};
}

SelfTestResult TestPort::explain(const SelfCheck& check, const std::string& bridge) {
  const std::string action = "trace its lost frames";
  auto trace = PacketTrace::open(check.probe, bridge);
  if (!trace) return could_not(action, trace.error());
  if (auto again = run_check(check); !std::holds_alternative<SelfTestFailure>(again)) return again;
  auto around = (*trace)->surroundings();
  if (!around) return could_not(action, around.error());
  return explain_self_check(check, (*trace)->sightings(), std::move(*around));
}

SelfTestResult TestPort::run_round(const SelfTestSetup& setup, std::uint64_t seed, bool traces) {
  auto nl = net::Netlink::open();
  if (!nl) return could_not("open a netlink socket", nl.error());
  const auto bridge = net::find_link(*nl, setup.bridge);
  if (!bridge) return could_not("find the bridge", bridge.error());
  const auto ports = net::bridge_ports(*nl, bridge->index);
  if (!ports) return could_not("list the bridge's ports", ports.error());
  const auto container = std::ranges::find_if(*ports, &net::Link::peer_is_elsewhere);
  if (container == ports->end()) return SelfTestPassed{};
  const auto gateways = net::link_addrs(*nl, bridge->index);
  if (!gateways) return could_not("list the bridge's addresses", gateways.error());
  if (const auto ready = prepare(*nl, *bridge, *ports); !ready)
    return could_not("set up its port " + std::string(kTestPort), ready.error());
  Device device{.mac = bridge->mac, .mtu = bridge->mtu};
  for (const IpNet& gateway : *gateways)
    device.addresses.push_back(gateway.addr());
  SeededRng rng(seed);
  // A check that cannot run must not hide the failure of a later one.
  SelfTestResult so_far = SelfTestPassed{};
  for (const SelfCheck& check : plan_self_checks(setup, device, rng)) {
    SelfTestResult result = run_check(check);
    const bool lost = std::holds_alternative<SelfTestFailure>(result);
    if (lost && traces) result = explain(check, setup.bridge);
    // The kernel would probe its new neighbor later, and flood that frame if weaver has stopped.
    if (check.goal == SelfCheck::Goal::gateway)
      static_cast<void>(net::forget_neighbor(*nl, bridge->index, check.request.source.ip));
    if (lost) return result;
    if (std::holds_alternative<SelfTestInconclusive>(result)) so_far = std::move(result);
  }
  if (!setup.tests_routing) return so_far;
  const SelfTestResult routing = test_routing(*nl, *bridge, *gateways, *container);
  return std::holds_alternative<SelfTestFailure>(routing) ? routing : so_far;
}

}  // namespace weft::trace
