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
// Of 192 samples. A path that loses 0.5 % each way reaches this in one of 30,000 windows.
constexpr std::size_t kLastingFrom = 10;
// A short overload is no lasting loss, so the losses must lie in several blocks of samples.
constexpr std::size_t kBlock = 16;
constexpr std::size_t kBlocksMin = 4;
constexpr std::size_t kRepairedAfter = 96;  // good samples

}  // namespace

void PathQuality::on_echo(std::uint64_t number, Duration round_trip) {
  if (awaited_ && number >= *awaited_) {
    if (samples_.size() == kSamples) {
      (lost_before_ <<= 1).set(0, samples_.front().lost);
      samples_.erase(samples_.begin());
    }
    samples_.push_back(
        {.number = *awaited_, .round_trip = round_trip, .lost = number != *awaited_});
    awaited_.reset();
  } else if (const auto late = std::ranges::find(samples_, number, &Sample::number);
             late != samples_.end()) {
    late->lost = false;
  }
  judge();
  judge_lasting_loss();
}

void PathQuality::judge_lasting_loss() {
  const std::size_t held = samples_.size();
  std::size_t lost = 0;
  std::size_t good_since = kRepairedAfter;
  std::bitset<3 * kSamples / kBlock> blocks;
  for (std::size_t age = 0; age < held + lost_before_.size(); ++age) {
    if (!(age < held ? samples_[held - 1 - age].lost : lost_before_[age - held])) continue;
    ++lost;
    good_since = std::min(good_since, age);
    blocks.set(age / kBlock);
  }
  lasting_ = lasting_ ? lost >= kLastingFrom / 2 && good_since < kRepairedAfter
                      : lost >= kLastingFrom && blocks.count() >= kBlocksMin && good_since == 0;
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
  lossy_ = (lossy_ || heavy_ || lost_of_last(kLatest) >= kLossyFrom) && !clean();
}

std::size_t PathQuality::lost_of_last(std::size_t count) const {
  const auto last = std::span(samples_).last(std::min(count, samples_.size()));
  return static_cast<std::size_t>(std::ranges::count(last, true, &Sample::lost));
}

bool PathQuality::congested() const {
  // This delays the detection of a failure, so it ends sooner than lossy().
  if (!lossy_ || lost_of_last(kLatest / 2) == 0) return false;
  return lost_of_last(kLatest) >= kLatest / 2 || lost_of_last(kLasting) >= kLasting / 2;
}

bool PathQuality::clean() const {
  return lost_of_last(kLatest) == 0;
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
