// SPDX-License-Identifier: Apache-2.0
#include "router/dataplane/swift/core/tunnel/path_quality.h"

#include <algorithm>
#include <span>

namespace weft::swift {

namespace {

constexpr std::size_t kSamplesMin = 10;
constexpr std::size_t kLatest = 8;
constexpr std::size_t kLossyFrom = 3;  // of the latest
// A path that loses 2 % each way reaches this in one of 100,000 windows.
constexpr std::size_t kHeavyFrom = 12;
// Loss must last for this many samples to be heavy, and is over after as many good ones.
constexpr std::size_t kLasting = 24;

}  // namespace

void PathQuality::on_echo(std::uint64_t number, Duration round_trip) {
  if (awaited_ && number >= *awaited_) {
    if (samples_.size() == kSamples) samples_.erase(samples_.begin());
    samples_.push_back(
        {.number = *awaited_, .round_trip = round_trip, .lost = number != *awaited_});
    awaited_.reset();
  } else if (const auto late = std::ranges::find(samples_, number, &Sample::number);
             late != samples_.end()) {
    late->lost = false;
  }
  judge();
}

void PathQuality::judge() {
  const std::size_t recent = lost_of_last(kLasting);
  if (recent == 0) {
    lossy_ = heavy_ = false;
    return;
  }
  const std::size_t all = lost_of_last(kSamples);
  // The thresholds for ending each state are lower, so that it does not flap.
  heavy_ = heavy_ ? all >= kHeavyFrom / 2
                  : all >= kHeavyFrom && all > recent && lost_of_last(kLatest) > 1;
  lossy_ =
      (lossy_ || heavy_ || lost_of_last(kLatest) >= kLossyFrom) && lost_of_last(kLatest / 2) > 0;
}

std::size_t PathQuality::lost_of_last(std::size_t count) const {
  const auto last = std::span(samples_).last(std::min(count, samples_.size()));
  return static_cast<std::size_t>(std::ranges::count(last, true, &Sample::lost));
}

bool PathQuality::congested() const {
  return lossy_ && (lost_of_last(kLatest) >= kLatest / 2 || lost_of_last(kLasting) >= kLasting / 2);
}

std::optional<unsigned> PathQuality::lost_percent() const {
  if (samples_.size() < kSamplesMin) return std::nullopt;
  return static_cast<unsigned>(100 * lost_of_last(kSamples) / samples_.size());
}

std::optional<Duration> PathQuality::min_round_trip() const {
  if (samples_.size() < kSamplesMin) return std::nullopt;
  return std::ranges::min(samples_, {}, &Sample::round_trip).round_trip;
}

}  // namespace weft::swift
