// SPDX-License-Identifier: Apache-2.0
#include "router/daemon/routes/mesh_routes.h"

#include <algorithm>
#include <utility>

#include "base/ident.h"
#include "base/os/root_helper.h"
#include "router/daemon/control/control.h"
#include "router/daemon/control/log.h"
#include "router/daemon/docker/docker_service.h"
#include "router/daemon/edges/engine.h"
#include "router/daemon/edges/host_network.h"
#include "router/daemon/edges/mesh_config.h"
#include "router/daemon/options/mesh_options.h"
#include "router/daemon/routes/plan/forward_plan.h"
#include "router/daemon/routes/route_check.h"
#include "router/daemon/state/state_writer.h"
#include "router/daemon/status/hosts_format.h"
#include "router/daemon/status/routes_format.h"
#include "router/dataplane/dataplane.h"
#include "router/host/linux/mesh_routing.h"

namespace weft::daemon {
namespace {

// Gateways and notifications of routes are checked this often.
constexpr std::chrono::milliseconds kGatewayInterval{500};
// The kernel sends the watcher no notice of sysctls.
constexpr std::chrono::seconds kKernelInterval{3};
constexpr std::chrono::milliseconds kKernelPause{300};
constexpr std::chrono::seconds kNatInterval{10}, kNatPause{1};
constexpr std::chrono::seconds kBridgesInterval{60};  // in case a notification is lost
// `weave join` restarts weaver with the mesh's options within this time. A bridge address taken
// before that would stay, in a subnet to which the gateways have no route.
constexpr std::chrono::seconds kOptionsAwaited{20};
constexpr std::chrono::seconds kAddressRetry{10};

routes::Reach gateway_reach(const health::Reachability& host) {
  if (host.doubtful || host.path == health::Reachability::Path::silent)
    return routes::Reach::silent;
  return host.carries_traffic() ? routes::Reach::reachable : routes::Reach::unreachable;
}

void add_mesh_hosts(const MeshRoutes::Parts& parts, routes::Inputs& out) {
  using routes::Role;
  for (const auto& [name, record] : parts.node.topology().peers())
    out.hosts[name] = {.nickname = record.nickname, .gossip_reaches = parts.node.reachable(name)};
  for (const auto& [name, held] : parts.config.news().reports())
    out.hosts[name].facts = trust::gateway_in(held.report.fields);
  for (const IpAddr& address : parts.node.target_addresses())
    out.host.protect.push_back({address, Role::peer});
  for (const auto& [peer, at] : parts.node.address_book().entries())
    out.seen_peers.push_back({at.ip, Role::peer});
  for (const gossip::Node::Neighbor& neighbor : parts.node.neighbors())
    out.seen_peers.push_back({neighbor.address, Role::connected_peer});
  const std::vector<dataplane::RelayedPeer> relayed = parts.dataplane.relayed();
  for (const dataplane::RelayedPeer& host : relayed) {
    if (!host.direct) continue;
    out.host.protect.push_back({host.direct->to.ip, Role::connected_peer});
    out.hosts.try_emplace(host.peer);
  }
  const health::PathFacts paths =
      path_facts(parts.node.status(parts.loop.now(), gossip::Detail::brief),
                 parts.node.routes().unicast(), relayed);
  for (auto& [name, host] : out.hosts)
    host.frames_reach = gateway_reach(paths.of(name));
}

// Of swift's links. Sleeve begins with an MTU that says nothing about the path.
std::optional<int> smallest_link_mtu(const MeshRoutes::Parts& parts) {
  std::optional<int> out;
  const gossip::MeshStatus mesh = parts.node.status(parts.loop.now(), gossip::Detail::brief);
  for (const gossip::LinkStatus& link : mesh.links) {
    if (!link.link) continue;
    const auto overlay = parts.dataplane.link_status(*link.link);
    if (overlay.established && overlay.overlay == "swift" && overlay.mtu &&
        (!out || overlay.mtu < out))
      out = overlay.mtu;
  }
  return out;
}

}  // namespace

MeshRoutes::MeshRoutes(Parts parts, const RouteMemory& memory)
    : parts_(std::move(parts)),
      installer_(parts_.loop, parts_.options, counters_),
      proxies_(parts_.loop, parts_.options, [this] { timer_.arm(parts_.loop.now()); }),
      planner_(parts_.loop.now(), parts_.node.name(), parts_.options.nickname, memory),
      stored_memory_(memory),
      // weave-kube, which passes --routes, gives the bridge an address of its own choice.
      address_at_(parts_.loop.now() + (parts_.options.routes.empty() ? Duration() : kAddressRetry)),
      timer_(parts_.loop, [this] { on_timer(); }) {
  parts_.config.on_change([this] {
    // At once, so that masquerading has changed before the rules are in force.
    if (access_ != access_mode(parts_.options, parts_.peer)) static_cast<void>(restore());
    timer_.arm(parts_.loop.now());
  });
  parts_.docker.on_block_change([this] { static_cast<void>(update_nat()); });
  parts_.docker.on_networks_change([this](const std::vector<DockerNet>& networks) {
    docker_guessed_.clear();
    docker_listed_.clear();
    for (const DockerNet& network : networks)
      if (!network.bridge.empty()) docker_listed_.insert(network.bridge);
    static_cast<void>(update_nat());
  });
}

Result<void, Failure> MeshRoutes::start() {
  if (auto found = read_host_bridges(parts_.options.bridge)) set_bridges(std::move(*found));
  docker_listed_ = counters_.read_docker_bridges();
  parts_.docker.resume_static_addresses(counters_.read_published_static());
  static_cast<void>(restore());
  return update_nat();
}

Result<void, Failure> MeshRoutes::update_nat() {
  const RoutePlan plan = make_plan();
  static_cast<void>(installer_.keep_nat(plan, Family::ipv6));
  const host_watch::Finding found = installer_.keep_nat(plan, Family::ipv4);
  if (found.wrong.empty()) return {};
  return Failure{found.wrong.front()};
}

void MeshRoutes::on_ring_change() {
  if (nat_follows_ring(parts_.options, parts_.peer)) static_cast<void>(update_nat());
}

void MeshRoutes::on_stop() const {
  auto nl = linux_net::Netlink::open();
  for (const linux_net::Route& route : around_.mesh_routes) {
    const routes::OwnRoute* own = routes::covering_route(around_.own_routes, route.to);
    if (own == nullptr || own->usable || own->rejects || routes::is_catch_all(own->to)) continue;
    if (nl && route.table == linux_net::kMainTable)
      static_cast<void>(linux_net::delete_route(*nl, route));
  }
}

void MeshRoutes::watch(host_watch::HostWatcher& watcher) {
  watcher_ = &watcher;
  for (const auto& entry : make_plan().nat) {
    const Family family = entry.first;
    const std::string ip(to_string(linux_net::nft_family(family)));
    watcher.keep(
        {.name = "table " + ip + " weft of nftables", .interval = kNatInterval, .pause = kNatPause},
        {.own_rules = true}, [this, family] { return installer_.keep_nat(make_plan(), family); });
  }
  watcher.keep({.name = "other bridges", .interval = kBridgesInterval, .pause = kKernelPause},
               {.links = true, .addresses = true}, [this] { return follow_bridges(); });
  watcher.keep({.name = "subnet routes", .interval = kKernelInterval, .pause = kKernelPause},
               {.links = true, .addresses = true, .own_rules = true, .routes = true},
               [this] { return restore(); });
}

host_watch::Finding MeshRoutes::follow_bridges() {
  const auto found = read_host_bridges(parts_.options.bridge);
  if (!found) return {.wrong = {to_string(found.error())}};
  if (bridges_ == *found) return {};
  set_bridges(*found);
  // A failure is reported by the table's own check.
  static_cast<void>(update_nat());
  return {};
}

void MeshRoutes::set_bridges(HostBridges bridges) {
  bridges_ = std::move(bridges);
  if (parts_.docker.follows()) return;
  docker_guessed_.clear();
  for (const std::string& bridge : bridges_.local)
    if (is_named_like_dockers(bridge)) docker_guessed_.insert(bridge);
}

// Returns whether the list has changed.
bool MeshRoutes::read_list() {
  const auto* document = parts_.config.news().document(trust::ConfigKind::routes);
  const crypto::Signature signature =
      document != nullptr ? document->signature : crypto::Signature{};
  const trust::Guests& guests = parts_.node.members().guests();
  const bool same_tags = std::exchange(guests_revision_, guests.revision()) == guests.revision();
  if (std::exchange(signature_, signature) == signature && (same_tags || planner_.lines().empty()))
    return false;
  routes::RouteList list = routes::parse_route_list(document != nullptr ? document->text : "");
  planner_.set_routes(parts_.loop.now(), std::move(list.lines), parts_.options.routes,
                      trust::hosts_by_tag(guests.all()));
  errors_ = std::move(list.errors);
  return true;
}

void MeshRoutes::on_timer() {
  const auto* document = parts_.config.news().document(trust::ConfigKind::routes);
  if (!signature_ || (document != nullptr && document->signature != signature_) ||
      guests_revision_ != parts_.node.members().guests().revision()) {
    static_cast<void>(restore());
  } else if (!planner_.lines().empty() && decide()) {
    static_cast<void>(install());
  }
  if (planner_.lines().empty()) return;
  timer_.arm(parts_.loop.now() + kGatewayInterval);
  if (watcher_ != nullptr && reader_.is_due(parts_.loop.now()))
    watcher_->on_changes({.routes = true});
}

host_watch::Finding MeshRoutes::restore() {
  const auto access = access_mode(parts_.options, parts_.peer);
  const bool new_mode = std::exchange(access_, access) != access;
  const bool new_input = read_list() || new_mode;
  if (idle_ && !new_input) return installer_.remove_tables();
  idle_ = false;
  timer_.arm(parts_.loop.now() + kGatewayInterval);
  std::vector<IpNet> prefixes;
  for (const routes::RouteLine& line : planner_.lines()) {
    if (line.prefix) prefixes.push_back(*line.prefix);
  }
  auto around = reader_.read(parts_.loop.now(), parts_.options, prefixes);
  if (!around) return {.wrong = {to_string(around.error())}};
  if (around->dns_servers != around_.dns_servers && os::root_helper_stalls())
    around->dns_servers = around_.dns_servers;
  around_ = std::move(*around);
  if (!planner_.lines().empty()) proxies_.refresh(parts_.loop.now());
  const bool decided = decide();
  const bool changed = read_containers() || decided;
  host_watch::Finding found = install();
  if (changed || new_input) found.put_back.clear();  // nobody removed anything
  idle_ = planner_.lines().empty() && !access_ && found.wrong.empty();
  if (idle_) reader_ = {};
  return found;
}

// Returns whether the plan changes.
bool MeshRoutes::read_containers() {
  const bool has_exit = std::ranges::any_of(decisions(), &routes::Decision::is_our_exit);
  AttachedRoutes::Found attached;
  if (has_exit || (!planner_.lines().empty() && access_ == rules::Mode::enforce))
    attached = attached_routes_.read(parts_.options);
  bypassing_ = has_exit ? attached.bypassing : std::vector<std::string>();
  if (const auto* containers = parts_.docker.containers()) {
    std::ranges::move(find_bypassing_containers(*containers, planner_.host().ranges, decisions()),
                      std::back_inserter(bypassing_));
  }
  // Containers that could not be inspected keep their NAT.
  const bool changed = attached.routeless != routeless_ && !os::root_helper_stalls();
  if (changed) routeless_ = attached.routeless;
  around_.routeless = routeless_;
  return changed;
}

routes::Inputs MeshRoutes::gather_inputs() const {
  const Options& options = parts_.options;
  const auto forwards = [this](Family family) {
    return around_.forwards.contains(family) && around_.forwards.at(family);
  };
  routes::Inputs out{
      .host = {.accepts = options.accept_routes,
               .bridge_addresses = around_.bridge_addresses,
               .routes = around_.own_routes,
               .protect = around_.dns_servers},
      .last_nickname = [this](PeerName name) { return parts_.config.nickname(name); },
      .has_departed = [this](PeerName name) { return parts_.config.has_departed(name); },
      .kernel = {.forwards_ipv4 = forwards(Family::ipv4),
                 .forwards_ipv6 = forwards(Family::ipv6),
                 .firewalled = !parts_.network.forwarding().problems.empty(),
                 .blocked = !around_.bridge_forwards},
      .closed = parts_.closed() || parts_.node.revoked()};
  if (options.ipam) out.host.ranges = options.ipam->mapping.of(options.ipam->range);
  proxies_.add_to(out.host.protect);
  add_mesh_hosts(parts_, out);
  for (const IpNet& address : around_.bridge_addresses) {
    // Another program's address may move to another host.
    const auto number = number_in(address);
    if (number && std::ranges::count(parts_.network.exposed(), *number, &Exposed::address) != 0) {
      out.kernel.addresses.push_back(address.addr());
    }
  }
  for (const linux_net::Route& route : around_.mesh_routes) {
    const auto table = route.is_default() ? linux_net::kExitTable : linux_net::kMainTable;
    if (route.gateway && route.table == table) out.installed[route.to] = *route.gateway;
  }
  return out;
}

bool MeshRoutes::decide() {
  const bool changed = planner_.update(parts_.loop.now(), gather_inputs());
  if (changed) log_changes();
  const auto& report = planner_.report();
  // The field's size is far below the limit.
  static_cast<void>(parts_.config.set_field(
      trust::kGatewayTag, report ? std::optional(trust::write(*report)) : std::nullopt));
  store_memory();
  take_bridge_address();
  return changed;
}

void MeshRoutes::store_memory() {
  if (planner_.memory() == stored_memory_) return;
  stored_memory_ = planner_.memory();
  parts_.state.set(StateWriter::Setting::routes, [memory = stored_memory_](Store& store) {
    return store.set_route_memory(memory);
  });
}

RoutePlan MeshRoutes::make_plan() const {
  RouteSettings settings =
      read_route_settings(parts_.options, parts_.peer, parts_.network, parts_.docker);
  settings.udp_ports = parts_.udp_ports;
  settings.bridges = bridges_;
  settings.docker_bridges = docker_listed_;
  settings.docker_bridges.insert(docker_guessed_.begin(), docker_guessed_.end());
  const auto is_on_network = [](const routes::Decision& route) {
    return route.state == routes::State::gateway || route.state == routes::State::local;
  };
  if (std::ranges::any_of(decisions(), is_on_network)) {
    settings.mtu = std::min(settings.mtu, smallest_link_mtu(parts_).value_or(settings.mtu));
  }
  return plan_routes(decisions(), settings, around_);
}

host_watch::Finding MeshRoutes::install() {
  const std::vector<IpNet>& pieces = planner_.routed_prefixes();
  const bool changed = std::exchange(avoided_, pieces) != pieces;
  if (changed || (!pieces.empty() && avoided_beside_ != planner_.host().routes)) {
    avoided_beside_ = planner_.host().routes;
    parts_.engine.on_mesh(&gossip::Node::avoid_addresses, [this](const IpAddr& address) {
      return routes::captures(avoided_, avoided_beside_, address);
    });
  }
  const RoutePlan plan = make_plan();
  host_watch::Finding found = installer_.install(plan, around_.mesh_routes);
  reader_.on_installed(around_.mesh_routes);
  obstacles_ = find_route_obstacles(decisions(), plan, around_);
  unguarded_ = plan.unguarded;
  failures_ = found.wrong;
  report_applied();
  return found;
}

void MeshRoutes::read_drop_counters() {
  for (const Family family : kFamilies)
    counters_.read(parts_.loop.now(), family);
}

RoutesStatus MeshRoutes::status() const {
  const peer::ConfigNews& news = parts_.config.news();
  const auto* document = news.document(trust::ConfigKind::routes);
  RoutesStatus out{.decisions = decisions(),
                   .errors = errors_,
                   .key_replaced = document != nullptr && !document->text.empty() &&
                                   !news.is_admin(document->admin),
                   .rejected = news.rejected_count(),
                   .obstacles = obstacles_,
                   .hints = planner_.hints(),
                   .unguarded = unguarded_,
                   .bypassing = bypassing_};
  for (const auto& [name, client] : planner_.replaced_clients())
    out.replaced_clients.push_back({name, client.nickname, client.other_exit});
  out.filter_drops = counters_.totals();
  for (const auto& [device, address] : bridges_.addresses) {
    if (parts_.docker.block() && counters_.has_dropped_recently(device, address.family()))
      out.blocked_docker_subnets[address.subnet()] = device;
  }
  return out;
}

void MeshRoutes::report_applied() {
  const auto* document = parts_.config.news().document(trust::ConfigKind::routes);
  if (document == nullptr || document->signature != signature_) return;
  trust::Applied applied{.number = document->number, .detail = planner_.applied_detail()};
  if (!errors_.empty()) applied.problem = errors_.front();
  if (!failures_.empty()) applied.problem = failures_.front();
  static_cast<void>(parts_.config.set_applied(trust::ConfigKind::routes, applied));
}

void MeshRoutes::take_bridge_address() {
  const bool needed = std::ranges::any_of(decisions(), [](const routes::Decision& decision) {
    return decision.state == routes::State::gateway || !decision.pieces.empty();
  });
  if (!needed || !parts_.options.ipam || !parts_.network.exposed().empty()) return;
  if (!options_to_adopt(parts_.options, parts_.node.inviter_options()).empty() &&
      !std::exchange(awaited_options_, true)) {
    address_at_ = parts_.loop.now() + kOptionsAwaited;
  }
  if (awaits_address_ || parts_.loop.now() < address_at_) return;
  awaits_address_ = true;
  const ipam::Allocate request{.owner = std::string(kExposeIdent),
                               .subnet = parts_.options.ipam->default_subnet};
  static_cast<void>(parts_.control.ask(request, [this](const ipam::Outcome& outcome) {
    awaits_address_ = false;
    address_at_ = parts_.loop.now() + kAddressRetry;
    const auto* given = std::get_if<ipam::effect::Allocated>(&outcome);
    if (given == nullptr || !parts_.network.exposed().empty()) return;
    if (const auto done = parts_.control.expose(given->address, false); !done) {
      log(LogLevel::warning, "routes", done.error().text);
    }
    static_cast<void>(restore());
  }));
}

void MeshRoutes::log_changes() {
  const auto before = std::exchange(logged_, decisions());
  for (const routes::Decision& decision : logged_) {
    const bool known = std::ranges::any_of(before, [&](const routes::Decision& old) {
      return old.wanted.prefix == decision.wanted.prefix && old.state == decision.state &&
             old.next_hop == decision.next_hop;
    });
    if (!known) log(LogLevel::info, "routes", route_label(decision) + ": " + route_text(decision));
  }
}

}  // namespace weft::daemon
