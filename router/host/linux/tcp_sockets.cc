// SPDX-License-Identifier: Apache-2.0
#include "router/host/linux/tcp_sockets.h"

#include <cstring>

#include <arpa/inet.h>
#include <linux/inet_diag.h>
#include <linux/rtnetlink.h>

#include "router/host/linux/internal/request.h"
#include "router/host/linux/netlink.h"

namespace weft::linux_net {
namespace {

// Offsets in the kernel's struct tcp_info (linux/tcp.h), which only ever grows at its end. The
// header cannot be included beside libc's.
constexpr std::size_t kRoundTrip = 68;  // u32, microseconds
constexpr std::size_t kBytesAcked = 120, kBytesReceived = 128;
constexpr std::size_t kBytesSent = 200, kBytesRetrans = 208;

// Those whose connection may still carry something, or is wanted.
constexpr std::uint32_t kStates = 1U << TCP_ESTABLISHED | 1U << TCP_SYN_SENT | 1U << TCP_FIN_WAIT1 |
                                  1U << TCP_FIN_WAIT2 | 1U << TCP_CLOSE_WAIT | 1U << TCP_LISTEN;

// Zero if the kernel's struct is shorter.
template <class Number>
Number number_at(ByteView info, std::size_t offset) {
  Number out = 0;
  if (info.size() >= offset + sizeof out) std::memcpy(&out, info.data() + offset, sizeof out);
  return out;
}

IpAddr address_in(std::uint8_t family, const __be32 (&words)[4]) {
  return *IpAddr::from_wire(std::as_bytes(std::span(words).first(family == AF_INET ? 1 : 4)));
}

void put_address(const IpAddr& address, __be32 (&words)[4]) {
  const ByteView bytes = address.wire();
  std::memcpy(&words, bytes.data(), bytes.size());
}

}  // namespace

std::optional<TcpSocket> parse_tcp_socket(ByteView message) {
  nlmsghdr* header = message_in(message);
  if (header == nullptr || header->nlmsg_type != TCPDIAG_GETSOCK ||
      header->nlmsg_len < NLMSG_LENGTH(sizeof(inet_diag_msg))) {
    return std::nullopt;
  }
  const auto* fixed = static_cast<const inet_diag_msg*>(nlmsg_data(header));
  const inet_diag_sockid& id = fixed->id;
  TcpSocket out{.id = std::uint64_t{id.idiag_cookie[1]} << 32 | id.idiag_cookie[0],
                .local = {.port = ntohs(id.idiag_sport)},
                .listens = fixed->idiag_state == TCP_LISTEN};
  if (out.listens) return out;  // often on all addresses of both families
  out.local.ip = address_in(fixed->idiag_family, id.idiag_src);
  out.remote = {.ip = address_in(fixed->idiag_family, id.idiag_dst), .port = ntohs(id.idiag_dport)};
  if (fixed->idiag_state == TCP_SYN_SENT) out.unanswered = fixed->idiag_retrans;
  const Attributes<INET_DIAG_MAX> attributes(header, sizeof(inet_diag_msg));
  const ByteView info = attribute_bytes(attributes.find(INET_DIAG_INFO));
  out.carried =
      number_at<std::uint64_t>(info, kBytesAcked) + number_at<std::uint64_t>(info, kBytesReceived);
  out.sent = number_at<std::uint64_t>(info, kBytesSent);
  out.sent_again = number_at<std::uint64_t>(info, kBytesRetrans);
  out.round_trip = std::chrono::microseconds(number_at<std::uint32_t>(info, kRoundTrip));
  return out;
}

Result<std::vector<TcpSocket>> list_tcp_sockets(const NetNs& ns) {
  auto netlink = Netlink::open_sockets(ns);
  if (!netlink) return netlink.error();
  // The older request lists both families in one walk.
  Request request(TCPDIAG_GETSOCK, NLM_F_REQUEST | NLM_F_DUMP);
  request.fixed(inet_diag_req{.idiag_family = AF_UNSPEC,
                              .idiag_src_len = 0,
                              .idiag_dst_len = 0,
                              .idiag_ext = 1U << (INET_DIAG_INFO - 1),
                              .id = {},
                              .idiag_states = kStates,
                              .idiag_dbs = 0});
  std::vector<TcpSocket> out;
  auto done = netlink->query(request, "cannot list TCP sockets", [&](nlmsghdr* answer) {
    if (out.size() >= kTcpSocketsMax) return;
    if (auto socket = parse_tcp_socket(view_of(answer))) out.push_back(*socket);
  });
  if (!done) return done.error();
  return out;
}

std::optional<std::uint32_t> tcp_socket_owner(Endpoint local, Endpoint remote) {
  auto netlink = Netlink::open_sockets();
  if (!netlink) return std::nullopt;
  inet_diag_req wanted{};
  wanted.idiag_family = local.ip.is_ipv4() ? AF_INET : AF_INET6;
  wanted.idiag_states = kStates;
  wanted.id.idiag_sport = htons(local.port);
  wanted.id.idiag_dport = htons(remote.port);
  put_address(local.ip, wanted.id.idiag_src);
  put_address(remote.ip, wanted.id.idiag_dst);
  wanted.id.idiag_cookie[0] = wanted.id.idiag_cookie[1] = INET_DIAG_NOCOOKIE;
  Request request(TCPDIAG_GETSOCK, NLM_F_REQUEST | NLM_F_ACK);
  request.fixed(wanted);
  std::optional<std::uint32_t> owner;
  const auto done = netlink->query(request, "cannot find a TCP socket", [&](nlmsghdr* answer) {
    if (answer->nlmsg_len < NLMSG_LENGTH(sizeof(inet_diag_msg))) return;
    const auto* found = static_cast<const inet_diag_msg*>(nlmsg_data(answer));
    // Without a connection the kernel finds whoever listens on that port.
    if (found->idiag_inode != 0 && found->idiag_state != TCP_LISTEN) owner = found->idiag_uid;
  });
  return done ? owner : std::nullopt;
}

}  // namespace weft::linux_net
