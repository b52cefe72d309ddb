// SPDX-License-Identifier: Apache-2.0
// The counters and tunnel state that swift reports, as plain values.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "base/endpoint.h"
#include "base/time_point.h"
#include "crypto/packet_aead.h"
#include "router/dataplane/forwarding/drops.h"
#include "router/dataplane/forwarding/request_router.h"

namespace weft::swift {

// Totals since the start of the worker. Every frame or datagram that is dropped is in one of the
// dropped counters.
struct Counters {
  std::uint64_t captured_frames = 0, captured_bytes = 0;  // super-frames from the TAP device
  std::uint64_t injected_frames = 0, injected_bytes = 0;  // super-frames to it
  std::uint64_t injected_segments = 0;
  std::uint64_t sent_datagrams = 0, sent_bytes = 0;
  std::uint64_t received_datagrams = 0, received_bytes = 0;  // opened successfully
  std::uint64_t relayed_frames = 0;
  std::uint64_t to_control_frames = 0;
  std::uint64_t sealed_frames = 0, unsealed_frames = 0;  // for and from hosts behind relays
  std::uint64_t too_big_answered = 0;
  std::uint64_t unlearnt_macs = 0;  // see overlay::MacTable::refused()
  overlay::RequestCounts requests;

  // Datagrams that were dropped before their content was trusted.
  std::uint64_t dropped_truncated = 0, dropped_malformed = 0;
  std::uint64_t dropped_foreign_index = 0;   // no tunnel of ours
  std::uint64_t dropped_foreign_stream = 0;  // another worker's
  std::uint64_t dropped_wrong_kind = 0;      // plain to an encrypted tunnel, or the reverse
  std::uint64_t dropped_stale_epoch = 0, dropped_tampered = 0, dropped_replayed = 0;
  overlay::DropCounts dropped;          // frames
  std::uint64_t dropped_no_key = 0;     // an encrypted tunnel that may not send yet
  std::uint64_t dropped_exhausted = 0;  // no counter left under this key
  std::uint64_t dropped_fragments = 0;  // of frames that could not be reassembled
  // Epochs that a Spec named again after they were retired, or out of order.
  std::uint64_t refused_epochs = 0;
};

struct PathCounters {  // of direct paths
  std::uint64_t made = 0, failed = 0, lost = 0;
};

enum class HeavyLoss : std::uint8_t {
  none,
  all_sizes,  // see PathQuality
  full_size,  // small packets arrive, but see MtuSearch::starved()
};

// Why a tunnel carries no frames: no answer to datagrams, or no keys to use.
enum class TunnelFault : std::uint8_t { none, path, keys };

struct TunnelStatus {
  bool encrypted = false;
  std::optional<crypto::AeadChoice> aead;  // of the keys in use
  std::optional<std::uint32_t> epoch;      // likewise
  std::optional<TimePoint> keys_since;     // likewise
  int path_mtu = 0;                        // bytes of IP packet
  bool one_source_port = false;
  Endpoint remote;  // port 0: not known yet
  std::optional<Duration> round_trip;
  std::optional<unsigned> lost_percent;  // of heartbeats, in the last minute or so
  HeavyLoss heavy_loss = HeavyLoss::none;
  bool lasting_loss = false;  // see PathQuality
  bool no_batches = false;    // see BatchCheck
  TunnelFault fault = TunnelFault::none;
  std::string trouble;             // why it carries nothing; empty if it could
  std::optional<TimePoint> retry;  // when a path that is down is tried again
};

}  // namespace weft::swift
