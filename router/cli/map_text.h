// SPDX-License-Identifier: Apache-2.0
// The map for a terminal: problems, the path to each other host, and container connections.
#pragma once

#include <optional>
#include <string>

namespace weft::cli {

// Nothing if the answer of GET /map.json cannot be parsed.
std::optional<std::string> map_text(const std::string& json);

}  // namespace weft::cli
