// SPDX-License-Identifier: Apache-2.0
// Reads and writes super-frames with their virtio-net header at one queue of the TAP device.
#pragma once

#include <array>
#include <cstdint>
#include <memory>
#include <optional>

#include <sys/uio.h>

#include "router/dataplane/swift/core/output.h"
#include "router/dataplane/swift/core/packets/forwarder.h"
#include "router/dataplane/swift/worker_counters.h"

namespace weft::swift {

class TapQueue {
 public:
  // The caller still owns `fd`, which is non-blocking.
  explicit TapQueue(int fd);

  struct Frame {
    VnetHeader header;
    ByteSpan room;  // Forwarder::kHeadroom bytes, then the frame; valid until the next read()
  };
  // nullopt: poll again, or the device is gone, see lost().
  std::optional<Frame> read();
  void write(const Injection& injection, const Output& output);
  // Writes a whole frame with complete checksums.
  void write_plain(ByteView frame);

  // The errno with which the device disappeared; none: it exists.
  std::optional<int> lost() const { return lost_; }
  const TapCounters& counters() const { return counters_; }

 private:
  // Parts of one writev(), the header included: IOV_MAX.
  static constexpr std::size_t kPartsMax = 1024;

  bool write_frame(const VnetHeader& header, std::span<const ByteView> first,
                   std::span<const ByteView> rest);

  int fd_;
  std::unique_ptr<Byte[]> room_;
  std::array<iovec, kPartsMax> parts_{};
  std::optional<int> lost_;
  TapCounters counters_;
};

}  // namespace weft::swift
