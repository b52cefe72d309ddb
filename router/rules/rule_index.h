// SPDX-License-Identifier: Apache-2.0
// An inverted index of access rules, from sources and targets to their lines. It gives Judge's
// answers without a search through all lines, which a host with many connections cannot afford.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <vector>

#include "router/rules/verdict.h"

namespace weft::rules {

// A union of protocols and port ranges. It starts empty.
class PortSet {
 public:
  PortSet() = default;
  // An empty list stands for every protocol, as in a Rule.
  explicit PortSet(std::vector<Ports> ports);
  static PortSet union_of(const std::vector<const PortSet*>& sets);

  bool contains(std::optional<Protocol> protocol, std::uint16_t port) const;
  bool has_everything() const { return everything_; }
  // Sorted, and neither overlapping nor adjacent.
  const std::vector<Ports>& ranges() const { return ranges_; }
  friend auto operator<=>(const PortSet&, const PortSet&) = default;

 private:
  bool everything_ = false;
  std::vector<Ports> ranges_;
};

class RuleIndex {
 public:
  using PartyId = std::uint32_t;          // a position in parties()
  using PartyIds = std::vector<PartyId>;  // sorted, without repeats
  struct Line {
    PartyIds sources, targets;
    PortSet ports;
  };

  RuleIndex() = default;
  explicit RuleIndex(const RuleSet& set);

  // Each source or target once. Hosts are written as peer names.
  const std::vector<Party>& parties() const { return parties_; }
  const std::vector<Line>& lines() const { return lines_; }
  // The parties that mean an address by a container's name or by its host.
  PartyIds naming(const End& end) const;
  // `range` is that of containers. This fills a cache, so it is not for several threads.
  bool allows(const Attempt& attempt, const std::vector<IpNet>& range) const;

 private:
  using LineNumbers = std::vector<std::uint32_t>;  // positions in lines()

  PartyIds intern(const RuleSet& set, const std::vector<Party>& parties);
  void add_if_known(const Party& party, PartyIds& out) const;
  PartyIds matching(const End& end, const std::vector<IpNet>& range) const;
  const PortSet& ports_between(PartyId source, PartyId target) const;

  bool multicast_ = false;
  std::vector<Party> parties_;
  std::map<Party, PartyId> ids_;
  std::set<unsigned> prefix_lengths_;  // of all IP blocks
  std::vector<Line> lines_;
  std::vector<LineNumbers> as_source_, as_target_;  // by party
  mutable std::map<std::uint64_t, PortSet> cache_;
  mutable std::size_t cached_bytes_ = 0;
};

// Sorts the list and removes repeats.
RuleIndex::PartyIds distinct(RuleIndex::PartyIds ids);

}  // namespace weft::rules
