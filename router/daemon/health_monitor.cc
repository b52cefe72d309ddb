// SPDX-License-Identifier: Apache-2.0
#include "router/daemon/health_monitor.h"

#include <algorithm>
#include <utility>

#include "base/version.h"
#include "gossip/node.h"
#include "router/daemon/edges/mesh_config.h"
#include "router/daemon/state/state_writer.h"
#include "router/daemon/status/hosts_format.h"
#include "router/dataplane/forwarding/heartbeat.h"

namespace weft::daemon {
namespace {

// While hosts join, the first one is a cut vertex for a moment.
constexpr std::chrono::seconds kCutVertexShownAfter{10};
constexpr std::chrono::seconds kConnectionsReadEvery{30};
constexpr std::chrono::seconds kChangesStoredEvery{10};
// After a crash, "last seen" is at most this much too early.
constexpr std::chrono::minutes kSightingsStoredEvery{10};

// As a neighbor sees it: this host, if it is one.
std::string address_in(const gossip::Topology& topology, const gossip::PeerRecord& host) {
  const auto seen_by = [&host](const gossip::PeerRecord* neighbor) -> std::string {
    if (neighbor == nullptr) return "";
    const auto found =
        std::ranges::find(neighbor->connections, host.name, &gossip::ConnectionRecord::peer);
    if (found == neighbor->connections.end()) return "";
    const auto at = Endpoint::parse(found->remote_address.text());
    return at && !at->ip.any() ? at->ip.text() : "";
  };
  std::string address = seen_by(&topology.self());
  for (const gossip::ConnectionRecord& connection : host.connections) {
    if (!address.empty()) break;
    address = seen_by(topology.find(connection.peer));
  }
  return address;
}

std::optional<health::MeshView::Report> parse_report(const trust::ReportFields& fields) {
  const auto field = fields.find(trust::kHealthTag);
  if (field == fields.end()) return std::nullopt;
  auto read = health::parse_health(field->second);
  if (!read) return std::nullopt;
  health::MeshView::Report report{.health =
                                      std::make_shared<const health::HostHealth>(std::move(*read))};
  if (const auto departed = fields.find(trust::kDeparturesTag); departed != fields.end()) {
    report.departures = health::parse_departures(departed->second);
  }
  return report;
}

void add_guest_facts(const trust::Guests& guests, health::Host& host) {
  const trust::Guest* guest = guests.find(host.name);
  if (guest != nullptr) host.tags = guest->tags;
  if (!guests.is_ephemeral(host.name)) return;
  const trust::Lease& lease =
      guest != nullptr ? guest->lease : guests.expiries().at(host.name).lease;
  host.lease = std::chrono::seconds(lease.seconds);
}

}  // namespace

HealthMonitor::HealthMonitor(Parts parts, const StoredState& stored)
    : parts_(std::move(parts)),
      table_(parts_.node.name(), parts_.loop.now(), parts_.loop.wall_offset(), stored.hosts),
      pacer_(parts_.node.name().value()),
      signed_with_(stored.trust.signed_with),
      stored_at_(parts_.loop.now()),
      timer_(parts_.loop, [this] { check(); }) {
  timer_.arm(parts_.loop.now() + health::check_interval(stored.hosts.size()));
}

Snapshot HealthMonitor::refresh() {
  Snapshot snapshot = parts_.observe();
  update(snapshot);
  parts_.add_conditions(snapshot);
  return snapshot;
}

void HealthMonitor::check() {
  const Snapshot snapshot = refresh();
  const std::size_t host_count = snapshot.mesh.peers.size();
  // Together with the heartbeats: on an idle host, a wakeup costs as much as the check.
  constexpr Duration kBeat = std::chrono::seconds(1);
  timer_.arm(overlay::next_beat(snapshot.now + health::check_interval(host_count) - kBeat, kBeat));
  for (const auto& [name, report] : view_.reports) {
    if (report.health->leaving)
      parts_.config.on_host_left(name, std::get<PeerUid>(report_stamps_[name]));
  }
  // Both fields are bounded, and the inventory leaves room for them.
  const health::HostHealth own = own_health(snapshot.conditions);
  if (!leaving_ && pacer_.on_check(snapshot.now, own, host_count)) {
    static_cast<void>(parts_.config.set_field(trust::kHealthTag, health::write(own)));
  }
  const std::vector<PeerName> departed = table_.announced();
  if (std::exchange(announced_, departed) != departed) {
    static_cast<void>(parts_.config.set_field(
        trust::kDeparturesTag,
        departed.empty() ? std::nullopt : std::optional(health::write_departures(departed))));
  }
  const bool changed = table_.revision() != stored_revision_;
  if (snapshot.now >= stored_at_ + (changed ? kChangesStoredEvery : kSightingsStoredEvery)) store();
}

bool HealthMonitor::is_leaving(PeerName host) const {
  const auto& reports = parts_.config.news().reports();
  const auto held = reports.find(host);
  const auto report =
      held == reports.end() ? std::nullopt : parse_report(held->second.report.fields);
  return report && report->health->leaving;
}

std::map<PeerName, IpAddr> HealthMonitor::awaited_replacements() const {
  std::map<PeerName, IpAddr> out;
  const std::int64_t now = parts_.loop.wall_offset().unix_seconds(parts_.loop.now());
  for (const trust::Invitation& one : parts_.node.members().guests().roster().invitations) {
    if (!one.replaces.known() || one.cancelled || std::cmp_greater_equal(now, one.expires))
      continue;
    if (const auto address = IpAddr::parse(table_.address(one.replaces)))
      out[one.replaces] = *address;
  }
  return out;
}

void HealthMonitor::store() {
  stored_revision_ = table_.revision();
  stored_at_ = parts_.loop.now();
  parts_.state.set(StateWriter::Setting::hosts,
                   [hosts = table_.stored(parts_.loop.wall_offset())](Store& store) {
                     return store.set_hosts(hosts);
                   });
}

health::HostHealth HealthMonitor::own_health(const Conditions& conditions) const {
  health::HostHealth out{.version = version(),
                         .containers = parts_.count_containers(),
                         .admin = is_admin_host(),
                         .leaving = leaving_};
  for (const IpNet& address : parts_.addresses()) {
    if (out.addresses.size() < health::kMeshAddressesMax) out.addresses.push_back(address.addr());
  }
  health::set_conditions(out, conditions);
  return out;
}

void HealthMonitor::update(const Snapshot& snapshot) {
  read_topology(snapshot.now);
  read_reports();
  read_direct_paths(snapshot);
  read_snapshot(snapshot);
  table_.update(snapshot.now, view_);
  for (const auto& [name, expiry] : parts_.node.members().guests().expiries()) {
    if (!table_.has_departed(name)) table_.remove(snapshot.now, name);
  }
}

void HealthMonitor::add_hosts(Snapshot& snapshot) const {
  snapshot.hosts.reserve(table_.hosts().size());
  const trust::Guests& guests = parts_.node.members().guests();
  for (const auto& [name, host] : table_.hosts()) {
    add_guest_facts(guests, snapshot.hosts.emplace_back(host));
    snapshot.hosts.back().replaceable = host.listed && parts_.node.members().has_signed_document();
  }
  for (const auto& [name, found] : cut_vertices_) {
    if (snapshot.now >= found.second + kCutVertexShownAfter) {
      snapshot.cut_vertices.push_back(found.first);
    }
  }
}

void HealthMonitor::add_own_health(Snapshot& snapshot) const {
  const auto self = std::ranges::find(snapshot.hosts, snapshot.mesh.name, &health::Host::name);
  if (self == snapshot.hosts.end()) return;
  self->health = std::make_shared<const health::HostHealth>(own_health(snapshot.conditions));
  self->version = self->health->version;
}

// A large mesh's connections change often, and hardly ever change an address or a cut vertex.
void HealthMonitor::read_topology(TimePoint now) {
  const gossip::Topology& topology = parts_.node.topology();
  const std::size_t hosts = topology.peers().size();
  const bool due = topology_revision_ != topology.revision() &&
                   (hosts <= gossip::LinkPlan::kFullMeshMax || !cut_vertices_.empty() ||
                    now >= connections_read_at_ + kConnectionsReadEvery);
  const std::uint64_t identities = topology.identity_revision();
  if (std::exchange(identity_revision_, identities) == identities && !due) return;
  std::erase_if(view_.present,
                [&](const auto& entry) { return topology.find(entry.first) == nullptr; });
  for (const auto& [name, record] : topology.peers()) {
    health::MeshView::Present& present = view_.present[name];
    present.nickname = record.nickname;
    if (due || present.address.empty()) present.address = address_in(topology, record);
  }
  if (!due) return;
  topology_revision_ = topology.revision();
  connections_read_at_ = now;
  find_cut_vertices(now);
}

// Pending connections count: they carry frames over TCP if nothing else is left.
void HealthMonitor::find_cut_vertices(TimePoint now) {
  // Ephemeral hosts come and go, so they are no second path, and no loss.
  const auto lasts = [&node = parts_.node](PeerName name) {
    return name == node.name() || !node.members().guests().is_ephemeral(name);
  };
  std::vector<health::Edge> edges;
  for (const auto& [name, record] : parts_.node.topology().peers()) {
    for (const gossip::ConnectionRecord& connection : record.connections) {
      if (name < connection.peer && lasts(name) && lasts(connection.peer))
        edges.emplace_back(name, connection.peer);
    }
  }
  const auto before = std::exchange(cut_vertices_, {});
  for (const health::CutVertex& vertex : health::cut_vertices(parts_.node.name(), edges)) {
    const auto known = before.find(vertex.host);
    cut_vertices_[vertex.host] = {vertex, known == before.end() ? now : known->second.second};
  }
}

void HealthMonitor::read_reports() {
  const peer::ConfigNews& news = parts_.config.news();
  const std::uint64_t revision =
      news.revision(trust::kHealthTag) + news.revision(trust::kDeparturesTag);
  if (std::exchange(reports_revision_, revision) == revision) return;
  for (const auto& [name, held] : news.reports()) {
    const ReportStamp stamp{held.report.uid, held.report.version, !held.stale_since};
    if (std::exchange(report_stamps_[name], stamp) == stamp) continue;
    view_.reports.erase(name);
    if (auto report = parse_report(held.report.fields)) {
      report->current = !held.stale_since;
      view_.reports.emplace(name, std::move(*report));
    }
  }
  if (report_stamps_.size() == news.reports().size()) return;
  const auto is_gone = [&news](const auto& entry) {
    return !news.reports().contains(entry.first);
  };
  std::erase_if(report_stamps_, is_gone);
  std::erase_if(view_.reports, is_gone);
}

// A host that gossip has lost is online for as long as its state arrives over a direct path.
void HealthMonitor::read_direct_paths(const Snapshot& snapshot) {
  for (const PeerName name : std::exchange(synced_by_path_, {})) {
    if (!parts_.node.knows(name)) view_.present.erase(name);
    const auto report = view_.reports.find(name);
    if (report != view_.reports.end())
      report->second.current = std::get<bool>(report_stamps_[name]);
  }
  for (const dataplane::RelayedPeer& relayed : snapshot.relayed) {
    if (!relayed.direct || !parts_.config.is_synced_by_path(relayed.peer)) continue;
    const auto report = view_.reports.find(relayed.peer);
    if (report == view_.reports.end()) continue;
    report->second.current = true;
    view_.present.try_emplace(relayed.peer);
    synced_by_path_.push_back(relayed.peer);
  }
}

void HealthMonitor::read_snapshot(const Snapshot& snapshot) {
  const health::PathFacts paths = path_facts(snapshot);
  for (auto& [name, present] : view_.present)
    present.reachable = paths.of(name).carries_traffic();
  view_.listed.clear();
  for (const auto& [name, key] : parts_.node.members().document().member_list) {
    if (!trust::is_placeholder(key)) view_.listed.insert(view_.listed.end(), name);
  }
  for (const auto& [name, guest] : parts_.node.members().guests().all()) {
    if (!guest.ephemeral()) view_.listed.insert(name);
  }
  view_.owners.reset();
  if (!snapshot.ipam || snapshot.ipam->entries.empty()) return;
  auto& owners = view_.owners.emplace();
  for (const ipam::RingEntryStatus& entry : snapshot.ipam->entries)
    owners.try_emplace(entry.peer, entry.nickname);
}

void HealthMonitor::on_signed(const crypto::HostKey& admin) {
  if (std::exchange(signed_with_, admin) == admin) return;
  parts_.state.set(StateWriter::Setting::signed_with,
                   [admin](Store& store) { return store.set_signed_with(admin); });
}

void HealthMonitor::on_removed(const std::string& host) {
  // The table may not know yet that the host is offline.
  update(parts_.observe());
  table_.remove(parts_.loop.now(), PeerName::parse(host).value_or(PeerName()));
  check();
  store();
}

void HealthMonitor::on_leaving() {
  leaving_ = true;
  static_cast<void>(
      parts_.config.set_field(trust::kHealthTag, health::write(own_health(refresh().conditions))));
}

}  // namespace weft::daemon
