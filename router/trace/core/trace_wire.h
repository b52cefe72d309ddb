// SPDX-License-Identifier: Apache-2.0
// The messages by which one host asks another to trace its test packets. Readers ignore bytes after
// the last known field. docs/wire/trace.md has the layouts.
#pragma once

#include <cstdint>
#include <optional>

#include "router/trace/core/summary.h"

namespace weft::trace {

inline constexpr std::size_t kTraceMessageMax = 1200;

struct TraceRequest {
  static constexpr std::uint8_t kStop = 255;

  std::uint64_t id = 0;  // of this request; the reply repeats it
  Probe probe{};
  std::uint8_t attempt = 0;  // a higher one discards what the trace has seen
  friend bool operator==(const TraceRequest&, const TraceRequest&) = default;
};

// The numbers are on the wire.
enum class TraceState : std::uint8_t {
  started = 0,  // it watches this attempt from now on
  running = 1,  // the summary covers the attempt
  busy = 2,
  failed = 3,
};

struct TraceReply {
  std::uint64_t id = 0;
  TraceState state = TraceState::failed;
  Summary summary{};
  friend bool operator==(const TraceReply&, const TraceReply&) = default;
};

Bytes write(const TraceRequest& request);
// Shortens texts that are over their limit.
Bytes write(const TraceReply& reply);
std::optional<TraceRequest> parse_trace_request(ByteView in);
// All texts of the result are printable.
std::optional<TraceReply> parse_trace_reply(ByteView in);

}  // namespace weft::trace
