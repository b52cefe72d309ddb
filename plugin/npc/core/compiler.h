// SPDX-License-Identifier: Apache-2.0
// Compiles policies into chains and sets. Pods to which the same policies apply form a class, with
// one chain for each direction and family. A policy is one chain, and any number of classes jump to
// it.
#pragma once

#include <array>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "plugin/npc/core/definition.h"

namespace weft::npc {

// The rules for all pods of a class, in one family. A pod without a chain in a direction is open
// there.
struct PodClass {
  std::string ingress, egress;  // names of chains
  std::string own_node;         // egress to the node it runs on
  bool judges_itself = false;   // its chains decide what a pod sends to itself
  bool isolated_ingress = false, isolated_egress = false;  // by NetworkPolicies
  // Titles of the policies that isolate its egress, if none of them lets a DNS query out.
  std::vector<std::string> without_dns;
  Definitions definitions;  // all that the chains need, themselves included
};

class Compiler {
 public:
  // The cluster outlives it.
  Compiler(const Cluster& cluster, bool own_node_open)
      : cluster_(cluster), own_node_open_(own_node_open) {}

  std::shared_ptr<const PodClass> class_of(const KnownPod& pod, Family family);
  // Call when policies or nodes have changed: the compiled chains may be out of date.
  void forget();

 private:
  struct Lines {
    std::vector<std::string> rules;
    Definitions definitions;
  };
  using Policies = std::vector<const Policy*>;
  // The packets that a chain is for.
  struct Way {
    Direction direction = Direction::ingress;
    Family family = Family::ipv4;
  };
  // The policies that apply to a pod in one direction.
  struct Applicable {
    Way way;
    Policies admin, network, baseline;

    bool cluster_wide() const { return !admin.empty() || !baseline.empty(); }
  };

  Applicable applicable(const KnownPod& pod, const Labels& labels, Way way) const;
  std::shared_ptr<const PodClass> compile(const std::array<Applicable, 2>& policies);
  // The rules of all tiers, or of ClusterNetworkPolicies alone, behind those of `chain`. Empty
  // if there are no policies at all.
  std::string class_chain(char prefix, const Applicable& policies, bool cluster_wide_only,
                          Definitions& into, Chain chain = {});
  // The rules with which a class's chain begins.
  Chain branches(const Applicable& policies, PodClass& of);
  std::string tier_chain(char prefix, const Policies& policies, Way way, Definitions& into);
  void jump_to_policies(const Policies& policies, Way way, std::vector<std::string>& rules,
                        Definitions& into);
  const Lines& lines_of(const Policy& policy, Way way);
  bool dns_allowed(const Policies& policies) const;

  const Cluster& cluster_;
  const bool own_node_open_;
  std::map<std::string, Lines> lines_;                              // by way and title
  std::map<std::string, std::shared_ptr<const PodClass>> classes_;  // by family and policies
};

}  // namespace weft::npc
