// SPDX-License-Identifier: Apache-2.0
// Parses API objects without the fields that nobody here uses. These are most of an object's text,
// and pods come by the ten thousand: leaving them out saves most of the time and memory.
#pragma once

#include <span>
#include <string_view>

#include "plugin/kube/core/json_text.h"

namespace weft::kube {

struct LeaveOut {
  std::span<const std::string_view> fields;  // "metadata.managedFields"
  std::size_t around = 0;                    // levels of JSON around the objects
};

// As parse_json_object. The fields that are left out are null, which member() takes for absent; of
// their text only the strings and brackets have to be right. A value that is nested too deeply
// becomes a string, so that one object cannot make a whole list unreadable.
Result<Json> parse_lean(std::string_view text, std::size_t size_max, const LeaveOut& out);

}  // namespace weft::kube
