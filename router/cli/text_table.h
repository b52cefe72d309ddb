// SPDX-License-Identifier: Apache-2.0
// Tables for the terminal.
#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace weft::cli {

using Row = std::vector<std::string>;  // not empty

inline constexpr std::string_view kColumnGap = "   ";

// Each column is as wide as its widest cell, except for cells that end a row: they may be
// sentences.
std::string text_table(const std::vector<Row>& rows, std::string_view indent);

}  // namespace weft::cli
