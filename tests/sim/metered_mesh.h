// SPDX-License-Identifier: Apache-2.0
// A simulated mesh with the daemon's settings, which counts what each host pays: a partial mesh,
// signed records and reports, a disk that survives restarts, and names or pod announcements.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <string>
#include <vector>

#include "tests/sim/scale_world.h"

namespace weft::sim {

struct HostCost {
  std::uint64_t bytes = 0;  // of TCP payload that it has sent
  std::uint64_t messages = 0;
  std::uint64_t commits = 0;  // to its disk
  std::uint64_t route_changes = 0;
};

class MeteredMesh {
 public:
  // A cluster has one IPAM seed and announces pods. Standalone hosts reach a consensus, register
  // names, and verify every version of a record.
  enum class Kind : std::uint8_t { cluster, standalone };

  MeteredMesh(std::size_t hosts, Kind kind, std::uint64_t seed);

  ScaleWorld& world() { return world_; }
  // Starts a new host, or one that is down. The first hosts start by themselves within a second.
  void start(std::size_t id);
  // Gives a running host what the daemon would: its health report, and its join policy.
  void configure(std::size_t id);
  // Requests an address, and returns its owner.
  std::string allocate(std::size_t id);
  // Starts a container on a random host, and stops an older one.
  void replace_container();

  // Each host's cost since the last call.
  std::vector<HostCost> take_costs();
  bool all_have_routes() const;
  bool all_have_an_address() const;
  // Whether all hosts give each range the same owner.
  bool rings_agree() const;
  std::size_t duplicate_addresses() const;

 private:
  struct Disk {
    ipam::StoredAllocator allocator;
    gossip::PeerAddresses addresses;
    std::map<PeerName, trust::StoreSigner> signers;
    TimePoint busy_until;
  };

  ScaleOptions options_for(std::size_t hosts, std::uint64_t seed);
  void restore(std::size_t id, peer::PeerConfig& config, ipam::StoredAllocator& stored);
  void count(std::size_t id, const peer::PeerEffects& out);
  void store(std::size_t id, const peer::PeerEffects& out);

  Kind kind_;
  std::map<std::size_t, Disk> disks_;
  std::vector<HostCost> costs_;
  std::deque<std::pair<std::size_t, std::string>> containers_;
  std::uint64_t serial_ = 0;
  ScaleWorld world_;  // last, because it calls back into the other members
};

}  // namespace weft::sim
