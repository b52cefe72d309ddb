// SPDX-License-Identifier: Apache-2.0
#include "tests/sim/lifecycle/recovery.h"

#include "router/daemon/status/mesh_conditions.h"
#include "router/routes/planner.h"

namespace weft::sim::lifecycle {
namespace {

// The keeper needs one check to propose an expiry, and one to reclaim the share.
constexpr std::chrono::seconds kReturnTime{6};
// Routes show a lost connection within this time.
constexpr std::chrono::seconds kCalmTime{3};
constexpr std::chrono::seconds kRequestTime{30};

bool disturbs(Verb verb) {
  constexpr std::array kHarmless{Verb::wait,  Verb::allocate, Verb::age,  Verb::slow,
                                 Verb::apply, Verb::rmpeer,   Verb::reuse};
  return std::ranges::count(kHarmless, verb) == 0;
}

IpAddr bridge_of(std::size_t host) {
  return Ipv4Addr{Fleet::range().addr().value + 1 + static_cast<std::uint32_t>(host)};
}

// All hosts but the admin's are on the routed network.
routes::Inputs inputs_of(const Fleet& fleet, std::size_t host,
                         const std::map<std::size_t, routes::Planner>& planners) {
  const auto net = [](const std::string& text) {
    return IpNet::parse(text).value_or(IpNet());
  };
  routes::Inputs out{
      .host = {.ranges = {net(Fleet::range().text())},
               .bridge_addresses = {net(bridge_of(host).text() + "/22")}},
      .has_departed = [&fleet](PeerName name) { return fleet.departed.contains(name); },
      .kernel = {.forwards_ipv4 = true, .addresses = {bridge_of(host)}},
      .closed = fleet.world.peer_of(host).is_fenced(fleet.world.now())};
  if (host != 0) out.host.routes = {{.to = net("192.168.2.0/24"), .device = "lan"}};
  for (const auto& [other, planner] : planners) {
    out.hosts[fleet.machines.at(other).name] = {"", true, routes::Reach::reachable,
                                                planner.report()};
  }
  return out;
}

}  // namespace

void ShareWatch::before(const Step& step) {
  if (!disturbs(step.verb)) return;
  deadlines_.clear();
  const TimePoint now = fleet_.world.now();
  const bool calm = now >= std::exchange(disturbed_at_, now) + kCalmTime;
  if (calm && (step.verb == Verb::reset || step.verb == Verb::lose))
    expect_return(step.a, step.verb == Verb::reset);
}

void ShareWatch::after_healing() {
  deadlines_.clear();
  for (std::size_t host = 1; host < kHostCount; ++host) {
    if (fleet_.machines.at(host).lost) expect_return(host, false);
    if (!fleet_.connected(0, host) || ledger_.rings_may_conflict()) continue;
    expect_first_share(host);
    expect_reclaimed(host);
  }
}

void ShareWatch::expect_return(std::size_t host, bool leaves) {
  const PeerName name = fleet_.machines.at(host).name;
  if (!ledger_.hosts.at(host).ephemeral() || ledger_.hosts.at(host).named ||
      ledger_.rings_may_conflict())
    return;
  for (std::size_t keeper = 0; keeper < kHostCount; ++keeper) {
    if (!fleet_.world.up(keeper) || !ledger_.is_protected(keeper)) continue;
    const trust::Guests& guests = fleet_.members(keeper).guests();
    if (!guests.is_ephemeral(name)) continue;
    const trust::Lease& lease =
        guests.find(name) != nullptr ? guests.find(name)->lease : guests.expiries().at(name).lease;
    const auto runs = [&](PeerName witness) {
      return fleet_.find(keeper, witness).has_value();
    };
    if (lease.keeper != fleet_.machines.at(keeper).name ||
        (!lease.witnesses.empty() && std::ranges::none_of(lease.witnesses, runs)))
      continue;
    const std::chrono::seconds wait(leaves && fleet_.connected(keeper, host) ? 0 : kLease);
    deadlines_.push_back({fleet_.world.now() + wait + kReturnTime, host,
                          "9, its share does not return", [this, keeper, name] {
                            return fleet_.share(keeper, name) == 0;
                          }});
  }
}

// So that it and its guests get addresses while the admin's host is off.
void ShareWatch::expect_first_share(std::size_t host) {
  if (!ledger_.is_protected(host) || ledger_.hosts.at(host).token == nullptr) return;
  deadlines_.push_back(
      {fleet_.world.now() + kRequestTime, host, "9, it has no share", [this, host] {
         constexpr std::uint64_t kEnoughToGive = 64;
         return fleet_.share(host, fleet_.machines.at(host).name) != 0 ||
                fleet_.share(0, fleet_.machines[0].name) < kEnoughToGive;
       }});
}

// A permanent owner gives back an address that it does not use.
void ShareWatch::expect_reclaimed(std::size_t host) {
  const auto is_obtainable = [this, host](Ipv4Addr address) {
    const auto& ring = fleet_.machines[0].ring;
    const auto next = std::ranges::upper_bound(ring, address, {}, &ipam::RingEntry::token);
    const auto owner =
        fleet_.find(host, (next == ring.begin() ? ring.back() : *std::prev(next)).peer);
    return owner && *owner != host && !ledger_.hosts.at(*owner).ephemeral() &&
           !fleet_.machines.at(*owner).addresses().contains(address);
  };
  const auto is_met = [=, this] {
    return std::ranges::none_of(fleet_.machines.at(host).addresses(), is_obtainable);
  };
  deadlines_.push_back(
      {fleet_.world.now() + kRequestTime, host, "9, it lacks an unused address", is_met});
}

void ShareWatch::check_reserve() {
  if (!fleet_.world.up(0) || ledger_.rings_may_conflict()) return;
  std::set<PeerName> ephemeral;
  for (std::size_t host = 1; host < kHostCount; ++host) {
    if (ledger_.hosts.at(host).ephemeral()) ephemeral.insert(fleet_.machines.at(host).name);
  }
  const std::uint64_t all = Fleet::range().range().size();
  std::uint64_t left = all;
  for (const PeerName name : ephemeral)
    left -= fleet_.share(0, name);
  ledger_.require(left >= all / 8, "9, ephemeral hosts use up the range", 0);
}

bool ShareWatch::check() {
  check_reserve();
  std::erase_if(deadlines_, [](const Deadline& one) { return one.is_met(); });
  for (const Deadline& one : deadlines_)
    ledger_.require(fleet_.world.now() < one.at, one.breach, one.host);
  return !deadlines_.empty() && ledger_.breach().empty();
}

void check_gateways(const Fleet& fleet, Ledger& ledger) {
  // Six absent hosts leave the tag only two of a route's eight places.
  const auto lines = routes::parse_route_list("192.168.2.0/24 via a,b,c,d,e,f,tag:gateway").lines;
  std::map<std::size_t, routes::Planner> planners;
  std::set<std::optional<IpAddr>> working;
  TimePoint now = fleet.world.now();
  for (std::size_t host = 0; host < kHostCount; ++host) {
    if (!fleet.connected(0, host)) continue;
    const auto& guests = fleet.members(host).guests().all();
    if (guests != fleet.members(0).guests().all()) return;  // invariant 6 judges that
    const PeerName name = fleet.machines.at(host).name;
    planners.try_emplace(host, now, name, "", routes::RouteMemory())
        .first->second.set_routes(now, lines, {}, trust::hosts_by_tag(guests));
    if (host != 0 && guests.contains(name) && guests.at(name).tags.contains("gateway") &&
        !fleet.world.peer_of(host).is_fenced(now))
      working.insert(bridge_of(host));
  }
  if (working.empty()) return;
  for (int second = 0; second < 10; ++second, now += std::chrono::seconds(1)) {
    for (auto& [host, planner] : planners)
      planner.update(now, inputs_of(fleet, host, planners));
  }
  ledger.require(working.contains(planners.at(0).decisions().front().next_hop),
                 "10, its route uses no working gateway", 0);
}

Conditions admins_conditions(const Fleet& fleet) {
  const peer::Peer& peer = fleet.world.peer_of(0);
  daemon::Snapshot snapshot;
  snapshot.now = fleet.world.now();
  snapshot.mesh = peer.node().status(snapshot.now);
  snapshot.unicast_routes = peer.node().routes().unicast();
  const ipam::AllocatorStatus& ring = snapshot.ipam.emplace(peer.allocator()->status());
  health::MeshView view;
  for (const auto& [name, record] : peer.node().topology().peers())
    view.present[name].reachable = snapshot.unicast_routes.contains(name);
  auto& owners = view.owners.emplace();
  for (const ipam::RingEntryStatus& entry : ring.entries)
    owners.try_emplace(entry.peer, entry.nickname);
  const trust::Directory directory = fleet.directory();
  for (const auto& [name, host] : directory.hosts()) {
    if (host.belongs() && !host.ephemeral) view.listed.insert(name);
  }
  const TimePoint earlier = snapshot.now - daemon::kGoneAfter;
  health::HostTable table(snapshot.mesh.name, earlier, {}, {});
  table.update(earlier, view);
  for (const auto& [name, host] : table.hosts())
    snapshot.hosts.emplace_back(host).replaceable = host.listed;
  Conditions out;
  daemon::add_mesh_conditions(snapshot, out);
  return out;
}

}  // namespace weft::sim::lifecycle
