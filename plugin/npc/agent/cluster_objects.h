// SPDX-License-Identifier: Apache-2.0
// Follows pods, namespaces, nodes and policies at the API server. It looks for
// ClusterNetworkPolicies now and then, since a cluster may get them at any time.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "plugin/kube/agent/machine_of.h"
#include "plugin/kube/core/list_watch.h"
#include "plugin/npc/core/events.h"

namespace weft::npc {

class ClusterObjects {
 public:
  struct Handlers {
    std::function<void(Kind, const std::string& key, const kube::Json&)> on_object;
    std::function<void(Kind, const std::string& key)> on_deleted;
    std::function<void(Kind)> on_synced;
  };

  // `loop` and `rng` outlive this. Handlers are not called from the constructor.
  ClusterObjects(io::EventLoop& loop, const kube::Cluster& cluster, Rng& rng, kube::Log log,
                 Handlers handlers);

  void start();
  // Fetches one pod at once; its object goes to on_object before `done` is called.
  void fetch_pod(const PodRef& pod, std::function<void(const Result<void, Failure>&)> done);

  // Reasons why our copy is not the server's, one sentence each.
  std::vector<std::string> problems() const;
  // Group and version in which ClusterNetworkPolicies are read.
  std::string policy_api() const;
  kube::Machines& machines() { return machines_; }

 private:
  using Follower = kube::MachineOf<kube::ListWatch>;

  void on_effect(const kube::Effect& effect);
  // First at the group's versions, then whether one of them has ClusterNetworkPolicies.
  void look_for_cluster_policies();
  void on_group(const HttpResponse* answer);
  void look_at_versions(std::vector<std::string> versions);
  void on_looked(std::vector<std::string> versions, const HttpResponse* answer);
  void follow_cluster_policies(const std::string& version);
  // There are none, or none that can be read: `why`, if somebody should know.
  void no_cluster_policies(const std::string& why);

  io::EventLoop& loop_;
  kube::Log log_;
  Handlers handlers_;
  kube::Machines machines_;
  Follower pods_, namespaces_, nodes_, network_policies_, cluster_policies_;
  std::string policy_version_;              // that is followed; empty: none
  std::string other_versions_;              // of the group, which we cannot read
  std::optional<std::string> no_policies_;  // why none is followed, once that is known
  io::Timer look_;
};

}  // namespace weft::npc
