// SPDX-License-Identifier: Apache-2.0
// Implementation of NodePolicy: the known state of the cluster, the tables that the kernel should
// hold because of it, and the timing of updates.
#pragma once

#include <array>
#include <deque>
#include <map>
#include <set>
#include <string>

#include "plugin/npc/core/compiler.h"
#include "plugin/npc/core/evaluator.h"
#include "plugin/npc/core/kernel_view.h"
#include "plugin/npc/core/mesh_compiler.h"
#include "plugin/npc/core/node_policy.h"

namespace weft::npc {

inline bool same_pod(const PodRef& ref, const Pod& pod) {
  return ref.uid.empty() || pod.uid.empty() || ref.uid == pod.uid;
}

// An address that the CNI plugin gave to a pod here.
struct Given {
  IpAddr address;
  std::string interface;  // behind which it is; empty: an older version did not save it
};

// Sorts the addresses, removes duplicates, and keeps no more than a pod may have.
std::vector<IpAddr> distinct_addresses(std::vector<IpAddr> addresses);

struct NodePolicy::State {
  explicit State(NodePolicyOptions given)
      : options(std::move(given)),
        cluster(options.node_name),
        compiler(cluster, options.own_node_open),
        kernel(options) {}

  // node_events.cc: inputs.
  Result<> put_object(TimePoint now, Kind kind, const Json& object);
  void put_pod(TimePoint now, Pod pod);
  void put_policy(TimePoint now, Policy policy);
  // Of a ClusterNetworkPolicy. True: the version that is known stays in place of `next`.
  bool keep_readable_version(const Policy& next);
  void erase(TimePoint now, Kind kind, const std::string& key);
  // nullptr: it is gone.
  void change_pod(TimePoint now, const std::string& key, const KnownPod* next);
  // Another pod has been given the address: takes it from all that claim it, but for `to`.
  void take_from_others(TimePoint now, const IpAddr& address, const PodRef& to);
  void remember_gone(TimePoint now, const std::string& uid);
  void change_namespace(TimePoint now, const std::string& name, std::optional<Labels> labels);
  void change_node(TimePoint now, const std::string& name, std::optional<Node> node);
  void drop_unconfirmed(TimePoint now, Kind kind);
  bool synced() const;

  // node_attachments.cc: pods whose interfaces are on this node.
  // Whether an interface of the pod is there, whatever the API server says of it.
  bool lives_here(const KnownPod& known) const;
  // The pod has lost these addresses with their interface.
  void take_from(TimePoint now, const std::string& key, const std::vector<IpAddr>& addresses);
  // The API server has deleted it.
  void erase_pod(TimePoint now, const std::string& key);
  void forget_pod(TimePoint now, const std::string& key);
  // Another pod gets its name.
  void set_aside(TimePoint now, const std::string& key);
  // What an earlier run gave to a pod, if its interface is still there.
  void recall_given(KnownPod& next);
  void give(KnownPod& next, const std::vector<Given>& given);
  // Completes what an older version has saved: it knew no IPv6 addresses, and the API server does.
  void give_ipv6(KnownPod& next);

  // node_mesh.cc: access rules.
  void recompile_mesh();
  bool mesh_forbids(const Connection& connection) const;
  bool mesh_forbids_as_reply(Connection connection) const;
  bool awaits_report(const IpAddr& address) const;

  // node_update.cc: outputs.
  void recompile(TimePoint now);
  // IPv6 addresses that the guard allows an interface, and that no pod here claims; by interface.
  using Unclaimed = std::multimap<std::string, IpAddr>;
  Unclaimed unclaimed() const;
  // The addresses of one family by which a pod of this node is closed.
  std::vector<IpAddr> addresses_here(const KnownPod& pod, Family family,
                                     const Unclaimed& more) const;
  void place(const std::vector<IpAddr>& addresses, const PodClass& rules,
             LocalElements& into) const;
  void place_port(const IpAddr& address, const PodClass& rules, LocalElements& into) const;
  void hint_dns(const std::set<std::string>& without);
  void retire_reasons(TimePoint now, const Definitions& next);
  void due_by(TimePoint when);
  // Call when something changed that the kernel must be told.
  void touch(TimePoint now);
  // Call besides if somebody waits for it.
  void hurry(TimePoint now);

  struct Port {
    std::string interface;
    bool router = false;
    bool attached = false;  // reported by the CNI plugin
  };
  struct Pending {
    Announcement announcement;
    TimePoint heard;
  };

  const NodePolicyOptions options;
  Cluster cluster;
  Compiler compiler;
  Members members;
  KernelView kernel;
  Wanted wanted;

  std::shared_ptr<const MeshRules> mesh;
  rules::RuleIndex rule_index;  // of mesh->set
  std::vector<PodPort> bridge_ports;
  std::map<IpAddr, TimePoint> departed;  // since when no host reports them

  std::array<bool, kKinds> kind_synced{};
  std::array<std::set<std::string>, kKinds> unconfirmed;  // known from an earlier run only
  std::map<std::string, std::string> policy_texts;        // by kind and key, as save() writes them
  std::set<std::string> without_subject;                  // see Summary
  std::map<IpAddr, Port> ports;
  // All interfaces of pods, and whether they are routers; none: nobody has looked yet.
  std::optional<std::map<std::string, bool>> interfaces;
  std::map<std::string, std::vector<Given>> given_before;  // by an earlier run, by UID
  std::map<std::string, Pending> pending;  // announced pods that the API server has not told yet
  // UIDs of deleted pods, oldest first: weaver may tell of them again after a restart.
  std::deque<std::pair<TimePoint, std::string>> deleted;
  std::set<std::string> deleted_uids;
  std::vector<Announcement> announcements;  // for the next update

  bool stale = true;  // `wanted` does not match the cluster
  std::vector<Notice> notices;
  std::set<std::string> told_of_dns;
  std::map<std::string, std::pair<DenyReason, TimePoint>> retired;
  Summary counts;

  std::optional<TimePoint> due;          // of an update
  std::optional<TimePoint> last_update;  // with steps
  std::optional<TimePoint> next_check;   // of the kernel's tables
  int check_count = 0;
  bool listing = false, listing_elements = false;
  bool changing = false;   // the last update changed the kernel, and nobody has complained
  bool repairing = false;  // what somebody else did to the tables
  int failure_count = 0;
};

}  // namespace weft::npc
