// SPDX-License-Identifier: Apache-2.0
#include "router/dataplane/swift/big_tcp_probe.h"

#include <cerrno>

#include <linux/if_tun.h>
#include <netinet/in.h>
#include <netpacket/packet.h>
#include <poll.h>
#include <sys/ioctl.h>
#include <sys/socket.h>

#include "router/dataplane/swift/tap_queue.h"
#include "router/host/linux/gso_limits.h"
#include "router/host/linux/tap.h"

namespace weft::swift {
namespace {

// More than fits in a packet made of single pages.
constexpr std::uint32_t kProbePayload = 84'000;
constexpr std::uint16_t kProbeSegment = 1400;
constexpr int kProbeWaitMs = 200;
constexpr std::uint16_t kProbeMac = 0x0257;  // the first two bytes; the others are 0
constexpr std::uint16_t kJumboHeaderSize = 8;
constexpr std::uint8_t kHopLimit = 1;

// The virtio-net header and the frame. Nothing on its way looks at addresses or checksums.
Bytes probe_packet(bool ipv4) {
  Bytes bytes(VnetHeader::kSize);
  Writer out(bytes);
  out.u16(kProbeMac).u32(0).u16(kProbeMac).u32(0);
  if (ipv4) {
    out.u16(packet::ether_type::kIpv4).u32(0x45000000).u32(0);
    out.u8(kHopLimit).u8(packet::ip_protocol::kTcp).u16(0).u64(0);
  } else {
    out.u16(packet::ether_type::kIpv6).u32(0x60000000).u16(0).u8(IPPROTO_HOPOPTS).u8(kHopLimit);
    out.bytes(Bytes(2 * IpAddr::kSize));
    constexpr std::uint16_t kJumboOption = 0xc204;  // RFC 2675
    out.u8(packet::ip_protocol::kTcp).u8(0).u16(kJumboOption);
    out.u32(kJumboHeaderSize + packet::kTcpHeaderSizeMin + kProbePayload);
  }
  const auto tcp_at = static_cast<std::uint16_t>(bytes.size() - VnetHeader::kSize);
  constexpr std::uint16_t kHeaderSizeAndAck = 0x5010;
  out.u32(0).u64(0).u16(kHeaderSizeAndAck).u16(0).u32(0).bytes(Bytes(kProbePayload));
  VnetHeader{.gso = ipv4 ? Gso::tcp_v4 : Gso::tcp_v6,
             .needs_checksum = true,
             .header_size = static_cast<std::uint16_t>(tcp_at + packet::kTcpHeaderSizeMin),
             .segment_size = kProbeSegment,
             .checksum_start = tcp_at,
             .checksum_offset = tcp_field::kChecksum}
      .write(ByteSpan(bytes).first(VnetHeader::kSize));
  return bytes;
}

// Whether the packet comes out of the device in segments that have all its headers.
bool is_segmented(int sender, linux_net::IfIndex device, int tap, bool ipv4) {
  const Bytes sent = probe_packet(ipv4);
  const std::uint16_t type = ipv4 ? packet::ether_type::kIpv4 : packet::ether_type::kIpv6;
  const sockaddr_ll to{
      .sll_family = AF_PACKET, .sll_protocol = htons(type), .sll_ifindex = device.value};
  if (::sendto(sender, sent.data(), sent.size(), MSG_DONTWAIT,
               reinterpret_cast<const sockaddr*>(&to), sizeof to) < 0) {
    return false;
  }
  TapQueue queue(tap);
  pollfd readable{.fd = tap, .events = POLLIN, .revents = 0};
  while (::poll(&readable, 1, kProbeWaitMs) == 1) {
    const auto read = queue.read();
    if (!read) break;
    const ByteView frame = read->room.subspan(Forwarder::kHeadroom);
    const auto layers = packet::parse_layers(frame);
    if (!layers || layers->ether_type != type || load_u16(frame) != kProbeMac) continue;
    return frame.size() == sent.size() - VnetHeader::kSize - kProbePayload + kProbeSegment;
  }
  return false;
}

}  // namespace

Result<BigTcp> probe_big_tcp() {
  auto nl = linux_net::Netlink::open();
  if (!nl) return nl.error();
  constexpr linux_net::IfIndex kLoopback{1};
  const auto limits = linux_net::gso_limits(*nl, kLoopback);
  if (!limits) return limits.error();
  if (!limits->ipv4) return BigTcp{};

  const auto tap = linux_net::Tap::open({.name = "vethwe-probe"});
  if (!tap) return tap.error();
  static_cast<void>(::ioctl(tap->fd(0), TUNSETPERSIST, 0UL));
  const auto device = linux_net::find_link(*nl, tap->name());
  if (!device) return device.error();
  if (const auto up = linux_net::set_link_up(*nl, device->index); !up) return up.error();
  const UniqueFd sender(::socket(AF_PACKET, SOCK_RAW | SOCK_CLOEXEC, 0));
  const int on = 1;
  if (!sender.valid() ||
      ::setsockopt(sender.value(), SOL_PACKET, PACKET_VNET_HDR, &on, sizeof on) != 0) {
    return Error{Errc::system, errno, "cannot open a packet socket"};
  }
  // The first kernels with BIG TCP refuse such a write, or pass the packet whole to any driver.
  if (!is_segmented(sender.value(), device->index, tap->fd(0), true)) return BigTcp{};
  // A kernel that removes the jumbo header when it segments also requires one in IPv6 packets of
  // this size. We add none, because firewall rules such as `ip6 nexthdr tcp` would stop matching.
  return BigTcp{.ipv4 = true,
                .ipv6 = is_segmented(sender.value(), device->index, tap->fd(0), false)};
}

}  // namespace weft::swift
