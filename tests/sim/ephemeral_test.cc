// SPDX-License-Identifier: Apache-2.0
// Ephemeral hosts join, allocate and die, while the network splits and hosts restart.
#include <doctest/doctest.h>

#include "tests/sim/scale_world.h"

namespace weft::sim::ephemeral {
namespace {

using std::chrono::seconds;

constexpr std::size_t kPermanent = 4;
constexpr std::uint32_t kLease = 40;

class Fleet {
 public:
  explicit Fleet(std::uint64_t seed)
      : world({.seed = seed,
               .hosts = kPermanent,
               .password = true,
               .seeds = 2,
               .configure = std::bind_front(&Fleet::configure, this),
               .observe = std::bind_front(&Fleet::observe, this)}) {
    world.run_for(seconds(8));
    auto members = world.node(0).members().draft().value();
    members.join_policy = trust::JoinPolicy::invited;
    trust::sign(members, admin_);
    const trust::Roster roster{.invitations = {{.ticket = token_.ticket().public_key(),
                                                .expires = UINT32_MAX,
                                                .lease_seconds = kLease}}};
    trust::ConfigDocument document{.kind = trust::ConfigKind::roster,
                                   .number = 1,
                                   .text = std::string(as_text(trust::write(roster)))};
    trust::sign(document, admin_);
    world.call(0, [&](peer::Peer& peer, auto& out) {
      REQUIRE(peer.on_mesh(world.now(), out, &gossip::Node::take_document, members).has_value());
      REQUIRE(peer.offer_document(world.now(), document, out).has_value());
    });
    world.run_for(seconds(3));
  }

  std::size_t join() {
    const std::size_t id = world.size();
    disks_[id].trust.document = trust::joining(crypto::Password(trust::token_text(token_)));
    world.start(id);
    return id;
  }
  void allocate(std::size_t id) {
    world.call(id, [&](peer::Peer& peer, auto& out) {
      const ipam::RequestId request{++requests_};
      peer.on_request(world.now(), request, ipam::Allocate{std::to_string(request.value), range_},
                      out);
    });
  }
  bool has_current_lease(std::size_t id) const {
    return world.up(id) && !world.peer_of(id).leases().has_lapsed(world.now());
  }
  bool is_owner(std::size_t viewer, std::size_t id) const {
    const auto& entries = world.peer_of(viewer).allocator()->ring_data().entries;
    return std::ranges::count(entries, disks_.at(id).name, &ipam::RingEntry::peer) != 0;
  }
  // This is stricter than distinct addresses: no two hosts with current leases may even think that
  // they own one.
  bool has_overlap() const {
    std::vector<IpRange> owned;
    for (std::size_t id = 0; id < world.size(); ++id) {
      if (!has_current_lease(id)) continue;
      const ipam::RingData& ring = world.peer_of(id).allocator()->ring_data();
      for (const auto& [range, entry] : ipam::ranges(ring)) {
        if (ring.entries[entry].peer == world.node(id).name()) owned.push_back(range);
      }
    }
    std::ranges::sort(owned, {}, &IpRange::start);
    return std::ranges::adjacent_find(
               owned, [](IpRange a, IpRange b) { return b.start < a.end; }) != owned.end();
  }
  void run_checked(int span) {
    for (int second = 0; second < span; ++second) {
      world.run_for(seconds(1));
      REQUIRE_FALSE(has_overlap());
    }
  }

  ScaleWorld world;
  std::set<std::size_t> served;  // ephemeral hosts that have allocated
  Duration suspended{};

 private:
  struct Disk {
    PeerName name;
    trust::StoredTrust trust;
    std::map<PeerName, trust::StoreGuest> guests;
    std::vector<peer::StoreConfig> documents;
    ipam::StoredAllocator allocator;
  };

  void configure(std::size_t id, peer::PeerConfig& config, ipam::StoredAllocator& stored) {
    Disk& disk = disks_[id];
    disk.name = config.node.name;
    SeededRng rng(id + 1);
    config.node.host_key = crypto::HostKeyPair::generate(rng);
    config.node.trust = disk.trust;
    for (const auto& [name, guest] : disk.guests)
      config.node.trust.guests.push_back(guest);
    config.documents = disk.documents;
    config.suspended = [this] {
      return suspended;
    };
    stored = disk.allocator;
    if (id >= kPermanent) config.node.secrets.clear();
    if (config.allocator) config.allocator->universe = config.allocator->default_subnet = range_;
  }
  void observe(std::size_t id, const peer::PeerEffects& out) {
    Disk& disk = disks_[id];
    for (const peer::StoreOp& op : out.store) {
      if (const auto* one = std::get_if<trust::StoreDocument>(&op)) disk.trust.document = *one;
      if (const auto* one = std::get_if<trust::StoreGuest>(&op)) disk.guests[one->name] = *one;
      if (const auto* one = std::get_if<peer::StoreConfig>(&op)) disk.documents = {*one};
      if (const auto* one = std::get_if<ipam::effect::StoreRing>(&op))
        disk.allocator.ring = one->ring;
    }
    for (const ipam::effect::Reply& reply : out.replies) {
      if (std::holds_alternative<ipam::effect::Allocated>(reply.outcome)) served.insert(id);
    }
  }

  // Without reclaiming, it would run out.
  Cidr range_ = Cidr::parse("10.32.0.0/21").value_or(Cidr());
  crypto::HostKeyPair admin_ = crypto::HostKeyPair::from_seed({});
  trust::Token token_{.admin = admin_.public_key(), .ticket_seed = {Byte{1}}};
  std::map<std::size_t, Disk> disks_;
  std::uint64_t requests_ = 0;
};

void disturb(ScaleWorld& world) {
  Rng& rng = world.rng();
  const std::uint64_t event = rng.below(24);
  const std::size_t recent = world.size() - 1 - rng.below(kPermanent);
  const std::size_t victim = event == 0 ? rng.below(kPermanent) : recent;
  if (event < 3 && world.up(victim)) {
    world.kill(victim);
    world.start(victim);
  } else if (event < 6) {
    std::set<std::size_t> apart;
    for (std::size_t id = 0; id < world.size() + 20; ++id) {
      if (rng.below(3) == 0) apart.insert(id);
    }
    world.partition(apart);
  } else if (event < 9) {
    world.partition({});
  }
}

TEST_CASE("ephemeral hosts: 200 joins and deaths with partitions leak no range, and share none") {
  Fleet fleet(1);
  std::vector<std::size_t> living;
  while (fleet.served.size() < 200) {
    REQUIRE(fleet.world.size() < 400);
    living.push_back(fleet.join());
    fleet.run_checked(3);
    for (const std::size_t id : living)
      fleet.allocate(id);
    disturb(fleet.world);
    fleet.run_checked(7);
    if (living.size() < 5) continue;
    std::swap(living[fleet.world.rng().below(living.size())], living.back());
    fleet.world.kill(living.back());
    living.pop_back();
  }
  for (const std::size_t id : living)
    fleet.world.kill(id);
  fleet.world.partition({});
  fleet.run_checked(3 * kLease);
  for (std::size_t viewer = 0; viewer < kPermanent; ++viewer) {
    CHECK(fleet.world.node(viewer).members().guests().all().empty());
    CHECK(std::ranges::none_of(fleet.served,
                               [&](std::size_t id) { return fleet.is_owner(viewer, id); }));
  }
}

TEST_CASE("ephemeral hosts: the share returns in seconds when the run that has the lease leaves") {
  Fleet fleet(3);
  ScaleWorld& world = fleet.world;
  const std::size_t guest = fleet.join();
  const PeerName name = world.node(guest).name();
  const auto leave = [&] {
    fleet.run_checked(5);
    world.call(guest, [&](peer::Peer& peer, auto& out) {
      peer.on_request(world.now(), {999}, ipam::GiveAllAway{}, out);
    });
    fleet.run_checked(1);
    CHECK_FALSE(fleet.has_current_lease(guest));
    const PeerUid run = world.node(guest).topology().self().uid;
    world.kill(guest);
    return run;
  };
  const auto report = [&](PeerUid run) {
    for (std::size_t id = 0; id < kPermanent; ++id)
      world.call(id, [&](peer::Peer& peer, auto&) { peer.on_host_left(name, run); });
    fleet.run_checked(6);
  };
  const PeerUid first = leave();
  world.start(guest);
  fleet.run_checked(5);
  fleet.allocate(guest);
  report(first);
  CHECK((fleet.has_current_lease(guest) && fleet.is_owner(0, guest)));
  report(leave());
  CHECK_FALSE(fleet.is_owner(0, guest));
}

TEST_CASE("ephemeral hosts: a lease needs the keeper or all witnesses") {
  Fleet fleet(2);
  const std::size_t guest = fleet.join();
  fleet.run_checked(5);
  fleet.allocate(guest);
  fleet.run_checked(2);
  REQUIRE(fleet.served.contains(guest));
  const gossip::Node& node = fleet.world.node(guest);
  const PeerName kept_by = node.members().guests().find(node.name())->lease.keeper;
  const std::size_t keeper = kept_by == fleet.world.node(0).name() ? 0 : 1;
  for (const auto& apart : {std::set{keeper}, std::set{keeper, guest}, std::set<std::size_t>()}) {
    fleet.world.partition(apart);
    fleet.run_checked(2 * kLease);
    CHECK(fleet.has_current_lease(guest));
  }
  fleet.suspended = seconds(kLease / 2);
  CHECK_FALSE(fleet.has_current_lease(guest));
  fleet.run_checked(3);
  CHECK(fleet.has_current_lease(guest));

  fleet.world.partition({guest});
  fleet.run_checked(kLease / 2);
  CHECK((!fleet.has_current_lease(guest) && fleet.is_owner(keeper, guest)));
  fleet.run_checked(kLease);
  fleet.world.partition({});
  fleet.run_checked(kLease);
  CHECK((!fleet.has_current_lease(guest) && !fleet.is_owner(keeper, guest)));
}

}  // namespace
}  // namespace weft::sim::ephemeral
