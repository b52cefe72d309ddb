// SPDX-License-Identifier: Apache-2.0
// A raw packet socket (AF_PACKET) in a network namespace, for tests of the kernel path.
#pragma once

#include <algorithm>
#include <array>
#include <string>

#include <arpa/inet.h>
#include <linux/if_ether.h>
#include <linux/if_packet.h>
#include <net/if.h>
#include <poll.h>
#include <sys/socket.h>

#include "base/bytes.h"
#include "base/mac.h"
#include "tests/unit/router/host/linux/test_netns.h"

namespace weft::linux_net {

inline constexpr std::uint16_t kProbeType = 0x88b5;

// Sends and counts frames of one Ethernet type in a pod.
class PacketSocket {
 public:
  explicit PacketSocket(const TestNs& pod) {
    fd_ = UniqueFd(run_in(pod.open(), [&]() -> Result<int> {
                     const int fd = ::socket(AF_PACKET, SOCK_RAW | SOCK_CLOEXEC, htons(ETH_P_ALL));
                     interface_ = static_cast<int>(::if_nametoindex("eth0"));
                     sockaddr_ll at{};
                     at.sll_family = AF_PACKET;
                     at.sll_protocol = htons(ETH_P_ALL);
                     at.sll_ifindex = interface_;
                     REQUIRE(::bind(fd, reinterpret_cast<sockaddr*>(&at), sizeof at) == 0);
                     return fd;
                   }).value());
  }
  void send(MacAddr to, MacAddr from, const std::string& text, ByteView tags = {}) const {
    Bytes frame;
    Writer(frame).u48(to.value).u48(from.value).bytes(tags).u16(kProbeType).bytes(as_bytes(text));
    frame.resize(std::max<std::size_t>(frame.size(), 60));
    CHECK(::send(fd_.value(), frame.data(), frame.size(), 0) == static_cast<ssize_t>(frame.size()));
  }
  // Frames with that text that came in, until it has been quiet for a while.
  int count(const std::string& text) const {
    int found = 0;
    std::array<char, 65536> frame{};
    pollfd readable{.fd = fd_.value(), .events = POLLIN, .revents = 0};
    while (::poll(&readable, 1, 100) == 1) {
      sockaddr_ll from{};
      socklen_t size = sizeof from;
      const ssize_t n = ::recvfrom(fd_.value(), frame.data(), frame.size(), 0,
                                   reinterpret_cast<sockaddr*>(&from), &size);
      if (n <= 0 || from.sll_pkttype == PACKET_OUTGOING) continue;
      if (std::string_view(frame.data(), static_cast<std::size_t>(n)).contains(text)) {
        ++found;
      }
    }
    return found;
  }

 private:
  UniqueFd fd_;
  int interface_ = 0;
};

}  // namespace weft::linux_net
