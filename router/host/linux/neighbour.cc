// SPDX-License-Identifier: Apache-2.0
#include "router/host/linux/neighbour.h"

#include <vector>

#include <arpa/inet.h>
#include <linux/if_ether.h>
#include <linux/if_packet.h>
#include <net/if_arp.h>
#include <sys/socket.h>

#include "base/bytes.h"
#include "base/os/unique_fd.h"
#include "router/host/linux/internal/sys_error.h"

namespace weft::linux_net {
namespace {

constexpr std::uint64_t kBroadcastMac = 0xffffffffffff;

Bytes gratuitous_arp(MacAddr mac, Ipv4Addr address) {
  Bytes frame;
  Writer(frame).u48(kBroadcastMac).u48(mac.value).u16(ETH_P_ARP);
  Writer(frame).u16(ARPHRD_ETHER).u16(ETH_P_IP).u8(6).u8(4).u16(ARPOP_REQUEST);
  Writer(frame).u48(mac.value).u32(address.value).u48(0).u32(address.value);
  return frame;
}

// RFC 1071, of an even number of bytes.
std::uint16_t checksum_of(ByteView bytes) {
  std::uint32_t sum = 0;
  for (; !bytes.empty(); bytes = bytes.subspan(2))
    sum += load_u16(bytes);
  sum = (sum & 0xffff) + (sum >> 16);
  return static_cast<std::uint16_t>(~(sum + (sum >> 16)));
}

// A whole frame, since a socket of IPv6 has no route for it until the kernel has noticed the
// carrier.
Bytes neighbour_advertisement(MacAddr mac, const IpAddr& address) {
  constexpr std::uint64_t kAllNodesMac = 0x333300000001;
  constexpr std::uint8_t kNextHeader = 58, kHopLimit = 255, kAdvertisement = 136, kTargetMac = 2;
  constexpr std::uint32_t kVersion6 = 0x60000000, kOverride = 0x20000000;
  Bytes ends;
  Writer(ends).bytes(address.wire()).u64(0xff02ULL << 48).u64(1);
  Bytes message;
  Writer(message).u8(kAdvertisement).u8(0).u16(0).u32(kOverride).bytes(address.wire());
  Writer(message).u8(kTargetMac).u8(1).u48(mac.value);
  const auto size = static_cast<std::uint16_t>(message.size());
  Bytes summed = ends;
  Writer(summed).u16(size).u16(kNextHeader).bytes(message);
  store_u16(ByteSpan(message).subspan(2), checksum_of(summed));
  Bytes frame;
  Writer(frame).u48(kAllNodesMac).u48(mac.value).u16(ETH_P_IPV6);
  Writer(frame).u32(kVersion6).u16(size).u8(kNextHeader).u8(kHopLimit).bytes(ends).bytes(message);
  return frame;
}

Bytes reverse_arp(MacAddr mac) {
  Bytes frame;
  Writer(frame).u48(kBroadcastMac).u48(mac.value).u16(ETH_P_RARP);
  Writer(frame).u16(ARPHRD_ETHER).u16(ETH_P_IP).u8(6).u8(4).u16(ARPOP_RREQUEST);
  Writer(frame).u48(mac.value).u32(0).u48(mac.value).u32(0);
  return frame;
}

Result<> send_frames(IfIndex link, const std::vector<Bytes>& frames) {
  // Protocol 0: this socket only sends.
  UniqueFd fd(::socket(AF_PACKET, SOCK_RAW | SOCK_CLOEXEC, 0));
  if (!fd.valid()) return sys_error(errno, "cannot open a packet socket");
  sockaddr_ll to{};
  to.sll_family = AF_PACKET;
  to.sll_ifindex = link.value;
  for (const Bytes& frame : frames) {
    if (::sendto(fd.value(), frame.data(), frame.size(), 0, reinterpret_cast<const sockaddr*>(&to),
                 sizeof to) < 0) {
      return sys_error(errno, "cannot announce the address");
    }
  }
  return {};
}

}  // namespace

Bytes address_announcement(MacAddr mac, const IpAddr& address) {
  const auto ipv4 = address.ipv4();
  return ipv4 ? gratuitous_arp(mac, *ipv4) : neighbour_advertisement(mac, address);
}

Result<> announce_address(IfIndex link, MacAddr mac, const IpAddr& address) {
  return send_frames(link, {address_announcement(mac, address)});
}

Result<> announce_macs(IfIndex link, const std::set<MacAddr>& macs) {
  std::vector<Bytes> frames;
  frames.reserve(macs.size());
  for (const MacAddr mac : macs)
    frames.push_back(reverse_arp(mac));
  return send_frames(link, frames);
}

}  // namespace weft::linux_net
