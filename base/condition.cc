// SPDX-License-Identifier: Apache-2.0
#include "base/condition.h"

#include <algorithm>
#include <iterator>
#include <span>
#include <utility>

namespace weft {

std::string_view to_string(Severity severity) {
  return severity == Severity::problem ? "problem" : "advice";
}

Condition Condition::problem(ConditionCode code, std::string text, std::string subject) {
  return {.code = std::string(code.text), .subject = std::move(subject), .text = std::move(text)};
}

Condition Condition::advice(ConditionCode code, std::string text, std::string subject) {
  Condition out = problem(code, std::move(text), std::move(subject));
  out.severity = Severity::advice;
  return out;
}

void append(Conditions& to, Conditions more) {
  std::ranges::move(more, std::back_inserter(to));
}

std::vector<std::string> texts_of(const Conditions& conditions, Severity severity) {
  std::vector<std::string> out;
  for (const Condition& condition : conditions) {
    if (condition.severity == severity) out.push_back(condition.text);
  }
  return out;
}

std::vector<std::string> codes_of(const Conditions& conditions) {
  std::vector<std::string> out;
  for (const Condition& condition : conditions) {
    if (std::find(out.begin(), out.end(), condition.code) == out.end()) {
      out.push_back(condition.code);
    }
  }
  return out;
}

void append_some(Conditions& to, Conditions similar, std::string_view rest) {
  if (similar.size() > kSimilarConditionsMax) {
    const std::span<Condition> left_out = std::span(similar).subspan(kSimilarConditionsMax);
    Condition& count = left_out.front();
    count.secondhand = std::all_of(left_out.begin(), left_out.end(),
                                   [](const Condition& one) { return one.secondhand; });
    count.subject.clear();
    count.text = "and " + std::to_string(left_out.size()) + " more " + std::string(rest);
    similar.resize(kSimilarConditionsMax + 1);
  }
  append(to, std::move(similar));
}

}  // namespace weft
