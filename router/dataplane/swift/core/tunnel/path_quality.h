// SPDX-License-Identifier: Apache-2.0
// The packet loss and the base round-trip time of a path. Only scheduled heartbeats are samples.
// Their repetitions are not, or a dropout of two seconds would look like lasting loss.
#pragma once

#include <bitset>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include "base/time_point.h"

namespace weft::swift {

class PathQuality {
 public:
  static constexpr std::size_t kSamples = 64;

  // `number` is that of the heartbeat.
  void on_sample_sent(std::uint64_t number) { awaited_ = awaited_.value_or(number); }
  // Of any heartbeat. A sample is lost while only later ones have been answered.
  void on_echo(std::uint64_t number, Duration round_trip);

  // Of round trips; nothing before there were a few samples.
  std::optional<unsigned> lost_percent() const;
  // Queues only add to it, so it does not depend on the load.
  std::optional<Duration> min_round_trip() const;
  // Several of the latest samples are lost. This follows within seconds.
  bool lossy() const { return lossy_; }
  // At least half of them are, so that a few seconds of silence prove nothing.
  bool congested() const;
  // None of them is.
  bool clean() const;
  // About a fifth or more have been lost, for long enough to tell the operator.
  bool heavy_loss() const { return heavy_; }
  // About a twentieth or more have been lost. So few take minutes to tell from chance.
  bool lasting_loss() const { return lasting_; }

 private:
  struct Sample {
    std::uint64_t number = 0;
    Duration round_trip{};  // of a lost one: that of its repetition
    bool lost = false;
  };
  std::size_t lost_of_last(std::size_t count) const;
  void judge();
  void judge_lasting_loss();

  std::vector<Sample> samples_;            // the latest last
  std::bitset<2 * kSamples> lost_before_;  // of the samples before those, the latest first
  std::optional<std::uint64_t> awaited_;
  bool lossy_ = false;
  bool heavy_ = false;
  bool lasting_ = false;
};

}  // namespace weft::swift
