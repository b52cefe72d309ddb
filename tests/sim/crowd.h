// SPDX-License-Identifier: Apache-2.0
// A synthetic mesh: one simulated peer, the gate, which tells a real weaver about many hosts behind
// it. Those hosts are only data: signed records and reports, ring entries, names and pods.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "tests/sim/scale_world.h"

namespace weft::sim {

class Crowd {
 public:
  // The real weaver has this name, and is one of the ring's seeds.
  static constexpr PeerName kRealName = PeerName::from_u48(0x7e0000000001);

  // `hosts` includes the gate, which is host 0.
  Crowd(std::size_t hosts, std::size_t names_per_host, const std::string& password);

  ScaleWorld& world() { return world_; }
  // Each of these events happens on a random host.
  void replace_named_container();
  void start_pod();
  void stop_host();
  // Starts the host that stopped last.
  void start_host();

 private:
  struct Host {
    crypto::HostKeyPair key;
    gossip::PeerRecord record;
    std::vector<dns::Entry> names;
  };

  std::size_t random_host() { return 1 + world_.rng().below(hosts_.size() - 1); }
  std::vector<std::size_t> neighbors(std::size_t id) const;
  dns::Entry new_container(std::size_t id);
  void tell_records(const std::vector<std::size_t>& ids);
  void tell_report(std::size_t id);
  void tell_names(std::size_t id, std::vector<dns::Entry> entries);
  void broadcast(gossip::Channel channel, std::size_t id, Bytes payload);

  ScaleWorld world_;
  std::vector<Host> hosts_;
  std::optional<std::size_t> stopped_;
  std::uint64_t serial_ = 0;
};

}  // namespace weft::sim
