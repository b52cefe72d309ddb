// SPDX-License-Identifier: Apache-2.0
#include "plugin/npc/core/labels.h"

#include <algorithm>

#include "base/text.h"

namespace weft::npc {

namespace {

using Operator = Requirement::Operator;

// Characters that the API server allows in keys and values. None has a meaning in Selector::text,
// so selectors with the same text are the same.
bool label_text(std::string_view text) {
  return std::all_of(text.begin(), text.end(), [](char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '-' ||
           c == '_' || c == '.' || c == '/';
  });
}

std::optional<Operator> parse_operator(std::string_view text) {
  if (text == "In") return Operator::in;
  if (text == "NotIn") return Operator::not_in;
  if (text == "Exists") return Operator::exists;
  if (text == "DoesNotExist") return Operator::does_not_exist;
  return std::nullopt;
}

std::optional<std::vector<std::string>> parse_values(const Json* list) {
  std::vector<std::string> out;
  if (list == nullptr) return out;
  if (!list->is_array() || list->size() > kValuesMax) return std::nullopt;
  for (const Json& value : *list) {
    if (!value.is_string()) return std::nullopt;
    out.push_back(value.get<std::string>());
    if (!label_text(out.back())) return std::nullopt;
  }
  std::sort(out.begin(), out.end());
  out.erase(std::unique(out.begin(), out.end()), out.end());
  return out;
}

std::optional<Requirement> parse_requirement(const Json& expression) {
  if (!expression.is_object()) return std::nullopt;
  for (const auto& [key, value] : expression.items()) {
    if (key != "key" && key != "operator" && key != "values") return std::nullopt;
  }
  auto op = parse_operator(kube::text_of(expression, "operator"));
  auto values = parse_values(kube::member(expression, "values"));
  Requirement out{.key = kube::text_of(expression, "key")};
  if (!op || !values || out.key.empty() || !label_text(out.key)) return std::nullopt;
  const bool wants_values = *op == Operator::in || *op == Operator::not_in;
  if (wants_values == values->empty()) return std::nullopt;
  out.op = *op;
  out.values = std::move(*values);
  return out;
}

// Reads `matchLabels` as one requirement each. Returns false if something in it is unknown.
bool parse_match_labels(const Json& labels, std::vector<Requirement>& out) {
  if (!labels.is_object() || labels.size() > kRequirementsMax) return false;
  for (const auto& [key, value] : labels.items()) {
    if (!value.is_string() || !label_text(key)) return false;
    auto text = value.get<std::string>();
    if (!label_text(text)) return false;
    out.push_back({.key = key, .op = Operator::in, .values = {std::move(text)}});
  }
  return true;
}

bool parse_expressions(const Json& list, std::vector<Requirement>& out) {
  if (!list.is_array() || list.size() > kRequirementsMax) return false;
  for (const Json& expression : list) {
    auto requirement = parse_requirement(expression);
    if (!requirement) return false;
    out.push_back(std::move(*requirement));
  }
  return true;
}

}  // namespace

Labels::Labels(std::vector<std::pair<std::string, std::string>> pairs) {
  std::stable_sort(pairs.begin(), pairs.end(),
                   [](const auto& a, const auto& b) { return a.first < b.first; });
  for (std::size_t i = 0; i < pairs.size(); ++i) {
    if (i + 1 < pairs.size() && pairs[i + 1].first == pairs[i].first) continue;
    text_.append(pairs[i].first).push_back('\0');
    text_.append(pairs[i].second).push_back('\n');
  }
  text_.shrink_to_fit();
}

Labels Labels::parse(const Json& object) {
  constexpr std::string_view kSeparators("\0\n", 2);
  std::vector<std::pair<std::string, std::string>> pairs;
  const Json* meta = kube::member(object, "metadata");
  const Json* labels = meta != nullptr ? kube::member(*meta, "labels") : nullptr;
  if (labels == nullptr || !labels->is_object()) return {};
  for (const auto& [key, value] : labels->items()) {
    if (!value.is_string()) continue;
    auto text = value.get<std::string>();
    // The API server allows neither in labels.
    if ((key + text).find_first_of(kSeparators) != std::string::npos) continue;
    pairs.emplace_back(key, std::move(text));
  }
  return Labels(std::move(pairs));
}

std::pair<std::string_view, std::string_view> Labels::pair_at(std::size_t at) const {
  const std::string_view key(text_.data() + at);
  const std::string_view rest = std::string_view(text_).substr(at + key.size() + 1);
  return {key, rest.substr(0, rest.find('\n'))};
}

// A binary search, so that one pod with a megabyte of labels does not slow down all selectors.
std::optional<std::string_view> Labels::find(std::string_view key) const {
  for (std::size_t low = 0, high = text_.size(); low < high;) {
    const std::size_t before = std::string_view(text_).substr(0, (low + high) / 2).rfind('\n');
    const std::size_t at = before == std::string_view::npos ? 0 : before + 1;
    const auto [found, value] = pair_at(at);
    if (found == key) return value;
    if (found > key) {
      high = at;
    } else {
      low = at + found.size() + value.size() + 2;
    }
  }
  return std::nullopt;
}

bool Requirement::matches(const Labels& labels) const {
  const auto value = labels.find(key);
  auto listed = [&] {
    return std::binary_search(values.begin(), values.end(), *value);
  };
  switch (op) {
    case Operator::in:
      return value && listed();
    case Operator::not_in:
      return !value || !listed();
    case Operator::exists:
      return value.has_value();
    case Operator::does_not_exist:
      return !value;
  }
  return false;
}

std::string Requirement::text() const {
  switch (op) {
    case Operator::in:
      return values.size() == 1 ? key + "=" + values[0] : key + " in (" + join(values, ",") + ")";
    case Operator::not_in:
      return key + " notin (" + join(values, ",") + ")";
    case Operator::exists:
      return key;
    case Operator::does_not_exist:
      return "!" + key;
  }
  return key;
}

Selector::Selector(std::vector<Requirement> requirements) : requirements_(std::move(requirements)) {
  std::sort(requirements_.begin(), requirements_.end());
  requirements_.erase(std::unique(requirements_.begin(), requirements_.end()), requirements_.end());
}

std::optional<Selector> Selector::parse(const Json& selector) {
  if (!selector.is_object()) return std::nullopt;
  std::vector<Requirement> out;
  for (const auto& [key, value] : selector.items()) {
    if (value.is_null()) continue;
    const bool known = key == "matchLabels"        ? parse_match_labels(value, out)
                       : key == "matchExpressions" ? parse_expressions(value, out)
                                                   : false;
    if (!known) return std::nullopt;
  }
  return Selector(std::move(out));
}

bool Selector::matches(const Labels& labels) const {
  return std::all_of(requirements_.begin(), requirements_.end(),
                     [&](const Requirement& r) { return r.matches(labels); });
}

std::string Selector::text() const {
  std::vector<std::string> parts;
  parts.reserve(requirements_.size());
  for (const Requirement& requirement : requirements_)
    parts.push_back(requirement.text());
  return join(parts, ",");
}

}  // namespace weft::npc
