// SPDX-License-Identifier: Apache-2.0
#include "tests/sim/metered_mesh.h"

#include <algorithm>
#include <set>
#include <utility>

#include "base/ensure.h"
#include "gossip/trust/report_fields.h"

namespace weft::sim {
namespace {

constexpr std::size_t kConnectionsMax = 200;  // the daemon's default
constexpr std::size_t kHealthReportBytes = 40;
constexpr std::size_t kOwnerDigits = 64;
constexpr std::size_t kUidDigits = 36;
constexpr std::size_t kReplacedContainersKept = 5;
constexpr std::chrono::milliseconds kCommitTime{5};

}  // namespace

MeteredMesh::MeteredMesh(std::size_t hosts, Kind kind, std::uint64_t seed)
    : kind_(kind), world_(options_for(hosts, seed)) {}

ScaleOptions MeteredMesh::options_for(std::size_t hosts, std::uint64_t seed) {
  ScaleOptions options{
      .seed = seed, .hosts = hosts, .conn_limit = kConnectionsMax, .password = true};
  options.ipam_init = ipam::InitConsensus{hosts};
  if (kind_ == Kind::cluster) options.ipam_init = ipam::InitSeed{{ScaleWorld::name(0)}};
  options.configure = [this](std::size_t id, auto& config, auto& stored) {
    restore(id, config, stored);
  };
  options.observe = [this](std::size_t id, const peer::PeerEffects& out) {
    count(id, out);
    store(id, out);
  };
  return options;
}

void MeteredMesh::restore(std::size_t id, peer::PeerConfig& config, ipam::StoredAllocator& stored) {
  const Disk& disk = disks_[id];
  SeededRng same_at_each_start(id + 1);
  config.node.host_key = crypto::HostKeyPair::generate(same_at_each_start);
  config.node.partial_mesh = config.node.pairs = true;
  for (const auto& [name, signer] : disk.signers)
    config.node.trust.signers.push_back(signer);
  config.address_book = disk.addresses;
  if (kind_ == Kind::standalone) config.names.emplace();
  stored = disk.allocator;
}

void MeteredMesh::count(std::size_t id, const peer::PeerEffects& out) {
  costs_.resize(std::max(costs_.size(), id + 1));
  HostCost& cost = costs_[id];
  for (const gossip::Effect& effect : out.mesh) {
    if (const auto* send = std::get_if<gossip::Send>(&effect)) {
      cost.bytes += send->bytes.size();
      ++cost.messages;
    }
    if (std::holds_alternative<gossip::RoutesChanged>(effect)) ++cost.route_changes;
  }
}

void MeteredMesh::store(std::size_t id, const peer::PeerEffects& out) {
  if (out.store.empty()) return;
  Disk& disk = disks_[id];
  // As in the daemon, one commit serves all changes that arrive during the previous one.
  if (disk.busy_until <= world_.now() + kCommitTime) {
    ++costs_[id].commits;
    disk.busy_until = std::max(disk.busy_until, world_.now()) + kCommitTime + Duration(1);
  }
  for (const auto& change : out.store) {
    if (const auto* ring = std::get_if<ipam::effect::StoreRing>(&change))
      disk.allocator.ring = ring->ring;
    if (const auto* owned = std::get_if<ipam::effect::StoreOwned>(&change)) {
      disk.allocator.owned[owned->owner] = owned->addresses;
      if (owned->addresses.empty()) disk.allocator.owned.erase(owned->owner);
    }
    if (const auto* book = std::get_if<peer::StoreAddressBook>(&change))
      disk.addresses = book->addresses;
    if (const auto* signer = std::get_if<trust::StoreSigner>(&change))
      disk.signers[signer->name] = *signer;
  }
}

void MeteredMesh::start(std::size_t id) {
  world_.start(id);
  configure(id);
}

void MeteredMesh::configure(std::size_t id) {
  world_.call(id, [&](peer::Peer& peer, peer::PeerEffects& out) {
    const auto set =
        peer.set_report_field(world_.now(), trust::kHealthTag, Bytes(kHealthReportBytes));
    ensure(set.has_value(), "a health report fits");
    if (kind_ == Kind::cluster) return;
    trust::MembershipDocument document;
    document.join_policy = trust::JoinPolicy::secret;
    document.secrets.emplace_back("simulated");
    peer.on_mesh(world_.now(), out, &gossip::Node::follow_cluster, document, 1);
  });
}

std::string MeteredMesh::allocate(std::size_t id) {
  std::string owner = std::to_string(++serial_);
  owner.insert(0, kOwnerDigits - owner.size(), '0');
  world_.call(id, [&](peer::Peer& peer, peer::PeerEffects& out) {
    const ipam::Allocate request{owner, peer.allocator()->config().universe};
    peer.on_request(world_.now(), {serial_}, request, out);
  });
  return owner;
}

void MeteredMesh::replace_container() {
  const std::size_t id = world_.rng().below(world_.size());
  const std::string owner = allocate(id);
  const std::string name = "web-7d9f8c6b5d-" + std::to_string(serial_);
  world_.call(id, [&](peer::Peer& peer, peer::PeerEffects& out) {
    const Ipv4Addr address = peer.allocator()->owned().at(owner).front().addr();
    const peer::AnnouncedPod pod{.uid = owner.substr(kOwnerDigits - kUidDigits),
                                 .name_space = "default",
                                 .name = name,
                                 .addresses = {address}};
    const bool told =
        kind_ == Kind::cluster
            ? peer.announce_pod(world_.now(), pod, out).has_value()
            : peer.add_name(world_.now(), owner, address, name + ".weave.local.", out).has_value();
    ensure(told, "the other hosts hear of a new container");
  });
  containers_.emplace_back(id, owner);
  if (containers_.size() <= kReplacedContainersKept) return;
  world_.call(containers_.front().first, [&](peer::Peer& peer, peer::PeerEffects& out) {
    peer.on_request(world_.now(), {++serial_}, ipam::Release{containers_.front().second}, out);
  });
  containers_.pop_front();
}

std::vector<HostCost> MeteredMesh::take_costs() {
  costs_.resize(world_.size());
  return std::exchange(costs_, {});
}

bool MeteredMesh::all_have_routes() const {
  for (std::size_t id = 0; id < world_.size(); ++id)
    if (world_.node(id).routes().unicast().size() != world_.size()) return false;
  return true;
}

bool MeteredMesh::all_have_an_address() const {
  for (std::size_t id = 0; id < world_.size(); ++id)
    if (world_.peer_of(id).allocator()->owned().empty()) return false;
  return true;
}

bool MeteredMesh::rings_agree() const {
  const auto& first = world_.peer_of(0).allocator()->ring_data().entries;
  const auto same = [](const auto& a, const auto& b) {
    return a.token == b.token && a.peer == b.peer;
  };
  for (std::size_t id = 1; id < world_.size(); ++id) {
    const auto& other = world_.peer_of(id).allocator()->ring_data().entries;
    if (!std::ranges::equal(first, other, same)) return false;
  }
  return !first.empty();
}

std::size_t MeteredMesh::duplicate_addresses() const {
  std::set<Ipv4Addr> seen;
  std::size_t duplicates = 0;
  for (std::size_t id = 0; id < world_.size(); ++id) {
    for (const auto& [owner, addresses] : world_.peer_of(id).allocator()->owned()) {
      for (const Cidr& address : addresses)
        duplicates += seen.insert(address.addr()).second ? 0 : 1;
    }
  }
  return duplicates;
}

}  // namespace weft::sim
