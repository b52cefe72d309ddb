// SPDX-License-Identifier: Apache-2.0
#include "plugin/npc/core/mesh_compiler.h"

#include <map>
#include <utility>

#include "plugin/npc/core/mesh_base.h"
#include "plugin/npc/core/mesh_labels.h"
#include "plugin/npc/core/mesh_matches.h"

namespace weft::npc {

namespace {

using rules::RuleIndex;
using PartyIds = RuleIndex::PartyIds;

std::string port_key(std::string_view name) {
  std::string out(name.substr(0, 15));
  out.resize(16);
  return out;
}

// Writes the chains of one family. A line is written once for each direction, however many of this
// host's addresses it names.
class MeshWriter {
 public:
  MeshWriter(const Cluster& cluster, const MeshRules& mesh, const RuleIndex& index, Family family,
             Wanted& out)
      : mesh_(mesh),
        index_(index),
        family_(family),
        out_(out),
        matches_(cluster, index, mesh.directory, family, out.definitions) {
    group_own_addresses();
  }

  // The chain of an address jumps to those of its groups, and these to the chains of their lines.
  void own_addresses(Direction direction) {
    const bool ingress = direction == Direction::ingress;
    std::map<PartyIds, std::vector<Grant>> by_groups;
    for (const RuleIndex::Line& line : index_.lines()) {
      PartyIds groups = groups_among(ingress ? line.targets : line.sources);
      if (groups.empty()) continue;
      // rest() has the other targets.
      by_groups[std::move(groups)].push_back(
          {ingress ? line.sources : named(line.targets), &line.ports});
    }
    std::map<RuleIndex::PartyId, std::vector<std::string>> of_group;
    for (const auto& [groups, grants] : by_groups) {
      Chain chain = matches_.accepting(direction, grants);
      if (chain.rules.empty()) continue;
      const std::string name = define(out_.definitions, prefix::kPolicy, std::move(chain));
      for (const auto group : groups)
        of_group[group].push_back(name);
    }
    std::map<IpAddr, std::vector<std::string>> of_address;
    for (const auto& [group, chains] : of_group) {
      const std::string name = jumping_to(prefix::kMeshGroup, chains);
      for (const IpAddr& address : own_.at(group))
        of_address[address].push_back(name);
    }
    const std::string map = std::string(ingress ? "ingress_of" : "egress_of") + (ipv4() ? "" : "6");
    for (const auto& [address, chains] : of_address) {
      out_.local[map][std::string(as_text(address.wire()))] =
          jumping_to(ingress ? prefix::kIngress : prefix::kEgress, chains);
    }
  }

  // What no chain of an address here has allowed.
  void rest(Mode mode) {
    Chain chain{.rules = {multicast()}};
    const Rule others{.peers = reported_by_others(mesh_.directory.self())};
    // Only a flooded frame comes from the overlay for another host's address.
    matches_.write(Direction::egress, others,
                   lacks_mark(kLocalMark) + (mode == Mode::enforce ? "drop" : "accept"), chain);
    // The target's host judges too. But if a denied packet left this one, conntrack would let
    // packets of the opposite direction in as its replies, as in UDP hole punching.
    matches_.write(Direction::egress, others, "jump by_source", chain);
    write_unreported(Direction::egress, chain);
    hang("rest_of", prefix::kOwnNode, std::move(chain));
  }

  // What enters the mesh from this host's other networks, where no name can be believed.
  void entry() {
    Chain chain{.rules = {multicast()}};
    write_unreported(Direction::ingress, chain);
    hang("entry_of", prefix::kEgress, std::move(chain));
  }

  bool has_resolved_names() const { return matches_.has_resolved_names(); }

 private:
  bool ipv4() const { return family_ == Family::ipv4; }

  // Its sender is not proven, so no other line may allow it.
  std::string multicast() const {
    return std::string(ipv4() ? "ip daddr 224.0.0.0/4" : "ip6 daddr ff00::/8") +
           (mesh_.set.file.multicast ? " accept" : " return");
  }

  void hang(const char* map, char kind, Chain chain) {
    constexpr char kNfIpv4 = 2;  // NFPROTO_IPV4
    constexpr char kNfIpv6 = 10;
    out_.local[map][std::string(1, ipv4() ? kNfIpv4 : kNfIpv6)] =
        define(out_.definitions, kind, std::move(chain));
  }

  // Parties that mean the same addresses here are a group, which has the ID of the first.
  void group_own_addresses() {
    for (const auto& [address, end] : mesh_.directory.ends()) {
      if (end.host != mesh_.directory.self() || address.family() != family_) continue;
      for (const auto id : index_.naming(end))
        own_[id].push_back(address);
    }
    std::map<std::vector<IpAddr>, RuleIndex::PartyId> first;
    for (const auto& [id, addresses] : own_)
      group_of_[id] = first.try_emplace(addresses, id).first->second;
  }

  PartyIds groups_among(const PartyIds& parties) const {
    PartyIds out;
    for (const auto id : parties) {
      if (const auto at = group_of_.find(id); at != group_of_.end()) out.push_back(at->second);
    }
    return rules::distinct(std::move(out));
  }

  PartyIds named(PartyIds parties) const {
    std::erase_if(parties, [this](auto id) { return !is_named(index_.parties()[id]); });
    return parties;
  }

  // Those that can match an address of this family that no host reports.
  PartyIds unreported(PartyIds parties) const {
    std::erase_if(parties, [this](auto id) {
      const rules::Party& party = index_.parties()[id];
      return is_named(party) ||
             (party.kind == rules::Party::Kind::block && party.block.family() != family_);
    });
    return parties;
  }

  std::string jumping_to(char kind, const std::vector<std::string>& chains) {
    if (chains.size() == 1) return chains.front();
    Chain chain;
    for (const std::string& name : chains)
      chain.rules.push_back("jump " + name);
    return define(out_.definitions, kind, std::move(chain));
  }

  // The lines that have `*` or an IP block as a source (ingress) or as a target (egress).
  void write_unreported(Direction direction, Chain& into) {
    const bool ingress = direction == Direction::ingress;
    std::map<PartyIds, std::vector<Grant>> by_parties;
    for (const RuleIndex::Line& line : index_.lines()) {
      PartyIds parties = unreported(ingress ? line.sources : line.targets);
      if (parties.empty()) continue;
      by_parties[std::move(parties)].push_back(
          {ingress ? line.targets : line.sources, &line.ports});
    }
    std::map<std::string, PartyIds> by_chain;
    for (const auto& [parties, grants] : by_parties) {
      Chain chain = matches_.accepting(ingress ? Direction::egress : Direction::ingress, grants);
      if (chain.rules.empty()) continue;
      PartyIds& all = by_chain[define(out_.definitions, prefix::kPolicy, std::move(chain))];
      all.insert(all.end(), parties.begin(), parties.end());
    }
    for (auto& [name, parties] : by_chain)
      matches_.write(direction, rules::distinct(std::move(parties)), "jump " + name, into);
  }

  const MeshRules& mesh_;
  const RuleIndex& index_;
  const Family family_;
  Wanted& out_;
  MeshMatches matches_;
  std::map<RuleIndex::PartyId, std::vector<IpAddr>> own_;  // the addresses here that a party means
  std::map<RuleIndex::PartyId, RuleIndex::PartyId> group_of_;
};

// The inet table believes such a source address, and the bridge table keeps others from using it.
void reserve_address(const IpAddr& address, Wanted& out) {
  for (const std::string set : {"containers", "reserved"})
    out.local[address.is_ipv4() ? set : set + "6"][std::string(as_text(address.wire()))];
}

}  // namespace

Wanted compile_mesh(const Cluster& cluster, const MeshRules& mesh, const rules::RuleIndex& index,
                    Mode mode, const std::vector<PodPort>& ports) {
  Wanted out;
  for (const Family family : kFamilies) {
    MeshWriter writer(cluster, mesh, index, family, out);
    writer.own_addresses(Direction::ingress);
    writer.own_addresses(Direction::egress);
    writer.rest(mode);
    writer.entry();
    out.has_resolved_names = out.has_resolved_names || writer.has_resolved_names();
  }
  for (const std::string_view port : kOverlayPorts)
    out.local["closed_in"][port_key(port)];
  for (const PodPort& port : ports) {
    const std::string key = port_key(port.interface);
    out.local["closed_in"][key];
    if (port.router) out.local["routers"][key];
    if (!port.addresses.empty()) out.local["with6"][key];
    for (const IpAddr& address : port.addresses) {
      out.local[address.is_ipv4() ? "own" : "own6"][key + std::string(as_text(address.wire()))];
      reserve_address(address, out);
    }
  }
  // In audit mode Docker's containers have no anti-spoofing rules, and so their ports no addresses.
  if (mode == Mode::audit) {
    for (const auto& [address, end] : mesh.directory.ends())
      if (end.host == mesh.directory.self() && !end.is_host) reserve_address(address, out);
  }
  out.local[std::string(kStampSet)][port_key(mesh.stamp)];
  return out;
}

}  // namespace weft::npc
