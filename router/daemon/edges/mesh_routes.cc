// SPDX-License-Identifier: Apache-2.0
#include "router/daemon/edges/mesh_routes.h"

#include <algorithm>
#include <utility>

#include "base/ident.h"
#include "base/printable.h"
#include "base/text.h"
#include "router/daemon/control/log.h"
#include "router/daemon/options/mesh_options.h"
#include "router/daemon/status/routes_format.h"
#include "router/host/linux/mesh_routing.h"

namespace weft::daemon {
namespace {

// Gateways are checked this often, without a system call.
constexpr std::chrono::milliseconds kGatewayInterval{500};
// The kernel sends the watcher no notice of routes or of forwarding.
constexpr std::chrono::seconds kKernelInterval{3};
constexpr std::chrono::milliseconds kKernelPause{300};
// While the reports on a new route arrive, the order of its gateways counts, not which came first.
constexpr std::chrono::seconds kRouteSettling{3};
// After a start, the gateway of the earlier run has this long to be heard from.
constexpr std::chrono::seconds kRouteHold{5};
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

}  // namespace

MeshRoutes::MeshRoutes(Parts parts)
    : parts_(std::move(parts)),
      installer_(parts_.options, parts_.network, parts_.udp_ports),
      proxies_(parts_.loop, parts_.options, [this] { timer_.arm(parts_.loop.now()); }),
      started_(parts_.loop.now()),
      // weave-kube, which passes --routes, gives the bridge an address of its own choice.
      address_at_(parts_.options.routes.empty() ? started_ : started_ + kAddressRetry),
      timer_(parts_.loop, [this] { on_timer(); }) {
  parts_.config.on_change([this] { timer_.arm(parts_.loop.now()); });
}

void MeshRoutes::watch(host_watch::HostWatcher& watcher) {
  watcher.keep({.name = "subnet routes", .interval = kKernelInterval, .pause = kKernelPause},
               {.links = true, .addresses = true, .own_rules = true}, [this] { return restore(); });
}

// Returns whether the list has changed.
bool MeshRoutes::read_list() {
  const auto* document = parts_.config.news().document(trust::ConfigKind::routes);
  const crypto::Signature signature =
      document != nullptr ? document->signature : crypto::Signature{};
  if (std::exchange(signature_, signature) == signature) return false;
  routes::RouteList list = routes::parse_route_list(document != nullptr ? document->text : "");
  for (const routes::RouteLine& own : parts_.options.routes) {
    if (!own.prefix ||
        std::ranges::count(list.lines, own.prefix, &routes::RouteLine::prefix) == 0) {
      list.lines.push_back(own);
    }
  }
  std::vector<Line> lines;
  for (routes::RouteLine& route : list.lines) {
    const auto old = std::ranges::find(lines_, route, &Line::route);
    lines.push_back({std::move(route), old != lines_.end() ? old->since : parts_.loop.now()});
  }
  lines_ = std::move(lines);
  errors_ = std::move(list.errors);
  idle_ = false;
  return true;
}

void MeshRoutes::on_timer() {
  const auto* document = parts_.config.news().document(trust::ConfigKind::routes);
  if (!signature_ || (document != nullptr && document->signature != signature_)) {
    static_cast<void>(restore());
  } else if (!idle_ && decide()) {
    static_cast<void>(install());
  }
  if (!idle_) timer_.arm(parts_.loop.now() + kGatewayInterval);
}

host_watch::Finding MeshRoutes::restore() {
  const bool new_list = read_list();
  if (idle_) return {};
  timer_.arm(parts_.loop.now() + kGatewayInterval);
  auto around = read_route_surroundings(parts_.options);
  if (!around) return {.wrong = {to_string(around.error())}};
  around_ = std::move(*around);
  if (!lines_.empty()) proxies_.refresh(parts_.loop.now());
  const bool changed = decide();
  host_watch::Finding found = install();
  if (changed || new_list) found.put_back.clear();  // nobody removed anything
  idle_ = lines_.empty() && found.wrong.empty();
  return found;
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
  take_bridge_address();
  return changed;
}

host_watch::Finding MeshRoutes::install() {
  std::vector<IpNet> pieces;
  for (const routes::Decision& decision : decisions_) {
    if (decision.is_default()) continue;
    pieces.insert(pieces.end(), decision.pieces.begin(), decision.pieces.end());
  }
  const bool changed = std::exchange(avoided_, pieces) != pieces;
  if (changed || (!pieces.empty() && avoided_beside_ != host_.routes)) {
    avoided_beside_ = host_.routes;
    parts_.engine.on_mesh(&gossip::Node::avoid_addresses, [this](const IpAddr& address) {
      return routes::captures(avoided_, avoided_beside_, address);
    });
  }
  host_watch::Finding found = installer_.install(decisions_, host_.ranges, around_);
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
  for (const auto& [peer, at] : parts_.node.address_book().entries())
    host.protect.push_back({at.ip, Role::peer});
  for (const gossip::Node::Neighbor& neighbor : parts_.node.neighbors()) {
    host.protect.push_back({neighbor.address, Role::connected_peer});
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
      recall_gateway(one, since);
      out.push_back(one);
    }
  }
  return out;
}

// Enters the gateway in use: that of the last decision or, after a start, the kernel's.
void MeshRoutes::recall_gateway(routes::Wanted& wanted, TimePoint since) const {
  const TimePoint now = parts_.loop.now();
  const auto before = std::ranges::find_if(decisions_, [&](const routes::Decision& decision) {
    return decision.wanted.prefix == wanted.prefix && decision.next_hop;
  });
  const bool resumed = decisions_.empty() || (before != decisions_.end() && before->wanted.hold);
  wanted.next_hop = before != decisions_.end() ? before->next_hop : std::nullopt;
  if (decisions_.empty()) wanted.next_hop = installed_hop(around_.mesh_routes, wanted.prefix);
  wanted.hold = resumed && wanted.next_hop && now < started_ + kRouteHold;
  if (!wanted.hold && now < since + kRouteSettling) wanted.next_hop.reset();
}

// Unknown if no single host has that nickname.
PeerName MeshRoutes::find_host(const std::string& text) const {
  if (const auto name = PeerName::parse(text)) return *name;
  PeerName found;
  for (const auto& [name, record] : parts_.node.topology().peers()) {
    if (record.nickname != text) continue;
    if (found.known()) return {};
    found = name;
  }
  return found;
}

routes::Gateway MeshRoutes::gateway(const std::string& text, const Reaches& reaches) {
  const PeerName name = find_host(text);
  const gossip::PeerRecord* record = parts_.node.topology().find(name);
  std::string& label = labels_[text];
  if (record != nullptr && !record->nickname.empty()) label = printable(record->nickname);
  if (label.empty() && name.known()) label = parts_.config.nickname(name);
  if (label.empty()) label = printable(text);
  routes::Gateway out{.name = name, .label = label, .self = name == parts_.node.name()};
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

// Also enters the facts in `wanted`, which would otherwise lag behind our own report.
void MeshRoutes::report_as_gateway(std::vector<routes::Wanted>& wanted) {
  trust::GatewayFacts facts{.forwards_ipv4 = around_.forwards[Family::ipv4],
                            .forwards_ipv6 = around_.forwards[Family::ipv6],
                            .firewalled = !parts_.network.forwarding().problems.empty()};
  for (const IpNet& address : around_.bridge_addresses) {
    // Another program's address may move to another host.
    const auto number = number_in(address);
    if (number && std::ranges::count(parts_.network.exposed(), *number, &Exposed::address) != 0) {
      facts.addresses.push_back(address.addr());
    }
  }
  std::vector<routes::Gateway*> own;
  std::set<IpNet> had_route;
  for (routes::Wanted& one : wanted) {
    const auto self = std::ranges::find_if(one.via, &routes::Gateway::self);
    if (self == one.via.end()) continue;
    own.push_back(&*self);
    // When a LAN's interface goes down, the default route does not lead there in its place.
    const routes::OwnRoute* route = routes::covering_route(around_.own_routes, one.prefix);
    const bool specific = route != nullptr && !routes::is_catch_all(route->to);
    if (specific || had_route_.contains(one.prefix)) had_route.insert(one.prefix);
    const bool inside = std::ranges::any_of(around_.own_routes, [&](const routes::OwnRoute& part) {
      return part.usable && !routes::is_catch_all(one.prefix) &&
             one.prefix.contains(part.to.addr()) && part.to.prefix_len() > one.prefix.prefix_len();
    });
    const bool reached =
        route != nullptr && route->usable && specific == had_route.contains(one.prefix);
    if (!reached && !inside) facts.unreached.push_back(one.prefix);
  }
  had_route_ = std::move(had_route);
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

RoutesStatus MeshRoutes::status() const {
  const peer::ConfigNews& news = parts_.config.news();
  const auto* document = news.document(trust::ConfigKind::routes);
  return {.decisions = decisions_,
          .errors = errors_,
          .key_replaced =
              document != nullptr && !document->text.empty() && !news.is_admin(document->admin),
          .rejected = news.rejected_count()};
}

}  // namespace weft::daemon
