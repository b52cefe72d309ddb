// SPDX-License-Identifier: Apache-2.0
#include "router/cli/setup/nerdctl_config.h"

#include <array>

#include "base/text.h"

namespace weft::cli {

namespace {

constexpr std::string_view kBegin =
    "# Made by `weave setup nerdctl`, down to the next such line.\n";
constexpr std::string_view kEnd = "# Up to here: `weave setup nerdctl --remove` takes it away.\n";
constexpr std::string_view kLink = "# link: ";
constexpr std::array<std::uint64_t, 3> kFirstWithServers{2, 1, 3};

// "key = value": the value, without the key; nothing if the line sets another one.
std::optional<std::string_view> toml_value(std::string_view line, std::string_view key) {
  line = trim(line);
  if (!line.starts_with(key)) return std::nullopt;
  line = trim(line.substr(key.size()));
  if (!line.starts_with('=')) return std::nullopt;
  return trim(line.substr(1));
}

std::string quoted_list(const std::vector<std::string>& words) {
  return "[\"" + join(words, "\", \"") + "\"]";
}

}  // namespace

bool reads_dns_servers(std::string_view version) {
  version = trim(version);
  version.remove_prefix(version.rfind(' ') + 1);
  if (version.starts_with('v')) version.remove_prefix(1);
  const auto parts = split(version.substr(0, version.find_first_of("-+")), '.');
  std::array<std::uint64_t, 3> numbers{};
  for (std::size_t i = 0; i < numbers.size() && i < parts.size(); ++i)
    numbers[i] = parse_u64(parts[i]).value_or(0);
  return numbers >= kFirstWithServers;
}

bool has_block(std::string_view toml) {
  return toml.contains(kBegin);
}

std::string without_block(std::string_view toml) {
  const std::size_t begin = toml.find(kBegin);
  if (begin == std::string_view::npos) return std::string(toml);
  const std::size_t end = toml.find(kEnd, begin);
  // Somebody has taken the last line away: only what is surely ours goes.
  const std::size_t rest =
      end == std::string_view::npos ? begin + kBegin.size() : end + kEnd.size();
  return std::string(toml.substr(0, begin)) + std::string(toml.substr(rest));
}

std::string with_block(std::string_view toml, const NerdctlBlock& block) {
  std::string out(kBegin);
  if (!block.link.empty()) out += std::string(kLink) + block.link + "\n";
  // weaver answers short names, and "dns_search" would replace the host's domains on all networks.
  if (!block.servers.empty()) out += "dns = " + quoted_list(block.servers) + "\n";
  return out + std::string(kEnd) + without_block(toml);
}

std::string link_in_block(std::string_view toml) {
  const std::size_t begin = toml.find(kBegin);
  if (begin == std::string_view::npos) return "";
  toml.remove_prefix(begin + kBegin.size());
  if (!toml.starts_with(kLink)) return "";
  return std::string(toml.substr(kLink.size(), toml.find('\n') - kLink.size()));
}

std::string toml_text(std::string_view toml, std::string_view key) {
  const std::string rest = without_block(toml);
  for (const std::string_view line : split(rest, '\n')) {
    const auto value = toml_value(line, key);
    if (!value || value->size() < 2 || (value->front() != '"' && value->front() != '\'')) continue;
    return std::string(value->substr(1, value->find(value->front(), 1) - 1));
  }
  return "";
}

std::size_t toml_line(std::string_view toml, std::string_view key) {
  const std::string rest = without_block(toml);
  std::size_t number = 0;
  for (const std::string_view line : split(rest, '\n')) {
    ++number;
    if (toml_value(line, key)) return number;
  }
  return 0;
}

}  // namespace weft::cli
