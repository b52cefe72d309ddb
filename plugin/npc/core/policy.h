// SPDX-License-Identifier: Apache-2.0
// NetworkPolicy (networking.k8s.io/v1) and ClusterNetworkPolicy (policy.networking.k8s.io) as one
// value: the pods it applies to, and rules for either direction. Parts that were not
// understood have become rules that close: see parse_network_policy and
// parse_cluster_network_policy.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "plugin/npc/core/objects.h"

namespace weft::npc {

// An object of etcd is 1.5 MB at most; these limits bound the memory for the parsed one. A country
// has up to 60,000 blocks of addresses, of some 16 bytes each there.
inline constexpr std::size_t kRulesMax = 10'000;
inline constexpr std::size_t kPeersMax = 80'000;
inline constexpr std::size_t kPortsMax = 10'000;

enum class Direction : std::uint8_t { ingress, egress };
enum class Tier : std::uint8_t { admin, network_policy, baseline };
enum class Action : std::uint8_t { accept, deny, pass };

// Selects pods by their labels and those of their namespaces. It never selects host-network pods.
struct PodSelection {
  std::string name_space;  // in this one; empty: in those that `namespaces` matches
  Selector namespaces, pods;

  bool matches(const Pod& pod, const Labels& name_space_labels) const;
  // Selections with the same meaning have the same text. Labels of namespaces and of pods stay
  // distinct.
  std::string text() const;
  friend bool operator==(const PodSelection&, const PodSelection&) = default;
};

struct IpBlock {
  IpNet cidr;
  std::vector<IpNet> except;  // of the same family

  bool contains(const IpAddr& address) const;
  friend bool operator==(const IpBlock&, const IpBlock&) = default;
};

// Matches a peer that is in any of these; nobody if all are empty.
struct Peers {
  std::vector<PodSelection> pods;
  std::vector<IpBlock> blocks;
  std::vector<Selector> nodes;
  friend bool operator==(const Peers&, const Peers&) = default;
};

struct PortMatch {
  Protocol protocol = Protocol::tcp;  // `any`: with a name only, any protocol of that port
  std::uint16_t first = 0, last = 65535;
  std::string name;  // not empty: the destination pod's port of this name, in place of numbers
  friend auto operator<=>(const PortMatch&, const PortMatch&) = default;
};

struct Rule {
  Action action = Action::accept;
  std::string name;
  std::optional<Peers> peers;                   // none: everybody
  std::optional<std::vector<PortMatch>> ports;  // none: every protocol; empty: nothing
  friend bool operator==(const Rule&, const Rule&) = default;
};

struct Policy {
  Tier tier = Tier::network_policy;
  std::string name_space;  // empty for a ClusterNetworkPolicy
  std::string name, uid;
  std::int64_t priority = 0;  // within its tier; lower first
  // The pods it applies to. None: the subject was not understood, and the policy applies to nobody.
  std::optional<PodSelection> subject;
  // None: the policy does not apply to that direction. A NetworkPolicy with a list, even an empty
  // one, isolates its pods.
  std::optional<std::vector<Rule>> ingress, egress;
  // Parts that were not understood, one line each, for the policy's Events.
  std::vector<std::string> unsupported;

  const std::optional<std::vector<Rule>>& rules(Direction direction) const {
    return direction == Direction::ingress ? ingress : egress;
  }
  // "x/web", "cnp/lockdown"
  std::string title() const;
  friend bool operator==(const Policy&, const Policy&) = default;
};

// An entry with an unknown field or value matches nothing; a rule with one allows nothing; a spec
// with one isolates and allows nothing.
Result<Policy> parse_network_policy(const Json& object);
// An unknown part of an Accept rule makes it match nothing; of a Deny or Pass rule, deny
// everything; of the spec, deny everything in both directions.
Result<Policy> parse_cluster_network_policy(const Json& object);

}  // namespace weft::npc
