// SPDX-License-Identifier: Apache-2.0
// Which thread sends in which stream, also when it relays.
#include <set>
#include <utility>

#include <doctest/doctest.h>

#include "router/dataplane/swift/core/packets/sealed_frame.h"
#include "router/dataplane/swift/core/thread_layout.h"
#include "tests/unit/router/dataplane/swift/core/packets/hosts.h"

namespace weft::test {
namespace {

using swift::ThreadLayout;

// The headers that one thread of a relay writes for an end-to-end frame of each possible stream.
std::vector<swift::Outer> relay_all_streams(ThreadLayout layout, int thread) {
  SeededRng rng(1);
  Host relay(2, {.thread = thread, .layout = layout});
  Host receiver(3);
  join(relay, receiver, rng);
  for (int stream = 0; stream < 256; ++stream) {
    Bytes frame(100);
    swift::write_sealed_header(peer_name(1), receiver.name, frame);
    frame[swift::kSealedFrameHeader + 1] = static_cast<Byte>(stream);
    relay.forwarder.on_transmit(
        kStart, {.hop = receiver.name, .source = peer_name(1), .destination = receiver.name}, frame,
        relay.out);
  }
  bool batches_have_one_stream = true;
  for (const swift::Train& train : relay.out.trains) {
    for (std::size_t at = 0; at < train.bytes.size(); at += train.segment_size)
      batches_have_one_stream &= train.bytes[at + 1] == Byte{train.stream};
  }
  CHECK(batches_have_one_stream);
  std::vector<swift::Outer> headers;
  for (const auto& [to, datagram] : relay.flush()) {
    headers.push_back(swift::Outer::parse(datagram.bytes).value());
    receiver.receive(datagram);
  }
  // Decryption succeeds, so each nonce was made of the stream and counter in the header.
  REQUIRE(receiver.forwarder.counters().received_datagrams == 256);
  return headers;
}

TEST_CASE("swift: streams: each thread owns the stream in which it sends") {
  int wrong = 0;
  for (int workers = 1; workers <= swift::kWorkersMax; ++workers) {
    for (const ThreadLayout layout : {ThreadLayout{workers, false}, ThreadLayout{workers, true}}) {
      for (std::uint64_t host = 0; host < 64; ++host) {
        for (int thread = 0; thread < layout.threads(); ++thread) {
          const std::uint8_t stream = layout.stream_of(thread, peer_name(host));
          wrong +=
              static_cast<int>(layout.thread_of(stream) != thread || stream > swift::kStreamMax);
        }
      }
    }
  }
  CHECK(wrong == 0);
}

TEST_CASE("swift: streams: hosts with one worker spread over all workers of a hub") {
  const ThreadLayout small{1, true};
  const ThreadLayout hub{8, true};
  std::set<int> heavy;
  std::set<int> light;
  for (std::uint64_t host = 0; host < 8; ++host) {
    heavy.insert(hub.thread_of(small.stream_of(0, peer_name(host))));
    light.insert(hub.thread_of(small.stream_of(1, peer_name(host))));
  }
  CHECK(heavy == std::set{0, 1, 2, 3, 4, 5, 6, 7});
  CHECK(light == std::set{8, 9, 10, 11, 12, 13, 14, 15});
}

TEST_CASE("swift: streams: a relay keeps the sender's stream, and never repeats a nonce") {
  for (const ThreadLayout layout :
       {ThreadLayout{1, false}, {1, true}, {3, false}, {3, true}, {8, true}}) {
    std::set<std::pair<int, std::uint64_t>> nonces;
    int kept = 0;
    for (int thread = 0; thread < layout.threads(); ++thread) {
      int stream = 0;
      for (const swift::Outer& header : relay_all_streams(layout, thread)) {
        nonces.emplace(header.stream, header.counter);
        kept += static_cast<int>(header.stream == stream++);
      }
    }
    CHECK(std::ssize(nonces) == 256 * layout.threads());
    CHECK(kept == swift::kStreamMax + 1);
  }
}

}  // namespace
}  // namespace weft::test
