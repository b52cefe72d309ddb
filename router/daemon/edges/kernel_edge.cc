// SPDX-License-Identifier: Apache-2.0
#include "router/daemon/edges/kernel_edge.h"

#include <algorithm>
#include <cerrno>
#include <utility>

#include <sys/socket.h>

#include "router/daemon/control/log.h"
#include "router/dataplane/fastdp/core/tunnel.h"
#include "router/host/linux/bridge_plumbing.h"
#include "router/host/linux/ovs_datapath.h"
#include "router/host/linux/vxlan.h"

namespace weft::daemon {
namespace {

// Weave's kernel data path, which holds the port.
constexpr std::string_view kWeaveDatapath = "datapath";

std::string reason_of(const Error& error, std::uint16_t port, const std::string& log) {
  std::string reason = to_string(error);
  if (error.sys_errno == EADDRINUSE) {
    reason += "; 'ss -ulpn' shows who has UDP " + std::to_string(port);
  }
  // The verifier's last line names the problem.
  const std::size_t end = log.find_last_not_of('\n');
  if (end == std::string::npos) return reason;
  const std::size_t start = log.rfind('\n', end);
  return reason + ": " + log.substr(start == std::string::npos ? 0 : start + 1, end - start);
}

// The kernel allows one VXLAN device of this kind for each port.
std::string no_device(linux_net::Netlink& nl, const Error& error, std::uint16_t port) {
  const auto devices = linux_net::vxlan_devices(nl, port);
  if (error.sys_errno != EEXIST || !devices || devices->empty()) return reason_of(error, port, "");
  const std::string& name = devices->front();
  return "UDP " + std::to_string(port) + " belongs to the VXLAN device " + name +
         " of another network; if it is no longer needed, run 'ip link del " + name +
         "', then restart weaver";
}

// A device that an earlier version made is replaced; the path then moves over with all its links.
Result<std::unique_ptr<fastdp::KernelPath>, Failure> open_path(linux_net::Netlink& nl,
                                                               std::uint16_t port, bool adopt) {
  std::string log;
  std::unique_ptr<fastdp::KernelPath> moving;
  const auto device = linux_net::ensure_kernel_port(nl, port, [&](const linux_net::Link& old) {
    if (auto path = fastdp::KernelPath::open(nl, old.index, adopt, log)) moving = std::move(*path);
  });
  if (!device) return Failure{no_device(nl, device.error(), port)};
  if (moving && moving->attach(nl, device->index)) return moving;
  log.clear();
  auto path = fastdp::KernelPath::open(nl, device->index, adopt, log);
  if (!path) return Failure{reason_of(path.error(), port, log)};
  return std::move(*path);
}

}  // namespace

KernelEdge without_kernel_path(std::string why) {
  KernelEdge edge;
  edge.why_not = std::move(why);
  return edge;
}

KernelEdge open_kernel_edge(const Options& options, bool encrypted) {
  const bool named = std::ranges::find(options.overlays, "fastdp") != options.overlays.end();
  const bool possible = !encrypted || !options.trusted_subnets.empty();
  const bool by_pcap = options.capture == CaptureKind::pcap;
  // Nobody can log the frames that the kernel carries.
  const bool wanted = named && possible && !options.packet_debug && !by_pcap;
  if (named && possible && options.packet_debug) {
    log(LogLevel::info, "fastdp", "--pkt-debug: packet workers carry all frames, to show them");
  }
  auto nl = linux_net::Netlink::open();
  if (!nl) return without_kernel_path(wanted ? to_string(nl.error()) : "");
  if (!wanted) {
    // First of all, remove the port of an earlier run: it would go on without encryption.
    static_cast<void>(linux_net::remove_kernel_port(*nl));
    if (named && possible && by_pcap) return without_kernel_path("--capture=pcap");
    return {};
  }
  static_cast<void>(linux_net::delete_ovs_datapath(kWeaveDatapath));
  const std::uint16_t port = fastdp::vxlan_port(options.port);
  // In an encrypted mesh links of an earlier run are not kept: some may be encrypted now.
  auto opened = open_path(*nl, port, !encrypted);
  if (!opened) return without_kernel_path(opened.error().text);
  KernelEdge edge;
  edge.path = std::move(*opened);
  edge.path->keep_unicast_private(encrypted);
  edge.port = port;
  return edge;
}

Result<> join_user_space(KernelEdge& edge) {
  auto nl = linux_net::Netlink::open();
  if (!nl) return nl.error();
  auto opened = linux_net::Tap::open({.name = std::string(linux_net::kRelayEnd)});
  if (!opened) return opened.error();
  edge.relay.emplace(std::move(*opened));
  const auto user = linux_net::find_link(*nl, linux_net::kUserEnd);
  if (!user) return user.error();
  const auto relay = linux_net::find_link(*nl, linux_net::kRelayEnd);
  if (!relay) return relay.error();
  return edge.path->set_user_space(*nl, user->index, relay->index);
}

Result<std::unique_ptr<io::UdpSocket>> open_vxlan_sender(io::EventLoop& loop) {
  // Other programs get these ports as ephemeral ones, so all may be taken; 0 then is any.
  for (unsigned tried = 0;; ++tried) {
    const bool is_last = tried == linux_net::kVxlanSources;
    const auto port =
        static_cast<std::uint16_t>(is_last ? 0 : linux_net::kVxlanSourceFirst + tried);
    auto udp = io::UdpSocket::open(loop, {.ip = IpAddr::unspecified(Family::ipv4), .port = port});
    if (!udp && !is_last) continue;
    const int least = 0;  // nobody reads it
    if (udp) ::setsockopt((*udp)->fd(), SOL_SOCKET, SO_RCVBUF, &least, sizeof least);
    return udp;
  }
}

}  // namespace weft::daemon
