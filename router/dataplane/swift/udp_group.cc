// SPDX-License-Identifier: Apache-2.0
#include "router/dataplane/swift/udp_group.h"

#include <array>
#include <cerrno>
#include <string_view>
#include <utility>

#include <linux/filter.h>
#include <netinet/in.h>
#include <netinet/udp.h>
#include <sys/socket.h>

#include "base/ensure.h"
#include "base/socket/ip_socket_address.h"

namespace weft::swift {
namespace {

// The requested size; the kernel may give less without CAP_NET_ADMIN. With the usual 208 KiB bursts
// are lost and streams are a third slower; a larger buffer gains nothing.
constexpr int kSocketBuffer = 8 * 1024 * 1024;
// Sets DF and ignores ICMP from routers: the tunnels find the path's MTU with probes of their own.
// IP_PMTUDISC_PROBE and IPV6_PMTUDISC_PROBE, which libc's headers may lack.
constexpr int kProbeMtu = 3;

Error failure(std::string_view what) {
  return {errno == EADDRINUSE ? Errc::conflict : Errc::system, errno, what};
}

bool set(int fd, int level, int name, int value) {
  return ::setsockopt(fd, level, name, &value, sizeof value) == 0;
}

void enlarge(int fd, int forced, int unforced) {
  if (!set(fd, SOL_SOCKET, forced, kSocketBuffer)) {
    static_cast<void>(set(fd, SOL_SOCKET, unforced, kSocketBuffer));
  }
}

// As sleeve's socket is, whose port these share: "::" takes IPv4, too, and another address may
// still be tentative.
bool prepare_ipv6(int fd, const IpAddr& ip) {
  return set(fd, IPPROTO_IPV6, IPV6_V6ONLY, 0) &&
         set(fd, IPPROTO_IPV6, IPV6_MTU_DISCOVER, kProbeMtu) &&
         (ip.any() || set(fd, IPPROTO_IP, IP_FREEBIND, 1));
}

// `first`: the first of a port that the kernel chooses and others will share.
enum class Use { common, sending, first };

Result<UniqueFd> open_socket(Endpoint at, Use use) {
  const IpSocketAddress address = IpSocketAddress::of(at);
  UniqueFd fd(::socket(address.any.sa_family, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0));
  if (!fd.valid()) return failure("cannot open a socket");
  if (!set(fd.value(), IPPROTO_IP, IP_MTU_DISCOVER, kProbeMtu)) {
    return failure("cannot set the DF flag on a socket");
  }
  if (!at.ip.is_ipv4() && !prepare_ipv6(fd.value(), at.ip)) {
    return failure("cannot prepare a socket for IPv6");
  }
  enlarge(fd.value(), SO_SNDBUFFORCE, SO_SNDBUF);
  if (use != Use::sending) enlarge(fd.value(), SO_RCVBUFFORCE, SO_RCVBUF);
  if (use == Use::common && !set(fd.value(), SOL_SOCKET, SO_REUSEPORT, 1)) {
    return failure("cannot share a port");
  }
  if (::bind(fd.value(), &address.any, address.size()) != 0) {
    return failure("cannot bind a worker's socket");
  }
  // Not earlier, or the kernel could choose a port that another group of root's has.
  if (use == Use::first && !set(fd.value(), SOL_SOCKET, SO_REUSEPORT, 1)) {
    return failure("cannot share a port");
  }
  return fd;
}

// Attaches the filter that chooses a datagram's socket by the order of binding: the workers' begin
// with number `first`. Offsets count from the UDP payload. A datagram that is too short ends the
// program with 0. This computes ThreadLayout::thread_of().
Result<> steer(int socket, unsigned first, ThreadLayout layout) {
  std::array code{
      sock_filter BPF_STMT(BPF_LD | BPF_B | BPF_ABS, 0),
      sock_filter BPF_JUMP(BPF_JMP | BPF_JSET | BPF_K, 1, 1, 0),
      sock_filter BPF_STMT(BPF_RET | BPF_K, 0),
      sock_filter BPF_STMT(BPF_LD | BPF_B | BPF_ABS, 1),
      sock_filter BPF_STMT(BPF_LDX | BPF_IMM, first),
      sock_filter BPF_JUMP(BPF_JMP | BPF_JGE | BPF_K, kFirstLightStream, 0, 1),
      sock_filter BPF_STMT(BPF_LDX | BPF_IMM,
                           first + static_cast<unsigned>(layout.first_light_thread())),
      sock_filter BPF_STMT(BPF_ALU | BPF_MOD | BPF_K, static_cast<unsigned>(layout.workers)),
      sock_filter BPF_STMT(BPF_ALU | BPF_ADD | BPF_X, 0),
      sock_filter BPF_STMT(BPF_RET | BPF_A, 0),
  };
  const sock_fprog program{.len = static_cast<unsigned short>(code.size()), .filter = code.data()};
  if (::setsockopt(socket, SOL_SOCKET, SO_ATTACH_REUSEPORT_CBPF, &program, sizeof program) != 0) {
    return failure("cannot steer datagrams to the workers");
  }
  return {};
}

Result<WorkerSockets> open_worker(Endpoint at, std::shared_ptr<SendQueueGroup> send_queues) {
  auto common = open_socket(at, Use::common);
  if (!common) return common.error();
  auto own = open_socket(at.with_port(0), Use::sending);
  if (!own) return own.error();
  // Set on every socket of the port: the kernel joins no datagrams that it takes for a socket
  // without it.
  const bool trains = set(common->value(), SOL_UDP, UDP_GRO, 1);
  return WorkerSockets{.common = std::move(*common),
                       .own = std::move(*own),
                       .direct = {},
                       .receives_trains = trains,
                       .send_queues = std::move(send_queues)};
}

}  // namespace

std::uint16_t port_of(const UniqueFd& socket) {
  IpSocketAddress address;
  socklen_t size = sizeof address;
  ensure(::getsockname(socket.value(), &address.any, &size) == 0, "a bound socket has an address");
  return address.endpoint().port;
}

Result<std::vector<WorkerSockets>> open_udp_group(int control, Endpoint at, ThreadLayout layout) {
  if (layout.workers < 1 || layout.workers > kWorkersMax) {
    return Error{Errc::bad_value, 0, "the number of workers is not between 1 and 64"};
  }
  // Not earlier: until now nobody else could share the port with it.
  if (!set(control, SOL_SOCKET, SO_REUSEPORT, 1)) return failure("cannot share the port");
  std::vector<WorkerSockets> sockets;
  const auto send_queues = std::make_shared<SendQueueGroup>();
  for (int thread = 0; thread < layout.threads(); ++thread) {
    auto opened = open_worker(at, send_queues);
    if (!opened) return opened.error();
    if (thread < layout.first_light_thread()) opened->flows = SendQueueLimit::Flows::heavy;
    sockets.push_back(std::move(*opened));
  }
  if (auto steered = steer(control, 1, layout); !steered) return steered.error();
  return sockets;
}

Result<std::uint16_t> open_direct_port(std::vector<WorkerSockets>& sockets, Endpoint at,
                                       ThreadLayout layout) {
  Endpoint where = at.with_port(0);
  for (std::size_t worker = 0; worker < sockets.size(); ++worker) {
    auto opened = open_socket(where, worker == 0 ? Use::first : Use::common);
    if (!opened) return opened.error();
    if (worker == 0) where.port = port_of(*opened);
    static_cast<void>(set(opened->value(), SOL_UDP, UDP_GRO, 1));  // as for the common port
    sockets[worker].direct = std::move(*opened);
  }
  if (sockets.size() == 1) return where.port;  // nothing to choose, and no group to choose from
  if (auto steered = steer(sockets.front().direct.value(), 0, layout); !steered) {
    return steered.error();
  }
  return where.port;
}

}  // namespace weft::swift
