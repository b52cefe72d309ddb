// SPDX-License-Identifier: Apache-2.0
// Clusters and policies from a seed: small alphabets, so that much matches by chance, and every
// kind of peer and port.
#pragma once

#include "base/rng.h"
#include "tests/unit/plugin/npc/core/world.h"

namespace weft::npc::test {

class Generator {
 public:
  explicit Generator(std::uint64_t seed) : rng_(seed) {}

  int node_count() { return nodes_; }
  NodePolicyOptions options();
  void build(World& world);
  void change(World& world);
  // Between pods, nodes and outsiders, to ports that are served and those beside them.
  Connection connection(const World& world);

 private:
  template <class... T>
  std::string pick(T... texts) {
    const std::string all[] = {texts...};
    return all[rng_.below(sizeof...(texts))];
  }
  bool chance(std::uint64_t percent) { return rng_.below(100) < percent; }
  std::string list(std::uint64_t max, std::string (Generator::*item)());

  std::string labels();
  std::string selector();
  std::string requirement();
  std::string number();
  std::string address();
  std::string block(const std::string& ipv4, bool ipv6) { return ipv6 ? six(ipv4) : ipv4; }
  bool by_ipv6() { return mixed_ && chance(50); }
  std::string container_port();
  std::string peer();
  std::string port();
  std::string ingress_rule();
  std::string egress_rule();
  std::string cluster_peer();
  std::string cluster_outside();
  std::string protocol();
  std::string cluster_rule(const char* field, std::string (Generator::*peer)());
  std::string cluster_ingress() { return cluster_rule("from", &Generator::cluster_peer); }
  std::string cluster_egress() { return cluster_rule("to", &Generator::cluster_outside); }
  std::string name_space() { return pick("s1", "s2", "s3"); }

  void tell_namespace(World& world);
  void tell_pod(World& world);
  void attach_pod(World& world);
  void tell_policy(World& world);
  void tell_cluster_policy(World& world);

  SeededRng rng_;
  std::uint64_t last_uid_ = 0;
  int nodes_ = 1 + static_cast<int>(rng_.below(3));
  std::uint64_t pods_ = 8 + rng_.below(rng_.below(10) == 0 ? 190 : 30);
  bool mixed_ = chance(60);  // of families
};

}  // namespace weft::npc::test
