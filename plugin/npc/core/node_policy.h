// SPDX-License-Identifier: Apache-2.0
// Enforces the cluster's network policies on one node. Inputs are the API server's objects, pods
// that the CNI plugin attaches and announcements of the mesh; outputs are steps that change the
// kernel. Without I/O: the driver arms one timer and carries out the steps.
#pragma once

#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "base/time_point.h"
#include "plugin/kube/core/json_text.h"
#include "plugin/npc/core/events.h"

namespace weft::npc {

enum class Mode : std::uint8_t {
  enforce,
  audit  // the same rules, but what would be dropped is logged, counted and let through
};

struct NodePolicyOptions {
  std::string node_name;
  std::string bridge = "weave";
  Mode mode = Mode::enforce;
  // Whether a pod that is closed for egress may reach the node it runs on.
  bool own_node_open = true;
  bool multicast = true;  // to and from closed pods
  // One bit each, above those of kube-proxy (14 and 15) and Tailscale (16 to 23). Calico and Cilium
  // leave none free, so only what passes the bridge is marked.
  std::uint32_t packet_mark = 0x10000000;
  std::uint32_t connection_mark = 0x20000000;  // set: the connection is cut
  // What older versions know a cut connection by. It is honoured and set, too, so that either
  // version may take over a node from the other.
  std::uint32_t older_connection_mark = 0x00200000;
  bool mesh = false;  // access rules from weaver, in place of a cluster's policies
};
inline std::uint32_t cut_bits(const NodePolicyOptions& options) {
  return options.connection_mark | options.older_connection_mark;
}

class Cluster;
struct MeshRules;

class NodePolicy {
 public:
  explicit NodePolicy(NodePolicyOptions options);
  ~NodePolicy();
  NodePolicy(NodePolicy&&) noexcept;
  NodePolicy& operator=(NodePolicy&&) noexcept;

  // From the API server. `key` is "namespace/name", or "name" for objects without a namespace. An
  // error says why the object is invalid; the one known before stays.
  Result<> on_object(TimePoint now, Kind kind, const kube::Json& object);
  void on_deleted(TimePoint now, Kind kind, std::string_view key);
  // The API server has told all objects of the kind, or has no such kind.
  void on_synced(TimePoint now, Kind kind);

  // From this node.
  Readiness on_attached(TimePoint now, const Attachment& attachment);
  void on_detached(TimePoint now, std::string_view interface);
  // All interfaces of pods.
  void on_ports(TimePoint now, const std::vector<PodPort>& found);
  // All addresses of this host, of which the API server knows only some.
  void on_host_addresses(std::set<IpAddr> addresses);

  // From the mesh.
  void on_announced(TimePoint now, const Announcement& announcement);

  // With NodePolicyOptions::mesh, these and on_host_addresses() are the only inputs.
  void on_mesh(TimePoint now, std::shared_ptr<const MeshRules> next);
  void on_bridge_ports(TimePoint now, std::vector<PodPort> ports);

  // Saves everything known for the next run, which decides by it while the API server is away.
  // Objects that the API server does not tell again before on_synced are dropped.
  std::string save() const;
  // Takes from it only what the CNI plugin gave to pods here. The API server names their addresses
  // when their first containers have started, and until then a restart would open them.
  void recall(std::string_view saved);
  Result<> restore(TimePoint now, std::string_view saved);

  // Changes for the kernel. Empty if nothing changed, or not everything is known yet.
  KernelUpdate update(TimePoint now);
  std::optional<TimePoint> next_deadline() const;
  void on_listed(TimePoint now, KernelTables tables);
  // A step failed. The tables are listed and compared, and after some failures recreated.
  void on_refused(TimePoint now);
  // Somebody else deleted or changed the tables, or put an older state of them back. The next
  // update, due at once, closes what must be closed.
  void on_tables_changed(TimePoint now);
  // Somebody may have: the tables are compared.
  void on_tables_unsure(TimePoint now);
  // Whether the kernel holds what the last update gave it, as far as is known.
  bool tables_intact() const;

  // Whether this node's policies forbid it; never in audit mode, nor for traffic that they do not
  // judge.
  bool forbids(const Connection& connection) const;
  // The connection in its real direction, if enforced access rules would cut it.
  std::optional<Connection> audit(Connection connection) const;
  // Whether the sender may be the server of a connection that the access rules allow.
  bool allows_as_reply(const Connection& connection) const;
  // A weaver is restarting, so the owner of one of its addresses is not known at the moment.
  bool is_undecided(const Connection& connection) const;
  // Whether an end of it is a pod of this node.
  bool concerns(const Connection& connection) const;
  // The reason behind the chain with the log prefix "weft NAME", until a minute after its removal.
  std::optional<DenyReason> why(std::string_view name) const;
  // "namespace/name" of the pod that has the address, or nothing.
  std::string pod_at(const IpAddr& address) const;
  Summary summary() const;
  // For the evaluator and for answers to users.
  const Cluster& cluster() const;

 private:
  struct State;
  std::unique_ptr<State> state_;
};

}  // namespace weft::npc
