// SPDX-License-Identifier: Apache-2.0
#include "plugin/npc/core/mesh_matches.h"

#include <map>
#include <utility>

#include "plugin/npc/core/internal/rule_writer.h"
#include "plugin/npc/core/mesh_labels.h"

namespace weft::npc {

namespace {

// More IP blocks or addresses than this become a set. A file has room for some 4,000 such lists.
constexpr std::size_t kBlockRulesMax = 12;
// A name with more addresses is never replaced by them.
constexpr std::size_t kResolvedAddressesMax = 4;
// More port matches than this become a chain, which all peers, directions and families share.
constexpr std::size_t kUnsharedPortRulesMax = 2;

std::string rule_text(const std::string& match, const std::string& rest) {
  return match.empty() ? rest : match + " " + rest;
}

using PeersByPorts = std::map<rules::PortSet, rules::RuleIndex::PartyIds>;

// Lines that combine few peers in many ways need fewer rules if each peer gets all its ports.
PeersByPorts regrouped_by_peer(PeersByPorts lines) {
  constexpr std::size_t kGrowthMax = 4;
  std::map<rules::RuleIndex::PartyId, std::vector<const rules::PortSet*>> by_peer;
  std::size_t size = 0, regrouped_size = 0;
  for (const auto& [ports, peers] : lines) {
    size += peers.size() + ports.ranges().size();
    regrouped_size += peers.size() * ports.ranges().size();
    for (const auto id : peers)
      by_peer[id].push_back(&ports);
  }
  if (by_peer.size() >= lines.size() || regrouped_size > kGrowthMax * size) return lines;
  PeersByPorts out;
  for (const auto& [id, sets] : by_peer)
    out[rules::PortSet::union_of(sets)].push_back(id);
  return out;
}

}  // namespace

MeshMatches::MeshMatches(const Cluster& cluster, const rules::RuleIndex& index,
                         const rules::Directory& directory, Family family, Definitions& definitions)
    : cluster_(cluster),
      index_(index),
      directory_(directory),
      family_(family),
      definitions_(definitions),
      addresses_(index.parties().size()) {
  for (const auto& [address, end] : directory.ends()) {
    if (address.family() != family) continue;
    for (const auto id : index.naming(end))
      addresses_[id].push_back(address);
  }
}

// Merges grants with the same ports, and then those with the same peers.
Chain MeshMatches::accepting(Direction direction, const std::vector<Grant>& grants) {
  PeersByPorts by_ports;
  for (const Grant& grant : grants) {
    auto& peers = by_ports[*grant.ports];
    peers.insert(peers.end(), grant.peers.begin(), grant.peers.end());
  }
  by_ports = regrouped_by_peer(std::move(by_ports));
  std::map<Matches, std::vector<const rules::PortSet*>> by_peers;
  for (auto& [ports, peers] : by_ports)
    by_peers[matches_of(direction, rules::distinct(std::move(peers)))].push_back(&ports);
  Chain out;
  for (const auto& [matches, sets] : by_peers) {
    if (matches.empty()) continue;
    Chain ports = accepting(rules::PortSet::union_of(sets));
    if (ports.rules.size() > kUnsharedPortRulesMax) {
      ports.rules = {"jump " + define(definitions_, prefix::kMeshPorts, ports)};
    }
    for (const std::string& match : matches) {
      for (const std::string& port : ports.rules)
        out.rules.push_back(rule_text(match, port));
    }
  }
  return out;
}

Chain MeshMatches::accepting(const rules::PortSet& ports) {
  Rule rule;
  if (!ports.has_everything()) {
    auto& matches = rule.ports.emplace();
    for (const rules::Ports& range : ports.ranges())
      matches.push_back({static_cast<Protocol>(range.protocol), range.first, range.last, ""});
  }
  Chain out;
  write(Direction::ingress, rule, "accept", out);
  return out;
}

void MeshMatches::write(Direction direction, const rules::RuleIndex::PartyIds& peers,
                        const std::string& verdict, Chain& into) {
  for (const std::string& match : matches_of(direction, peers))
    into.rules.push_back(rule_text(match, verdict));
}

void MeshMatches::write(Direction direction, const Rule& rule, const std::string& verdict,
                        Chain& into) {
  RuleWriter(cluster_, policy_, direction, family_, into.rules, definitions_).write(rule, verdict);
}

MeshMatches::Matches MeshMatches::matches_of(Direction direction,
                                             const rules::RuleIndex::PartyIds& peers) {
  rules::RuleIndex::PartyIds names;
  std::vector<IpBlock> blocks;
  for (const auto id : peers) {
    const rules::Party& party = index_.parties()[id];
    if (party.kind == rules::Party::Kind::anything) return {""};
    if (is_named(party)) {
      names.push_back(id);
    } else if (party.kind == rules::Party::Kind::internet) {
      IpBlock& block = blocks.emplace_back(IpBlock{IpNet::all(family_), directory_.not_internet()});
      std::erase_if(block.except, [this](const IpNet& net) { return net.family() != family_; });
    } else if (party.block.family() == family_) {
      IpBlock& block = blocks.emplace_back(IpBlock{party.block, {}});
      if (party.block.prefix_len() != 0) continue;
      block.except = rules::outside_default(family_, directory_.range());
    }
  }
  Matches out;
  Peers followed;
  const bool follow = follows(names);
  has_resolved_names_ = has_resolved_names_ || !follow;
  for (const auto id : names) {
    if (follow) {
      followed.pods.push_back(selection_of(index_.parties()[id]));
    } else if (addresses_[id].size() > kResolvedAddressesMax) {
      // A set for each name, since there can be far more combinations than names.
      add_matches(direction, {.pods = {selection_of(index_.parties()[id])}}, out);
    } else {
      for (const IpAddr& address : addresses_[id])
        blocks.push_back({IpNet::single(address), {}});
    }
  }
  add_matches(direction, std::move(followed), out);
  add_blocks(direction, std::move(blocks), out);
  return out;
}

bool MeshMatches::follows(const rules::RuleIndex::PartyIds& names) {
  if (followed_.contains(names)) return true;
  if (followed_names_ + names.size() > kFollowedNamesMax) return false;
  followed_names_ += names.size();
  followed_.insert(names);
  return true;
}

void MeshMatches::add_matches(Direction direction, Peers peers, Matches& out) {
  RuleWriter(cluster_, policy_, direction, family_, out, definitions_)
      .write({.peers = std::move(peers)}, "");
}

void MeshMatches::add_blocks(Direction direction, std::vector<IpBlock> blocks, Matches& out) {
  if (blocks.size() > kBlockRulesMax) {
    return add_matches(direction, {.blocks = std::move(blocks)}, out);
  }
  for (const IpBlock& block : blocks)
    add_matches(direction, {.blocks = {block}}, out);
}

}  // namespace weft::npc
