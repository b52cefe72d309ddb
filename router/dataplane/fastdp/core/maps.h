// SPDX-License-Identifier: Apache-2.0
// The forwarding state of the kernel's programs: links, routes, broadcast trees and MAC addresses,
// as the values of BPF maps. Compares the wanted state with the kernel's, and returns the values to
// store, in an order that is consistent at every moment.
#pragma once

#include <bit>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <utility>
#include <vector>

#include "base/ip.h"
#include "base/mac.h"
#include "base/peer_name.h"
#include "base/time_point.h"

namespace weft::fastdp {

// Layouts: router/dataplane/fastdp/programs/layout.h. `macs_of` is no table: all addresses behind
// the peer with the ID `key` are to be forgotten. `mac_here` makes the address `key` local.
enum class Table : std::uint8_t {
  own_id,
  link,
  route,
  tree,
  hop,
  want,
  near,
  macs,
  macs_of,
  mac_here
};

struct Store {
  Table table = Table::link;
  std::uint64_t key = 0;
  std::uint64_t value = 0;  // 0: no entry
  friend bool operator==(const Store&, const Store&) = default;
};

// A MAC address as its bytes in a frame, read as a little-endian number.
constexpr std::uint64_t mac_key(MacAddr mac) {
  return std::byteswap(mac.value << 16);
}
constexpr MacAddr mac_of(std::uint64_t key) {
  return {std::byteswap(key) >> 16};
}

class Maps {
 public:
  // Time for which the kernel keeps a link after the neighbour's weaver has gone, if the path was
  // well, and the state that an earlier run of ours left: long enough for a restart.
  static constexpr std::chrono::seconds kRestartMax{60};
  // Time for the path to prove itself once that weaver is back.
  static constexpr std::chrono::seconds kReturnMax{8};
  // Another route to such a neighbour counts only if it lasts: others lose it a little later than
  // we do.
  static constexpr std::chrono::seconds kDetourSettled{2};
  // Time for which a program may still read a list of hops after it was replaced.
  static constexpr std::chrono::seconds kHopsInUse{1};

  struct Config {
    PeerName us;
    // Set with a password: the kernel then carries frames to direct neighbours only, and user space
    // carries those that a relay would read.
    bool direct_only = false;
  };
  explicit Maps(Config config);

  // State that an earlier run left, by short ID. All of it stays in force until the neighbours are
  // back, but no longer than kReturnMax after the first is, or until the kernel carries a link to a
  // new one. Links to those that are still awaited then stay, for kRestartMax in all, and for
  // kReturnMax once their neighbour is back.
  struct Held {
    ShortId own;
    std::vector<std::uint64_t> link, route, tree, hop;
  };
  void adopt(TimePoint now, Held held);

  void set_ids(std::map<PeerName, ShortId> ids);
  using Trees = std::map<PeerName, std::vector<PeerName>>;
  // The arguments are those of overlay::ForwardTable::assign.
  void set_routes(std::map<PeerName, PeerName> unicast, Trees trees,
                  std::map<PeerName, PeerName> parents = {});

  // There is an unencrypted link to `neighbour`: count its heartbeats with that UID.
  void watch(TimePoint now, PeerName neighbour, Ipv4Addr remote, std::uint64_t conn_uid);
  // The kernel carries the link from now on.
  void carry(PeerName neighbour, int mtu);
  // User space carries the link at once, whatever an earlier run left; the workers must know
  // already.
  void release(PeerName neighbour);
  // The link has ended. `well`: the kernel carried it to the end.
  void on_gone(TimePoint now, PeerName neighbour, bool well);

  // User space has seen the address behind that peer.
  void learn(MacAddr mac, PeerName peer, std::vector<Store>& out) const;

  // Appends the values to store now; cheap if nothing has changed.
  void settle(TimePoint now, std::vector<Store>& out);
  std::optional<TimePoint> next_deadline() const;

  // The neighbours to which the kernel floods our pods' frames, sorted: user space must skip them.
  const std::vector<PeerName>& flooded() const { return flooded_; }
  // True if the kernel sends frames that `origin` floods to `hop`.
  bool floods(PeerName origin, PeerName hop) const;
  std::optional<ShortId> id_of(PeerName peer) const;
  std::optional<PeerName> peer_of(ShortId id) const;

 private:
  struct Neighbour {
    std::optional<ShortId> id;  // stays known after the peer is gone
    Ipv4Addr remote;
    std::uint64_t conn_uid = 0;
    int mtu = 0;  // 0: user space carries it
    bool linked = false;
    // Set while its weaver is gone, or is back and has not proved the path yet.
    std::optional<TimePoint> until;
    std::optional<TimePoint> detour_at;  // when another route counts
    // It is back after a restart of ours: until when the path may prove itself.
    std::optional<TimePoint> held_until;
  };
  struct Tree {
    std::vector<std::uint64_t> hops;  // those that the kernel serves
    bool user = false;                // user space serves other hops
    friend bool operator==(const Tree&, const Tree&) = default;
  };
  using Values = std::vector<std::uint64_t>;

  void expire(TimePoint now);
  void expire_held(TimePoint now);
  void give_up_unproved(TimePoint now);
  void settle_own_id(std::vector<Store>& out);
  void note_adopted_floods();
  void settle_released(std::vector<Store>& out);
  void settle_macs(std::vector<Store>& out);
  void settle_near(bool only_add, std::vector<Store>& out);
  Values wanted_links() const;
  Values wanted_routes() const;
  // Returns 0 if the kernel accepts no frames from that peer.
  std::uint32_t address_of(PeerName neighbour) const;
  std::map<std::uint16_t, Tree> wanted_trees();
  Tree tree_of(PeerName origin, const std::vector<PeerName>& hops);
  // Shortens the lists so that two generations fit; user space serves the origins that are left
  // out.
  void limit(std::map<std::uint16_t, Tree>& trees) const;
  // False: there is no room for the lists yet.
  bool settle_trees(TimePoint now, std::vector<Store>& out);
  static void store(Table table, Values& held, const Values& wanted, bool removals,
                    std::vector<Store>& out);

  Config config_;
  std::map<PeerName, ShortId> ids_;
  std::map<PeerName, PeerName> unicast_;
  Trees broadcast_;
  std::map<PeerName, PeerName> parents_;
  std::map<PeerName, Neighbour> neighbours_;

  // The state that the kernel has.
  std::optional<std::uint16_t> own_id_;
  Values links_, routes_, tree_values_, wants_;
  std::set<std::uint32_t> near_;
  std::map<std::uint16_t, Tree> trees_;
  std::vector<PeerName> flooded_;

  bool changed_ = false;  // since the last settle()
  std::set<PeerName> released_;
  std::set<std::uint16_t> left_;            // IDs of peers that are gone
  std::set<std::uint16_t> awaited_;         // neighbours that an earlier run had, with their links
  std::optional<TimePoint> restart_until_;  // until when they are awaited
  std::optional<TimePoint> frozen_until_;   // until when links, routes and trees stay as they are
  // Lists written lately: the time, and the number of hops.
  std::deque<std::pair<TimePoint, std::uint32_t>> lists_;
  std::uint32_t next_hop_ = 0;
  bool waits_for_room_ = false;
};

}  // namespace weft::fastdp
