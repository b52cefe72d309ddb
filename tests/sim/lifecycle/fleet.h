// SPDX-License-Identifier: Apache-2.0
// The machines of a membership history: unmodified peers, with their disks, keys and wall clocks.
#pragma once

#include <array>

#include "gossip/trust/directory.h"
#include "tests/sim/lifecycle/script.h"
#include "tests/sim/scale_world.h"

namespace weft::sim::lifecycle {

inline constexpr std::uint64_t kDay = 24UL * 3600;
inline constexpr std::uint32_t kLease = 20;

struct Machine {
  PeerName name;
  crypto::HostKey key;
  bool installed = false, lost = false;
  std::uint64_t clock_behind = 0;
  std::vector<crypto::Password> password_file;
  std::vector<std::string> targets;
  // The state file.
  trust::StoredTrust trust;
  std::map<PeerName, trust::StoreGuest> guests;
  std::vector<peer::StoreConfig> documents;
  ipam::StoredAllocator allocator;
  std::vector<ipam::RingEntry> ring;  // the same, decoded

  std::set<Ipv4Addr> addresses() const;  // of its containers
};

class Fleet {
 public:
  // `on_event` is called after each event of a host.
  using Observer = std::function<void(std::size_t host, const peer::PeerEffects&)>;
  Fleet(std::uint64_t seed, Observer on_event);

  static crypto::HostKeyPair keys_of(std::size_t host);
  static std::string nickname_of(PeerName name) { return "h" + std::to_string(name.value() % 256); }
  static Cidr range() { return Cidr::parse("10.32.0.0/22").value_or(Cidr()); }

  void start(std::size_t host);
  // Ends the back-off, as `weave connect` does.
  void redial(std::size_t host);
  void ask(std::size_t host, const ipam::Request& request);
  // See Verb::reuse.
  void reuse_addresses();
  std::uint64_t requests() const { return requests_; }
  // Whether both run, and each has a route to the other's present run.
  bool connected(std::size_t one, std::size_t other) const;
  // The machine of that name that is connected with `viewer`.
  std::optional<std::size_t> find(std::size_t viewer, PeerName name) const;
  // How many addresses `owner` has in the viewer's ring.
  std::uint64_t share(std::size_t viewer, PeerName owner) const;
  const trust::Members& members(std::size_t host) const { return world.node(host).members(); }
  // As the admin's host sees it.
  trust::Directory directory() const;
  // In seconds since 1970.
  std::uint64_t true_time() const;
  std::uint64_t clock_of(std::size_t host) const {
    return true_time() - machines.at(host).clock_behind;
  }

  std::array<Machine, kHostCount> machines;
  std::set<PeerName> departed;
  std::uint64_t epoch = 1000 * kDay;
  ScaleWorld world;

 private:
  void configure(std::size_t host, peer::PeerConfig& config, ipam::StoredAllocator& stored);
  void observe(std::size_t host, const peer::PeerEffects& out);

  Observer on_event_;
  std::uint64_t requests_ = 0;
};

}  // namespace weft::sim::lifecycle
