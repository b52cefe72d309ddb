// SPDX-License-Identifier: Apache-2.0
#include "tests/sim/lifecycle/fleet.h"

namespace weft::sim::lifecycle {

std::set<Ipv4Addr> Machine::addresses() const {
  std::set<Ipv4Addr> out;
  for (const auto& [container, held] : allocator.owned) {
    for (const Cidr one : held)
      out.insert(one.addr());
  }
  return out;
}

Fleet::Fleet(std::uint64_t seed, Observer on_event)
    : world({.seed = seed,
             .hosts = 0,
             .seeds = 0,
             .latency_max = std::chrono::milliseconds(seed % 3 == 0 ? 100 : 10),
             .flushes = seed % 5 != 0,  // otherwise a refused host never learns why
             .configure = std::bind_front(&Fleet::configure, this),
             .observe = std::bind_front(&Fleet::observe, this)}),
      on_event_(std::move(on_event)) {
  for (std::size_t host = 0; host < kHostCount; ++host) {
    machines.at(host).name = PeerName::from_u48(0x7a0000000000 + host);
    machines.at(host).key = keys_of(host).public_key();
  }
}

crypto::HostKeyPair Fleet::keys_of(std::size_t host) {
  SeededRng rng(host + 1);
  return crypto::HostKeyPair::generate(rng);
}

void Fleet::start(std::size_t host) {
  if (!machines.at(host).installed || machines.at(host).lost) return;
  world.start(host);
  redial(host);
}

void Fleet::redial(std::size_t host) {
  world.call(host, [&](peer::Peer& peer, auto& out) {
    peer.on_mesh(world.now(), out, &gossip::Node::connect, machines.at(host).targets, true).value();
  });
}

void Fleet::ask(std::size_t host, const ipam::Request& request) {
  world.call(host, [&](peer::Peer& peer, auto& out) {
    peer.on_request(world.now(), {++requests_}, request, out);
  });
}

void Fleet::reuse_addresses() {
  std::set<Ipv4Addr> held;
  for (const Machine& machine : machines)
    held.merge(machine.addresses());
  for (std::size_t host = 0; host < kHostCount; ++host) {
    if (!world.up(host)) continue;
    const ipam::Allocator& own = *world.peer_of(host).allocator();
    for (const Ipv4Addr one : held) {
      if (own.range_owner(one) != machines.at(host).name || own.gave(one)) continue;
      const Cidr address = Cidr::make(one, range().prefix_len()).value_or(Cidr());
      ask(host, ipam::Claim{"reuse-" + one.text(), address});
    }
  }
}

bool Fleet::connected(std::size_t one, std::size_t other) const {
  const auto reaches = [](const gossip::Node& from, const gossip::Node& to) {
    const gossip::PeerRecord* record = from.topology().find(to.name());
    return record != nullptr && record->uid == to.topology().self().uid &&
           from.routes().unicast().contains(to.name());
  };
  return world.up(one) && world.up(other) && reaches(world.node(one), world.node(other)) &&
         reaches(world.node(other), world.node(one));
}

std::optional<std::size_t> Fleet::find(std::size_t viewer, PeerName name) const {
  for (std::size_t host = 0; host < kHostCount; ++host) {
    if (machines.at(host).name == name && connected(viewer, host)) return host;
  }
  return std::nullopt;
}

std::uint64_t Fleet::share(std::size_t viewer, PeerName owner) const {
  std::uint64_t sum = 0;
  for (const ipam::RingEntryStatus& entry : world.peer_of(viewer).allocator()->status().entries)
    sum += entry.peer == owner ? entry.size : 0;
  return sum;
}

trust::Directory Fleet::directory() const {
  const auto observe = [this](PeerName name) {
    return trust::Observation{nickname_of(name), world.node(0).reachable(name),
                              departed.contains(name)};
  };
  return {members(0), {}, observe};
}

std::uint64_t Fleet::true_time() const {
  return epoch + static_cast<std::uint64_t>(WallOffset{}.unix_seconds(world.now()));
}

void Fleet::configure(std::size_t host, peer::PeerConfig& config, ipam::StoredAllocator& stored) {
  const Machine& machine = machines.at(host);
  config.node.name = machine.name;
  config.node.host_key = keys_of(host);
  config.node.secrets = machine.password_file;
  config.node.trust = machine.trust;
  for (const auto& [name, guest] : machine.guests)
    config.node.trust.guests.push_back(guest);
  config.node.guest_checks.wall = [this, &machine] {
    return WallOffset{std::chrono::seconds(epoch - machine.clock_behind)};
  };
  config.documents = machine.documents;
  config.is_admin_host = [host] {
    return host == 0;
  };
  stored = machine.allocator;
  if (!config.allocator) return;
  config.allocator->name = machine.name;
  config.allocator->universe = config.allocator->default_subnet = range();
  config.allocator->init = ipam::InitObserver{};
  if (host == 0) config.allocator->init = ipam::InitSeed{{machine.name}};
}

void Fleet::observe(std::size_t host, const peer::PeerEffects& out) {
  Machine& disk = machines.at(host);
  for (const peer::StoreOp& op : out.store) {
    if (const auto* one = std::get_if<trust::StoreDocument>(&op)) disk.trust.document = *one;
    if (const auto* one = std::get_if<trust::StoreMet>(&op)) disk.trust.met[one->name] = one->met;
    if (const auto* one = std::get_if<peer::StoreConfig>(&op)) disk.documents = {*one};
    if (const auto* one = std::get_if<ipam::effect::StoreRing>(&op)) {
      disk.allocator.ring = one->ring;
      disk.ring = world.peer_of(host).allocator()->ring_data().entries;
    }
    if (const auto* one = std::get_if<ipam::effect::StoreOwned>(&op))
      disk.allocator.owned[one->owner] = one->addresses;
    if (const auto* one = std::get_if<trust::StoreGuest>(&op)) {
      disk.guests[one->name] = *one;
      if (!one->record.expiries.empty()) disk.trust.met.erase(one->name);
    }
  }
  disk.trust.revoked = world.node(host).revoked();
  on_event_(host, out);
}

}  // namespace weft::sim::lifecycle
