// SPDX-License-Identifier: Apache-2.0
// Model of the cluster: pods, namespaces, nodes and policies, and the owner of each address. The
// API server is not the only source: a pod's own node knows its address seconds earlier.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "plugin/npc/core/policy.h"

namespace weft::npc {

struct KnownPod {
  Pod pod;
  // Source of `given`: this node's CNI plugin, or an announcement of another node's, which counts
  // until the API server names new addresses itself.
  enum class Source : std::uint8_t { none, announced, attached };
  Source source = Source::none;
  std::vector<IpAddr> given;
  // Other pods have been given these since. They are not in `pod`, whatever the API server says.
  std::vector<IpAddr> lost;
  bool detached = false;  // its interface is gone; the API server may not know yet
  // The API server has deleted it, and its interface is still there: its containers run on, after a
  // deletion by force, or its name was used before and that pod is meant.
  bool unlisted = false;

  // The addresses this pod claims. Two pods may claim one: see Cluster::owner.
  const std::vector<IpAddr>& claims() const;
  friend bool operator==(const KnownPod&, const KnownPod&) = default;
};

class Cluster {
 public:
  explicit Cluster(std::string node_name) : node_name_(std::move(node_name)) {}

  const KnownPod* find(const std::string& key) const;
  // Keys of the pods whose addresses may change if `next` replaces the pod with this key, which
  // comes first.
  std::vector<std::string> touched_by(const std::string& key, const KnownPod* next) const;
  // nullptr: the pod is gone.
  void put(const std::string& key, const KnownPod* next);

  // The pod that owns an address. A pod whose node gave it just now comes before one that the API
  // server names; then one that is not being deleted, then the younger. Never a host-network pod.
  const KnownPod* owner(const IpAddr& address) const;
  std::vector<std::string> claimants(const IpAddr& address) const;  // keys of pods
  std::vector<IpAddr> addresses_of(const KnownPod& pod) const;
  // Pods on this node that have an interface of their own.
  const std::set<std::string>& local_pods() const { return local_; }
  bool local(const KnownPod& known) const;
  std::size_t pod_count() const { return pods_.size(); }
  // Pods of other nodes whose addresses only the mesh tells so far.
  std::size_t announced_count() const { return announced_count_; }

  // A namespace that is not known (yet) has only its name as a label, as all have.
  Labels labels_of(const std::string& name_space) const;
  std::vector<std::string> pods_in(const std::string& name_space) const;
  // Returns false if nothing changed. No labels at all: the namespace is gone.
  bool put_namespace(const std::string& name, std::optional<Labels> labels);

  const std::map<std::string, Node>& nodes() const { return nodes_; }
  const Node* node(const std::string& name) const;
  bool put_node(const std::string& name, std::optional<Node> node);
  void put_host_addresses(std::set<IpAddr> addresses) { host_addresses_ = std::move(addresses); }
  // Whether the node has the address; of this one, whether or not the API server knows.
  bool is_address_of(const std::string& name, const IpAddr& address) const;

  // NetworkPolicies by "namespace/name"; ClusterNetworkPolicies in the order in which they apply:
  // by tier, priority and name.
  const std::map<std::string, Policy>& network_policies() const { return network_policies_; }
  const std::vector<Policy>& cluster_policies() const { return cluster_policies_; }
  bool put_policy(Policy policy);
  bool erase_policy(Tier tier, const std::string& key);

  // Calls use(known_pod) for every pod of the selection.
  template <class Use>
  void each(const PodSelection& selection, Use use) const {
    auto at = selection.name_space.empty() ? pods_.begin()
                                           : pods_.lower_bound(selection.name_space + "/");
    while (at != pods_.end()) {
      const std::string name_space = at->second.pod.name_space;
      if (!selection.name_space.empty() && name_space != selection.name_space) return;
      const auto end = pods_.lower_bound(name_space + "0");  // '0' follows '/'
      const Labels labels = labels_of(name_space);
      const bool wanted = !selection.name_space.empty() || selection.namespaces.matches(labels);
      for (; at != end; ++at)
        if (wanted && selection.matches(at->second.pod, labels)) use(at->second);
    }
  }
  template <class Use>
  void each_pod(Use use) const {
    for (const auto& [key, pod] : pods_)
      use(pod);
  }
  template <class Use>
  void each_namespace(Use use) const {
    for (const auto& [name, labels] : namespaces_)
      use(name, labels);
  }

 private:
  std::string node_name_;
  std::map<std::string, KnownPod> pods_;  // by "namespace/name"
  std::map<IpAddr, std::vector<const KnownPod*>> claimants_;
  std::set<std::string> local_;
  std::size_t announced_count_ = 0;
  std::map<std::string, Labels> namespaces_;
  std::map<std::string, Node> nodes_;
  std::set<IpAddr> host_addresses_;  // of this node
  std::map<std::string, Policy> network_policies_;
  std::vector<Policy> cluster_policies_;
};

}  // namespace weft::npc
