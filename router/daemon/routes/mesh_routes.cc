// SPDX-License-Identifier: Apache-2.0
#include "router/daemon/routes/mesh_routes.h"

#include <algorithm>
#include <utility>

#include "base/ident.h"
#include "base/printable.h"
#include "base/text.h"
#include "router/daemon/control/log.h"
#include "router/daemon/options/mesh_options.h"
#include "router/daemon/routes/route_check.h"
#include "router/daemon/status/routes_format.h"
#include "router/host/linux/mesh_routing.h"
#include "router/routes/service.h"

namespace weft::daemon {
namespace {

// Gateways and notifications of routes are checked this often.
constexpr std::chrono::milliseconds kGatewayInterval{500};
// The kernel sends the watcher no notice of sysctls.
constexpr std::chrono::seconds kKernelInterval{3};
constexpr std::chrono::milliseconds kKernelPause{300};
constexpr std::chrono::seconds kNatInterval{10}, kNatPause{1};
// Loading the access rules at a start takes less.
constexpr std::chrono::seconds kClosedReportedAfter{3};
// `weave join` restarts weaver with the mesh's options within this time. A bridge address taken
// before that would stay, in a subnet to which the gateways have no route.
constexpr std::chrono::seconds kOptionsAwaited{20};
constexpr std::chrono::seconds kAddressRetry{10};

std::optional<IpAddr> installed_hop(const std::vector<linux_net::Route>& installed,
                                    const IpNet& prefix) {
  const auto table = prefix.prefix_len() == 0 ? linux_net::kExitTable : linux_net::kMainTable;
  const linux_net::Route* widest = nullptr;
  for (const linux_net::Route& route : installed) {
    if (route.table != table || !route.gateway || !prefix.contains(route.to.addr())) continue;
    if (route.to.prefix_len() < prefix.prefix_len()) continue;
    if (widest == nullptr || route.to.prefix_len() < widest->to.prefix_len()) widest = &route;
  }
  return widest == nullptr ? std::nullopt : widest->gateway;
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
      installer_(parts_.loop, parts_.options),
      proxies_(parts_.loop, parts_.options, [this] { timer_.arm(parts_.loop.now()); }),
      memory_(memory),
      stored_memory_(memory),
      open_at_(parts_.loop.now()),
      // weave-kube, which passes --routes, gives the bridge an address of its own choice.
      address_at_(parts_.loop.now() + (parts_.options.routes.empty() ? Duration() : kAddressRetry)),
      timer_(parts_.loop, [this] { on_timer(); }) {
  parts_.config.on_change([this] {
    // At once, so that masquerading has changed before the rules are in force.
    if (access_ != access_mode(parts_.options, parts_.peer)) static_cast<void>(restore());
    timer_.arm(parts_.loop.now());
  });
  parts_.docker.on_block_change([this] { static_cast<void>(update_nat()); });
}

Result<void, Failure> MeshRoutes::start() {
  static_cast<void>(restore());
  return update_nat();
}

Result<void, Failure> MeshRoutes::update_nat() {
  const RoutePlan plan = make_plan();
  static_cast<void>(installer_.install_nat(plan, Family::ipv6));
  const host_watch::Finding found = installer_.install_nat(plan, Family::ipv4);
  if (found.wrong.empty()) return {};
  return Failure{found.wrong.front()};
}

void MeshRoutes::on_ring_change() {
  if (nat_follows_ring(parts_.options, parts_.peer)) static_cast<void>(update_nat());
}

void MeshRoutes::watch(host_watch::HostWatcher& watcher) {
  watcher_ = &watcher;
  for (const auto& entry : make_plan().nat) {
    const Family family = entry.first;
    const std::string ip(to_string(linux_net::nft_family(family)));
    watcher.keep(
        {.name = "table " + ip + " weft of nftables", .interval = kNatInterval, .pause = kNatPause},
        {.own_rules = true},
        [this, family] { return installer_.install_nat(make_plan(), family); });
  }
  watcher.keep({.name = "subnet routes", .interval = kKernelInterval, .pause = kKernelPause},
               {.links = true, .addresses = true, .own_rules = true, .routes = true},
               [this] { return restore(); });
}

// Returns whether the list has changed.
bool MeshRoutes::read_list() {
  const auto* document = parts_.config.news().document(trust::ConfigKind::routes);
  const crypto::Signature signature =
      document != nullptr ? document->signature : crypto::Signature{};
  const trust::Guests& guests = parts_.node.members().guests();
  const bool same_tags = std::exchange(guests_revision_, guests.revision()) == guests.revision();
  if (std::exchange(signature_, signature) == signature && (same_tags || lines_.empty()))
    return false;
  routes::RouteList list = routes::parse_route_list(document != nullptr ? document->text : "");
  for (const routes::RouteLine& own : parts_.options.routes) {
    if (!own.prefix ||
        std::ranges::count(list.lines, own.prefix, &routes::RouteLine::prefix) == 0) {
      list.lines.push_back(own);
    }
  }
  served_by_name_.clear();
  for (const routes::RouteLine& route : list.lines) {
    const auto is_self = [this](const std::string& text) {
      return text == parts_.node.name().text() || text == parts_.options.nickname;
    };
    if (route.prefix && std::ranges::any_of(route.via, is_self))
      served_by_name_.insert(*route.prefix);
  }
  routes::expand_tags(list.lines, trust::hosts_by_tag(guests.all()));
  std::vector<Line> lines;
  for (routes::RouteLine& route : list.lines) {
    // A host that joins the clients of an exit host must not move the others to another one.
    const auto old = std::ranges::find_if(lines_, [&](const Line& line) {
      return same_tags ? line.route == route : line.route.prefix == route.prefix;
    });
    lines.push_back({std::move(route), old != lines_.end() ? old->since : parts_.loop.now()});
  }
  lines_ = std::move(lines);
  std::erase_if(memory_.nicknames, [this](const auto& entry) {
    return std::ranges::none_of(lines_, [text = entry.first.text()](const Line& line) {
      return std::ranges::count(line.route.via, text) +
                 std::ranges::count(line.route.clients, text) !=
             0;
    });
  });
  errors_ = std::move(list.errors);
  return true;
}

void MeshRoutes::on_timer() {
  const auto* document = parts_.config.news().document(trust::ConfigKind::routes);
  if (!signature_ || (document != nullptr && document->signature != signature_) ||
      guests_revision_ != parts_.node.members().guests().revision()) {
    static_cast<void>(restore());
  } else if (!lines_.empty() && decide()) {
    static_cast<void>(install());
  }
  if (lines_.empty()) return;
  timer_.arm(parts_.loop.now() + kGatewayInterval);
  if (watcher_ != nullptr && reader_.is_due(parts_.loop.now()))
    watcher_->on_changes({.routes = true});
}

host_watch::Finding MeshRoutes::restore() {
  const auto access = access_mode(parts_.options, parts_.peer);
  const bool new_mode = std::exchange(access_, access) != access;
  const bool new_input = read_list() || new_mode;
  if (idle_ && !new_input) return {};
  idle_ = false;
  timer_.arm(parts_.loop.now() + kGatewayInterval);
  std::vector<IpNet> prefixes;
  for (const Line& line : lines_) {
    if (line.route.prefix) prefixes.push_back(*line.route.prefix);
  }
  auto around = reader_.read(parts_.loop.now(), parts_.options, prefixes);
  if (!around) return {.wrong = {to_string(around.error())}};
  around_ = std::move(*around);
  if (!lines_.empty()) proxies_.refresh(parts_.loop.now());
  const bool decided = decide();
  const bool changed = read_containers() || decided;
  host_watch::Finding found = install();
  if (changed || new_input) found.put_back.clear();  // nobody removed anything
  idle_ = lines_.empty() && !access_ && found.wrong.empty();
  if (idle_) reader_ = {};
  return found;
}

// Returns whether the plan changes.
bool MeshRoutes::read_containers() {
  const bool has_exit = std::ranges::any_of(decisions_, &routes::Decision::is_our_exit);
  AttachedRoutes::Found attached;
  if (has_exit || (!lines_.empty() && access_ == rules::Mode::enforce))
    attached = attached_routes_.read(parts_.options);
  bypassing_ = has_exit ? attached.bypassing : std::vector<std::string>();
  if (has_exit && parts_.docker.containers() != nullptr) {
    std::ranges::move(find_bypassing_containers(*parts_.docker.containers(), host_.ranges),
                      std::back_inserter(bypassing_));
  }
  around_.routeless = attached.routeless;
  return std::exchange(routeless_, attached.routeless) != attached.routeless;
}

bool MeshRoutes::decide() {
  Reaches reaches;
  routes::Host host = this_host(reaches);
  std::vector<routes::Wanted> next = wanted(host, reaches);
  report_as_gateway(next);
  const bool changed = next != wanted_ || host != host_;
  if (changed) {
    wanted_ = std::move(next);
    host_ = std::move(host);
    std::vector<routes::Decision> decisions = routes::decide(wanted_, host_);
    log_changes(decisions);
    decisions_ = std::move(decisions);
  }
  failover_.record(parts_.loop.now(), decisions_);
  store_memory();
  take_bridge_address();
  return changed;
}

void MeshRoutes::store_memory() {
  if (memory_ == stored_memory_) return;
  stored_memory_ = memory_;
  parts_.state.set(StateWriter::Setting::routes,
                   [memory = memory_](Store& store) { return store.set_route_memory(memory); });
}

RoutePlan MeshRoutes::make_plan() const {
  RouteSettings settings =
      read_route_settings(parts_.options, parts_.peer, parts_.network, parts_.docker);
  settings.udp_ports = parts_.udp_ports;
  const auto is_on_network = [](const routes::Decision& route) {
    return route.state == routes::State::gateway || route.state == routes::State::local;
  };
  if (std::ranges::any_of(decisions_, is_on_network)) {
    settings.mtu = std::min(settings.mtu, smallest_link_mtu(parts_).value_or(settings.mtu));
  }
  return plan_routes(decisions_, settings, around_);
}

host_watch::Finding MeshRoutes::install() {
  std::vector<IpNet> pieces;
  for (const routes::Decision& decision : decisions_) {
    const bool only_guarded = decision.state == routes::State::gateway && !decision.next_hop;
    if (decision.is_default() || only_guarded) continue;
    pieces.insert(pieces.end(), decision.pieces.begin(), decision.pieces.end());
  }
  const bool changed = std::exchange(avoided_, pieces) != pieces;
  if (changed || (!pieces.empty() && avoided_beside_ != host_.routes)) {
    avoided_beside_ = host_.routes;
    parts_.engine.on_mesh(&gossip::Node::avoid_addresses, [this](const IpAddr& address) {
      return routes::captures(avoided_, avoided_beside_, address);
    });
  }
  const RoutePlan plan = make_plan();
  host_watch::Finding found = installer_.install(plan, around_.mesh_routes);
  reader_.on_installed(around_.mesh_routes);
  obstacles_ = find_route_obstacles(decisions_, plan, around_);
  unguarded_ = plan.unguarded;
  failures_ = found.wrong;
  report_applied();
  return found;
}

routes::Host MeshRoutes::this_host(Reaches& reaches) const {
  using routes::Role;
  const Options& options = parts_.options;
  routes::Host host{.accepts = options.accept_routes,
                    .bridge_addresses = around_.bridge_addresses,
                    .routes = around_.own_routes,
                    .protect = around_.dns_servers};
  if (options.ipam) host.ranges = options.ipam->mapping.of(options.ipam->range);
  proxies_.add_to(host.protect);
  for (const IpAddr& address : parts_.node.target_addresses())
    host.protect.push_back({address, Role::peer});
  // A peer that has connected through one of our routes shows no other way there.
  const auto protect = [&](const IpAddr& address, Role role) {
    if (!routes::captures(avoided_, avoided_beside_, address))
      host.protect.push_back({address, role});
  };
  for (const auto& [peer, at] : parts_.node.address_book().entries())
    protect(at.ip, Role::peer);
  for (const gossip::Node::Neighbor& neighbor : parts_.node.neighbors()) {
    protect(neighbor.address, Role::connected_peer);
    if (neighbor.silent) reaches[neighbor.peer] = routes::Reach::silent;
  }
  for (const dataplane::RelayedPeer& relayed : parts_.dataplane.relayed()) {
    if (!relayed.trouble.empty()) reaches[relayed.peer] = routes::Reach::unreachable;
    if (!relayed.direct) continue;
    host.protect.push_back({relayed.direct->to.ip, Role::connected_peer});
    reaches[relayed.peer] = routes::Reach::reachable;
  }
  std::ranges::sort(host.protect);
  const auto is_repeated = [](const routes::Protected& a, const routes::Protected& b) {
    return a.address == b.address && to_string(a.role) == to_string(b.role);
  };
  host.protect.erase(std::unique(host.protect.begin(), host.protect.end(), is_repeated),
                     host.protect.end());
  return host;
}

std::vector<routes::Wanted> MeshRoutes::wanted(const routes::Host& host, const Reaches& reaches) {
  std::vector<routes::Wanted> out;
  first_of_line_.clear();
  bool has_exit = false;
  for (const auto& [route, since] : lines_) {
    routes::Wanted one{.masquerade = route.masquerade};
    for (const std::string& text : route.via)
      one.via.push_back(gateway(text, reaches));
    for (const std::string& text : route.clients)
      one.clients.push_back(client_label(text));
    std::vector<IpNet> prefixes{route.prefix.value_or(IpNet::all(Family::ipv4))};
    if (!route.prefix) {
      one.for_us = !has_exit && std::ranges::any_of(route.clients, [this](const std::string& text) {
        return find_host(text) == parts_.node.name();
      });
      has_exit = has_exit || one.for_us;
      if (!host.ranges.empty()) prefixes.clear();
      for (const IpNet& range : host.ranges)
        prefixes.push_back(IpNet::all(range.family()));
    }
    first_of_line_.push_back(out.size());
    for (const IpNet& prefix : prefixes) {
      one.prefix = prefix;
      const auto hop =
          decisions_.empty() ? installed_hop(around_.mesh_routes, prefix) : std::nullopt;
      if (hop) failover_.resume(parts_.loop.now(), prefix, *hop);
      failover_.recall(parts_.loop.now(), since, one);
      out.push_back(one);
    }
  }
  return out;
}

// Unknown if no single host has that nickname.
PeerName MeshRoutes::find_host(const std::string& text) const {
  if (const auto name = PeerName::parse(text)) return *name;
  if (!tag_in(text).empty()) return {};
  PeerName found;
  for (const auto& [name, record] : parts_.node.topology().peers()) {
    if (record.nickname != text) continue;
    if (found.known()) return {};
    found = name;
  }
  return found;
}

std::string MeshRoutes::label_of(const std::string& text) {
  const auto name = PeerName::parse(text);
  if (!name) return printable(text);
  const gossip::PeerRecord* record = parts_.node.topology().find(*name);
  std::string& label = memory_.nicknames[*name];
  if (record != nullptr && !record->nickname.empty()) label = printable(record->nickname);
  if (label.empty()) label = parts_.config.nickname(*name);
  return label.empty() ? text : label;
}

std::string MeshRoutes::client_label(const std::string& text) {
  const std::string label = label_of(text);
  return namesakes_of_absent(find_host(text)).empty() ? label
                                                      : text + " (an earlier " + label + ")";
}

routes::Gateway MeshRoutes::gateway(const std::string& text, const Reaches& reaches) {
  const PeerName name = find_host(text);
  routes::Gateway out{.name = name, .label = label_of(text), .self = name == parts_.node.name()};
  out.replaced = !namesakes_of_absent(name).empty();
  if (const auto known = reaches.find(name); known != reaches.end()) {
    out.reach = known->second;
  } else if (out.self || parts_.node.routes().unicast().contains(name)) {
    out.reach = routes::Reach::reachable;
  }
  const auto& reports = parts_.config.news().reports();
  if (const auto held = reports.find(name); held != reports.end()) {
    out.facts = trust::gateway_in(held->second.report.fields);
  }
  return out;
}

bool MeshRoutes::is_blocked() {
  if (!parts_.closed()) open_at_ = parts_.loop.now();
  return !around_.bridge_forwards || parts_.loop.now() >= open_at_ + kClosedReportedAfter;
}

// Also enters the facts in `wanted`, which would otherwise lag behind our own report.
void MeshRoutes::report_as_gateway(std::vector<routes::Wanted>& wanted) {
  const bool blocked = is_blocked();
  // Older versions do not read `blocked`.
  trust::GatewayFacts facts{.forwards_ipv4 = around_.forwards[Family::ipv4] && !blocked,
                            .forwards_ipv6 = around_.forwards[Family::ipv6] && !blocked,
                            .firewalled = !parts_.network.forwarding().problems.empty(),
                            .blocked = blocked};
  for (const IpNet& address : around_.bridge_addresses) {
    // Another program's address may move to another host.
    const auto number = number_in(address);
    if (number && std::ranges::count(parts_.network.exposed(), *number, &Exposed::address) != 0) {
      facts.addresses.push_back(address.addr());
    }
  }
  std::vector<routes::Gateway*> own;
  const std::set<IpNet> needed_own_route = std::exchange(memory_.needs_own_route, {});
  hints_.clear();
  for (routes::Wanted& one : wanted) {
    const auto self = std::ranges::find_if(one.via, &routes::Gateway::self);
    if (self == one.via.end()) continue;
    own.push_back(&*self);
    // Whoever gives a tag may not think of this network, so a default route does not count.
    const bool by_tag = one.prefix.prefix_len() != 0 && !served_by_name_.contains(one.prefix);
    routes::Service service = routes::check_service(one.prefix, around_.own_routes,
                                                    needed_own_route.contains(one.prefix));
    if (by_tag && service.works &&
        !routes::check_service(one.prefix, around_.own_routes, true).works) {
      service = {.hint =
                     "a gateway by tag needs a route of its own; if the default route leads there, "
                     "name this host"};
    }
    if (service.needs_own_route) memory_.needs_own_route.insert(one.prefix);
    if (!service.works) facts.unreached.push_back(one.prefix);
    if (!service.hint.empty()) hints_[one.prefix] = service.hint;
  }
  for (routes::Gateway* self : own)
    self->facts = facts;
  // The field's size is far below the limit.
  static_cast<void>(parts_.config.set_field(
      trust::kGatewayTag, own.empty() ? std::nullopt : std::optional(trust::write(facts))));
}

void MeshRoutes::report_applied() {
  const auto* document = parts_.config.news().document(trust::ConfigKind::routes);
  if (document == nullptr || document->signature != signature_) return;
  trust::Applied applied{.number = document->number};
  if (!errors_.empty()) applied.problem = errors_.front();
  if (!failures_.empty()) applied.problem = failures_.front();
  for (const std::size_t first : first_of_line_) {
    const routes::Decision& decision = decisions_[first];
    Writer(applied.detail)
        .u8(static_cast<std::uint8_t>(decision.state))
        .u8(static_cast<std::uint8_t>(decision.chosen.value_or(routes::kGatewaysMax)));
  }
  static_cast<void>(parts_.config.set_applied(trust::ConfigKind::routes, applied));
}

void MeshRoutes::take_bridge_address() {
  const bool needed = std::ranges::any_of(decisions_, [](const routes::Decision& decision) {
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

void MeshRoutes::log_changes(const std::vector<routes::Decision>& next) const {
  for (const routes::Decision& decision : next) {
    const bool known = std::ranges::any_of(decisions_, [&](const routes::Decision& old) {
      return old.wanted.prefix == decision.wanted.prefix && old.state == decision.state &&
             old.next_hop == decision.next_hop;
    });
    if (!known) log(LogLevel::info, "routes", route_label(decision) + ": " + route_text(decision));
  }
}

}  // namespace weft::daemon
