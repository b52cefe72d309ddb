// SPDX-License-Identifier: Apache-2.0
// Turns lines of access rules into nftables rules of one family, with few sets: the kernel finds a
// set by a linear search, so the time to load them grows with the square of their number.
#pragma once

#include <set>
#include <string>
#include <vector>

#include "plugin/npc/core/definition.h"
#include "router/rules/rule_index.h"

namespace weft::npc {

// What remains of a line once the packet has matched its sources, or its targets.
struct Grant {
  rules::RuleIndex::PartyIds peers;
  const rules::PortSet* ports = nullptr;
};

// Peers are sources for ingress, and targets for egress.
class MeshMatches {
 public:
  // This many names get sets that follow their containers, so that another host's new container
  // changes no rule. Further names are replaced by their addresses, unless they have many.
  static constexpr std::size_t kFollowedNamesMax = 256;

  // All arguments outlive this.
  MeshMatches(const Cluster& cluster, const rules::RuleIndex& index,
              const rules::Directory& directory, Family family, Definitions& definitions);

  // Accepts what any of the grants allows. The chain is empty if they allow nothing now.
  Chain accepting(Direction direction, const std::vector<Grant>& grants);
  void write(Direction direction, const rules::RuleIndex::PartyIds& peers,
             const std::string& verdict, Chain& into);
  void write(Direction direction, const Rule& rule, const std::string& verdict, Chain& into);

  // Whether a name has been replaced by its addresses.
  bool has_resolved_names() const { return has_resolved_names_; }

 private:
  // Alternatives, each of which costs a rule. None matches nobody, and an empty one everybody.
  using Matches = std::vector<std::string>;

  Matches matches_of(Direction direction, const rules::RuleIndex::PartyIds& peers);
  bool follows(const rules::RuleIndex::PartyIds& names);
  void add_matches(Direction direction, Peers peers, Matches& out);
  void add_blocks(Direction direction, std::vector<IpBlock> blocks, Matches& out);
  Chain accepting(const rules::PortSet& ports);

  const Cluster& cluster_;
  const rules::RuleIndex& index_;
  const rules::Directory& directory_;
  const Family family_;
  Definitions& definitions_;
  const Policy policy_;                         // RuleWriter reads it for named ports alone
  std::vector<std::vector<IpAddr>> addresses_;  // by party
  std::set<rules::RuleIndex::PartyIds> followed_;
  std::size_t followed_names_ = 0;
  bool has_resolved_names_ = false;
};

}  // namespace weft::npc
