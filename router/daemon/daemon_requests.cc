// SPDX-License-Identifier: Apache-2.0
// The part of Daemon that carries out requests of the HTTP API, and makes those for the bridge.
#include <algorithm>
#include <array>
#include <utility>

#include <unistd.h>

#include "base/ident.h"
#include "base/text.h"
#include "router/daemon/access/access_rules.h"
#include "router/daemon/api/ipam_inspector.h"
#include "router/daemon/control/log.h"
#include "router/daemon/daemon.h"
#include "router/daemon/dns/name_service.h"
#include "router/daemon/docker/docker_service.h"
#include "router/daemon/edges/engine.h"
#include "router/daemon/edges/listening.h"
#include "router/daemon/edges/mesh_config.h"
#include "router/daemon/edges/mesh_driver.h"
#include "router/daemon/edges/packet_driver.h"
#include "router/daemon/edges/pinger.h"
#include "router/daemon/health_monitor.h"
#include "router/daemon/membership/bridge_address.h"
#include "router/daemon/membership/lease_guard.h"
#include "router/daemon/routes/mesh_routes.h"
#include "router/host/linux/tcp_sockets.h"
#include "router/peer/peer.h"

namespace weft::daemon {
namespace {

// For the answer to leave before everything is closed.
constexpr std::chrono::milliseconds kTimeToAnswer{100};

// A unix socket's mode has let only its owner in.
bool is_from_root(const io::HttpExchange& exchange) {
  const auto ends = exchange.ends();
  return !ends || linux_net::tcp_socket_owner(ends->client, ends->server) == 0U;
}

bool is_unsaved(const StateWriter& state, Saved what) {
  switch (what) {
    case Saved::targets:
      return state.holds<peer::StoreTargets>();
    case Saved::exposed:
      return state.holds(StateWriter::Setting::exposed) ||
             state.holds(StateWriter::Setting::gateway);
    case Saved::names:
      return state.holds<peer::StoreName>();
    case Saved::name_server:
      return state.holds(StateWriter::Setting::name_server);
    case Saved::docker:
      break;
  }
  return state.holds(StateWriter::Setting::docker);
}

}  // namespace

Result<void, Failure> Daemon::connect(const std::vector<std::string>& targets, bool replace) {
  std::vector<std::string> good;
  std::vector<std::string> refused;
  for (const std::string& target : targets) {
    const auto valid = check_peer(target);
    (valid ? good : refused).push_back(valid ? target : valid.error().text);
  }
  // On Kubernetes the peers are replaced automatically.
  if (!replace) mesh_->resume_proxy();
  (void)engine_->on_mesh(&gossip::Node::connect, good, replace);
  open_ipv6_if_asked();
  if (refused.empty()) return {};
  return Failure{join(refused, "; ")};
}

// A socket cannot change its family, and the workers hold theirs: a new Daemon opens them all, by
// the peers that are stored.
void Daemon::open_ipv6_if_asked() {
  if (families().ipv6 || listening_at(options_, peer_->node().targets()).ip.is_ipv4()) return;
  log(LogLevel::info, "main", "a peer has an IPv6 address: restarting to open IPv6 sockets");
  engine_->after_commit([this] { open_ipv6_.arm(loop_.now() + kTimeToAnswer); });
}

TrafficReader::Sources Daemon::traffic_sources() const {
  return {.bridge = options_.bridge,
          .range = options_.ipam ? std::optional(options_.ipam->range) : std::nullopt,
          .policy_socket = policy_socket_path(options_.db_prefix),
          .mapping = mapping_of(options_)};
}

// Another one after each start: a browser that has it is of somebody who was root then.
std::string Daemon::make_map_token() {
  Bytes bytes;
  Writer(bytes).u64(rng_.next()).u64(rng_.next());
  return to_hex(bytes);
}

ApiOptions Daemon::api_options() {
  std::array<char, 256> host_name{};
  ::gethostname(host_name.data(), host_name.size() - 1);
  const auto at = io::HttpAddress::parse(options_.http_addr);
  return {.range_tracker = options_.no_masq_local ? "no-masq-local" : "",
          .host_name = host_name.data(),
          .any_host = at && at->is_unix(),
          .map_token = map_token_,
          .ask_traffic = [this](TrafficWatch::Answer answer) { traffic_.ask(std::move(answer)); },
          .mapping = mapping_of(options_),
          .after_commit =
              [this](std::function<void()> done) { engine_->after_commit(std::move(done)); },
          .saved =
              [this](Saved what) {
                return is_unsaved(state_, what) ? state_.writable() : Result<void, Failure>();
              },
          .may_change = options_.api_access == ApiAccess::root ? is_from_root : nullptr,
          .renderer = &renderer_,
          .ping =
              [this](const PingRequest& request, PingDone done) {
                return pinger_->start(request, std::move(done));
              }};
}

void Daemon::forget(const std::vector<std::string>& targets) {
  engine_->on_mesh(&gossip::Node::forget, targets);
}

Result<void, Failure> Daemon::expose(Cidr address, bool skip_nat) {
  auto done = network_.expose(address, skip_nat);
  names_->on_upkeep();
  return done;
}

Result<void, Failure> Daemon::hide(Cidr address) {
  if (docker_->has_gateway(address.addr())) {
    return Failure{address.addr().text() +
                   " is the gateway of Docker's containers; to disconnect this host from the "
                   "network, first run: weave setup docker --remove"};
  }
  auto done = network_.hide(address);
  if (done) names_->on_hidden(address.addr());
  return done;
}

void Daemon::start_reports() {
  config_ = std::make_unique<MeshConfig>(
      MeshConfig::Parts{
          .engine = *engine_,
          .peer = *peer_,
          .state = state_,
          .nickname = [this](PeerName peer) { return nickname(peer); },
          .has_departed = [this](PeerName peer) { return health_->table().has_departed(peer); },
          .on_signed =
              [this](const crypto::HostKey& admin) {
                health_->on_signed(admin);
              }},
      stored_.own_changes);
  health_ = std::make_unique<HealthMonitor>(
      HealthMonitor::Parts{
          .loop = loop_,
          .state = state_,
          .node = peer_->node(),
          .config = *config_,
          .observe = [this] { return observed(gossip::Detail::brief); },
          .add_conditions = [this](Snapshot& snapshot) { add_conditions(snapshot); },
          .addresses = [this] { return network_.exposed_addresses(); },
          .count_containers =
              [this] {
                return count_containers();
              }},
      stored_);
  lease_ = std::make_unique<LeaseGuard>(loop_, *peer_, *config_, mapping_of(options_),
                                        [this] { return rejoin(); });
  config_->on_change([this] { keep_neighbors(); });
}

void Daemon::start_names() {
  const auto routes = [this] {
    return routes_ ? std::span(routes_->decisions()) : std::span<const routes::Decision>();
  };
  names_ = std::make_unique<NameService>(NameService::Parts{.options = options_,
                                                            .stored = stored_,
                                                            .loop = loop_,
                                                            .engine = *engine_,
                                                            .peer = *peer_,
                                                            .network = network_,
                                                            .state = state_,
                                                            .control = *this,
                                                            .rng = rng_,
                                                            .sockets = sockets_,
                                                            .routes = routes,
                                                            .hosts = health_->table()});
  mesh_->set_alternatives([this](const std::string& name, const std::vector<Endpoint>& found) {
    return names_->names_outside_mesh(name, found);
  });
  docker_ = std::make_unique<DockerService>(DockerService::Parts{.options = options_,
                                                                 .stored = stored_,
                                                                 .peer = *peer_,
                                                                 .loop = loop_,
                                                                 .control = *this,
                                                                 .network = network_,
                                                                 .names = *names_,
                                                                 .state = state_});
  const auto follow_block = [this] {
    peer_->set_runtime_block(docker_->block() ? docker_->block()->range() : IpRange());
  };
  docker_->on_block_change(follow_block);
  follow_block();
  if (options_.dns.names || peer_->names() == nullptr) return;
  engine_->with_peer([this](TimePoint now, auto& out) { peer_->remove_names(now, {}, out); });
}

Result<void, Failure> Daemon::start_routes() {
  std::vector<std::uint16_t> udp_ports{options_.port};
  if (edges_.direct_port != 0) udp_ports.push_back(edges_.direct_port);
  const auto is_closed = [this] {
    return lease_->fenced() || (access_ && access_->closed()) || has_denied_gateway();
  };
  routes_ = std::make_unique<MeshRoutes>(MeshRoutes::Parts{.options = options_,
                                                           .loop = loop_,
                                                           .engine = *engine_,
                                                           .peer = *peer_,
                                                           .node = peer_->node(),
                                                           .docker = *docker_,
                                                           .dataplane = *dataplane_,
                                                           .config = *config_,
                                                           .network = network_,
                                                           .control = *this,
                                                           .udp_ports = std::move(udp_ports),
                                                           .state = state_,
                                                           .closed = is_closed},
                                         stored_.routes);
  const auto done = routes_->start();
  if (done) return {};
  return Failure::of({.code = Errc::system, .what = "the nftables rules were refused"},
                     done.error().text,
                     "is nf_tables in the kernel, and do we have CAP_NET_ADMIN?");
}

void Daemon::start_access_rules() {
  access_ =
      std::make_unique<AccessRules>(AccessParts{.options = options_,
                                                .loop = loop_,
                                                .engine = *engine_,
                                                .state = state_,
                                                .peer = *peer_,
                                                .dataplane = *dataplane_,
                                                .config = *config_,
                                                .routes = *routes_,
                                                .docker = *docker_,
                                                .owned_names = names_->owned_names(),
                                                .kernel_path = packets_->kernel() != nullptr});
  access_->watch(*watcher_);
}

const ipam::AllocatorConfig& Daemon::ipam_config() const {
  return peer_->allocator()->config();
}

ipam::RequestId Daemon::ask(ipam::Request request, IpamCallback done) {
  const ipam::RequestId id{++last_request_};
  const auto* allocate = std::get_if<ipam::Allocate>(&request);
  if (allocate != nullptr && options_.on_node && allocate->owner != kNextExposeIdent) {
    const ipam::effect::Refused no_gateway{.reason = kForeignGateway};
    if (has_denied_gateway()) {
      loop_.post([no_gateway, done = std::move(done)] { done(no_gateway); });
      return id;
    }
    // The gateway's claim may be denied while this request waits for the ring.
    done = [this, no_gateway, done = std::move(done)](const ipam::Outcome& outcome) {
      done(has_denied_gateway() ? no_gateway : outcome);
    };
  }
  if (allocate == nullptr || allocate->owner == kExposeIdent || !access_ || !access_->closed()) {
    submit(id, std::move(request), std::move(done));
    return id;
  }
  held_.insert(id);
  access_->when_open(
      [this, id, request, done = std::move(done)](const Result<void, Failure>& open) {
        if (held_.erase(id) == 0) return;
        if (open) return submit(id, request, done);
        done(ipam::effect::Refused{.reason = open.error().text});
      });
  return id;
}

void Daemon::submit(ipam::RequestId id, ipam::Request request, IpamCallback done) {
  engine_->expect_reply(id, std::move(done), address_request(request));
  engine_->with_peer(
      [&](TimePoint now, auto& out) { peer_->on_request(now, id, std::move(request), out); });
}

bool Daemon::has_denied_gateway() const {
  return std::ranges::any_of(network_.exposed(), [this](const Exposed& own) {
    return peer_->denied().contains(own.address.addr());
  });
}

void Daemon::claim_bridge_addresses() {
  if (!options_.ipam) return;
  const auto claim = [this](std::string_view owner, Cidr address) {
    if (!options_.ipam->range.contains(address.addr())) return;
    (void)ask(ipam::Claim{.owner = std::string(owner),
                          .address = address,
                          .no_error_on_unknown = true,
                          .in_use = owner == kExposeIdent,
                          .is_gateway = owner == kExposeIdent && options_.on_node},
              [address](const ipam::Outcome& outcome) {
                const auto* refused = std::get_if<ipam::effect::Refused>(&outcome);
                if (refused == nullptr) return;
                log(LogLevel::warning, "ipam",
                    "the bridge's address " + address.text() +
                        " cannot be claimed: " + refused->reason + "; see weave status");
              });
  };
  for (const Exposed& e : network_.exposed())
    claim(kExposeIdent, e.address);
  // It may be on another host tomorrow, and no container may have it then.
  for (const Cidr address : network_.foreign()) {
    // An earlier version may have claimed it as exposed.
    (void)ask(ipam::Release{.owner = std::string(kExposeIdent), .address = address.addr()},
              [](const ipam::Outcome&) {});
    claim(ipam::kReservedOwner, *Cidr::make(address.addr(), 32));
  }
}

void Daemon::cancel(ipam::RequestId request) {
  if (held_.erase(request) != 0) return;
  engine_->drop_reply(request);
  engine_->with_peer([&](TimePoint now, auto& out) { peer_->cancel(now, request, out); });
}

Result<> Daemon::announce_pod(const peer::AnnouncedPod& pod) {
  Result<> done;
  engine_->with_peer([&](TimePoint now, auto& out) { done = peer_->announce_pod(now, pod, out); });
  return done;
}

std::string Daemon::nickname(PeerName peer) const {
  if (const auto* known = peer_->node().topology().find(peer)) return known->nickname;
  if (std::string known = health_->table().nickname(peer); !known.empty()) return known;
  const auto stored = stored_.nicknames.find(peer);  // the table is empty right after an upgrade
  return stored == stored_.nicknames.end() ? "" : stored->second;
}

const ipam::OwnedMap& Daemon::owned() const {
  return peer_->allocator()->owned();
}

void Daemon::check_ipam(bool fix, std::function<void(const IpamCheckReport&)> done) {
  // Earlier requests must be on disk before the two are compared.
  engine_->after_commit(
      [this, fix, done = std::move(done)]() mutable { inspector_->check(fix, std::move(done)); });
}

void Daemon::on_host_removed(const std::string& host) {
  health_->on_removed(host);
}

void Daemon::on_leaving() {
  health_->on_leaving();
}

void Daemon::on_attached(const std::string& ident) {
  names_->on_attached(ident);
}

NameControl* Daemon::names() {
  return options_.dns.names ? names_.get() : nullptr;
}

DockerControl& Daemon::docker() {
  return *docker_;
}

}  // namespace weft::daemon
