// SPDX-License-Identifier: Apache-2.0
// Whether access rules let a connection start, and which line says so. This is the specification of
// what weave-npc compiles for the kernel.
#pragma once

#include <vector>

#include "router/rules/directory.h"
#include "router/rules/rule_set.h"

namespace weft::rules {

struct Attempt {
  End from, to;
  std::optional<Protocol> protocol;  // none: one that rules cannot name
  std::uint16_t port = 0;
};

struct Verdict {
  enum class Why : std::uint8_t {
    line,       // `line` allows it
    own_host,   // a host and its own container
    itself,     // it never leaves the container
    multicast,  // the line of that name decides
    link_local,
    no_rule
  };
  bool allowed = false;
  Why why = Why::no_rule;
  std::size_t line = 0;
};

// What a block of length 0 leaves out. It means the internet, or a rule for the way out would open
// every container.
std::vector<IpNet> outside_default(Family family, const std::vector<IpNet>& range);
bool block_means(const IpNet& block, const IpAddr& address, const std::vector<IpNet>& range);

// The cases in which no `SOURCES -> TARGETS` line matters. `multicast`: the file has that line.
std::optional<Verdict> verdict_without_lines(const Attempt& attempt, bool multicast);

// Both arguments of the constructor outlive it.
class Judge {
 public:
  Judge(const RuleSet& rules, const Directory& directory) : rules_(rules), directory_(directory) {}

  // For a connection that passes through the mesh.
  Verdict decide(const Attempt& attempt) const;
  bool matches(const Party& party, const End& end) const;
  bool matches(const std::vector<Party>& parties, const End& end) const;

 private:
  const RuleSet& rules_;
  const Directory& directory_;
};

}  // namespace weft::rules
