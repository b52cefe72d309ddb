// SPDX-License-Identifier: Apache-2.0
// A health condition: one problem, or one piece of advice. Programs compare its code and subject;
// the text is for people and may be reworded. docs/reference/conditions.md lists all codes.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace weft {

inline constexpr std::size_t kConditionCodeMax = 40;

// Lowercase letters, digits and hyphens, beginning with a letter.
constexpr bool is_condition_code(std::string_view text) {
  return !text.empty() && text.size() <= kConditionCodeMax && text.front() >= 'a' &&
         text.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789-") == std::string_view::npos;
}

struct ConditionCode {
  std::string_view text;
};

// A test finds every code by this suffix, and requires its entry in the documentation.
constexpr ConditionCode operator""_code(const char* text, std::size_t size) {
  return {{text, size}};
}

// weaver has just started, and cannot tell yet whether its peers are reachable.
inline constexpr ConditionCode kStartingCode = "starting"_code;

// The numbers are in hosts' reports.
enum class Severity : std::uint8_t {
  advice = 0,   // it works, but should be changed
  problem = 1,  // something that was set up does not work now
};
std::string_view to_string(Severity severity);

struct Condition {
  std::string code;
  Severity severity = Severity::problem;
  std::string subject;  // a peer name, address, prefix or container; empty: this host
  std::string text;     // what is wrong, why, and what to do
  // It only repeats the state of another host, so it is left out of this host's report.
  bool secondhand = false;

  static Condition problem(ConditionCode code, std::string text, std::string subject = "");
  static Condition advice(ConditionCode code, std::string text, std::string subject = "");
  friend bool operator==(const Condition&, const Condition&) = default;
};

using Conditions = std::vector<Condition>;

void append(Conditions& to, Conditions more);
std::vector<std::string> texts_of(const Conditions& conditions, Severity severity);
// Each code once, in the order of first appearance.
std::vector<std::string> codes_of(const Conditions& conditions);

// Appends the first few of many similar conditions, and one that counts the rest:
// "and 12 more " + `rest`.
inline constexpr std::size_t kSimilarConditionsMax = 8;
void append_some(Conditions& to, Conditions similar, std::string_view rest);

}  // namespace weft
