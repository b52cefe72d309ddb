// SPDX-License-Identifier: Apache-2.0
// The agent's own persistent state, for a start without the API server: a small file beside
// weaver's.
#pragma once

#include <set>
#include <string>

#include "base/result.h"

namespace weft::kube {

struct AgentState {
  bool served = false;      // we have served this node's pods, and Weave has not since
  bool ring = false;        // weaver's state contains an address ring
  std::string listed_in;    // UID of the ConfigMap whose list of peers includes us; empty: none
  bool from_weave = false;  // the mesh was Weave's before
  // At the first start, from Weave's own database: the list of peers included this node.
  bool listed_by_weave = false;
  std::set<std::string> remote_nodes{};  // whose InternalIP cannot be reached from here
  std::string service_ranges{};          // see ServiceRangePoll
  std::string cluster{};                 // see ClusterId; empty: not known
  std::string authority{};               // authority_of() that cluster, when it was last confirmed
  std::int64_t listed_at = 0;            // the latest list_version() that included us

  // A new cluster has a new certificate authority, which shows without the API server. It is no
  // proof, because a cluster may also replace its own.
  bool is_doubtful(const std::string& present_authority) const {
    return !cluster.empty() && !present_authority.empty() && authority != present_authority;
  }
  friend bool operator==(const AgentState&, const AgentState&) = default;
};

// A hash of the file with the API server's CA certificates; empty if there is none.
std::string authority_of(const std::string& ca_file);

class StateFile {
 public:
  // `db_prefix` is weaver's --db-prefix.
  explicit StateFile(std::string db_prefix);

  // If it is absent or damaged, returns the state of a first start, which waits for the API server.
  AgentState load() const;
  Result<> store(const AgentState& state) const;
  // Puts weaver's state and ours aside, so that weaver starts as a new peer.
  void set_aside() const;
  // Moves all that belongs to a cluster into a new directory, and returns its path.
  Result<std::string> leave_cluster() const;
  const std::string& path() const { return path_; }

 private:
  bool weave_ran_since() const;
  bool listed_by_weave() const;

  std::string db_prefix_;
  std::string path_;
};

}  // namespace weft::kube
