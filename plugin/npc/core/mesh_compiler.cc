// SPDX-License-Identifier: Apache-2.0
#include "plugin/npc/core/mesh_compiler.h"

#include <algorithm>
#include <set>

#include "plugin/npc/core/internal/rule_writer.h"
#include "plugin/npc/core/mesh_base.h"
#include "router/rules/verdict.h"

namespace weft::npc {

namespace {

using rules::Party;

constexpr const char* kMeshNamespace = "mesh";
// No container's name has an '@', so these labels are never one.
constexpr const char* kOnHost = "@on";
constexpr const char* kIsHost = "@is";

Requirement label_is(std::string key, std::string value) {
  return {.key = std::move(key), .op = Requirement::Operator::in, .values = {std::move(value)}};
}

PodSelection mesh_selection(std::vector<Requirement> requirements) {
  return {
      .name_space = kMeshNamespace, .namespaces = {}, .pods = Selector(std::move(requirements))};
}

std::string port_key(std::string_view name) {
  std::string out(name.substr(0, 15));
  out.resize(16);
  return out;
}

std::optional<std::vector<PortMatch>> port_matches(const rules::Rule& rule) {
  if (rule.ports.empty()) return std::nullopt;
  std::vector<PortMatch> out;
  for (const rules::Ports& ports : rule.ports)
    out.push_back({static_cast<Protocol>(ports.protocol), ports.first, ports.last, ""});
  return out;
}

bool is_named(const Party& party) {
  return party.kind == Party::Kind::containers || party.kind == Party::Kind::host;
}

// Those that can match an address that no host reports.
std::vector<Party> unreported(std::vector<Party> parties) {
  std::erase_if(parties, is_named);
  return parties;
}

std::vector<Party> named(std::vector<Party> parties) {
  std::erase_if(parties, [](const Party& party) { return !is_named(party); });
  return parties;
}

// Writes the chains of one family.
class MeshWriter {
 public:
  MeshWriter(const Cluster& cluster, const MeshRules& mesh, Family family, Wanted& out)
      : cluster_(cluster), mesh_(mesh), family_(family), out_(out) {}

  // Each address here gets a chain that jumps to one for each word that means it.
  void own_addresses(Direction direction) {
    const bool ingress = direction == Direction::ingress;
    const std::map<std::string, std::vector<const rules::Rule*>> lines = lines_by_word(ingress);
    const std::string map = std::string(ingress ? "ingress_of" : "egress_of") + (ipv4() ? "" : "6");
    std::map<std::string, std::string> chains;  // by word
    for (const auto& [address, end] : mesh_.directory.ends()) {
      if (end.host != mesh_.directory.self() || address.family() != family_) continue;
      std::vector<std::string> words = end.names;
      words.emplace_back(end.is_host ? "@" : "");
      Chain chain;
      for (const std::string& word : words) {
        const auto found = lines.find(word);
        if (found == lines.end()) continue;
        std::string& name = chains[word];
        if (name.empty()) name = chain_of(direction, found->second);
        chain.rules.push_back("jump " + name);
      }
      if (chain.rules.empty()) continue;
      out_.local[map][std::string(as_text(address.wire()))] =
          define(out_.definitions, ingress ? prefix::kIngress : prefix::kEgress, std::move(chain));
    }
  }

  // What no chain of an address here has allowed.
  void rest(Mode mode) {
    Chain chain{.rules = {multicast()}};
    const std::string self = mesh_.directory.self().text();
    Peers others;
    for (const char* label : {kOnHost, kIsHost}) {
      others.pods.push_back(
          mesh_selection({{.key = label, .op = Requirement::Operator::exists, .values = {}},
                          {.key = label, .op = Requirement::Operator::not_in, .values = {self}}}));
    }
    // Only a flooded frame comes from the overlay for another host's address.
    write(Direction::egress, {.peers = others},
          lacks_mark(kLocalMark) + (mode == Mode::enforce ? "drop" : "accept"), chain);
    // The target's host judges too. But if a denied packet left this one, conntrack would let
    // packets of the opposite direction in as its replies, as in UDP hole punching.
    write(Direction::egress, {.peers = others}, "jump by_source", chain);
    for (const rules::Rule& rule : mesh_.set.file.rules)
      write_pairs(rule, rule.sources, unreported(rule.targets), chain);
    hang("rest_of", prefix::kOwnNode, std::move(chain));
  }

  // What enters the mesh from this host's other networks, where no name can be believed.
  void entry() {
    Chain chain{.rules = {multicast()}};
    for (const rules::Rule& rule : mesh_.set.file.rules)
      write_pairs(rule, unreported(rule.sources), rule.targets, chain);
    hang("entry_of", prefix::kEgress, std::move(chain));
  }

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

  // By a container's name; "" for all containers here, "@" for the host.
  std::map<std::string, std::vector<const rules::Rule*>> lines_by_word(bool as_target) const {
    std::map<std::string, std::vector<const rules::Rule*>> out;
    for (const rules::Rule& rule : mesh_.set.file.rules) {
      for (const Party& party : as_target ? rule.targets : rule.sources) {
        if (!party.host.empty() && mesh_.set.host(party.host) != mesh_.directory.self()) continue;
        if (party.kind == Party::Kind::containers) out[party.name].push_back(&rule);
        if (party.kind == Party::Kind::host) out["@"].push_back(&rule);
      }
    }
    return out;
  }

  std::string chain_of(Direction direction, const std::vector<const rules::Rule*>& lines) {
    Chain chain;
    for (const rules::Rule* rule : lines) {
      // rest() has the other targets.
      const std::vector<Party> peers =
          direction == Direction::ingress ? rule->sources : named(rule->targets);
      if (peers.empty()) continue;
      write(direction, {.peers = peers_of(peers), .ports = port_matches(*rule)}, "accept", chain);
    }
    return define(out_.definitions, prefix::kPolicy, std::move(chain));
  }

  void write_pairs(const rules::Rule& rule, const std::vector<Party>& sources,
                   const std::vector<Party>& targets, Chain& into) {
    if (sources.empty() || targets.empty()) return;
    Chain from;
    write(Direction::ingress, {.peers = peers_of(sources), .ports = port_matches(rule)}, "accept",
          from);
    if (from.rules.empty()) return;
    write(Direction::egress, {.peers = peers_of(targets)},
          "jump " + define(out_.definitions, prefix::kPolicy, std::move(from)), into);
  }

  // Its peers are sources for ingress, and targets for egress.
  void write(Direction direction, const Rule& rule, const std::string& verdict, Chain& into) {
    RuleWriter(cluster_, policy_, direction, family_, into.rules, out_.definitions)
        .write(rule, verdict);
  }

  std::optional<Peers> peers_of(const std::vector<Party>& parties) const {
    Peers out;
    for (const Party& party : parties) {
      if (party.kind == Party::Kind::anything) return std::nullopt;
      if (party.kind == Party::Kind::block) {
        out.blocks.push_back(block_of(party.block));
      } else {
        out.pods.push_back(selection_of(party));
      }
    }
    return out;
  }

  IpBlock block_of(const IpNet& block) const {
    if (block.prefix_len() != 0) return {block, {}};
    return {block, rules::outside_default(block.family(), mesh_.directory.range())};
  }

  PodSelection selection_of(const Party& party) const {
    std::vector<Requirement> all;
    if (!party.name.empty()) all.push_back(label_is(party.name, ""));
    if (!party.host.empty()) {
      all.push_back(label_is(party.kind == Party::Kind::host ? kIsHost : kOnHost,
                             mesh_.set.host(party.host).text()));
    }
    return mesh_selection(std::move(all));
  }

  const Cluster& cluster_;
  const MeshRules& mesh_;
  const Family family_;
  Wanted& out_;
  const Policy policy_;  // RuleWriter reads it for named ports alone
};

// The inet table believes such a source address, and the bridge table keeps others from using it.
void reserve_address(const IpAddr& address, Wanted& out) {
  for (const std::string set : {"containers", "reserved"})
    out.local[address.is_ipv4() ? set : set + "6"][std::string(as_text(address.wire()))];
}

}  // namespace

std::string mesh_pod_key(const IpAddr& address) {
  return std::string(kMeshNamespace) + "/" + address.text();
}

Pod mesh_pod(const rules::End& end) {
  std::vector<std::pair<std::string, std::string>> labels{
      {end.is_host ? kIsHost : kOnHost, end.host.text()}};
  for (const std::string& name : end.names)
    labels.emplace_back(name, "");
  return {.name_space = kMeshNamespace,
          .name = end.address.text(),
          .node = end.host.text(),
          .labels = Labels(std::move(labels)),
          .addresses = {end.address}};
}

Wanted compile_mesh(const Cluster& cluster, const MeshRules& mesh, Mode mode,
                    const std::vector<PodPort>& ports) {
  Wanted out;
  for (const Family family : kFamilies) {
    MeshWriter writer(cluster, mesh, family, out);
    writer.own_addresses(Direction::ingress);
    writer.own_addresses(Direction::egress);
    writer.rest(mode);
    writer.entry();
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
