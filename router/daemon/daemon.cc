// SPDX-License-Identifier: Apache-2.0
#include "router/daemon/daemon.h"

#include <algorithm>
#include <csignal>
#include <utility>

#include "base/text.h"
#include "router/daemon/access/access_rules.h"
#include "router/daemon/api/ipam_inspector.h"
#include "router/daemon/control/log.h"
#include "router/daemon/diagnosis/self_tester.h"
#include "router/daemon/diagnosis/trace_relay.h"
#include "router/daemon/dns/name_service.h"
#include "router/daemon/docker/docker_service.h"
#include "router/daemon/edges/container_macs.h"
#include "router/daemon/edges/engine.h"
#include "router/daemon/edges/listening.h"
#include "router/daemon/edges/mesh_config.h"
#include "router/daemon/edges/mesh_driver.h"
#include "router/daemon/edges/packet_driver.h"
#include "router/daemon/edges/pinger.h"
#include "router/daemon/edges/port_tuner.h"
#include "router/daemon/edges/table_limits.h"
#include "router/daemon/health_monitor.h"
#include "router/daemon/membership/bridge_address.h"
#include "router/daemon/membership/lease_guard.h"
#include "router/daemon/membership/membership.h"
#include "router/daemon/membership/token_join.h"
#include "router/daemon/membership/trust_api.h"
#include "router/daemon/routes/mesh_routes.h"
#include "router/daemon/routes/route_check.h"
#include "router/daemon/state/startup_memory.h"
#include "router/dataplane/dataplane.h"
#include "router/host/netfilter/core/forward_gate.h"
#include "router/io/hang_up.h"
#include "router/io/udp.h"
#include "router/peer/peer.h"

namespace weft::daemon {
namespace {

// Intervals of looking for owed releases, and for routes that overlap our range.
constexpr Duration kUpkeepInterval = std::chrono::seconds(10);
constexpr Duration kRoutesInterval = std::chrono::seconds(60);
constexpr Duration kUplinkPause = std::chrono::seconds(1);
constexpr Duration kServeWithin = std::chrono::seconds(5);

// Logs which offloads the kernel lacks; we do without them.
void tell_lacks(const PacketEdges& edges) {
  const linux_net::TapOffloads& offloads = edges.tap->offloads();
  if (!offloads.udp_segments) {
    log(LogLevel::info, "capture",
        edges.tap->name() + " has offloads: " + offloads.text() +
            "; the kernel segments other GSO packets from pods in software, which reduces "
            "throughput");
  }
  if (!edges.sockets.front().receives_trains) {
    log(LogLevel::info, "swift",
        "datagrams are received one by one, which reduces throughput: the kernel lacks UDP_GRO");
  }
  if (!edges.layout.has_light_threads) {
    log(LogLevel::info, "swift",
        "light flows share their queues with heavy ones, which adds latency under load: " +
            edges.why_no_light_threads);
  }
  if (!edges.why_no_direct_port.empty()) {
    log(LogLevel::warning, "swift", "NAT traversal is disabled: " + edges.why_no_direct_port);
  }
}

}  // namespace

Daemon::Daemon(Options options, Identity identity, std::unique_ptr<Store> store, StoredState stored,
               io::ServiceEnvironment service, io::SocketStore& sockets)
    : options_(std::move(options)),
      identity_(identity),
      store_(std::move(store)),
      stored_(std::move(stored)),
      state_(loop_, *store_),
      service_(loop_, std::move(service)),
      sockets_(sockets),
      network_(options_, state_,
               [this] { return routes_ ? routes_->update_nat() : Result<void, Failure>(); }),
      route_table_(options_.bridge, options_.route_table, mapping_of(options_)),
      local_api_(
          {.announce = [this](const peer::AnnouncedPod& pod) { return announce_pod(pod); },
           .news = [this](std::uint64_t since) { return peer_->pod_news(loop_.now(), since); },
           .mapping = mapping_of(options_)},
          map_token_, [this](const std::shared_ptr<io::HttpExchange>& exchange) {
            access_->serve_view(exchange);
          }) {}

Daemon::~Daemon() = default;

Result<void, Failure> Daemon::start() {
  if (options_.ipam) {
    if (auto done = HostNetwork::check_range(options_, options_.ipam->range); !done) return done;
    look_at_routes();
  }
  if (const auto joined = HttpProxy::parse(stored_.http_proxy);
      joined && !options_.http_proxy_given)
    options_.http_proxy = *joined;
  // The arguments are those of the first start; later changes by `connect` and `forget` are stored.
  const bool resume =
      options_.resume || options_.peers.empty() || stored_.given == join(options_.peers, " ");
  listening_ = listening_at(options_, resume ? stored_.targets : options_.peers);
  // Other peers may be another mesh.
  if (!resume && !std::exchange(stored_.address_book, {}).empty()) {
    state_.write({peer::StoreAddressBook{}});
  }
  for (const LogLine& line : raise_neighbor_limits({}))
    log(line);
  if (auto done = open_packets(); !done) return done;
  peer_ = std::make_unique<peer::Peer>(peer_config(), rng_);
  engine_ = std::make_unique<Engine>(Engine::Parts{.loop = loop_,
                                                   .peer = *peer_,
                                                   .dataplane = *dataplane_,
                                                   .state = state_,
                                                   .mapping = mapping_of(options_)});
  start_reports();
  if (auto done = start_packets(); !done) return done;
  if (auto done = open_mesh(); !done) return done;
  engine_->attach(*mesh_, *packets_);
  pinger_ = std::make_unique<Pinger>(loop_, *engine_, *dataplane_, rng_);
  traces_ = std::make_unique<TraceRelay>(
      TraceRelay::Parts{loop_, *engine_, *dataplane_, *this, options_.bridge});
  engine_->on_ring_change([this] { on_ring_change(); });
  engine_->on_pod_news([this] { local_api_.on_pod_news(); });
  engine_->with_peer([&](TimePoint now, auto& out) {
    peer_->start(now, stored_.allocator, resume ? stored_.targets : options_.peers, out);
  });
  if (!resume) {
    engine_->after_commit([this] {
      // If the targets were refused, the next start has to take them from the arguments again.
      if (!state_.problem().empty()) return;
      state_.set(StateWriter::Setting::given, [given = join(options_.peers, " ")](Store& store) {
        return store.set_given(given);
      });
    });
  }
  claim_bridge_addresses();
  if (options_.ipam) {
    inspector_ = std::make_unique<IpamInspector>(*this, *peer_, state_, loop_, options_.bridge);
    inspector_->claim_in_use(stored_.given_by_weave);
    if (stored_.allocator.outdated) settle_after_weave();
  }
  start_names();
  if (auto done = start_routes(); !done) return done;
  if (auto done = open_api(); !done) return done;
  upkeep_ = std::make_unique<io::Timer>(loop_, [this] { on_upkeep(); });
  on_upkeep();
  start_self_test();
  watch_host();
  return {};
}

void Daemon::watch_ports() {
  const auto tuner = std::make_shared<PortTuner>(PortTuner::Config{
      .bridge = options_.bridge,
      .big_tcp = big_tcp_.families.ipv4,
      .fit_batches = packets_->workers() != nullptr && packets_->kernel() == nullptr});
  watcher_->keep_slowly({.name = "GSO limits",
                         .interval = std::chrono::seconds(10),
                         .pause = std::chrono::milliseconds(300)},
                        {.links = true}, [tuner] {
                          tuner->run();
                          return [] {
                            return host_watch::Finding{};
                          };
                        });
  engine_->on_mac_contest(
      [this] { loop_.post([this] { watcher_->on_changes({.links = true}); }); });
  watch_container_macs(loop_, *watcher_, options_.bridge, [this](const auto& macs) {
    std::map<MacAddr, PeerName> moved;
    engine_->with_packets(
        [&](TimePoint now, dataplane::Output& out) { moved = dataplane_->claim(now, macs, out); });
    ClaimedMacs named;
    for (const auto& [mac, host] : moved)
      named.moved[mac] = display_name(host, nickname(host));
    for (const auto& [mac, host] : dataplane_->mac_contests().duplicates(loop_.now()))
      named.duplicates[mac] = display_name(host, nickname(host));
    named.contested = dataplane_->mac_contests().contested(loop_.now());
    return named;
  });
}

// Serving waits until other owners' filters accept the pods' traffic, but not for long: another
// program may hold the lock of those filters.
void Daemon::watch_host() {
  watcher_ = std::make_unique<host_watch::HostWatcher>(loop_, std::string(netfilter::kOurComment),
                                                       [](const LogLine& line) { log(line); });
  if (KernelDriver* kernel = packets_->kernel()) {
    network_.make_port_by([kernel] { return kernel->ensure_port(); });
    watcher_->keep(
        {.name = "kernel path", .interval = kUpkeepInterval, .pause = std::chrono::seconds(1)},
        {.traffic_control = true}, [kernel] { return kernel->restore(); });
  }
  network_.watch(*watcher_, [this](MacAddr mac) {
    const auto* containers = docker_ ? docker_->containers() : nullptr;
    return containers != nullptr && std::ranges::any_of(*containers, [mac](const auto& one) {
             return one.second.mac == mac;
           });
  });
  watcher_->keep({.name = "bridge's routes", .interval = kUpkeepInterval, .pause = kUplinkPause},
                 {.links = true, .addresses = true}, [this] {
                   host_watch::Finding found = network_.restore_bridge_routes();
                   found.conditions =
                       find_diverted_subnets(options_.bridge, network_.exposed_addresses());
                   return found;
                 });
  watch_ports();
  route_table_.watch(*watcher_);
  routes_->watch(*watcher_);
  start_access_rules();
  names_->watch(*watcher_);
  docker_->watch(*watcher_);
  watcher_->keep({.name = "capture", .interval = kUpkeepInterval, .pause = Duration::zero()},
                 {.links = true}, [this] { return check_capture(); });
  watcher_->keep({.name = "uplinks", .interval = kUpkeepInterval, .pause = kUplinkPause},
                 {.links = true, .addresses = true}, [this] {
                   mesh_->on_interfaces_changed(options_.bridge);
                   return host_watch::Finding{};
                 });
  watcher_->keep({.name = "self-test", .interval = kUpkeepInterval, .pause = Duration::zero()},
                 {.links = true}, [this] {
                   if (self_test_) self_test_->on_links_changed();
                   return host_watch::Finding{};
                 });
  watcher_->when_settled([this] { serve(); });
  serve_at_latest_ = std::make_unique<io::Timer>(loop_, [this] { serve(); });
  serve_at_latest_->arm(loop_.now() + kServeWithin);
}

// Restarts, since a TAP device is opened only once: a new Daemon creates a deleted one again.
host_watch::Finding Daemon::check_capture() {
  const std::string lost = packets_->capture_status().lost;
  if (lost.empty()) return {};
  log(LogLevel::warning, "main", "restarting, because the capture device was removed: " + lost);
  restart();
  return {};
}

void Daemon::restart() {
  end_ = End::restart;
  mesh_->close_all();
  loop_.post([this] { loop_.stop(); });
}

void Daemon::serve() {
  if (std::exchange(ready_, true)) return;
  serve_at_latest_->arm(std::nullopt);
  if (self_test_) self_test_->start();
  release_startup_pages();
  service_.ready("serving as " + display_name(identity_.name, options_.nickname));
}

Daemon::End Daemon::run() {
  Result<> watched = loop_.on_signals({SIGTERM, SIGINT}, [this](int signal) {
    log(LogLevel::info, "main",
        "stopping on signal " + std::to_string(signal) +
            "; bridge and pods stay connected to one another");
    ready_ = false;
    end_ = End::stop;
    service_.stopping();
    if (!sockets_.managed()) docker_->on_stop();
    mesh_->close_all();
    loop_.post([this] { loop_.stop(); });
  });
  if (!watched) log(LogLevel::error, "main", to_string(watched.error()));
  const io::HangUp hang_up(loop_,
                           [](const std::string& what) { log(LogLevel::info, "main", what); });
  loop_.run();
  keep_machine();
  health_->on_stop();
  if (routes_) routes_->on_stop();
  return end_;
}

AcceptedPasswords Daemon::passwords() const {
  const trust::Members& members = peer_->node().members();
  AcceptedPasswords out;
  out.passwords = members.follows_cluster() ? members.document().secrets : options_.passwords;
  out.newest_forms =
      members.follows_cluster() ? members.newest_forms() : options_.newest_password_forms;
  return out;
}

Result<void, Failure> Daemon::open_packets() {
  kernel_ = open_kernel_edge(options_, encrypts());
  if (auto done = open_edges(); !done) return done;
  if (kernel_.path) {
    const Result<> joined =
        edges_.tap ? join_user_space(kernel_)
                   : Error{.code = Errc::unsupported, .what = "there is no TAP device"};
    if (!joined) {
      kernel_ = without_kernel_path(to_string(joined.error()));
      // Without the path the workers' TAP device is the bridge's port, and has another name.
      edges_ = {};
      if (auto done = open_edges(); !done) return done;
    }
  }
  if (!kernel_.why_not.empty()) {
    log(options_.overlays_given ? LogLevel::warning : LogLevel::info, "fastdp",
        "no kernel path, plain links use swift: " + kernel_.why_not);
  }
  overlays_ = offered_overlays(options_, edges_, kernel_.path != nullptr);
  const auto port = kernel_.path ? linux_net::CapturePort::kernel
                    : edges_.tap ? linux_net::CapturePort::tap
                                 : linux_net::CapturePort::pair;
  if (auto done = network_.prepare(identity_.name, stored_, port, families()); !done) return done;
  dataplane_ = std::make_unique<dataplane::Dataplane>(
      dataplane::Config{.name = identity_.name,
                        .port = options_.port,
                        .overlays = overlays_,
                        .bridge_mtu = static_cast<std::size_t>(network_.mtu()),
                        .weave_mtu = network_.weave_mtu(),
                        .traces = options_.packet_debug});
  return {};
}

// They are swift's, by keys that hosts make with a password, and a kind of discovery.
bool Daemon::wants_direct_paths() const {
  return encrypts() && options_.discovery && !allowed_aeads(options_).empty() &&
         std::ranges::find(options_.overlays, "swift") != options_.overlays.end();
}

Result<void, Failure> Daemon::open_edges() {
  auto opened = open_packet_edges(loop_, options_, listening_,
                                  kernel_.path ? linux_net::kUserEnd : linux_net::kTapEnd,
                                  wants_direct_paths());
  if (!opened) return opened.error();
  edges_ = std::move(*opened);
  why_no_tap_ = edges_.why_no_tap;
  return {};
}

Result<void, Failure> Daemon::start_packets() {
  packets_ = std::make_unique<PacketDriver>(loop_, *engine_, *dataplane_, options_.packet_debug);
  packets_->start_udp(std::move(edges_.udp));
  if (!edges_.tap) {
    if (!why_no_tap_.empty()) {
      log(LogLevel::warning, "capture", "no TAP device, so libpcap and no swift: " + why_no_tap_);
    }
    std::string capture_end(linux_net::kCaptureEnd);
    auto opened = packets_->open_capture(capture_end, options_.capture_buffer_mb);
    if (opened) return {};
    return Failure::of(opened.error(), capture_end, "weaver needs CAP_NET_RAW: run it as root");
  }
  tell_lacks(edges_);
  big_tcp_ = choose_big_tcp(options_);
  log(LogLevel::info, "swift", "BIG TCP: " + big_tcp_.text);
  const auto threads = edges_.sockets.size();
  packets_->start_workers(
      {.us = identity_.name,
       .layout = edges_.layout,
       .bridge_mtu = static_cast<std::size_t>(network_.mtu()),
       .big_tcp = big_tcp_.families,
       .ring_bytes = static_cast<std::size_t>(options_.capture_buffer_mb) * 1'000'000 / threads,
       .traces = options_.packet_debug},
      std::move(*edges_.tap), std::move(edges_.sockets));
  // The workers take all frames, whether or not swift is among the overlays.
  for (const crypto::AeadChoice choice : allowed_aeads(options_))
    log(LogLevel::info, "swift", "cipher " + crypto::describe(choice));
  dataplane_->enable_swift({.aeads = allowed_aeads(options_),
                            .stream_ports = packets_->workers()->ports(),
                            .route_mtu = io::path_mtu,
                            .rekey_interval = options_.rekey_interval,
                            .host_key = peer_->node().own_keys(),
                            .direct_port = edges_.direct_port,
                            .pods = options_.ipam ? options_.ipam->mapping.of(options_.ipam->range)
                                                  : std::vector<IpNet>(),
                            .families = families()},
                           rng_);
  if (kernel_.path) {
    dataplane_->enable_kernel(
        loop_.now(),
        {.mtu = network_.mtu(), .direct_only = encrypts(), .held = kernel_.path->held()},
        *kernel_.path);
    const auto started = packets_->start_kernel_path(std::move(kernel_));
    if (!started) return Failure::of(started.error(), "kernel path");
  }
  return {};
}

Result<void, Failure> Daemon::open_mesh() {
  const Endpoint at = listening_;
  mesh_ = std::make_unique<MeshDriver>(loop_, *engine_, at, options_.http_proxy);
  if (options_.awaits_invitation) return {};
  if (auto opened = mesh_->listen(at.port); !opened) {
    return Failure::of(opened.error(), "TCP " + at.text(),
                       why_not_bound(opened.error(), "ss -tlpn"));
  }
  log(LogLevel::info, "main", "listening on TCP and UDP " + at.text());
  if (const Endpoint extra = at.with_port(options_.extra_port); extra.port != 0) {
    if (auto opened = mesh_->listen(extra.port); !opened) {
      return Failure::of(opened.error(), "--extra-port " + extra.text(),
                         "'ss -tlpn' shows who has the port");
    }
    log(LogLevel::info, "main", "listening on TCP " + extra.text());
  }
  if (is_missing(at))
    log(LogLevel::warning, "main", "the address of --host is not on this host (yet)");
  return {};
}

// Releases the addresses of containers that ended while Weave served this host.
void Daemon::settle_after_weave() {
  inspector_->check(true, [this](const IpamCheckReport&) {
    state_.set(StateWriter::Setting::weave_seen,
               [seen = *stored_.weave_seen](Store& store) { return store.set_weave_seen(seen); });
  });
}

void Daemon::on_ring_change() {
  if (routes_) routes_->on_ring_change();
  if (options_.route_table == 0) return;
  const ipam::RingData ring = owners_in(peer_->allocator()->status());
  if (!route_table_.on_ring(ring, identity_.name) && watcher_)
    watcher_->on_changes({.links = true});
}

void Daemon::on_upkeep() {
  if (owed_.work()) inspector_->claim_in_use();
  if (inspector_) inspector_->release_left_behind();
  peer_->forget_settled_conflicts(loop_.now());
  engine_->with_peer([this](TimePoint, auto& out) { peer_->keep_nicknames(out); });
  keep_neighbors();
  keep_machine();
  engine_->review_relays();
  const bool revoked = peer_->node().revoked();
  route_table_.withdraw(revoked);
  if (std::exchange(stored_.trust.revoked, revoked) != revoked) {
    state_.set(StateWriter::Setting::revoked,
               [revoked](Store& store) { return store.set_revoked(revoked); });
  }
  // Elsewhere, the operator chose the address, and other machines may have routes to it.
  if (options_.on_node || peer_->node().members().guests().is_ephemeral(identity_.name)) {
    replace_denied_bridge_address(loop_.now(), *this, *peer_, network_.exposed(),
                                  mapping_of(options_));
  }
  const auto& token = peer_->node().members().token();
  if (token && ready_ && has_other_token(options_, *token, stored_.targets) && state_.writable())
    restart();
  old_prefixes_.refresh();
  overflows_.on_reading(loop_.now(), read_kernel_tables());
  names_->on_upkeep();
  docker_->on_upkeep();
  follow_dns_path();
  dataplane_->on_global_address(global_address(listening_));
  // A host may have very many routes, so they are read often only to end a problem.
  if (loop_.now() >= routes_at_ || !range_overlaps_.empty()) look_at_routes();
  if (loop_.now() >= routes_at_) {
    if (packets_->kernel() != nullptr) packets_->kernel()->sweep();
    routes_at_ = loop_.now() + kRoutesInterval;
  }
  upkeep_->arm(loop_.now() + kUpkeepInterval);
}

// A VPN may come up at any time.
void Daemon::look_at_routes() {
  if (!options_.ipam) return;
  std::vector<std::string> found = network_.range_overlaps(options_.ipam->range);
  for (const std::string& overlap : found) {
    bool known =
        std::find(range_overlaps_.begin(), range_overlaps_.end(), overlap) != range_overlaps_.end();
    if (!known) log(LogLevel::warning, "ipam", overlap);
  }
  range_overlaps_ = std::move(found);
}

}  // namespace weft::daemon
