// SPDX-License-Identifier: Apache-2.0
// The limits of the JSON that the plugin parses, and a reader of an object's fields.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "base/json/parse.h"
#include "plugin/cni/core/fault.h"

namespace weft::cni {

using Json = nlohmann::json;

inline constexpr JsonLimits kJsonLimits{.size_max = 1024UL * 1024, .depth_max = 32};

// For an error of parse_json_object(). `what` names the text, and begins the message.
Fault undecodable(const std::string& what, const Error& error);

// Reads fields of one object. A field of a wrong type counts as absent, and the first one is
// remembered as a fault, so that a reader of many fields checks once.
class Fields {
 public:
  // `where` prefixes names in messages ("ipam."). `object` must outlive this.
  Fields(const Json& object, std::string where, std::optional<Fault>& fault);

  std::string text(const char* name);
  std::optional<bool> boolean(const char* name);
  std::optional<int> number(const char* name, int least, int most);
  std::vector<std::string> texts(const char* name);
  // Return objects and arrays; nullptr if absent or null.
  const Json* object(const char* name);
  const Json* array(const char* name);

  // Whether the field is present, even if null.
  bool has(const char* name) const;

  void refuse(const std::string& name, const std::string& why);
  const std::string& where() const { return where_; }

 private:
  const Json* find(const char* name);

  const Json& object_;
  std::string where_;
  std::optional<Fault>& fault_;
};

}  // namespace weft::cni
