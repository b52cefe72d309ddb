// SPDX-License-Identifier: Apache-2.0
// Effects of the agent's state machines, as values: requests to the API server, orders to the
// daemon, log lines. The driver carries them out in order.
#pragma once

#include <chrono>
#include <string>
#include <variant>
#include <vector>

#include "base/ip.h"
#include "base/log.h"
#include "base/peer_name.h"
#include "plugin/kube/core/http.h"
#include "plugin/kube/core/json_text.h"

namespace weft::kube {

// The kinds of objects that a ListWatch follows.
enum class Resource : std::uint8_t {
  nodes,
  network_policies,
  pods,
  namespaces,
  cluster_network_policies,
  endpoint_slices,
  services
};
std::string_view to_string(Resource resource);

// The copy of the server's objects has changed. Objects are as the server wrote them, but for the
// fields that ListWatch::Config leaves out.
struct Upsert {
  Resource resource = Resource::nodes;
  std::string key;  // ObjectMeta::key
  Json object;
};
struct Deleted {
  Resource resource = Resource::nodes;
  std::string key;
};
// The copy has everything that the server had when it was asked. Only now does absence mean
// anything.
struct Synced {
  Resource resource = Resource::nodes;
};

// To the daemon: POST /connect with one `peer` each; `replace`: these and no others. Answer with
// Peers::on_told.
struct Connect {
  std::vector<std::string> peers;
  bool replace = false;
};
// To the daemon: POST /forget with one `peer` each. Answer with Peers::on_told.
struct Forget {
  std::vector<std::string> peers;
};

// To the daemon: DELETE /peer/NAME. Answer with Reclaim::on_peer_removed.
struct RemovePeer {
  PeerName peer;
};
// To the daemon, by its trust.sock: who belongs to the mesh. Answer with MeshMembers::on_told.
struct Admit {
  std::vector<std::string> passwords;  // the newest first
  std::string join_policy;
  std::vector<std::string> hosts;  // "name key"
  friend bool operator==(const Admit&, const Admit&) = default;
};
// To the daemon: GET /report. Answer with on_report.
struct WantReport {};
// The list of peers in the ConfigMap with that UID includes this peer: keep that on disk, for
// Seed::Stored at the next start.
struct StoreListed {
  std::string config_map_uid;
  std::int64_t version = 0;  // list_version()
};

// How to start the daemon; once for each Seed.
struct SeedDecided {
  std::string ipalloc_init;  // value of --ipalloc-init
  // Other peers took this peer's addresses while it was away: delete its stored ring and addresses
  // before the daemon starts.
  bool discard_state = false;
  // Weave ran this mesh before: keep that on disk, for Seed::Stored at the next start.
  bool from_weave = false;
  std::string reason;  // for the log
};

// The stored state belongs to this cluster, so the node may enter its list of peers.
struct StateConfirmed {
  std::string cluster;  // keep that on disk, for Seed::Stored; empty: it cannot be read
};
// The stored state belongs to another cluster: stop the daemon, set the state aside, and start
// over.
struct StateIsForeign {};

// A warning for the node's Events, emitted once. The log has it already.
struct Tell {
  std::string reason;  // EventText::reason
  std::string text;
};

using Effect = std::variant<Send, Cancel, Upsert, Deleted, Synced, Connect, Forget, RemovePeer,
                            Admit, WantReport, StoreListed, SeedDecided, StateConfirmed,
                            StateIsForeign, Tell, LogLine>;
using Effects = std::vector<Effect>;

}  // namespace weft::kube
