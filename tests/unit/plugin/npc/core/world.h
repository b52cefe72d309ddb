// SPDX-License-Identifier: Apache-2.0
// A cluster of some nodes, each with its NodePolicy and a model of its kernel. Whether two pods may
// talk is asked of the kernels, and must be what the evaluator says.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "plugin/npc/core/cluster.h"
#include "plugin/npc/core/evaluator.h"
#include "plugin/npc/core/node_policy.h"
#include "tests/unit/plugin/npc/core/kernel_model.h"

namespace weft::npc::test {

// JSON with ' for ".
Json json(std::string text);
IpAddr ip(const char* text);
// The IPv6 form of an IPv4 address or block, behind fd10::/96; an IPv6 one as it is.
IpAddr six(const IpAddr& address);
std::string six(const std::string& block);

struct PodSpec {
  std::string name_space, name, address, node;
  std::string labels = "{}";
  std::string ports = "[]";  // of its container
  std::string uid = "1";
  std::string more = "{}";  // spec.hostNetwork and the like
  std::string address6{};
};
Json pod_json(const PodSpec& spec);
Json namespace_json(const std::string& name, const std::string& labels);
Json node_json(const std::string& name, const std::string& address,
               const std::string& labels = "{}");
Json policy_json(const std::string& name_space, const std::string& name, const std::string& spec);

class World {
 public:
  // Nodes n1, n2, … with addresses 192.168.0.1, … and bridges 10.47.0.1, …, and six() of each.
  explicit World(int nodes, NodePolicyOptions options = {});

  // From now on attach() gives both families to most pods, and IPv4 or IPv6 alone to some.
  void mix_families() { mixed_ = true; }
  // The addresses of a pod with this number.
  std::vector<IpAddr> spell(const IpAddr& number) const;

  void tell(Kind kind, const Json& object);
  void forget(Kind kind, const std::string& key);
  void pod(const PodSpec& spec) { tell(Kind::pods, pod_json(spec)); }
  void policy(const std::string& name_space, const std::string& name, const std::string& spec);
  void cluster_policy(const std::string& name, const std::string& spec);
  // The pod's own node gives it an address and announces that to the others. The API server does
  // not know yet; a pod that had the address before is gone, and still known.
  void attach(const std::string& pod, const IpAddr& address);
  // The address that a pod was given so; nothing if there is none, or it is another's by now.
  std::optional<IpAddr> given(const std::string& pod) const;
  bool replaced(const std::string& pod) const { return replaced_.contains(pod); }
  // The API server learns which pods are gone.
  void catch_up();
  // Lets all nodes do what they have to; gives the number of steps.
  std::size_t settle();

  // By the kernels of both ends. Fails the test if the evaluator says otherwise.
  bool connects(const Connection& connection);
  bool connects(const std::string& from, const std::string& to, std::uint16_t port = 80,
                Protocol protocol = Protocol::tcp);
  IpAddr address_of(const std::string& pod) const;

  struct Host {
    std::string name;
    IpAddr address, bridge;
    std::unique_ptr<NodePolicy> policy;
    KernelModel kernel;
    std::vector<Notice> notices;
  };
  Host& host(std::size_t index) { return hosts_[index]; }
  std::vector<Host>& hosts() { return hosts_; }
  const Cluster& cluster() const { return hosts_[0].policy->cluster(); }
  const NodePolicyOptions& options() const { return options_; }
  TimePoint now() const { return now_; }
  void pass(Duration time) { now_ += time; }

  const std::vector<Host>& hosts() const { return hosts_; }
  // One node's updates until it has nothing to do.
  std::size_t settle(Host& host);
  // The kernel of a node that has learned all objects just now.
  KernelModel rewrite(const Host& host);

 private:
  const Host* host_of(const IpAddr& address) const;

  void introduce(Host& host) const;
  void give(Host& host, const std::string& pod, const IpAddr& address);

  NodePolicyOptions options_;
  std::map<std::pair<Kind, std::string>, Json> objects_;
  std::vector<Host> hosts_;
  std::map<std::string, IpAddr> given_;
  std::set<std::string> replaced_;
  bool mixed_ = false;
  TimePoint now_{std::chrono::hours(1)};
};

}  // namespace weft::npc::test
