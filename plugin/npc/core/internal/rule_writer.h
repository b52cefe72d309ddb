// SPDX-License-Identifier: Apache-2.0
// Translates one rule of a policy into nftables rules: one for each way to match peers, times each
// way to match ports. They are for packets of one family.
#pragma once

#include <string>
#include <vector>

#include "plugin/npc/core/address_ranges.h"
#include "plugin/npc/core/definition.h"

namespace weft::npc {

class RuleWriter {
 public:
  // Adds rules to `rules`, and the sets and chains they use to `definitions`.
  RuleWriter(const Cluster& cluster, const Policy& policy, Direction direction, Family family,
             std::vector<std::string>& rules, Definitions& definitions)
      : cluster_(cluster),
        policy_(policy),
        direction_(direction),
        family_(family),
        rules_(rules),
        definitions_(definitions) {}

  // `verdict` is in nft's language: "accept", "return", "goto d-…".
  void write(const Rule& rule, const std::string& verdict);

 private:
  std::string header() const { return family_ == Family::ipv4 ? "ip" : "ip6"; }
  std::vector<std::string> peer_matches(const std::optional<Peers>& peers);
  std::vector<AddressRange> outside(const Peers& peers) const;
  std::vector<std::string> number_matches(const std::vector<PortMatch>& ports);
  std::string named_match(const PortMatch& port, const std::optional<Peers>& peers);

  const Cluster& cluster_;
  const Policy& policy_;
  const Direction direction_;
  const Family family_;
  std::vector<std::string>& rules_;
  Definitions& definitions_;
};

}  // namespace weft::npc
