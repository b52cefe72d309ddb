// SPDX-License-Identifier: Apache-2.0
#include "router/dataplane/swift/tap_queue.h"

#include <algorithm>
#include <cerrno>
#include <tuple>

#include <unistd.h>

#include "base/self_test_port.h"
#include "router/dataplane/packet/headers.h"
#include "router/dataplane/swift/iovec.h"

namespace weft::swift {
namespace {

// A frame of the self-test has now crossed the bridge in one direction, and goes back to test the
// other. It is no traffic, so nothing counts it.
bool return_test_frame(int fd, ByteSpan frame) {
  constexpr std::size_t kMacSize = 6;
  if (frame.size() < packet::kEthernetHeaderSize ||
      packet::destination_mac(frame) != kTestOverlayMac ||
      packet::source_mac(frame) != kTestPortMac) {
    return false;
  }
  std::ranges::swap_ranges(frame.first(kMacSize), frame.subspan(kMacSize, kMacSize));
  const std::array<Byte, VnetHeader::kSize> header{};
  const std::array parts{part_of(header), part_of(frame)};
  std::ignore = ::writev(fd, parts.data(), static_cast<int>(parts.size()));
  return true;
}

}  // namespace

TapQueue::TapQueue(int fd)
    : fd_(fd), room_(new Byte[Forwarder::kHeadroom + Forwarder::kFrameMax]) {}

std::optional<TapQueue::Frame> TapQueue::read() {
  for (;;) {
    std::array<Byte, VnetHeader::kSize> header{};
    Byte* const frame = room_.get() + Forwarder::kHeadroom;
    const std::array parts{iovec{.iov_base = header.data(), .iov_len = header.size()},
                           iovec{.iov_base = frame, .iov_len = Forwarder::kFrameMax}};
    const ssize_t n = ::readv(fd_, parts.data(), static_cast<int>(parts.size()));
    if (n < 0) {
      if (errno == EINTR) continue;
      if (errno != EAGAIN) lost_ = errno;
      return std::nullopt;
    }
    const auto size = static_cast<std::size_t>(n);
    if (size > header.size() && return_test_frame(fd_, {frame, size - header.size()}))
      return std::nullopt;
    ++counters_.reads;
    const auto parsed = size > header.size() ? VnetHeader::parse(ByteView(header)) : std::nullopt;
    if (!parsed) {
      ++counters_.malformed;
      continue;
    }
    return Frame{.header = *parsed,
                 .room = {room_.get(), Forwarder::kHeadroom + size - header.size()}};
  }
}

void TapQueue::write(const Injection& injection, const Output& output) {
  const auto pieces = std::span(output.pieces).subspan(injection.first, injection.count);
  if (write_frame(injection.header, {}, pieces)) return;
  if (!BigPacketSplitter::is_big(injection)) {
    ++counters_.write_failed;
    return;
  }
  // Above 64 KiB the kernel needs runs of adjacent pages, which fragmented memory may lack.
  BigPacketSplitter splitter(injection, output);
  for (BigPacketSplitter::Part part; splitter.next(part);) {
    const std::array first{part.headers, part.first_payload};
    if (!write_frame(injection.header, first, part.more_payload)) ++counters_.write_failed;
  }
}

void TapQueue::write_plain(ByteView frame) {
  if (!write_frame({}, std::array{frame}, {})) ++counters_.write_failed;
}

bool TapQueue::write_frame(const VnetHeader& header, std::span<const ByteView> first,
                           std::span<const ByteView> rest) {
  if (first.size() + rest.size() >= kPartsMax) return false;
  std::array<Byte, VnetHeader::kSize> header_bytes{};
  header.write(header_bytes);
  std::size_t count = 0;
  parts_[count++] = part_of(header_bytes);
  for (const auto pieces : {first, rest}) {
    for (const ByteView piece : pieces)
      parts_[count++] = part_of(piece);
  }
  ++counters_.writes;
  return ::writev(fd_, parts_.data(), static_cast<int>(count)) >= 0;
}

}  // namespace weft::swift
