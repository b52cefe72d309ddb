// SPDX-License-Identifier: Apache-2.0
#include "router/daemon/edges/packet_edges.h"

#include <algorithm>
#include <cerrno>
#include <thread>

#include <sys/resource.h>

#include "router/daemon/control/log.h"
#include "router/dataplane/steering/steering.h"
#include "router/dataplane/swift/big_tcp_probe.h"

namespace weft::daemon {
namespace {

// More workers split a pod's traffic into small batches; --workers can still ask for them.
constexpr int kWorkersByDefaultMax = 8;
// Super-frames that may wait for a worker. Each is up to 64 KiB and takes a tenth of a millisecond:
// a longer queue only adds delay, since TCP fills any queue.
constexpr int kTapQueueLength = 500;
// The TAP queues, sockets and doorbells of a worker's two threads.
constexpr std::uint64_t kOpenFilesPerWorker = 12;

int affordable_workers(const Options& options) {
  const int wanted =
      worker_count(options.workers, static_cast<int>(std::thread::hardware_concurrency()));
  rlimit limit{};
  if (::getrlimit(RLIMIT_NOFILE, &limit) != 0) return wanted;
  const int workers = std::min(wanted, workers_within(limit.rlim_cur));
  if (workers < wanted) {
    log(LogLevel::warning, "swift",
        "using " + std::to_string(workers) + " of " + std::to_string(wanted) +
            " packet workers, because the limit of open files is only " +
            std::to_string(limit.rlim_cur) + "; raise it with ulimit -n or LimitNOFILE");
  }
  return workers;
}

Result<> open_queues(int workers, const UniqueFd& steering, Endpoint at, std::string_view name,
                     PacketEdges& edges) {
  edges.layout = {.workers = workers, .has_light_threads = steering.valid()};
  auto sockets = swift::open_udp_group(edges.udp->fd(), at, edges.layout);
  if (!sockets) return sockets.error();
  auto tap = linux_net::Tap::open({.name = std::string(name),
                                   .queues = edges.layout.threads(),
                                   .queue_length = kTapQueueLength,
                                   .steering = steering.value()});
  if (!tap) return tap.error();
  edges.tap.emplace(std::move(*tap));
  edges.sockets = std::move(*sockets);
  return {};
}

Result<> open_tap(const Options& options, Endpoint at, std::string_view name, PacketEdges& edges) {
  const int workers = affordable_workers(options);
  const auto program = steering::load_program(static_cast<std::uint32_t>(workers));
  const Result<> steered =
      program ? open_queues(workers, *program, at, name, edges) : program.error();
  if (steered) return {};
  edges.why_no_light_threads = to_string(steered.error());
  return open_queues(workers, UniqueFd(), at, name, edges);
}

}  // namespace

std::string why_not_bound(const Error& error, std::string_view command) {
  if (error.sys_errno == EADDRNOTAVAIL) return "the address of --host is not on this host (yet)";
  return "is another weaver or Weave running? '" + std::string(command) +
         "' shows who has the port";
}

int worker_count(int wanted, int cores) {
  return wanted > 0 ? wanted : std::clamp(cores, 1, kWorkersByDefaultMax);
}

int workers_within(std::uint64_t open_files) {
  const std::uint64_t spare = open_files - std::min(open_files, kOpenFilesMin);
  return static_cast<int>(
      std::clamp<std::uint64_t>(spare / kOpenFilesPerWorker, 1, swift::kWorkersMax));
}

Result<PacketEdges, Failure> open_packet_edges(io::EventLoop& loop, const Options& options,
                                               Endpoint at, std::string_view tap,
                                               bool direct_paths) {
  PacketEdges edges;
  auto udp = io::UdpSocket::open(loop, at);
  if (!udp) {
    return Failure::of(udp.error(), "UDP " + at.text(), why_not_bound(udp.error(), "ss -ulpn"));
  }
  edges.udp = std::move(*udp);
  if (options.capture == CaptureKind::pcap) return edges;
  if (const auto opened = open_tap(options, at, tap, edges); !opened)
    edges.why_no_tap = to_string(opened.error());
  if (edges.tap && direct_paths) {
    auto port = swift::open_direct_port(edges.sockets, at, edges.layout);
    edges.direct_port = port ? *port : std::uint16_t{0};
    if (!port) edges.why_no_direct_port = to_string(port.error());
  }
  if (edges.tap || options.capture == CaptureKind::automatic) return edges;
  return Failure::of({.code = Errc::unsupported, .what = "--capture=tap is not possible here"},
                     edges.why_no_tap,
                     "--capture=auto falls back to libpcap; 'modprobe tun' loads the driver");
}

BigTcpChoice choose_big_tcp(const Options& options) {
  if (options.no_big_tcp) return {.text = "off (--no-big-tcp)"};
  const auto found = swift::probe_big_tcp();
  if (!found) return {.text = "off (" + to_string(found.error()) + ")"};
  if (!found->ipv4) return {.text = "off (needs a newer kernel)"};
  return {.families = *found,
          .text = found->ipv6 ? "IPv4, IPv6" : "IPv4 (IPv6 needs a newer kernel)"};
}

std::vector<crypto::AeadChoice> allowed_aeads(const Options& options) {
  std::vector<crypto::AeadChoice> all = crypto::usable_aeads();
  if (options.ciphers.empty()) return all;
  std::erase_if(all, [&](const crypto::AeadChoice& choice) {
    return std::find(options.ciphers.begin(), options.ciphers.end(), choice.cipher) ==
           options.ciphers.end();
  });
  return all;
}

std::vector<std::string> offered_overlays(const Options& options, const PacketEdges& edges,
                                          bool kernel_path) {
  std::vector<std::string> offered = options.overlays;
  if (!edges.tap || allowed_aeads(options).empty()) std::erase(offered, "swift");
  if (!kernel_path) std::erase(offered, "fastdp");
  return offered;
}

}  // namespace weft::daemon
