// SPDX-License-Identifier: Apache-2.0
// Parses the output of iptables-save(8).
#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"

namespace weft::netfilter {

// A node with thousands of Services has a few MB of rules.
inline constexpr std::size_t kSaveTextMax = 64UL * 1024 * 1024;

struct IptablesRule {
  std::string chain;
  std::string text;  // all behind "-A CHAIN ", as it was printed
  // The same as words, without quotes and without the pairs "-m MODULE", which add no information.
  std::vector<std::string> words;

  // The word after the option, "" if the option is absent: option("-j") is the target.
  std::string_view option(std::string_view name) const;
  // The words, joined by blanks.
  std::string joined() const;
  friend bool operator==(const IptablesRule&, const IptablesRule&) = default;
};

struct IptablesChain {
  std::string name;
  std::string policy;  // "ACCEPT", "DROP"; "-" for a chain that is not built in
  friend bool operator==(const IptablesChain&, const IptablesChain&) = default;
};

struct IptablesTable {
  std::string name;
  std::vector<IptablesChain> chains;
  std::vector<IptablesRule> rules;
  friend bool operator==(const IptablesTable&, const IptablesTable&) = default;
};

// bad_value: not output of iptables-save; too_large: over kSaveTextMax.
Result<std::vector<IptablesTable>> parse_iptables_save(std::string_view text);
// The line for iptables-restore that deletes a rule, which is at `number` (from 1) in its chain.
// Unprivileged daemons can write rules, and root's iptables has options that run programs. So the
// text is repeated only if it has nothing but known options, plain words and `known_comment`. The
// number is the second choice, because another program may insert a rule meanwhile.
std::string render_deletion(const IptablesRule& rule, std::size_t number,
                            std::string_view known_comment);
// nullptr: there is no such table.
const IptablesTable* find_table(const std::vector<IptablesTable>& tables, std::string_view name);

}  // namespace weft::netfilter
