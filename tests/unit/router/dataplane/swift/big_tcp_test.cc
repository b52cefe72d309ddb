// SPDX-License-Identifier: Apache-2.0
// BIG TCP from segments to the write, with a socket in place of the TAP device.
#include "router/dataplane/swift/core/packets/big_tcp.h"

#include <doctest/doctest.h>
#include <sys/socket.h>

#include "base/os/unique_fd.h"
#include "router/dataplane/swift/tap_queue.h"
#include "tests/unit/router/dataplane/swift/core/packets/recut.h"

namespace weft::test {
namespace {

using PieceCounts = std::vector<std::size_t>;
constexpr swift::BigTcp kBothFamilies{.ipv4 = true, .ipv6 = true};

class JoinedStream {
 public:
  explicit JoinedStream(const Shape& first,
                        swift::Coalescer::Options options = {.big_tcp = kBothFamilies})
      : next_(first), coalescer_(options) {}

  JoinedStream& add(std::size_t count, std::size_t payload = 1400, std::uint8_t flags = 0) {
    next_.payload = payload;
    next_.tcp_flags = Shape().tcp_flags | flags;
    for (std::size_t i = 0; i < count; ++i) {
      sent_.push_back(partial_frame(next_));
      Bytes& room = rooms_.emplace_back(swift::kPrefixMax);
      append(room, sent_.back());
      const std::size_t transport_at = packet::parse_layers(sent_.back())->transport_at;
      coalescer_.add({.room = room,
                      .partial_checksum = true,
                      .checksum_start = static_cast<std::uint8_t>(transport_at),
                      .checksum_offset = static_cast<std::uint8_t>(next_.tcp ? 16 : 6)},
                     out_);
      next_.sequence += static_cast<std::uint32_t>(payload);
      ++next_.id;
    }
    return *this;
  }

  PieceCounts finish() {
    coalescer_.flush(out_);
    PieceCounts counts;
    for (const swift::Injection& injection : out_.injections)
      counts.push_back(injection.count);
    return counts;
  }

  const swift::Output& out() const { return out_; }
  const std::vector<Bytes>& sent() const { return sent_; }

 private:
  Shape next_;
  swift::Coalescer coalescer_;
  swift::Output out_;
  std::deque<Bytes> rooms_;
  std::vector<Bytes> sent_;
};

TEST_CASE("swift: BIG TCP: a packet has up to 256 KiB, and the length 0") {
  for (const bool v6 : {false, true}) {
    JoinedStream stream({.v6 = v6});
    REQUIRE(stream.add(200).finish() == PieceCounts{187, 13});
    const Bytes frame = joined_frame(stream.out(), stream.out().injections[0]);
    const ByteView ip = ByteView(frame).subspan(packet::kEthernetHeaderSize);
    CHECK(load_u16(ip.subspan(v6 ? 4 : 2)) == 0);
    CHECK((v6 || slow_sum(ip.first(20)) == 0xffff));
    auto layers = *packet::parse_layers(stream.sent()[0]);
    layers.end = frame.size();
    CHECK(load_u16(ByteView(frame).subspan(layers.transport_at + 16)) ==
          slow_sum({}, pseudo_sum(frame, layers)));
  }
  CHECK(JoinedStream({}).add(600, 10).finish() == PieceCounts{512, 88});
}

TEST_CASE("swift: BIG TCP: PSH and short segments do not end a packet, and FIN does") {
  JoinedStream stream({});
  stream.add(1, 1400, swift::tcp_flag::kPush).add(1, 300).add(1, 1400, swift::tcp_flag::kFin);
  CHECK(stream.add(1).finish() == PieceCounts{3, 1});
}

TEST_CASE("swift: BIG TCP: is not used for UDP, VLANs, the host, or a family without support") {
  const PieceCounts ordinary{46, 24};
  CHECK(JoinedStream({.tcp = false}).add(70).finish() == ordinary);
  CHECK(JoinedStream({.vlan_tags = 1}).add(70).finish() == ordinary);
  CHECK(JoinedStream({.v6 = true}, {.big_tcp = {.ipv4 = true}}).add(70).finish() == ordinary);
  const MacAddr host = packet::destination_mac(partial_frame({}));
  CHECK(JoinedStream({}, {.big_tcp = kBothFamilies, .host = host}).add(70).finish() == ordinary);
}

TEST_CASE("swift: BIG TCP: a packet that the kernel refuses is written in parts") {
  for (const bool v6 : {false, true}) {
    std::array<int, 2> ends{};
    REQUIRE(::socketpair(AF_UNIX, SOCK_DGRAM | SOCK_NONBLOCK, 0, ends.data()) == 0);
    const UniqueFd writer(ends[0]);
    const UniqueFd reader(ends[1]);
    // Linux doubles it: too little for the packet, and more than all its parts except the last.
    const int buffer = 90'000;
    REQUIRE(::setsockopt(writer.value(), SOL_SOCKET, SO_SNDBUF, &buffer, sizeof buffer) == 0);
    JoinedStream stream({.v6 = v6, .tcp_options = 40, .id = 0xfff0, .sequence = 0xffff0000});
    stream.add(1, 1400, swift::tcp_flag::kCwr).add(135).add(1, 700, swift::tcp_flag::kFin);
    REQUIRE(stream.finish() == PieceCounts{137});
    swift::TapQueue queue(writer.value());
    queue.write(stream.out().injections[0], stream.out());
    CHECK(queue.counters().write_failed == 0);

    std::vector<Bytes> seen;
    swift::TapQueue kernel(reader.value());
    while (const auto part = kernel.read()) {
      for (const Held& segment : cut(part->room.subspan(swift::kPrefixMax), part->header))
        seen.push_back(segment.frame());
    }
    CHECK(kernel.counters().reads == 3);
    CHECK(seen == stream.sent());
  }
}

}  // namespace
}  // namespace weft::test
