// SPDX-License-Identifier: Apache-2.0
// The kernel path of unencrypted links. Opened before the bridge gets its ports, since it decides
// which port the bridge gets and which overlays we offer.
#pragma once

#include <memory>
#include <optional>
#include <string>

#include "router/daemon/options/options.h"
#include "router/dataplane/fastdp/kernel_path.h"
#include "router/host/linux/tap.h"
#include "router/io/udp.h"

namespace weft::daemon {

struct KernelEdge {
  std::unique_ptr<fastdp::KernelPath> path;
  std::optional<linux_net::Tap> relay;  // with it
  std::uint16_t port = 0;               // UDP
  std::string why_not;                  // empty: it is there, or none is wanted
};

KernelEdge without_kernel_path(std::string why);

// Opens the path only if fastdp is among the overlays and some links may be unencrypted, which
// needs trusted subnets if the mesh is encrypted; never with --pkt-debug, nor with --capture=pcap.
KernelEdge open_kernel_edge(const Options& options, bool encrypted);

// Puts the workers' TAP device, which must be open, behind the path's port.
Result<> join_user_space(KernelEdge& edge);

// A socket whose datagrams leave as the VXLAN device's do: from the address that the route chooses,
// and from one of its ports. Heartbeats from the mesh's socket could pass where frames do not.
Result<std::unique_ptr<io::UdpSocket>> open_vxlan_sender(io::EventLoop& loop);

}  // namespace weft::daemon
