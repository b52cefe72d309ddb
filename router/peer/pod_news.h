// SPDX-License-Identifier: Apache-2.0
// The state of the channel "weft-pods", a last-writer-wins map: which pods of the mesh have been
// given which addresses in the last minutes. What this host's weave-npc announces goes to all
// others; theirs is kept for it, and believed only of the peer that owns the address in the ring.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/time_point.h"
#include "gossip/pods_wire.h"

namespace weft::peer {

// By then the API server has told everybody.
inline constexpr std::chrono::seconds kPodNewsTime{180};
// Beyond either limit the oldest announcement gives way: of that peer, or of all.
inline constexpr std::size_t kPodNewsOfOnePeerMax = 1024;
inline constexpr std::size_t kPodNewsMax = gossip::kPodAddressesPerMessageMax;
// Addresses of one pod.
inline constexpr std::size_t kAnnouncedAddressesMax = 16;

struct AnnouncedPod {
  std::string uid, name_space, name;
  std::vector<Ipv4Addr> addresses;
  friend bool operator==(const AnnouncedPod&, const AnnouncedPod&) = default;
};

class PodNews {
 public:
  // The peer to whose range an address belongs.
  using RangeOwner = std::function<std::optional<PeerName>(Ipv4Addr)>;
  // Something to tell weave-npc, and where to go on next time.
  struct News {
    std::uint64_t next = 0;
    std::vector<AnnouncedPod> pods;
  };

  // `wall` keeps versions growing over restarts.
  PodNews(PeerName self, WallOffset wall) : self_(self), wall_(wall) {}

  // Notes a pod of this host, and returns the message that tells the others; an error if it is no
  // pod's name.
  Result<Bytes> announce(TimePoint now, const AnnouncedPod& pod);
  // Merges a message of another peer. Returns whether it has to be passed on: each announcement
  // goes along its origin's tree once, even if periodic gossip has brought it here before.
  bool on_broadcast(TimePoint now, ByteView message) { return merge(now, message, true); }
  void on_gossip(TimePoint now, ByteView message) { merge(now, message, false); }

  // Believes what the ring confirms by now. Returns whether there is news for weave-npc.
  bool confirm(TimePoint now, const RangeOwner& owner);
  // Other peers' pods that were confirmed after `since`; all of them if we never said that number.
  News news(TimePoint now, std::uint64_t since, const RangeOwner& owner) const;

  // Everything, for peers that have missed something; nothing if there is nothing.
  std::optional<Bytes> state(TimePoint now) const;
  std::optional<std::uint64_t> hash(TimePoint now) const;
  void drop_old(TimePoint now);
  // Whether announcements have to give way before their time.
  bool full() const { return entries_.size() >= kPodNewsMax; }
  std::size_t size() const { return entries_.size(); }

 private:
  struct Entry {
    gossip::PodAddress said;
    TimePoint at;                 // when it was announced, by our clock
    std::uint64_t confirmed = 0;  // grows with each confirmation; 0: not yet
    bool passed_on = false;
  };
  using Key = std::pair<PeerName, Ipv4Addr>;

  bool merge(TimePoint now, ByteView message, bool passing_on);
  void make_room(PeerName origin);
  std::uint64_t next_number(TimePoint now);

  PeerName self_;
  WallOffset wall_;
  std::uint64_t last_number_ = 0;  // of our announcements and confirmations
  std::uint64_t first_number_ = 0;
  std::map<Key, Entry> entries_;
};

}  // namespace weft::peer
