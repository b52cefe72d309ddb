// SPDX-License-Identifier: Apache-2.0
// Keeps the daemon's knowledge of who belongs to the mesh equal to the cluster's: the passwords
// that are accepted, and the host keys of the cluster's nodes.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "base/rng.h"
#include "base/time_point.h"
#include "plugin/kube/core/back_off.h"
#include "plugin/kube/core/effects.h"
#include "plugin/kube/core/objects.h"

namespace weft::kube {

class MeshMembers {
 public:
  struct Config {
    // Who may enter beside the cluster's nodes: "weave", "secret" or "invited" (docs/secrets.md).
    // While it is "weave", hosts without a key are welcome, and nodes are not told apart.
    std::string join_policy = "weave";
  };
  // `rng` outlives this.
  MeshMembers(Config config, Rng& rng) : config_(std::move(config)), rng_(rng) {}

  // The passwords to accept, the newest first.
  void on_passwords(std::vector<std::string> passwords, Effects& out);
  void on_node(const Node& node);
  void on_node_gone(const std::string& name) { nodes_.erase(name); }
  // The list of nodes is complete; before that nobody is shut out.
  void on_synced(Effects& out);
  // Call after changes, once for a batch of them.
  void on_changed(Effects& out) { tell(out); }
  void on_daemon_started(Effects& out);
  // The answer to Admit.
  void on_told(TimePoint now, bool well, Effects& out);
  void on_deadline(TimePoint now, Effects& out);
  std::optional<TimePoint> next_deadline() const { return retry_at_; }

 private:
  std::optional<Admit> wanted() const;
  void tell(Effects& out);

  Config config_;
  Rng& rng_;
  std::vector<std::string> passwords_;
  std::map<std::string, std::string> nodes_;  // name → identity; empty: none is known
  bool synced_ = false;
  bool running_ = false;  // the daemon
  std::optional<Admit> acknowledged_;
  std::optional<Admit> in_flight_;
  std::optional<TimePoint> retry_at_;
  BackOff back_off_;
};

}  // namespace weft::kube
