// SPDX-License-Identifier: Apache-2.0
// Inputs and outputs of NodePolicy, the state machine of a node's policies, as values.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "base/ip_addr.h"
#include "plugin/npc/core/kernel_step.h"

namespace weft::npc {

// The kinds of objects that make up policies.
enum class Kind : std::uint8_t {
  pods,
  namespaces,
  nodes,
  network_policies,
  cluster_network_policies
};
inline constexpr std::size_t kKinds = 5;
std::string_view to_string(Kind kind);

struct PodRef {
  std::string name_space, name;
  std::string uid;  // empty: any pod of that name

  std::string key() const { return name_space + "/" + name; }
  friend bool operator==(const PodRef&, const PodRef&) = default;
};

// The CNI plugin has created a pod's interface, and waits before it sets the link up.
struct Attachment {
  PodRef pod;
  std::string interface;  // the host's end
  std::vector<IpAddr> addresses;
  bool router = false;  // other addresses may live behind it: it opted out of the guard
};
enum class Readiness : std::uint8_t {
  ready,       // once the steps of the next update, due at once, are done
  not_synced,  // policies, namespaces or pods are not all listed yet
  unknown_pod  // fetch this one object from the API server, tell it, and ask again
};

// A pod's interface as found on this host, for pods that are older than this process.
struct PodPort {
  std::string interface;
  std::vector<IpAddr> addresses;
  bool router = false;  // as in Attachment
  friend bool operator==(const PodPort&, const PodPort&) = default;
};

// A node's CNI plugin has given these addresses to a pod; the API server reports them seconds
// later. Of another node's, weaver has checked that the sender owns the addresses.
struct Announcement {
  PodRef pod;
  std::vector<IpAddr> addresses;
};

// A connection as policies see it: with the true client, and the backend behind a Service.
struct Connection {
  IpAddr from, to;
  std::uint8_t protocol = 6;  // IP protocol number
  std::uint16_t port = 0;     // of the destination; 0 if the protocol has none
  bool translated = false;    // by destination NAT, as for a published port
  IpAddr masqueraded_as{};    // unspecified: it keeps its source address
  std::uint16_t source_port = 0;
  bool picked_up = false;  // it is TCP and its SYN was not seen, so `from` may be its server
};

// For the Events of a policy.
struct Notice {
  bool cluster_wide = false;  // a ClusterNetworkPolicy, else a NetworkPolicy
  PodRef policy;              // its namespace, name and uid
  std::string reason;         // "PolicyNotUnderstood", "EgressWithoutDNS"
  std::string text;
};

struct KernelUpdate {
  // Carry them out in order. If one fails, leave out the rest and call on_refused.
  std::vector<Step> steps;
  // Some established connections may be forbidden now: ask forbids() about each.
  bool permissions_taken = false;
  std::vector<Notice> notices;
  std::vector<Announcement> announcements;  // of pods of this node, for the other nodes
};

// The reason behind a chain that logs and drops.
struct DenyReason {
  bool ingress = true;
  // "x/web": all that isolate the pod, and none allows it; or "cnp/lockdown", whose rule denies.
  std::vector<std::string> policies;
  std::size_t rule = 0;  // of a ClusterNetworkPolicy, from 1

  // "policy=x/web,x/base direction=ingress", "policy=cnp/lockdown rule=3 direction=egress"
  std::string text() const;
  // "isolated by x/web, x/base, and none allows it", "by cnp/lockdown rule 3"
  std::string words() const;
};

struct Summary {
  bool synced = false;
  std::size_t pods = 0, network_policies = 0, cluster_network_policies = 0;
  std::size_t announced = 0;  // pods of other nodes whose addresses only the mesh tells so far
  std::size_t isolated_ingress = 0, isolated_egress = 0;  // pods of this node
  bool ipv6 = false;                                      // a pod of this node has an IPv6 address
  std::uint64_t unsupported = 0;  // parts of policies that were not understood, since the start
  std::vector<std::string>
      without_subject{};  // ClusterNetworkPolicies whose subject cannot be read
};

}  // namespace weft::npc
