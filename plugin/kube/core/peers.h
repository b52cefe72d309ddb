// SPDX-License-Identifier: Apache-2.0
// Keeps the daemon's list of peers equal to the addresses of the cluster's nodes as they come and
// go, by IPv4 where both nodes have it, else by IPv6. Decides on the changes to send, and repeats
// them until the daemon has confirmed.
#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "base/rng.h"
#include "base/time_point.h"
#include "plugin/kube/core/back_off.h"
#include "plugin/kube/core/effects.h"
#include "plugin/kube/core/objects.h"
#include "plugin/kube/core/reachability.h"

namespace weft::kube {

// The address of a node's weaver: its InternalIP, the last one if there are several, as Weave
// chose; without one its ExternalIP.
std::optional<IpAddr> peer_address(const Node& node, Family family);

class Peers {
 public:
  struct Config {
    std::string own_node;
    // Addresses of this host: a node that has one of them is this one, whatever its name.
    std::set<IpAddr> own_addresses;
    // Peers that the operator named; they are always among those to connect to.
    std::vector<std::string> named;
    std::set<std::string> remote_nodes{};  // remote_nodes() of the last run
  };
  // `rng` outlives this.
  Peers(Config config, Rng& rng);

  void on_node(const Node& node);
  void on_node_gone(const std::string& name);
  // The list of nodes is complete, and the daemon gets changes from here on. No peer is forgotten
  // before that: without an API server the peers of the last run stay.
  void on_synced(Effects& out);
  // Call after changes, once for a batch of them.
  void on_changed(Effects& out);
  // Traffic to an ExternalIP may cross the internet, so it is a fallback only with encryption.
  void on_encrypted() { encrypted_ = true; }
  // Whether to fetch a report for on_report() now, given the daemon's conditions.
  bool report_is_due(TimePoint now, const Conditions& conditions);
  void on_report(TimePoint now, const MeshReport& report, Effects& out);
  // A restarted daemon has the peers it was started with, or those it stored.
  void on_daemon_started(Effects& out);
  // The answer to Connect or Forget.
  void on_told(TimePoint now, bool well, Effects& out);
  void on_deadline(TimePoint now, Effects& out);
  std::optional<TimePoint> next_deadline() const { return retry_at_; }

  bool synced() const { return synced_; }
  // Sorted, without duplicates.
  std::vector<std::string> addresses() const;
  // The nodes that are known to be in other networks.
  std::set<std::string> remote_nodes() const;

 private:
  struct Addresses {
    std::optional<IpAddr> ipv4, ipv6;
    std::optional<IpAddr> external4, external6;
    bool started = false;  // Weft has run there, so its port should answer
    Reachability reachability;
  };
  // A node's addresses in a family that this node has too.
  struct Choice {
    std::string node;
    IpAddr preferred;
    std::optional<IpAddr> fallback;
  };

  bool is_own(const std::string& name, const Addresses& node) const;
  void tell(Effects& out);
  std::vector<Choice> choices() const;
  std::set<std::string> wanted() const;

  Config config_;
  Rng& rng_;
  std::map<std::string, Addresses> nodes_;  // by name
  bool synced_ = false;
  bool encrypted_ = false;
  TimePoint next_report_;
  // The peers that the daemon has confirmed; none: the daemon's list is not certain.
  std::optional<std::set<std::string>> acknowledged_;
  std::set<std::string> in_flight_;  // the next answer confirms these
  bool awaiting_answer_ = false;
  std::optional<TimePoint> retry_at_;
  BackOff back_off_;
};

}  // namespace weft::kube
