// SPDX-License-Identifier: Apache-2.0
// What `weave setup nerdctl` changes in nerdctl.toml: a block of lines at its top, between two
// comments. All else stays as people wrote it. Pure: texts in, texts out.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

namespace weft::cli {

struct NerdctlBlock {
  std::string link;                  // to our plugin, where nerdctl looks; empty: we made none
  std::vector<std::string> servers;  // that containers ask for names; empty: nerdctl's own choice
};

// Whether it reads DNS servers from its file, of what `nerdctl --version` prints. Older ones
// refuse a file with such lines.
bool reads_dns_servers(std::string_view version);

std::string with_block(std::string_view toml, const NerdctlBlock& block);
std::string without_block(std::string_view toml);
bool has_block(std::string_view toml);
// The link that the block names.
std::string link_in_block(std::string_view toml);

// Of the lines outside the block: a string's value, and the number of a line that sets `key`.
std::string toml_text(std::string_view toml, std::string_view key);
std::size_t toml_line(std::string_view toml, std::string_view key);

}  // namespace weft::cli
