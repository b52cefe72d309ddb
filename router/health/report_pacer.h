// SPDX-License-Identifier: Apache-2.0
// Decides when this host sends its health: a token bucket with a hold-down time. Every report
// reaches every host, so both grow with the mesh. docs/wire/health.md.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>

#include "base/time_point.h"
#include "router/health/health_wire.h"

namespace weft::health {

// How often a host in a mesh of this size evaluates its conditions.
Duration check_interval(std::size_t host_count);

class ReportPacer {
 public:
  // `seed` differs between hosts, so that they do not report a change of all of them at once.
  explicit ReportPacer(std::uint64_t seed) : seed_(seed) {}

  // Returns whether `health` is to be sent now.
  bool on_check(TimePoint now, const HostHealth& health, std::size_t host_count);

 private:
  std::uint64_t seed_;
  std::optional<HostHealth> sent_;
  std::optional<TimePoint> differs_since_;
  // The bucket holds time. It is full from this moment on, and each report moves that.
  TimePoint full_at_;
};

}  // namespace weft::health
