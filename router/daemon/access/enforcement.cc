// SPDX-License-Identifier: Apache-2.0
#include "router/daemon/access/enforcement.h"

#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include "router/daemon/control/log.h"
#include "router/daemon/docker/docker_service.h"
#include "router/daemon/edges/engine.h"
#include "router/daemon/edges/mesh_config.h"
#include "router/daemon/routes/mesh_routes.h"
#include "router/daemon/state/state_writer.h"
#include "router/dataplane/dataplane.h"
#include "router/dns/core/marks.h"
#include "router/dns/core/short_id.h"
#include "router/host/linux/addr.h"
#include "router/host/linux/attached_port.h"
#include "router/host/linux/bridge.h"
#include "router/host/linux/neighbour.h"
#include "router/host/linux/pod_link.h"
#include "router/peer/peer.h"

namespace weft::daemon {
namespace {

constexpr std::chrono::milliseconds kUpdatePause{20};
constexpr std::chrono::milliseconds kUpdateInterval{500};
// In a large mesh, rebuilding the view takes at most a fifth of the control thread's time.
constexpr int kRebuildPauseFactor = 5;
// After a start, other hosts' reports have this long to arrive before connections are cut.
constexpr std::chrono::seconds kReportsSettle{10};
// A host that has left keeps a contested address this long, because its weaver may be restarting.
constexpr std::chrono::seconds kYieldAfter{10};
// Conflicts also depend on the IPAM ring and on that time, which change without a report.
constexpr std::chrono::seconds kConflictsReviewedEvery{2};
// Leaves room for the report's other fields.
constexpr std::size_t kInventoryBytesMax = 200UL * 1024;
constexpr std::string_view kNotAContainer = "weave:";  // begins such an owner of addresses

bool has_rules(const peer::StoreConfig& change) {
  return change.document.kind == trust::ConfigKind::rules;
}

// A host must not contest the addresses that others have got since it was removed.
void omit_denied(const std::set<Ipv4Addr>& denied, OwnContainers& own) {
  const auto is_denied = [&denied](const IpAddr& address) {
    return denied.contains(address.last_32_bits());
  };
  std::erase_if(own.bridge, is_denied);
  std::erase_if(own.addresses, is_denied);
}

// Hosts without an inventory are left out.
std::vector<rules::Host> reporting_hosts(const MeshConfig& config) {
  std::vector<rules::Host> out;
  for (const auto& [name, held] : config.news().reports()) {
    const auto field = held.report.fields.find(trust::kInventoryTag);
    if (field == held.report.fields.end()) continue;
    rules::Host host{.name = name, .nickname = config.nickname(name), .inventory = {}};
    if (auto inventory = rules::parse_inventory(field->second)) {
      host.inventory = std::move(*inventory);
    }
    out.push_back(std::move(host));
  }
  return out;
}

HostStations reported_stations(const MeshConfig& config, const std::set<PeerName>& gone) {
  HostStations out;
  for (const auto& [name, held] : config.news().reports()) {
    const auto field = held.report.fields.find(trust::kStationsTag);
    if (field == held.report.fields.end() || gone.contains(name)) continue;
    if (auto stations = rules::parse_stations(field->second)) out[name] = std::move(*stations);
  }
  return out;
}

// Nothing for a port that does not lead to a container.
std::optional<rules::Station> station_behind(linux_net::Netlink& nl, const linux_net::Link& port,
                                             const linux_net::PodGuard* guard) {
  if (guard != nullptr) return rules::Station{.mac = guard->mac, .addresses = guard->addresses};
  if (!port.peer_is_elsewhere) return std::nullopt;
  const auto inside = linux_net::find_peer_link(nl, port);
  if (!inside) return std::nullopt;
  const auto addresses = linux_net::attached_addresses(port).value_or(std::set<IpAddr>());
  return rules::Station{.mac = inside->mac, .addresses = {addresses.begin(), addresses.end()}};
}

Bytes stations_field(linux_net::Netlink& nl, rules::Station bridge,
                     const std::vector<linux_net::Link>& ports,
                     const linux_net::GuardTable& guards) {
  std::vector<rules::Station> stations;
  stations.push_back(std::move(bridge));
  for (const linux_net::Link& port : ports) {
    auto station = station_behind(nl, port, guards.find(port.name));
    if (station) stations.push_back(std::move(*station));
  }
  return rules::write_stations(stations);
}

void add_chosen_names(const std::string& id, const DockerContainer& container, OwnContainers& own) {
  for (const NamedAddress& named : container.names)
    if (!dns::is_short_id(named.name, id)) own.names.insert(named);
}

}  // namespace

Enforcement::Enforcement(const AccessParts& parts, std::function<void()> on_open)
    : parts_(parts),
      on_open_(std::move(on_open)),
      started_(parts.loop.now()),
      view_{.self = parts.config.self(), .bridge = parts.options.bridge},
      docker_guards_(parts.options.bridge, parts.options.cni_state_dir),
      agent_(parts.loop, parts.options, [this] { update_soon(); }),
      timer_(parts.loop, [this] { update(); }) {
  if (const auto& ipam = parts.options.ipam) view_.range = ipam->mapping.of(ipam->range);
  // Without notifications, the periodic update finds the changes.
  auto watch = linux_net::NftWatch::open(linux_net::kPolicyTable, {});
  if (!watch) return;
  linux_net::NftWatch& tables = tables_.emplace(std::move(*watch));
  on_tables_ = std::make_unique<io::ReadableFd>(parts.loop, tables.fd(), [this, &tables] {
    const linux_net::NftWatch::News news = tables.take();
    if (news.foreign || news.lost) update_soon();
  });
}

void Enforcement::set_rules(const trust::ConfigDocument& document, const rules::RuleSet& set) {
  number_ = document.number;
  set_ = set;
  enforces_ = set.mode == rules::Mode::enforce;
  gate_.set_wanted(parts_.loop.now(), rules::stamp_of(document.text, set.mode));
  wrong_line_ = set.file.wrong.empty() ? "" : set.file.wrong.front().text();
  view_.document = document.text;
  containers_stale_ = view_stale_ = true;
  if (!enforces_) docker_guards_ = {parts_.options.bridge, parts_.options.cni_state_dir};
  if (auto nft = linux_net::Nft::open(); nft && !enforces_) {
    if (const auto gone = remove_docker_guards(*nft); !gone) {
      log(LogLevel::warning, "rules", "anti-spoofing rules: " + to_string(gone.error()));
    }
  }
  update();
}

void Enforcement::on_containers_change() {
  containers_stale_ = true;
  update_soon();
}

void Enforcement::on_reports_change() {
  if (std::exchange(denied_, parts_.peer.denied()) != parts_.peer.denied()) on_containers_change();
  // Most changes of reports only say what a host has applied, which is not part of the view.
  const std::uint64_t revision = parts_.config.news().revision(trust::kInventoryTag) +
                                 parts_.config.news().revision(trust::kStationsTag) +
                                 parts_.peer.node().members().guests().revision();
  if (std::exchange(inventory_revision_, revision) == revision) return;
  view_stale_ = true;
  update_soon();
}

void Enforcement::update_soon() {
  if (std::exchange(due_, true)) return;
  timer_.arm(std::max<TimePoint>(parts_.loop.now(), updated_at_ + pause_));
}

void Enforcement::update() {
  due_ = false;
  updated_at_ = parts_.loop.now();
  timer_.arm(updated_at_ + kUpdateInterval);
  pause_ = kUpdatePause;
  auto nft = linux_net::Nft::open();
  const auto stamp = nft ? linux_net::read_rules_stamp(*nft) : Result<std::string>(nft.error());
  kernel_problem_ = stamp ? "" : "nftables: " + to_string(stamp.error());
  const bool was_closed = closed();
  gate_.update(updated_at_, stamp ? *stamp : "", agent_.has_followed());
  if (parts_.kernel_path) {
    const auto done = closed_table_.keep(closed() ? linux_net::render_closed_table() : "");
    if (!done) kernel_problem_ = "cannot open or close the kernel path: " + done.error().text;
  }
  if (nft && containers_stale_) {
    const Result<> done = report_containers(*nft);
    containers_stale_ = !done;
    report_problem_ = done ? "" : "cannot report all containers: " + to_string(done.error());
  }
  std::vector<rules::RoutedPrefix> routed = routed_prefixes();
  const bool settling = updated_at_ < started_ + kReportsSettle;
  if (is_view_due() || routed != view_.routes || settling != view_.settling) {
    const TimePoint began = parts_.loop.now();
    rebuild_view(std::move(routed), settling);
    set_source_check();
    pause_ = std::max<Duration>(kUpdatePause, kRebuildPauseFactor * (parts_.loop.now() - began));
    timer_.arm(updated_at_ + std::max<Duration>(kUpdateInterval, pause_));
  } else if (closed() != was_closed) {
    set_source_check();
  }
  // Whether the rules are stored is part of the report, and the write ends within milliseconds.
  if (parts_.state.holds<peer::StoreConfig>(has_rules) && parts_.state.trouble().empty()) {
    update_soon();
  }
  // Its size is bounded, and the inventory leaves room for it.
  static_cast<void>(parts_.config.set_applied(trust::ConfigKind::rules,
                                              {.number = number_, .problem = problem()}));
  if (was_closed && !closed()) on_open_();
}

bool Enforcement::is_view_due() const {
  const bool contested = !conflicts_.empty() || !mac_conflicts_.empty();
  return view_stale_ || (contested && updated_at_ >= rebuilt_at_ + kConflictsReviewedEvery);
}

std::vector<rules::Conflict> Enforcement::conflicts() const {
  std::vector<rules::Conflict> out = conflicts_;
  if (!check_) return out;
  for (const auto& claim : parts_.dataplane.false_claims().lasting(parts_.loop.now())) {
    const auto known = std::ranges::find(out, claim.address, &rules::Conflict::address);
    if (known == out.end()) {
      const auto* owner = check_->owner_of(claim.address);
      out.push_back({claim.address, owner != nullptr ? owner->host : PeerName(), {claim.host}});
    } else if (std::ranges::count(known->losers, claim.host) == 0) {
      known->losers.push_back(claim.host);
    }
  }
  return out;
}

std::string Enforcement::problem() const {
  std::string cause = kernel_problem_.empty() ? agent_.problem() : kernel_problem_;
  if (cause.empty() && !gate_.loaded()) {
    cause = "weave-npc has not loaded them yet";
  }
  if (closed()) return "traffic from other hosts is dropped until the rules are loaded: " + cause;
  if (!cause.empty()) return cause;
  if (parts_.state.holds<peer::StoreConfig>(has_rules)) {
    const std::string disk = parts_.state.trouble();
    if (disk.empty()) return "they are loaded, but not stored yet";
    return "they are loaded, but a restart would lose them: " + disk;
  }
  if (!wrong_line_.empty()) return wrong_line_ + ". It allows nothing; upgrade Weft there";
  return report_problem_.empty() ? docker_guards_.problem() : report_problem_;
}

Result<> Enforcement::report_containers(linux_net::Nft& nft) {
  auto nl = linux_net::Netlink::open();
  if (!nl) return nl.error();
  const auto bridge = linux_net::find_link(*nl, parts_.options.bridge);
  if (!bridge) return bridge.error();
  const auto ports = linux_net::bridge_ports(*nl, bridge->index);
  if (!ports) return ports.error();
  const auto addresses = linux_net::link_addrs(*nl, bridge->index);
  if (!addresses) return addresses.error();
  const auto guards = linux_net::list_guards(nft);
  if (!guards) return guards.error();
  if (const auto* docker = parts_.docker.containers(); docker != nullptr && enforces_) {
    docker_guards_.keep(nft, *guards, *ports, *docker);
  }
  OwnContainers own{.domain = parts_.options.dns.domain};
  for (const IpNet& address : *addresses)
    own.bridge.push_back(address.addr());
  // These also have the addresses that weaver has not allocated.
  for (const linux_net::Link& port : *ports) {
    const linux_net::PodGuard* guard = guards->find(port.name);
    if (guard != nullptr) own.addresses.insert(guard->addresses.begin(), guard->addresses.end());
    if (auto attached = linux_net::attached_addresses(port)) own.addresses.merge(*attached);
  }
  record_older_attachments(*nl, *ports);
  add_registered(own);
  omit_denied(parts_.peer.denied(), own);
  rules::Inventory inventory = own_inventory(own);
  const std::size_t left_out = rules::fit_inventory(inventory, kInventoryBytesMax);
  Bytes field;
  rules::write_inventory(inventory, field);
  if (auto done = parts_.config.set_field(trust::kInventoryTag, std::move(field)); !done)
    return done;
  field = stations_field(*nl, {.mac = bridge->mac, .addresses = inventory.bridge}, *ports, *guards);
  if (auto done = parts_.config.set_field(trust::kStationsTag, std::move(field)); !done)
    return done;
  if (left_out == 0) return {};
  return Error{.code = Errc::too_large, .what = "this host has too many containers or names"};
}

// Older versions of `weave attach` record no addresses, and such a port is trusted with any.
void Enforcement::record_older_attachments(linux_net::Netlink& nl,
                                           const std::vector<linux_net::Link>& ports) const {
  std::map<std::string, linux_net::IfIndex> unrecorded;
  for (const linux_net::Link& port : ports) {
    if (port.up && !linux_net::attached_addresses(port)) unrecorded[port.name] = port.index;
  }
  if (parts_.peer.allocator() == nullptr) return;
  for (const auto& [owner, held] : parts_.peer.allocator()->owned()) {
    const auto port = unrecorded.find(linux_net::attached_link_name(owner));
    if (port == unrecorded.end()) continue;
    std::set<IpAddr> addresses;
    for (const IpNet& address : mapping_of(parts_.options).of(held))
      addresses.insert(address.addr());
    // The port may just have gone. If not, the next update tries again.
    static_cast<void>(linux_net::record_attached_addresses(nl, port->second, addresses));
  }
}

void Enforcement::add_registered(OwnContainers& own) const {
  const AddressMapping mapping = mapping_of(parts_.options);
  if (const ipam::Allocator* allocator = parts_.peer.allocator()) {
    for (const auto& [owner, held] : allocator->owned()) {
      if (owner.starts_with(kNotAContainer)) continue;
      for (const IpNet& address : mapping.of(held))
        own.addresses.insert(address.addr());
    }
  }
  if (const peer::NameNews* names = parts_.peer.names()) {
    for (const dns::Entry& entry : names->table().own_entries()) {
      if (!dns::is_default_hostname(entry.name, entry.container))
        own.names.insert({entry.address, entry.name, dns::marks_of(entry.container).alias});
      // With live-restore they run while Docker does not answer.
      if (entry.container.ends_with(dns::kOfDocker)) own.addresses.insert(entry.address);
    }
  }
  if (parts_.docker.containers() == nullptr) return;
  for (const auto& [id, container] : *parts_.docker.containers()) {
    own.addresses.insert(container.running_addresses.begin(), container.running_addresses.end());
    add_chosen_names(id, container, own);
    if (container.service.empty()) continue;
    for (const IpAddr& address : container.running_addresses)
      own.names.insert({address, container.service + "." + own.domain, true});
  }
}

std::vector<rules::RoutedPrefix> Enforcement::routed_prefixes() const {
  std::map<IpNet, std::vector<PeerName>> gateways;
  for (const routes::Decision& decision : parts_.routes.decisions()) {
    for (const routes::Gateway& gateway : decision.wanted.via)
      gateways[decision.wanted.prefix].push_back(gateway.name);
  }
  std::vector<rules::RoutedPrefix> out;
  out.reserve(gateways.size());
  for (auto& [prefix, names] : gateways)
    out.push_back({prefix, std::move(names)});
  return out;
}

rules::Claims::Context Enforcement::claims_context() const {
  rules::Claims::Context out{.ring_owner = [this](const IpAddr& address) {
    return parts_.dataplane.ring_owner(address);
  }};
  for (const auto& [name, held] : parts_.config.news().reports()) {
    const bool has_left = held.stale_since && updated_at_ >= *held.stale_since + kYieldAfter;
    if (has_left && !parts_.config.is_synced_by_path(name)) out.gone.insert(name);
  }
  return out;
}

void Enforcement::rebuild_view(std::vector<rules::RoutedPrefix> routed, bool settling) {
  view_stale_ = false;
  rebuilt_at_ = updated_at_;
  view_.routes = std::move(routed);
  view_.settling = settling;
  view_.hosts = reporting_hosts(parts_.config);
  for (rules::Host& host : view_.hosts) {
    if (const auto* guest = parts_.peer.node().members().guests().find(host.name))
      host.tags = guest->tags;
  }
  const rules::Claims::Context context = claims_context();
  conflicts_ = claims_.settle(view_, set_, context);
  stations_ = reported_stations(parts_.config, context.gone);
  mac_conflicts_ = duplicated_macs(stations_, view_.self);
  parts_.owned_names =
      enforces_ ? confirmed_names(view_, set_, parts_.options.dns.domain) : dns::OwnedNames();
  parts_.owned_names.has_registered = [&peer = parts_.peer](PeerName host, const std::string& name,
                                                            const IpAddr& address) {
    return peer.names() != nullptr &&
           std::ranges::any_of(
               peer.names()->table().entries_named(name), [&](const dns::Entry& entry) {
                 return entry.alive() && entry.origin == host && entry.address == address;
               });
  };
  agent_.set_view(
      rules::write_view(conflicts_.empty() ? view_ : without_local_duplicates(view_, conflicts_)));
}

void Enforcement::set_source_check() {
  const auto before = std::exchange(check_, nullptr);
  if (enforces_) {
    overlay::SourceCheck::Config config = source_owners(view_, set_, conflicts_, stations_);
    config.closed = closed();
    check_ = std::make_shared<const overlay::SourceCheck>(std::move(config));
  }
  parts_.engine.with_packets([&](TimePoint, auto& out) {
    parts_.dataplane.on_sources(check_);
    if (!before || !check_) return;
    for (const auto& owner : owners_to_announce(*before, *check_, view_.self)) {
      parts_.dataplane.announce(owner.host,
                                linux_net::address_announcement(owner.mac, owner.address), out);
    }
  });
}

}  // namespace weft::daemon
