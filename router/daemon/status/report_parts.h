// SPDX-License-Identifier: Apache-2.0
// A selection of the report, as JSON pointers (RFC 6901). A large mesh has lists of many megabytes,
// which are only collected and rendered for a request that needs them.
#pragma once

#include <algorithm>
#include <string>
#include <string_view>
#include <vector>

namespace weft::daemon {

struct ReportParts {
  std::vector<std::string> pointers{""};  // The empty pointer selects the whole report.

  // Whether one of the parts contains the value at `pointer`, or lies within it.
  bool touch(std::string_view pointer) const {
    return std::ranges::any_of(pointers, [pointer](std::string_view part) {
      return part.starts_with(pointer) || pointer.starts_with(part);
    });
  }
};

}  // namespace weft::daemon
