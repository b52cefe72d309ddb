// SPDX-License-Identifier: Apache-2.0
// Encapsulation: builds the datagrams of one tunnel in the arena. Waiting frames share one datagram
// per path, which is numbered and sealed in place. With a box no datagram can leave unsealed.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>

#include "base/endpoint.h"
#include "base/peer_name.h"
#include "crypto/frame_box.h"
#include "router/dataplane/sleeve/effects.h"
#include "router/dataplane/sleeve/wire.h"

namespace weft::sleeve {

// How the outer IP packet travels: with the don't-fragment flag, or open to fragmentation.
enum class Path : std::uint8_t { df, non_df };

class Outbox {
 public:
  // Room that a new datagram reserves for further frames. Enough for the largest MTU of Ethernet;
  // aggregating more gains nothing.
  static constexpr std::size_t kAggregateMax = 9216;
  // The same while the path MTU is unknown: a size that almost every path carries.
  static constexpr std::size_t kAggregateUnknown = 1200;

  Outbox(PeerName us, std::optional<crypto::FrameBox> box);

  std::size_t overhead() const { return box_ ? kSealedOverhead : kPlainOverhead; }
  bool sealed() const { return box_.has_value(); }

  // Set the address for datagrams, and the largest size of those with DF. Open datagrams are closed
  // first, with the old settings.
  void set_remote(Endpoint remote, Effects& out);
  void set_max_payload(std::size_t size, Effects& out);
  const std::optional<Endpoint>& remote() const { return remote_; }

  // Returns room for a frame of `size` bytes, in the open datagram of the path or a new one, and
  // writes the header before it. Nothing if the frame is too large for any. Needs a remote.
  struct Names {
    PeerName source;
    PeerName destination;
  };
  std::optional<ByteSpan> add(Path path, const Names& names, std::size_t size, Effects& out);
  // The same in a datagram that the frame shares with no earlier one, and that may exceed the
  // largest payload, as a test for a larger MTU must. Close it next.
  std::optional<ByteSpan> add_alone(Path path, const Names& names, std::size_t size, Effects& out);

  // Seals the open datagrams and appends them to `out`.
  void flush(Effects& out);
  void close(Path path, Effects& out);
  bool open() const { return streams_[0].frames > 0 || streams_[1].frames > 0; }
  // Drops the open datagrams.
  void discard();
  // Datagrams that are closed from now on use the next key. Needs a box.
  void renew_key();

 private:
  struct Stream {
    std::uint64_t next_sequence = 0;
    int frames = 0;  // in the open datagram; 0: none is open
    std::size_t offset = 0;
    std::size_t size = 0;
    std::size_t capacity = 0;
  };
  Stream& stream(Path path) { return streams_[static_cast<std::size_t>(path)]; }
  void begin(Path path, std::size_t first_frame, Effects& out);
  ByteSpan append(Path path, const Names& names, std::size_t size, Effects& out);

  PeerName us_;
  std::optional<crypto::FrameBox> box_;
  std::uint8_t epoch_ = 0;
  std::optional<Endpoint> remote_;
  std::size_t max_payload_ = kUdpPayloadMax;
  std::array<Stream, 2> streams_;
};

}  // namespace weft::sleeve
