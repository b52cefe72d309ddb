// SPDX-License-Identifier: Apache-2.0
#include "router/trace/frame_socket.h"

#include <array>
#include <cerrno>
#include <cstring>

#include <arpa/inet.h>
#include <linux/filter.h>
#include <linux/if_ether.h>
#include <linux/if_packet.h>
#include <sys/socket.h>

namespace weft::trace {
namespace {

constexpr std::uint32_t kSnapLength = 160;
// A flood has a copy for each of a bridge's up to 1024 ports.
constexpr int kFramesReadMax = 4096;
constexpr int kFrameBufferBytes = 2 * 1024 * 1024;

// Classic BPF: each pattern compares its fields, and jumps to the next pattern if one differs.
std::vector<sock_filter> filter_program(const Probe& probe) {
  std::vector<sock_filter> out;
  for (const Pattern& pattern : patterns_of(probe)) {
    std::size_t left = pattern.fields.size();
    for (const auto& [offset, size, value] : pattern.fields) {
      const int width = size == 1 ? BPF_B : size == 2 ? BPF_H : BPF_W;
      out.push_back({static_cast<std::uint16_t>(BPF_LD | BPF_ABS | width), 0, 0,
                     static_cast<std::uint32_t>(SKF_NET_OFF) + offset});
      out.push_back({BPF_JMP | BPF_JEQ, 0, static_cast<std::uint8_t>(2 * --left + 1), value});
    }
    out.push_back({BPF_RET, 0, 0, kSnapLength});
  }
  out.push_back({BPF_RET, 0, 0, 0});
  return out;
}

}  // namespace

Result<> filter_socket(int fd, const Probe& probe) {
  std::vector<sock_filter> program = filter_program(probe);
  const sock_fprog filter{static_cast<std::uint16_t>(program.size()), program.data()};
  if (::setsockopt(fd, SOL_SOCKET, SO_ATTACH_FILTER, &filter, sizeof filter) == 0) return {};
  return Error{Errc::system, errno, "cannot attach a socket filter"};
}

Result<FrameSocket> FrameSocket::open(const Probe& probe) {
  // Without a protocol, it receives nothing before it has its filter.
  UniqueFd fd(::socket(AF_PACKET, SOCK_RAW | SOCK_CLOEXEC | SOCK_NONBLOCK, 0));
  if (!fd.valid()) return Error{Errc::system, errno, "cannot open a packet socket"};
  if (const auto filtered = filter_socket(fd.value(), probe); !filtered) return filtered.error();
  for (const int option : {SO_RCVBUF, SO_RCVBUFFORCE})
    ::setsockopt(fd.value(), SOL_SOCKET, option, &kFrameBufferBytes, sizeof kFrameBufferBytes);
  const int on = 1;
  const sockaddr_ll all{.sll_family = AF_PACKET, .sll_protocol = htons(ETH_P_ALL)};
  if (::setsockopt(fd.value(), SOL_PACKET, PACKET_AUXDATA, &on, sizeof on) != 0 ||
      ::bind(fd.value(), reinterpret_cast<const sockaddr*>(&all), sizeof all) != 0) {
    return Error{Errc::system, errno, "cannot bind a packet socket"};
  }
  return FrameSocket(probe, std::move(fd));
}

// A frame that cannot be sent gets no answer, and a trace then says why.
void FrameSocket::send(int device, ByteView frame) {
  const sockaddr_ll to{.sll_family = AF_PACKET,
                       .sll_protocol = htons(load_u16(frame.subspan(12))),
                       .sll_ifindex = device};
  ::sendto(socket_.value(), frame.data(), frame.size(), 0, reinterpret_cast<const sockaddr*>(&to),
           sizeof to);
}

bool FrameSocket::read(std::vector<FrameSeen>& out) {
  std::array<Byte, kSnapLength> buffer{};
  for (int i = 0; i < kFramesReadMax; ++i) {
    sockaddr_ll from{};
    iovec part{buffer.data(), buffer.size()};
    struct {
      std::array<Byte, CMSG_LEN(0)> header;
      tpacket_auxdata offsets;
    } control{};
    msghdr message{.msg_name = &from,
                   .msg_namelen = sizeof from,
                   .msg_iov = &part,
                   .msg_iovlen = 1,
                   .msg_control = &control,
                   .msg_controllen = sizeof control};
    const ssize_t size = ::recvmsg(socket_.value(), &message, 0);
    if (size < 0) {
      tpacket_stats counts{};
      socklen_t length = sizeof counts;
      ::getsockopt(socket_.value(), SOL_PACKET, PACKET_STATISTICS, &counts, &length);
      return counts.tp_drops == 0;
    }
    Reader frame(ByteView(buffer).first(static_cast<std::size_t>(size)));
    Reader link(frame.take(control.offsets.tp_net));
    const auto packet = read_test_packet(probe_, frame.rest());
    if (!packet) continue;
    FrameSeen& seen = out.emplace_back(FrameSeen{.packet = *packet,
                                                 .device = from.sll_ifindex,
                                                 .outgoing = from.sll_pkttype == PACKET_OUTGOING});
    if (from.sll_halen != ETH_ALEN) continue;
    seen.destination_mac = {link.u48()};
    seen.source_mac = {link.u48()};
  }
  return false;
}

}  // namespace weft::trace
