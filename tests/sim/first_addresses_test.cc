// SPDX-License-Identifier: Apache-2.0
// The first address of every host in a large mesh: the cost of electing the ring or of asking its
// owners for space, and the size of each host's share. WEFT_SIM_HOSTS sets the number of hosts.
#include <algorithm>
#include <cstdlib>
#include <ctime>
#include <map>

#include <doctest/doctest.h>

#include "base/text.h"
#include "tests/sim/scale_world.h"

using namespace weft;
using namespace weft::sim;
using namespace std::chrono_literals;

namespace {

constexpr std::uint64_t kRangeSize = 1 << 20;

std::size_t host_count() {
  const char* given = std::getenv("WEFT_SIM_HOSTS");
  return parse_u64(given == nullptr ? "" : given).value_or(40);
}

ScaleOptions large_mesh(ipam::InitMode init) {
  return {.hosts = host_count(), .ipam_init = std::move(init), .dials = 3};
}

const ipam::Allocator& allocator_of(ScaleWorld& world, std::size_t host) {
  const ipam::Allocator* found = nullptr;
  world.call(host, [&](peer::Peer& peer, auto&) { found = &*peer.allocator(); });
  REQUIRE(found != nullptr);
  return *found;
}

void request_address(ScaleWorld& world, std::size_t host) {
  world.call(host, [&](peer::Peer& peer, auto& out) {
    peer.on_request(world.now(), {1}, ipam::Allocate{"pod", peer.allocator()->config().universe},
                    out);
  });
}

std::size_t hosts_with_address(ScaleWorld& world) {
  std::size_t count = 0;
  for (std::size_t host = 0; host < world.size(); ++host)
    count += allocator_of(world, host).owned().size();
  return count;
}

// Checks that all hosts have an address from one ring, and a sixteenth of an equal share.
void check_shares(ScaleWorld& world) {
  REQUIRE(hosts_with_address(world) == world.size());
  std::uint64_t smallest = kRangeSize;
  std::uint64_t total = 0;
  for (std::size_t host = 0; host < world.size(); ++host) {
    const ipam::Allocator& allocator = allocator_of(world, host);
    REQUIRE(allocator.seeds() == allocator_of(world, 0).seeds());
    std::uint64_t share = 0;
    for (const auto& entry : allocator.status().entries)
      share += entry.peer == allocator.config().name ? entry.size : 0;
    smallest = std::min(smallest, share);
    total += share;
  }
  MESSAGE("smallest share: ", smallest);
  CHECK(total == kRangeSize);
  CHECK(smallest >= kRangeSize / world.size() / 16);
}

// All hosts of a complete mesh request an address in the same instant.
void check_all_at_once(ipam::InitMode init, std::uint64_t bytes_per_pair_max) {
  ScaleWorld world(large_mesh(std::move(init)));
  world.run_for(1s);
  REQUIRE(world.run_until_converged(60s));
  const std::uint64_t bytes_before = world.bytes();
  const std::clock_t cpu_before = std::clock();
  const TimePoint start = world.now();
  for (std::size_t host = 0; host < world.size(); ++host)
    request_address(world, host);
  while (hosts_with_address(world) < world.size() && world.now() < start + 3s)
    world.run_for(100ms);
  const Duration took = world.now() - start;
  CHECK(hosts_with_address(world) == world.size());
  world.run_for(2s);
  const std::uint64_t bytes = (world.bytes() - bytes_before) / world.size();
  const auto cpu_ms = (std::clock() - cpu_before) * 1000 / CLOCKS_PER_SEC;
  MESSAGE((took / 1ms), " ms; per host ", bytes, " bytes and ",
          static_cast<double>(cpu_ms) / static_cast<double>(world.size()), " ms of CPU");
  CHECK(bytes <= bytes_per_pair_max * world.size());
  check_shares(world);
}

ipam::InitSeed first_host_as_seed() {
  return {.peers = {PeerName::from_u48(0x7a0000000001)}};
}

}  // namespace

TEST_CASE("first addresses: consensus of all hosts: 3 s, and bytes in proportion to the mesh") {
  check_all_at_once(ipam::InitConsensus{.peer_count = host_count()}, 500);
}

TEST_CASE("first addresses: a quorum guessed from three targets elects one ring as cheaply") {
  check_all_at_once(ipam::InitConsensus{}, 500);
}

TEST_CASE("first addresses: one seed, as on Kubernetes, has a fair share for all at once") {
  check_all_at_once(first_host_as_seed(), 1500);
}

TEST_CASE("first addresses: hosts that ask while the mesh is forming get a fair share") {
  ScaleWorld world(large_mesh(first_host_as_seed()));
  world.run_for(1s);
  for (std::size_t host = 0; host < world.size(); ++host)
    request_address(world, host);
  world.run_for(20s);
  check_shares(world);
}

TEST_CASE("first addresses: hosts that join one by one get a fair share") {
  ScaleOptions options = large_mesh(first_host_as_seed());
  options.hosts = 1;
  options.dials = 1;  // the first host only
  ScaleWorld world(options);
  world.run_for(1s);
  for (std::size_t host = 0; host < host_count(); ++host) {
    world.start(host);
    world.run_for(300ms);
    request_address(world, host);
  }
  world.run_for(10s);
  check_shares(world);
}
