// SPDX-License-Identifier: Apache-2.0
// Labels of objects and the selectors that match them (meta/v1 LabelSelector).
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "plugin/kube/core/json_text.h"

namespace weft::npc {

using kube::Json;

inline constexpr std::size_t kRequirementsMax = 1000;
inline constexpr std::size_t kValuesMax = 100'000;

// Every namespace has this label; old servers did not set it themselves.
inline constexpr std::string_view kNamespaceNameLabel = "kubernetes.io/metadata.name";

// Kept in one string, since a cluster has tens of thousands of pods.
class Labels {
 public:
  Labels() = default;
  // A later pair replaces an earlier one of the same key.
  explicit Labels(std::vector<std::pair<std::string, std::string>> pairs);
  // Reads `metadata.labels`, however many, and leaves out values that are not text.
  static Labels parse(const Json& object);

  std::optional<std::string_view> find(std::string_view key) const;
  // Calls use(key, value) for each, by key.
  template <class Use>
  void each(Use use) const {
    for (std::size_t at = 0; at < text_.size();) {
      const auto [key, value] = pair_at(at);
      use(key, value);
      at += key.size() + value.size() + 2;
    }
  }
  friend bool operator==(const Labels&, const Labels&) = default;

 private:
  std::pair<std::string_view, std::string_view> pair_at(std::size_t at) const;

  std::string text_;  // key NUL value LF, by key
};

struct Requirement {
  enum class Operator : std::uint8_t { in, not_in, exists, does_not_exist };
  std::string key;
  Operator op = Operator::exists;
  std::vector<std::string> values;  // sorted

  bool matches(const Labels& labels) const;
  // As in `kubectl -l`: "app in (a,b)", "!app".
  std::string text() const;
  friend auto operator<=>(const Requirement&, const Requirement&) = default;
};

// All requirements must hold. Without any it matches everything.
class Selector {
 public:
  Selector() = default;
  explicit Selector(std::vector<Requirement> requirements);
  // nullopt: something in it is unknown, so nobody can say what it matches.
  static std::optional<Selector> parse(const Json& selector);

  bool matches(const Labels& labels) const;
  bool everything() const { return requirements_.empty(); }
  const std::vector<Requirement>& requirements() const { return requirements_; }
  // Selectors that differ only in order have the same text; it is empty if the selector matches
  // everything.
  std::string text() const;
  friend bool operator==(const Selector&, const Selector&) = default;

 private:
  std::vector<Requirement> requirements_;  // sorted
};

}  // namespace weft::npc
