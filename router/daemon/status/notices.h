// SPDX-License-Identifier: Apache-2.0
// Notices of the program that runs weaver, shown in weaver's status. weave-kube reports its
// problems so, since `weave status` is where an operator looks first.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/condition.h"
#include "base/result.h"
#include "base/time_point.h"

namespace weft::daemon {

// One sentence of such a program: not empty, bounded, without control characters.
class Notice {
 public:
  static constexpr std::size_t kBytesMax = 1024;
  static std::optional<Notice> make(ConditionCode code, Severity severity, std::string_view text);
  const Condition& condition() const { return condition_; }

 private:
  explicit Notice(Condition condition) : condition_(std::move(condition)) {}
  Condition condition_;
};

class Notices {
 public:
  // More would hide weaver's own sentences.
  static constexpr std::size_t kCountMax = 16;
  // Programs repeat their notices while they hold; those of a program that hangs expire after this.
  static constexpr Duration kLife = std::chrono::minutes(2);

  // Replaces all earlier notices.
  void set(TimePoint now, std::vector<Notice> notices);
  Conditions conditions(TimePoint now) const;

 private:
  std::vector<Notice> notices_;
  TimePoint set_at_;
};

// Returns the values of all parameters `notice` and `advice`. A parameter `code` applies to those
// after it.
Result<std::vector<Notice>, Failure> parse_notices(
    const std::vector<std::pair<std::string, std::string>>& parameters);

}  // namespace weft::daemon
