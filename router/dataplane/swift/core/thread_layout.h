// SPDX-License-Identifier: Apache-2.0
// Assigns each stream to exactly one packet thread. Only that thread decrypts the stream, so it has
// one replay window. Only that thread encrypts in it, so no nonce repeats.
#pragma once

#include <cstdint>

#include "base/peer_name.h"

namespace weft::swift {

inline constexpr int kWorkersMax = 64;
inline constexpr int kFirstLightStream = kWorkersMax;
// No host sends in a higher stream, because each needs a TTL of its own.
inline constexpr int kStreamMax = 190;

struct ThreadLayout {
  int workers = 1;
  // Each worker has a second thread, for light flows. These are numbered after the first threads.
  bool has_light_threads = false;

  constexpr int threads() const { return has_light_threads ? 2 * workers : workers; }
  constexpr int first_light_thread() const { return threads() - workers; }

  constexpr int thread_of(std::uint8_t stream) const {
    return stream % workers + (stream >= kFirstLightStream ? first_light_thread() : 0);
  }

  // The stream in which a thread sends its own host's frames. Hosts begin at different streams, so
  // that many small ones spread over the workers of a large one.
  std::uint8_t stream_of(int thread, PeerName host) const {
    // Without the steering program, a flow follows its replies to their queue. With offsets, two
    // such hosts could move it in a circle.
    if (!has_light_threads) return static_cast<std::uint8_t>(thread);
    int group = static_cast<int>(host.value() & 0xffff) % (kFirstLightStream / workers);
    if (thread >= workers) group += (kFirstLightStream + workers - 1) / workers;
    return static_cast<std::uint8_t>(group * workers + thread % workers);
  }
};

}  // namespace weft::swift
