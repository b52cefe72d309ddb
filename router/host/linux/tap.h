// SPDX-License-Identifier: Apache-2.0
// A persistent, multi-queue TAP device: its queues return frames that the bridge sends to it, and
// frames written to them enter the bridge. Every frame has a virtio-net header, so that 64 KiB
// super-frames and partial checksums pass unchanged.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/os/unique_fd.h"
#include "router/host/linux/netlink.h"

namespace weft::linux_net {

inline constexpr std::string_view kTapEnd = "vethwe-tap";
// Size of the header before every frame (struct virtio_net_hdr, little endian or the machine's).
inline constexpr std::size_t kVnetHeaderSize = 10;
// The largest MTU of the device: a frame with its Ethernet header then has 64 KiB.
inline constexpr int kTapMtuMax = 65521;
// The kernel's limit for one device (MAX_TAP_QUEUES).
inline constexpr int kTapQueuesMax = 256;

// Work that the kernel may leave undone in frames that we read, as far as it supports it; it
// accepts the same in frames that we write.
struct TapOffloads {
  bool checksum = false;
  bool tcp_segments = false;  // TSO over IPv4 and IPv6
  bool udp_segments = false;  // USO over both; Linux 6.2 and later

  std::string text() const;  // "checksum, TSO, USO", or "none"
};

struct TapSpec {
  std::string name{kTapEnd};
  int queues = 1;
  // Frames that may wait in each queue; the kernel drops further ones.
  int queue_length = 500;
  // A BPF program that chooses each frame's queue; -1: the kernel chooses.
  int steering = -1;
};

// The queues of one TAP device, opened non-blocking. The device outlives them: the kernel drops
// frames while nobody has it open, and the next open() adopts it.
class Tap {
 public:
  // Makes or adopts the device in the calling thread's namespace and asks for all offloads, one
  // kind less at a time if the kernel refuses. conflict: the name belongs to another kind of
  // interface. not_found: the kernel has no TUN/TAP, or no /dev/net/tun.
  static Result<Tap> open(const TapSpec& spec);

  int queues() const { return static_cast<int>(fds_.size()); }
  int fd(int queue) const { return fds_[static_cast<std::size_t>(queue)].value(); }
  const TapOffloads& offloads() const { return offloads_; }
  const std::string& name() const { return name_; }
  // The frames that the device has dropped since open(), mostly because a queue was full.
  std::uint64_t dropped() const;
  // The program would stay with the device, and an earlier release does not know it.
  void stop_steering() const;

 private:
  Tap(std::string name, std::vector<UniqueFd> fds, TapOffloads offloads);
  std::string name_;
  std::vector<UniqueFd> fds_;
  TapOffloads offloads_;
  std::uint64_t dropped_before_;
  mutable std::uint64_t dropped_ = 0;  // the last reading stays if the kernel cannot be asked
};

// Creates a TAP device with one queue and no offloads, which disappears when it is closed.
Result<UniqueFd> open_plain_tap(std::string_view name);

}  // namespace weft::linux_net
