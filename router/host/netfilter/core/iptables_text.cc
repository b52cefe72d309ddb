// SPDX-License-Identifier: Apache-2.0
#include "router/host/netfilter/core/iptables_text.h"

#include <algorithm>
#include <array>

#include "base/plain_word.h"
#include "base/text.h"

namespace weft::netfilter {
namespace {

// Quoted words may hold blanks; a backslash makes the next character an ordinary one.
std::vector<std::string> words_of(std::string_view text) {
  std::vector<std::string> out;
  std::string word;
  bool quoted = false;
  bool inside = false;
  for (std::size_t i = 0; i < text.size(); ++i) {
    const char c = text[i];
    if (c == '\\' && i + 1 < text.size()) {
      word += text[++i];
      inside = true;
    } else if (c == '"') {
      quoted = !quoted;
      inside = true;
    } else if (c == ' ' && !quoted) {
      if (inside) out.push_back(std::move(word));
      word.clear();
      inside = false;
    } else {
      word += c;
      inside = true;
    }
  }
  if (inside) out.push_back(std::move(word));
  return out;
}

std::vector<std::string> without_modules(std::vector<std::string> words) {
  std::vector<std::string> out;
  for (std::size_t i = 0; i < words.size(); ++i) {
    if (words[i] == "-m" && i + 1 < words.size()) {
      ++i;
    } else {
      out.push_back(std::move(words[i]));
    }
  }
  return out;
}

Error malformed(std::string_view what) {
  return Error{.code = Errc::bad_value, .what = what};
}

// ":FORWARD ACCEPT [0:0]"
Result<IptablesChain> parse_chain(std::string_view line) {
  const auto parts = split(line.substr(1), ' ');
  if (parts.size() < 2 || parts[0].empty())
    return malformed("iptables-save: a chain without policy");
  return IptablesChain{.name = std::string(parts[0]), .policy = std::string(parts[1])};
}

// "-A FORWARD -i weave -j ACCEPT"
Result<IptablesRule> parse_rule(std::string_view line) {
  line.remove_prefix(std::string_view("-A ").size());
  const auto end = std::min(line.find(' '), line.size());
  if (end == 0) return malformed("iptables-save: a rule without a chain");
  IptablesRule rule{.chain = std::string(line.substr(0, end)), .text = {}, .words = {}};
  rule.text = std::string(trim(line.substr(end)));
  rule.words = without_modules(words_of(rule.text));
  return rule;
}

Result<> add_line(std::string_view line, std::vector<IptablesTable>& tables) {
  if (line.empty() || line[0] == '#' || line == "COMMIT") return {};
  if (line[0] == '*') {
    tables.push_back({.name = std::string(line.substr(1)), .chains = {}, .rules = {}});
    return {};
  }
  if (tables.empty()) return malformed("iptables-save: no table is begun");
  if (line[0] == ':') {
    auto chain = parse_chain(line);
    if (!chain) return chain.error();
    tables.back().chains.push_back(std::move(*chain));
    return {};
  }
  if (!line.starts_with("-A ")) return malformed("iptables-save: an unknown kind of line");
  auto rule = parse_rule(line);
  if (!rule) return rule.error();
  tables.back().rules.push_back(std::move(*rule));
  return {};
}

// A rule's comment may hold line breaks.
std::size_t line_size(std::string_view text) {
  bool quoted = false;
  for (std::size_t i = 0; i < text.size(); ++i) {
    if (text[i] == '\n' && !quoted) return i;
    if (text[i] == '"') quoted = !quoted && text.starts_with("-A ") && text[i - 1] == ' ';
    if (text[i] == '\\' && quoted) ++i;
  }
  return text.size();
}

// Those of Weft's and Weave's rules.
bool is_known_option(std::string_view word) {
  constexpr auto kOptions = std::to_array<std::string_view>(
      {"!", "-d", "-g", "-i", "-j", "-m", "-o", "-p", "-s", "--ctstate", "--dir", "--dport",
       "--mark", "--nflog-group", "--pol", "--src-type", "--state"});
  return std::ranges::count(kOptions, word) != 0;
}

}  // namespace

std::string render_deletion(const IptablesRule& rule, std::size_t number,
                            std::string_view known_comment) {
  const std::string comment = "-m comment --comment \"" + std::string(known_comment) + "\" ";
  std::string rest = rule.text;
  if (const auto at = (" " + rest).find(" " + comment); at != std::string::npos)
    rest.erase(at, comment.size());
  const bool known = std::ranges::all_of(split(rest, ' '), [](std::string_view word) {
    return is_plain_word(word) || is_known_option(word);
  });
  return "-D " + rule.chain + " " + (known ? rule.text : std::to_string(number)) + "\n";
}

std::string_view IptablesRule::option(std::string_view name) const {
  const auto at = std::find(words.begin(), words.end(), name);
  return at == words.end() || at + 1 == words.end() ? std::string_view() : *(at + 1);
}

std::string IptablesRule::joined() const {
  return join(words, " ");
}

Result<std::vector<IptablesTable>> parse_iptables_save(std::string_view text) {
  if (text.size() > kSaveTextMax) {
    return Error{.code = Errc::too_large, .what = "iptables-save: more rules than we read"};
  }
  std::vector<IptablesTable> tables;
  while (!text.empty()) {
    const std::size_t end = line_size(text);
    if (auto added = add_line(trim(text.substr(0, end)), tables); !added) return added.error();
    text.remove_prefix(std::min(end + 1, text.size()));
  }
  return tables;
}

const IptablesTable* find_table(const std::vector<IptablesTable>& tables, std::string_view name) {
  const auto at = std::find_if(tables.begin(), tables.end(),
                               [&](const IptablesTable& table) { return table.name == name; });
  return at == tables.end() ? nullptr : &*at;
}

}  // namespace weft::netfilter
