// SPDX-License-Identifier: Apache-2.0
// Checks whether the workers' own source ports reach the other end unchanged: each is tried by a
// heartbeat of its own, again and again. They do not behind a NAT, or if a firewall admits one port
// only; then one source port has to serve all streams.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "base/time_point.h"

namespace weft::swift {

class PortCheck {
 public:
  static constexpr std::chrono::seconds kInterval{2};
  static constexpr std::chrono::milliseconds kRetry{500};
  static constexpr int kTries = 3;
  // Delay after a failure, which costs some speed but no frame.
  static constexpr std::chrono::seconds kAgain{60};

  // The source port of each stream.
  explicit PortCheck(std::vector<std::uint16_t> ports);

  void start(TimePoint now);
  void stop();
  // A heartbeat of `stream` arrived, and its receiver saw `seen_port` as the source.
  void on_echo(TimePoint now, std::uint8_t stream, std::uint16_t seen_port);
  // Appends the streams that need a heartbeat now, each from its own port.
  void on_deadline(TimePoint now, std::vector<std::uint8_t>& streams);
  // Begins a round now if it is due within `by`.
  void hasten(TimePoint now, Duration by);
  std::optional<TimePoint> next_deadline() const { return deadline_; }

  // Every port got through in the latest round.
  bool usable() const { return usable_; }
  // A round has ended, and the next has not begun.
  bool between_rounds() const { return has_result_ && tries_ == 0; }

 private:
  void finish(TimePoint now, bool usable);

  std::vector<std::uint16_t> ports_;
  std::vector<bool> answered_;  // in this round, by stream
  int tries_ = 0;
  bool usable_ = false;
  bool has_result_ = false;
  std::optional<TimePoint> deadline_;
};

}  // namespace weft::swift
