// SPDX-License-Identifier: Apache-2.0
#include "router/daemon/map/map_json.h"

#include <algorithm>
#include <cmath>
#include <map>
#include <set>

#include "base/json/json.h"
#include "router/daemon/map/reach.h"
#include "router/daemon/status/format.h"
#include "router/daemon/status/hosts_format.h"
#include "router/daemon/status/link_format.h"
#include "router/daemon/status/mesh_conditions.h"
#include "router/daemon/status/report_json.h"
#include "router/daemon/status/routes_format.h"
#include "router/dns/core/domain_name.h"
#include "router/dns/core/short_id.h"

namespace weft::daemon {
namespace {

using MapObject = nlohmann::ordered_json;

// Characters of a container's id that tell it from others.
constexpr std::size_t kShortId = 12;
// Owners of addresses that are no containers: "weave:expose", "weave:reserved".
constexpr std::string_view kNoContainer = "weave:";
// With more names than this in the mesh other hosts' containers are left out: a look would take the
// control thread too long.
constexpr std::size_t kNamesToldMax = 5000;

double rounded(double value, double steps) {
  return std::round(value * steps) / steps;
}

MapObject milliseconds(const std::optional<Duration>& trip) {
  if (!trip) return nullptr;
  return rounded(std::chrono::duration<double, std::milli>(*trip).count(), 100);
}

MapObject conditions(const Conditions& all) {
  MapObject out = MapObject::array();
  for (const Condition& one : all) {
    out.push_back({{"code", one.code},
                   {"severity", std::string(to_string(one.severity))},
                   {"subject", one.subject},
                   {"text", one.text}});
  }
  return out;
}

MapObject health_of(const Snapshot& snapshot, const HostReach& reached) {
  const health::Host target;
  const health::Host& host = reached.member != nullptr ? *reached.member : target;
  const health::HostHealth none;
  const health::HostHealth& report = host.health ? *host.health : none;
  std::vector<std::string> mesh_addresses;
  mesh_addresses.reserve(host.mesh_addresses.size());
  for (const IpAddr& address : host.mesh_addresses)
    mesh_addresses.push_back(address.text());
  return {{"health", std::string(host_state(host))},
          {"meshAddresses", mesh_addresses},
          {"conditions", conditions(report.conditions)},
          {"conditionsOmitted", report.omitted_problems + report.omitted_advice},
          {"reportAgeSeconds", seconds_since(snapshot, host.stale_since)},
          {"version", printable(host.version)},
          {"lastSeenSeconds", seconds_since(snapshot, host.last_seen)},
          {"containerCount", report.containers ? MapObject(*report.containers) : MapObject()},
          {"roles",
           reached.member != nullptr ? host_roles(snapshot, host) : std::vector<std::string>()},
          {"replaceable", host.replaceable},
          {"removable", reached.member != nullptr && may_be_gone(snapshot, host)}};
}

class Map {
 public:
  Map(const Snapshot& snapshot, const MapDetails& details)
      : snapshot_(snapshot), details_(details), hosts_(reach(snapshot)) {
    if (details.containers != nullptr) learn_containers();
    if (details.traffic == nullptr) return;
    for (const auto& [address, name] : details.traffic->names)
      names_.try_emplace(address, std::set{printable(name)});
    for (const Conversation& one : details.traffic->conversations) {
      const PeerName from = host_of(one.from), to = host_of(one.to.ip.last_32_bits());
      talks_.push_back({.conversation = &one, .from = from, .to = to});
      if (from == to) continue;
      for (const PeerName end : {from, to}) {
        if (!end.known()) continue;
        Exchanged& exchanged = exchanged_[end];
        exchanged.bits += one.bits_per_second;
        if (one.round_trip) {
          exchanged.trip = std::min(exchanged.trip.value_or(*one.round_trip), *one.round_trip);
        }
      }
    }
  }

  MapObject json() const {
    return {{"version", 1},
            {"self", snapshot_.mesh.name.text()},
            {"hosts", hosts()},
            {"links", links()},
            {"relayed", relayed()},
            {"routes", subnet_routes()},
            {"flows", flows()},
            {"degraded", texts_of(snapshot_.conditions, Severity::problem)},
            {"conditions", conditions(snapshot_.conditions)}};
  }

 private:
  struct Talk {
    const Conversation* conversation;
    PeerName from, to;  // hosts; unknown: outside the mesh
  };
  struct Exchanged {  // with a host
    std::uint64_t bits = 0;
    std::optional<Duration> trip;
  };

  using Containers = std::map<std::string, std::set<Ipv4Addr>>;  // id → addresses

  // This host's are known by their addresses, those of others by the names that they gave.
  void learn_containers() {
    Containers& ours = containers_[snapshot_.mesh.name];
    std::set<Ipv4Addr> held;
    for (const auto& [ident, addresses] : *details_.containers) {
      if (ident.starts_with(kNoContainer)) continue;
      for (const Cidr address : addresses) {
        ours[ident].insert(address.addr());
        held.insert(address.addr());
      }
    }
    if (!snapshot_.dns) return;
    const bool tell_others = snapshot_.dns->living <= kNamesToldMax;
    for (const dns::Entry& entry : snapshot_.dns->entries) {
      if (!entry.alive() || dns::is_default_hostname(entry.name, entry.container)) continue;
      const std::string name = dns::without_domain(entry.name, snapshot_.dns->domain);
      const Ipv4Addr number = entry.address.last_32_bits();
      // Docker numbers the two families independently, and its containers have IPv4.
      if (!entry.address.is_ipv4() && entry.container.ends_with(dns::kOfDocker)) continue;
      names_[number].insert(printable(name));
      if (!dns::marks_of(entry.container).alias) own_names_.try_emplace(number, printable(name));
      const bool here = entry.origin == snapshot_.mesh.name;
      if (entry.container.starts_with(kNoContainer) || held.contains(number)) continue;
      if (!here && !tell_others) continue;
      containers_[entry.origin][dns::without_marks(entry.container)].insert(number);
    }
  }

  MapObject hosts() const {
    const double all = snapshot_.ipam ? static_cast<double>(snapshot_.ipam->universe_size) : 0;
    MapObject out = MapObject::array();
    for (const HostReach& host : hosts_) {
      const double share = all > 0 ? 100 * static_cast<double>(host.owns) / all : 0;
      out.push_back({{"name", host.name},
                     {"nickname", printable(host.nickname)},
                     {"address", host.address},
                     {"reachable", host.reachable},
                     {"share", rounded(share, 10)},
                     {"connections", host.connections},
                     {"containers", containers(host)},
                     {"neighbors", MapObject::array()}});
      out.back().update(health_of(snapshot_, host));
    }
    add_neighbors(out);
    return out;
  }

  void add_neighbors(MapObject& hosts) const {
    std::map<PeerName, std::size_t> indexes;
    for (std::size_t i = 0; i < hosts_.size(); ++i)
      indexes.emplace(hosts_[i].peer, i);
    for (const gossip::PeerStatus& peer : snapshot_.mesh.peers) {
      MapObject& neighbors = hosts[indexes.at(peer.name)]["neighbors"];
      for (const gossip::ConnectionRecord& connection : peer.connections) {
        const auto other = indexes.find(connection.peer);
        if (connection.established && other != indexes.end()) neighbors.push_back(other->second);
      }
    }
  }

  MapObject containers(const HostReach& host) const {
    const auto known = containers_.find(host.peer);
    if (known == containers_.end()) return nullptr;
    MapObject out = MapObject::array();
    for (const auto& [ident, addresses] : known->second) {
      std::vector<std::string> names;
      std::vector<std::string> texts;
      for (const Ipv4Addr address : addresses) {
        texts.push_back(address.text());
        const auto given = names_.find(address);
        if (given == names_.end()) continue;
        const auto add = [&names](const std::string& name) {
          if (std::ranges::find(names, name) == names.end()) names.push_back(name);
        };
        add(name_of(address));
        std::ranges::for_each(given->second, add);
      }
      out.push_back({{"id", printable(ident)}, {"names", names}, {"addresses", texts}});
    }
    return out;
  }

  MapObject links() const {
    MapObject out = MapObject::array();
    for (const HostReach& host : hosts_)
      if (host.link != nullptr) out.push_back(link_of(host));
    for (const PairApart& pair : pairs_apart(snapshot_.mesh)) {
      out.push_back({{"from", pair.one.text()},
                     {"to", pair.other.text()},
                     {"state", pair.pending ? "pending" : "none"}});
    }
    return out;
  }

  MapObject link_of(const HostReach& host) const {
    const LinkText words = describe(snapshot_, *host.link);
    std::optional<Duration> trip = words.round_trip;
    const std::optional<unsigned> lost = words.lost_percent;
    const auto at = exchanged_.find(host.peer);
    const Exchanged exchanged = at == exchanged_.end() ? Exchanged{} : at->second;
    if (!trip) trip = exchanged.trip;
    return {
        {"from", snapshot_.mesh.name.text()},
        {"to", host.name},
        {"state", std::string(to_string(host.link->state))},
        {"overlay", words.live ? MapObject(words.overlay) : MapObject()},
        {"encrypted", words.encrypted},
        {"mtu", words.mtu ? MapObject(*words.mtu) : MapObject()},
        {"roundTripMs", milliseconds(trip)},
        {"lostPercent", lost ? MapObject(*lost) : MapObject()},
        {"bitsPerSecond", details_.traffic != nullptr ? MapObject(exchanged.bits) : MapObject()},
        {"why", words.reason.empty() ? words.fallback : words.reason}};
  }

  static MapObject direct_path(const HostReach& host) {
    if (!host.direct) return nullptr;
    return {{"address", host.direct->to.text()},
            {"roundTripMs", milliseconds(host.direct->round_trip)}};
  }

  MapObject relayed() const {
    MapObject out = MapObject::array();
    for (const HostReach& host : hosts_) {
      if (!host.relay.known() && !host.direct) continue;
      out.push_back({{"to", host.name},
                     {"by", host_text(host.relay)},
                     {"readable", host.readable},
                     {"why", printable(host.why)},
                     {"direct", direct_path(host)}});
    }
    return out;
  }

  MapObject subnet_routes() const {
    MapObject out = MapObject::array();
    for (const routes::Decision& route : snapshot_.routes.decisions) {
      std::vector<std::string> gateways;
      for (const routes::Gateway& gateway : route.wanted.via) {
        if (gateway.name.known()) gateways.push_back(gateway.name.text());
      }
      out.push_back({{"to", route_label(route)},
                     {"state", std::string(to_string(route.state))},
                     {"exit", route.is_default()},
                     {"gateways", gateways},
                     {"by", route.chosen ? host_text(route.wanted.via[*route.chosen].name) : ""},
                     {"why", route_text(route)}});
    }
    return out;
  }

  MapObject flows() const {
    if (details_.traffic == nullptr) return nullptr;
    MapObject out = MapObject::array();
    for (const Talk& talk : talks_) {
      const Conversation& one = *talk.conversation;
      const std::uint64_t again = one.sent == 0 ? 0 : 100 * one.sent_again / one.sent;
      out.push_back({{"from", name_of(one.from)},
                     {"fromAddress", one.from.text()},
                     {"fromHost", host_text(talk.from)},
                     {"to", name_of(one.to.ip.last_32_bits())},
                     {"toAddress", one.to.ip.text()},
                     {"toHost", host_text(talk.to)},
                     {"port", one.to.port},
                     {"protocol", one.protocol},
                     {"state", std::string(to_string(one.state))},
                     {"bitsPerSecond", one.bits_per_second},
                     {"resentPercent", again},
                     {"roundTripMs", milliseconds(one.round_trip)},
                     {"why", printable(one.why)}});
    }
    return out;
  }

  // Unknown: it is outside the mesh.
  PeerName host_of(Ipv4Addr address) const {
    if (snapshot_.ipam) {
      for (const ipam::RingEntryStatus& entry : snapshot_.ipam->entries)
        if (address >= entry.token && address - entry.token < entry.size) return entry.peer;
    }
    const auto host = std::ranges::find(hosts_, address.text(), &HostReach::address);
    return host == hosts_.end() ? PeerName{} : host->peer;
  }

  static std::string host_text(PeerName peer) { return peer.known() ? peer.text() : ""; }

  // What people call who has the address; else the container's id, else the address.
  std::string name_of(Ipv4Addr address) const {
    if (const auto own = own_names_.find(address); own != own_names_.end()) return own->second;
    const auto given = names_.find(address);
    if (given != names_.end()) return *given->second.begin();
    const auto ours = containers_.find(snapshot_.mesh.name);
    if (ours == containers_.end()) return address.text();
    for (const auto& [ident, addresses] : ours->second)
      if (addresses.contains(address)) return printable(ident.substr(0, kShortId));
    return address.text();
  }

  const Snapshot& snapshot_;
  const MapDetails& details_;
  std::vector<HostReach> hosts_;
  std::map<PeerName, Containers> containers_;        // of hosts where any are known
  std::map<Ipv4Addr, std::set<std::string>> names_;  // printable, never an empty set
  std::map<Ipv4Addr, std::string> own_names_;        // the first of those that is no alias
  std::vector<Talk> talks_;
  std::map<PeerName, Exchanged> exchanged_;
};

}  // namespace

std::string map_json(const Snapshot& snapshot, const MapDetails& details) {
  return compact_json_text(Map(snapshot, details).json());
}

}  // namespace weft::daemon
