// SPDX-License-Identifier: Apache-2.0
#include "base/json/conditions.h"

#include "base/printable.h"

namespace weft {
namespace {

std::string printable_member(const nlohmann::json& object, const char* key) {
  const auto found = object.find(key);
  if (found == object.end() || !found->is_string()) return "";
  return printable(found->get_ref<const std::string&>());
}

}  // namespace

nlohmann::ordered_json conditions_json(const Conditions& conditions) {
  nlohmann::ordered_json out = nlohmann::ordered_json::array();
  for (const Condition& one : conditions) {
    out.push_back({{"Code", one.code},
                   {"Severity", std::string(to_string(one.severity))},
                   {"Subject", one.subject},
                   {"Text", one.text}});
  }
  return out;
}

Conditions conditions_in(const nlohmann::json& object) {
  Conditions out;
  const auto list = object.find(object.contains("Conditions") ? "Conditions" : "Degraded");
  if (list == object.end() || !list->is_array()) return out;
  for (const nlohmann::json& one : *list) {
    if (out.size() == kConditionsReadMax) break;
    if (one.is_string()) {
      out.push_back(Condition::problem({}, printable(one.get_ref<const std::string&>())));
    } else if (one.is_object()) {
      const bool advice = printable_member(one, "Severity") == to_string(Severity::advice);
      out.push_back({.code = printable_member(one, "Code"),
                     .severity = advice ? Severity::advice : Severity::problem,
                     .subject = printable_member(one, "Subject"),
                     .text = printable_member(one, "Text")});
    }
  }
  return out;
}

}  // namespace weft
