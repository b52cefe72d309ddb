// SPDX-License-Identifier: Apache-2.0
// Generic receive offload (GRO): joins received segments into super-frames without touching their
// payload; an injection is a list of views into the received datagrams. Joins the segments
// that the Linux kernel's own GRO would join, since the same kernel cuts them again: TCP and UDP
// with a partial checksum, equal headers, consecutive sequence numbers and IPv4 IDs. BIG TCP also
// joins across PSH flags and short segments, since these end each of the sender's 64 KiB packets.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <vector>

#include "base/bytes.h"
#include "router/dataplane/swift/core/output.h"
#include "router/dataplane/swift/core/packets/big_tcp.h"
#include "router/dataplane/swift/core/packets/internal/flow_headers.h"
#include "router/dataplane/swift/core/packets/segment.h"

namespace weft::swift {

class Coalescer {
 public:
  // Flows that are held at once; the kernel's GRO holds 8 per bucket.
  static constexpr std::size_t kHeldMax = 8;
  // Pieces of one injection. The kernel takes 1,024 for a writev().
  static constexpr std::size_t kJoinedMax = 128;
  static constexpr std::size_t kJoinedBigMax = 512;
  // UDP_MAX_SEGMENTS of kernels before 6.8.
  static constexpr std::size_t kJoinedUdpMax = 64;

  struct Options {
    bool joins_udp = true;
    BigTcp big_tcp{};
    // The host may route its frames to a device that segments only 64 KiB in hardware, so they are
    // no larger.
    MacAddr host{};
  };

  explicit Coalescer(Options options);

  // The frame must not move, and its headers must stay writable, until the output is carried out.
  // Order is kept within a flow, and between a frame that cannot be joined and all others of the
  // same two MACs.
  void add(const Segment& segment, Output& out);
  // Nothing is held afterwards.
  void flush(Output& out);

 private:
  enum class IdKind : std::uint8_t { undecided, counted, fixed };
  struct Held {
    Segment first;
    FlowHeaders headers;
    std::size_t segment_size = 0;  // payload of all but the last
    std::size_t size = 0;          // of the joined frame
    std::uint32_t next_sequence = 0;
    std::uint16_t next_id = 0;
    IdKind id_kind = IdKind::undecided;
    bool big = false;
    std::vector<ByteView> pieces;
  };

  static bool id_follows(Held& held, const FlowHeaders& next);
  static bool follows(Held& held, const FlowHeaders& next);
  bool may_be_big(const FlowHeaders& headers) const;
  bool may_be_first(const FlowHeaders& headers) const;
  static bool ends(const Held& held, const FlowHeaders& headers);

  std::size_t find(const FlowHeaders& headers) const;  // count_ if there is none
  void hold(const Segment& segment, const FlowHeaders& headers, Output& out);
  void join(Held& held, const FlowHeaders& headers);
  void emit(std::size_t at, Output& out);
  void emit_between(const Byte* macs, Output& out);
  static void emit_single(const Segment& segment, Output& out);

  Options options_;
  // Oldest first. The objects move around so that their memory is used again.
  std::array<Held, kHeldMax> held_;
  std::size_t count_ = 0;
};

}  // namespace weft::swift
