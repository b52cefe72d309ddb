// SPDX-License-Identifier: Apache-2.0
// The TAP device and UDP sockets for packets. Opened before the bridge gets its ports, since the
// TAP device decides which port the bridge gets and which overlays we offer.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/endpoint.h"
#include "base/result.h"
#include "router/daemon/options/options.h"
#include "router/dataplane/swift/core/packets/big_tcp.h"
#include "router/dataplane/swift/udp_group.h"
#include "router/host/linux/tap.h"
#include "router/io/udp.h"

namespace weft::daemon {

struct PacketEdges {
  std::unique_ptr<io::UdpSocket> udp;
  // Both or neither: a TAP device, and sockets for as many threads as it has queues.
  std::optional<linux_net::Tap> tap;
  std::vector<swift::WorkerSockets> sockets;
  swift::ThreadLayout layout;
  std::string why_no_light_threads;
  std::string why_no_tap;  // empty: there is one, or none is wanted
  // The workers' port for direct paths; 0: there is none.
  std::uint16_t direct_port = 0;
  std::string why_no_direct_port;  // empty: there is one, or none is wanted
};

// The likely cause and next step if a port cannot be bound; `command` lists who has it.
std::string why_not_bound(const Error& error, std::string_view command);

// The number of packet workers for --workers; 0 chooses one that suits `cores`.
int worker_count(int wanted, int cores);

// The lowest limit of open files with which the daemon and one packet worker can start.
inline constexpr std::uint64_t kOpenFilesMin = 64;

// The largest number of packet workers that this limit of open files leaves room for.
int workers_within(std::uint64_t open_files);

// Opens the UDP port and, unless --capture=pcap, the TAP device and the workers' sockets. With
// --capture=auto a missing TAP device is no failure. `tap` is its name. `direct_paths`: they are
// wanted.
Result<PacketEdges, Failure> open_packet_edges(io::EventLoop& loop, const Options& options,
                                               Endpoint at, std::string_view tap,
                                               bool direct_paths);

struct BigTcpChoice {
  swift::BigTcp families;
  std::string text;  // for the status and the log
};
BigTcpChoice choose_big_tcp(const Options& options);

// The ciphers of this machine that --ciphers allows, fastest first. Empty: it has none of them.
std::vector<crypto::AeadChoice> allowed_aeads(const Options& options);

// The names of the overlays that can be offered with these edges, with or without the kernel path.
std::vector<std::string> offered_overlays(const Options& options, const PacketEdges& edges,
                                          bool kernel_path);

}  // namespace weft::daemon
