// SPDX-License-Identifier: Apache-2.0
// The connections that access rules have denied on one host, or would have in audit mode, by the
// names of both ends: for metrics, and to suggest the lines that would allow them.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "router/rules/verdict.h"

namespace weft::rules {

inline constexpr std::size_t kDeniedKindsMax = 10'000;

class Denials {
 public:
  struct Kind {
    std::string from, to;  // as a rule would say them
    std::optional<Protocol> protocol;
    std::uint16_t port = 0;
    friend auto operator<=>(const Kind&, const Kind&) = default;
  };
  struct Seen {
    Attempt last;
    std::uint64_t count = 0;
  };

  void add(const Directory& directory, const Attempt& attempt);
  const std::map<Kind, Seen>& seen() const { return seen_; }
  // Attempts of further kinds, beyond the limit.
  std::uint64_t unrecorded() const { return unrecorded_; }

  // Lines of a rules file that allow what was seen and `rules` still deny.
  std::vector<std::string> suggest(const RuleSet& rules, const Directory& directory) const;

 private:
  std::map<Kind, Seen> seen_;
  std::uint64_t unrecorded_ = 0;
};

}  // namespace weft::rules
