// SPDX-License-Identifier: Apache-2.0
// Applies access rules on this host, for as long as the mesh has any: reports its containers, keeps
// weave-npc and the source check up to date, and closes the overlay while the kernel lacks the
// rules. Destroying it leaves the kernel's tables in force.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "gossip/trust/config_wire.h"
#include "router/daemon/access/docker_guards.h"
#include "router/daemon/access/own_inventory.h"
#include "router/daemon/access/ownership.h"
#include "router/daemon/access/rules_agent.h"
#include "router/host/linux/nft_watch.h"
#include "router/host/linux/owned_table.h"
#include "router/host/linux/policy_tables.h"
#include "router/io/readable_fd.h"
#include "router/rules/gate.h"
#include "router/rules/mesh_view.h"
#include "router/rules/rule_set.h"

namespace weft::dataplane {
class Dataplane;
}
namespace weft::peer {
class Peer;
}

namespace weft::daemon {

class DockerService;
class Engine;
class MeshConfig;
class MeshRoutes;
class StateWriter;

struct AccessParts {  // all of them outlive their user
  const Options& options;
  io::EventLoop& loop;
  Engine& engine;
  const StateWriter& state;
  const peer::Peer& peer;
  dataplane::Dataplane& dataplane;
  MeshConfig& config;
  const MeshRoutes& routes;
  DockerService& docker;
  dns::OwnedNames& owned_names;
  bool kernel_path = false;
};

class Enforcement {
 public:
  // `parts` outlives this. `on_open` is called when closed() has become false.
  Enforcement(const AccessParts& parts, std::function<void()> on_open);

  void set_rules(const trust::ConfigDocument& document, const rules::RuleSet& set);
  void on_containers_change();
  void on_reports_change();
  RulesAgent& agent() { return agent_; }

  // No IP packet of another host is accepted.
  bool closed() const { return gate_.closed(); }
  // Why the rules are not in force as written; empty: they are.
  std::string problem() const;
  const rules::MeshView& view() const { return view_; }
  // Those between reports, and those that only ARP and neighbor discovery show.
  std::vector<rules::Conflict> conflicts() const;
  const std::map<PeerName, MacAddr>& mac_conflicts() const { return mac_conflicts_; }

 private:
  void update_soon();
  void update();
  bool is_view_due() const;
  Result<> report_containers(linux_net::Nft& nft);
  void record_older_attachments(linux_net::Netlink& nl,
                                const std::vector<linux_net::Link>& ports) const;
  void add_registered(OwnContainers& own) const;
  std::vector<rules::RoutedPrefix> routed_prefixes() const;
  rules::Claims::Context claims_context() const;
  void rebuild_view(std::vector<rules::RoutedPrefix> routed, bool settling);
  void set_source_check();

  const AccessParts& parts_;
  std::function<void()> on_open_;
  std::uint64_t number_ = 0;
  std::uint64_t inventory_revision_ = 0;  // of the reports, when the view was last marked stale
  bool enforces_ = false;
  std::set<Ipv4Addr> denied_;  // when the containers were last marked stale
  rules::Gate gate_;
  linux_net::OwnedTable closed_table_{linux_net::NftFamily::bridge, linux_net::kClosedTable};
  std::string wrong_line_, kernel_problem_, report_problem_;
  TimePoint started_, updated_at_{}, rebuilt_at_{};
  Duration pause_{};  // from the last update to the next
  rules::MeshView view_;
  rules::RuleSet set_;
  rules::Claims claims_;
  std::vector<rules::Conflict> conflicts_;
  HostStations stations_;
  std::map<PeerName, MacAddr> mac_conflicts_;
  std::shared_ptr<const overlay::SourceCheck> check_;  // null in audit mode
  bool containers_stale_ = true, view_stale_ = true, due_ = false;
  DockerGuards docker_guards_;
  RulesAgent agent_;
  std::optional<linux_net::NftWatch> tables_;
  std::unique_ptr<io::ReadableFd> on_tables_;
  io::Timer timer_;
};

}  // namespace weft::daemon
