// SPDX-License-Identifier: Apache-2.0
// The part of Daemon that gathers what status, report, metrics and map are made from.
#include <algorithm>
#include <array>
#include <cstdlib>

#include <unistd.h>

#include "base/os/root_helper.h"
#include "base/version.h"
#include "router/daemon/access/access_rules.h"
#include "router/daemon/daemon.h"
#include "router/daemon/diagnosis/self_tester.h"
#include "router/daemon/dns/name_service.h"
#include "router/daemon/docker/docker_service.h"
#include "router/daemon/edges/mesh_config.h"
#include "router/daemon/edges/packet_driver.h"
#include "router/daemon/health_monitor.h"
#include "router/daemon/membership/lease_guard.h"
#include "router/daemon/membership/membership.h"
#include "router/daemon/routes/mesh_routes.h"
#include "router/daemon/status/degraded.h"
#include "router/daemon/status/ipam_format.h"
#include "router/daemon/status/kernel_format.h"
#include "router/daemon/status/rules_format.h"
#include "router/daemon/status/worker_format.h"
#include "router/dataplane/dataplane.h"
#include "router/peer/peer.h"
#include "router/trace/test_port.h"

namespace weft::daemon {
namespace {

constexpr std::array<std::string_view, 4> kAboutForwarding{
    "ip-forward-off", "ipv6-forward-off", "firewall-may-drop", "docker-user-drops"};

// An operator may want containers to stay inside, but then does not make the host a gateway.
Condition outbound_dropped(const std::string& iptables, const std::string& bridge,
                           const std::vector<routes::Decision>& decisions) {
  const Family family = iptables.starts_with("ip6") ? Family::ipv6 : Family::ipv4;
  const bool is_gateway = std::ranges::any_of(decisions, [family](const routes::Decision& route) {
    return route.state == routes::State::gateway && route.wanted.prefix.family() == family;
  });
  Condition out =
      Condition::advice("docker-user-drops"_code,
                        "the chain DOCKER-USER drops containers' connections to other networks" +
                            std::string(is_gateway ? ", so this host's routes do not work" : "") +
                            "; to allow them all, run: " + iptables + " -I DOCKER-USER -i " +
                            bridge + " ! -o " + bridge + " -j RETURN",
                        iptables);
  if (is_gateway) out.severity = Severity::problem;
  return out;
}

void name_strays(const peer::Peer& peer, const DockerService& docker,
                 std::vector<ipam::StrayStatus>& strays) {
  if (strays.empty()) return;
  std::map<Ipv4Addr, std::string> names;
  if (peer.names() != nullptr) {
    for (const dns::Entry& entry : peer.names()->table().entries_of(peer.node().name())) {
      if (entry.registered())
        names[entry.address.last_32_bits()] = entry.name.substr(0, entry.name.find('.'));
    }
  }
  if (const auto* containers = docker.containers()) {
    for (const auto& [id, container] : *containers) {
      for (const Ipv4Addr address : container.addresses)
        names[address] = container.name;
    }
  }
  for (ipam::StrayStatus& stray : strays)
    stray.container = names[stray.address.addr()];
}

}  // namespace

// Has only what the conditions depend on, since it is also taken every few seconds.
Snapshot Daemon::observed(gossip::Detail detail) const {
  Snapshot s;
  s.now = loop_.now();
  s.uptime = s.now - started_;
  s.wall = loop_.wall_offset();
  s.mesh = peer_->node().status(s.now, detail);
  for (const gossip::LinkStatus& link : s.mesh.links) {
    if (link.link) s.overlays[*link.link] = dataplane_->link_status(*link.link);
  }
  s.unicast_routes = peer_->node().routes().unicast();
  s.relayed = dataplane_->relayed();
  s.mac_table_full = dataplane_->is_mac_table_full();
  s.pod_announcements_full = peer_->is_pod_news_full();
  s.bridge_mtu = network_.mtu();
  s.capture = packets_->capture_status();
  s.capture.why_no_tap = why_no_tap_;
  s.capture.big_tcp = big_tcp_.text;
  s.no_kernel_path = kernel_.why_not;
  if (peer_->allocator() != nullptr) {
    s.ipam = peer_->allocator()->status();
    add_nicknames(s.mesh.peers, *s.ipam);
    name_strays(*peer_, *docker_, s.ipam->strays);
  }
  s.dns = names_->status(detail);
  s.forwarding_problems = network_.forwarding().problems;
  s.forwarding_off = network_.forwarding_off();
  s.mapping = mapping_of(options_);
  s.state_problem = state_.trouble();
  s.machine_uuid = options_.machine_uuid;
  s.on_node = options_.on_node;
  s.awaits_invitation = options_.awaits_invitation;
  s.awaits_membership = join_state() == trust::JoinState::invited;
  if (routes_) s.routes = routes_->status();
  s.docker = docker_->status(s.routes.decisions);
  if (access_) s.access_rules = access_->status(detail);
  return s;
}

void Daemon::add_conditions(Snapshot& snapshot) const {
  health_->add_hosts(snapshot);
  snapshot.conditions = diagnose(snapshot);
  add_own_conditions(snapshot.conditions);
  std::erase_if(snapshot.conditions, [this](const Condition& one) {
    // The self-test names the rule behind the same fault.
    if (one.code == "docker-dns-blocked") return is_dns_path_broken_;
    return std::ranges::count(kAboutForwarding, one.code) != 0 && !needs_forwarding();
  });
}

// A node keeps these conditions, so that its first pod finds them repaired.
bool Daemon::needs_forwarding() const {
  const bool routes_for_others =
      routes_ && std::ranges::count(routes_->decisions(), routes::State::gateway,
                                    &routes::Decision::state) != 0;
  return options_.on_node || routes_for_others || !network_.forward_from().empty() ||
         !trace::has_no_containers(options_.bridge);
}

// The counters of Docker's queries learn of a repair only from the next query.
void Daemon::follow_dns_path() {
  const bool is_broken =
      self_test_ && std::ranges::count(self_test_->conditions(), "dns", &Condition::subject) != 0;
  if (std::exchange(is_dns_path_broken_, is_broken) && !is_broken) docker_->on_dns_path_repaired();
}

void Daemon::start_self_test() {
  if (!options_.self_test || packets_->workers() == nullptr) return;
  self_test_ = std::make_unique<SelfTester>(loop_, rng_.next(), [this] {
    const AddressMapping mapping = mapping_of(options_);
    // Other conditions explain these causes better.
    const bool is_explained = network_.forwarding_off() || !range_overlaps_.empty() ||
                              (watcher_ && std::ranges::count(watcher_->problems(), "range-overlap",
                                                              &Condition::code) != 0);
    trace::SelfTestSetup out{.bridge = options_.bridge,
                             .subnets = options_.ipam ? mapping.of(options_.ipam->default_subnet)
                                                      : network_.exposed_addresses(),
                             .dns_server = names_->server(),
                             .tests_routing = !is_explained};
    if (!options_.ipam) return out;
    if (docker_->block()) out.in_use = mapping.of(*docker_->block());
    for (const auto& [owner, numbers] : owned()) {
      for (const IpNet& address : mapping.of(numbers))
        out.in_use.push_back(IpNet::single(address.addr()));
    }
    return out;
  });
}

void Daemon::add_own_conditions(Conditions& out) const {
  if (watcher_) append(out, watcher_->problems());
  if (peer_->allocator() != nullptr) append(out, old_prefixes_.problems(owned()));
  config_->add_conditions(out);
  lease_->add_conditions(out);
  if (membership_) membership_->add_conditions(out);
  if (peer_->node().members().token()) {
    // First, because the problems with addresses follow from it.
    out.insert(out.begin(),
               Condition::problem("join-pending"_code,
                                  "no member has admitted this host with its token yet; it "
                                  "keeps trying, and notices a new token in join-file"));
  }
  network_.add_conditions(out);
  for (const std::string& iptables : network_.forwarding().dropping_outbound)
    out.push_back(outbound_dropped(iptables, options_.bridge, routes_->decisions()));
  if (self_test_) append(out, self_test_->conditions());
  append(out, overflows_.conditions(loop_.now()));
  for (const std::string& overlap : range_overlaps_)
    out.push_back(Condition::problem("range-overlap"_code, overlap));
  if (options_.overlays_given && !kernel_.why_not.empty()) {
    out.push_back(Condition::problem("no-kernel-path"_code, "no kernel path: " + kernel_.why_not));
  }
  append(out, notices_.conditions(loop_.now()));
  for (std::string& text : open_secrets(options_))
    out.push_back(Condition::advice("password-readable"_code, std::move(text)));
  // In a cluster, encryption is on unless the operator has switched it off.
  if (!encrypts() && !options_.awaits_invitation && !options_.on_node) {
    out.push_back(
        Condition::advice("no-password"_code,
                          "this host has no password, so traffic is not encrypted, and any machine "
                          "that reaches port " +
                              std::to_string(options_.port) +
                              " can join; on a new host, run weave reset, then weave init or weave "
                              "join; for a running mesh, see docs/secrets.md"));
  }
  const std::string& marker = options_.joined_marker;
  const bool invited = join_state() == trust::JoinState::joined;
  if (os::root_helper_stalls()) {
    out.push_back(
        Condition::problem("helper-stalled"_code,
                           "the root helper does not answer, so weaver cannot follow containers or "
                           "repair the firewall; "
                           "if that lasts, kill the process weft-helper, and start weaver again"));
  } else if (invited && options_.join_file.empty() && !marker.empty() && !os::stat_file(marker)) {
    out.push_back(Condition::advice(
        "joined-marker-missing"_code,
        "this host would start unencrypted if its state directory were lost; run: touch " +
            marker));
  }
  if (!options_.root_obstacle.empty()) {
    out.push_back(Condition::advice(
        "runs-as-root"_code,
        "weaver handles network traffic as root, because " + options_.root_obstacle +
            "; update its systemd unit or Kubernetes manifest, or set user = \"root\""));
  }
  // A unix socket is root's already.
  if (!options_.api_access_given && options_.http_addr.contains(':')) {
    out.push_back(Condition::advice(
        "api-open"_code,
        "every user of this host can change the mesh through the API; to allow only root, set "
        "api-access = \"root\" (--api-access=root)"));
  }
}

Snapshot Daemon::snapshot(gossip::Detail detail) {
  if (routes_) routes_->read_drop_counters();
  Snapshot s = observed(detail);
  health_->update(s);
  add_conditions(s);
  health_->add_own_health(s);
  mark_older_hosts(s);
  mark_address_claimants(s);
  s.version = version();
  s.ready = ready_;
  s.last_addresses = peer_->node().address_book().entries();
  if (detail == gossip::Detail::full) {
    s.broadcast_routes = peer_->node().routes().broadcast_of_all();
  }
  s.direct_paths = dataplane_->path_counters();
  s.macs = dataplane_->macs(s.now);
  s.counters = dataplane_->counters();
  s.lost = packets_->lost_datagrams();
  if (const swift::WorkerPool* pool = packets_->workers()) {
    s.threads = pool->counters();
    s.workers = static_cast<std::size_t>(pool->workers());
    add_workers(s.threads, s.counters);
    s.orders_dropped = pool->orders_dropped();
    s.control_tap = pool->control_counters();
    s.capture.packets_if_dropped = pool->tap().dropped();
  }
  if (const KernelDriver* kernel = packets_->kernel()) {
    s.kernel = {.counters = kernel->path().counters(), .flows = kernel->path().flows()};
    add_kernel(s.kernel->counters, s.counters);
  }
  s.kernel_tables = overflows_.last();
  s.forwarding_accepted_in = network_.forwarding().accepted_in;
  s.route_table = route_table_.status();
  return s;
}

std::optional<std::uint32_t> Daemon::count_containers() const {
  if (peer_->allocator() == nullptr) return std::nullopt;
  // Docker's containers hold their fixed addresses also while they are stopped.
  auto count = std::ranges::count_if(owned(), [](const auto& entry) {
    return !entry.first.starts_with("weave:") && !entry.first.ends_with(dns::kOfDocker);
  });
  if (const auto* containers = docker_->containers()) {
    const auto running = std::ranges::count_if(
        *containers, [](const auto& entry) { return !entry.second.running_addresses.empty(); });
    // They may have stopped with Docker, or run on under its live-restore.
    if (running > 0 && !docker_->follows()) return std::nullopt;
    count += running;
  }
  return static_cast<std::uint32_t>(count);
}

}  // namespace weft::daemon
