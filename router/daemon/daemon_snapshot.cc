// SPDX-License-Identifier: Apache-2.0
// The part of Daemon that gathers what status, report, metrics and map are made from.
#include <unistd.h>

#include "base/version.h"
#include "router/daemon/daemon.h"
#include "router/daemon/status/degraded.h"
#include "router/daemon/status/ipam_format.h"
#include "router/daemon/status/kernel_format.h"
#include "router/daemon/status/routes_format.h"
#include "router/daemon/status/rules_format.h"
#include "router/daemon/status/worker_format.h"

namespace weft::daemon {
namespace {

// For a host that encrypts although it was given no password.
void add_invitation_findings(const trust::Members& members, const std::string& marker,
                             Snapshot& out) {
  out.awaits_membership = members.document().number == 0;
  if (out.awaits_membership || marker.empty() || ::access(marker.c_str(), F_OK) == 0) return;
  out.advice.push_back(
      "this host would start unencrypted if its state directory were lost; run: touch " + marker);
}

}  // namespace

Snapshot Daemon::snapshot() const {
  Snapshot s;
  s.version = version();
  s.ready = ready_;
  s.now = loop_.now();
  s.wall = loop_.wall_offset();
  s.mesh = peer_->node().status(s.now);
  for (const gossip::LinkStatus& link : s.mesh.links) {
    if (link.link) s.overlays[*link.link] = dataplane_->link_status(*link.link);
  }
  s.last_addresses = peer_->node().address_book().entries();
  s.unicast_routes = peer_->node().routes().unicast();
  s.broadcast_routes = peer_->node().routes().broadcast_of_all();
  s.relayed = dataplane_->relayed();
  s.direct_paths = dataplane_->path_counters();
  s.macs = dataplane_->macs(s.now);
  s.counters = dataplane_->counters();
  s.capture = packets_->capture_status();
  s.capture.why_no_tap = why_no_tap_;
  s.lost = packets_->lost_datagrams();
  if (const swift::WorkerPool* pool = packets_->workers()) {
    s.workers = pool->counters();
    add_workers(s.workers, s.counters);
    s.orders_dropped = pool->orders_dropped();
    s.control_tap = pool->control_counters();
  }
  if (const KernelDriver* kernel = packets_->kernel()) {
    s.kernel = {.counters = kernel->path().counters(), .flows = kernel->path().flows()};
    add_kernel(s.kernel->counters, s.counters);
  }
  if (peer_->allocator() != nullptr) {
    s.ipam = peer_->allocator()->status();
    add_nicknames(s.mesh.peers, *s.ipam);
  }
  s.dns = names_->status();
  s.docker = docker_->status();
  s.bridge_mtu = network_.mtu();
  s.forwarding_accepted_in = network_.forwarding().accepted_in;
  s.forwarding_problems = network_.forwarding().problems;
  s.forwarding_off = network_.forwarding_off();
  if (s.ipam) s.ipv6_problems = old_prefixes_.problems(owned());
  s.mapping = mapping_of(options_);
  s.range_overlaps = range_overlaps_;
  s.route_table = route_table_.status();
  if (watcher_) s.host_problems = watcher_->problems();
  s.state_problem = state_.trouble();
  s.notices = notices_.texts(s.now);
  s.advice = open_secrets(options_);
  if (options_.passwords.empty() && encrypts())
    add_invitation_findings(peer_->node().members(), options_.joined_marker, s);
  network_.add_ipv6_findings(s.ipv6_problems, s.advice);
  // A unix socket is root's already.
  if (!options_.api_access_given && options_.http_addr.find(':') != std::string::npos) {
    s.advice.emplace_back(
        "every user of this host can change the mesh through the API; to allow only root, set "
        "api-access = \"root\" (--api-access=root)");
  }
  if (s.dns) s.advice.insert(s.advice.end(), s.dns->advice.begin(), s.dns->advice.end());
  if (s.docker) s.advice.insert(s.advice.end(), s.docker->advice.begin(), s.docker->advice.end());
  add_tcp_advice(s, s.advice);
  s.degraded = degraded(s);
  if (routes_) s.routes = routes_->status();
  add_route_findings(s.routes, s.degraded, s.advice);
  if (access_) s.access_rules = access_->status();
  add_access_rules_findings(s);
  s.no_kernel_path = kernel_.why_not;
  if (options_.overlays_given && !kernel_.why_not.empty()) {
    s.degraded.push_back("no kernel path: " + kernel_.why_not);
  }
  return s;
}

}  // namespace weft::daemon
