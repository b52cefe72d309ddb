// SPDX-License-Identifier: Apache-2.0
// The limits of JSON from the API server and the daemon, and readers of fields that never throw: an
// absent field, or one of another type, counts as empty.
#pragma once

#include <chrono>
#include <cstddef>
#include <optional>
#include <string>

#include "base/json/parse.h"
#include "base/result.h"

namespace weft::kube {

using Json = nlohmann::json;

// Kubernetes objects nest a dozen levels; schemas of custom resources nest deeper, but we do not
// read them.
inline constexpr std::size_t kJsonDepthMax = 40;

// The limits for parse_json_object() of a text of at most `size_max` bytes.
constexpr JsonLimits json_limits(std::size_t size_max) {
  return {.size_max = size_max, .depth_max = kJsonDepthMax};
}

// Returns one line of text. Replaces bytes that are not UTF-8: escapes in the input may have
// produced them.
std::string print(const Json& json);

// Returns the member `name`; nullptr if it is absent or null, or `object` is not an object.
const Json* member(const Json& object, const char* name);
const Json& object_of(const Json& object, const char* name);
const Json& array_of(const Json& object, const char* name);
std::string text_of(const Json& object, const char* name);
std::optional<std::int64_t> number_of(const Json& object, const char* name);
bool flag_of(const Json& object, const char* name);

// Returns the member `name` as an object, and creates it if it is absent or of another type.
Json& object_in(Json& object, const char* name);

// RFC 3339 with whole seconds, as metav1.Time, and with microseconds, as metav1.MicroTime.
std::string time_text(std::chrono::system_clock::time_point wall);
std::string micro_time_text(std::chrono::system_clock::time_point wall);

}  // namespace weft::kube
