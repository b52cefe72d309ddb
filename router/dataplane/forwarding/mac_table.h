// SPDX-License-Identifier: Apache-2.0
// The MAC table: the peer behind which each MAC address is, as learnt from passing frames. Entries
// age; a frame that is captured locally never overrides another peer's claim, one from an overlay
// does. A sorted vector: look-ups take a few steps, only learning and forgetting move memory.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include "base/mac.h"
#include "base/peer_name.h"
#include "base/time_point.h"

namespace weft::overlay {

class MacTable {
 public:
  // The time after which a silent MAC is forgotten. Weave: macMaxAge (router/mac_cache.go).
  static constexpr std::chrono::minutes kAgeMax{10};
  // The minimum time between updates of an entry, and the interval of removing stale ones.
  static constexpr std::chrono::minutes kRefreshInterval{1};
  // 1000 hosts with 110 pods each, 3 MB. A MAC that finds no room stays unknown.
  static constexpr std::size_t kMacsMax = 131072;
  // The part for other peers' MACs, so that they cannot keep us from learning our own.
  static constexpr std::size_t kRemoteMacsMax = kMacsMax / 8 * 7;

  struct Entry {
    MacAddr mac;
    PeerName peer;
    TimePoint last_seen;
  };

  enum class Outcome { known, learnt, moved, conflict, full };
  struct Learning {
    Outcome outcome = Outcome::known;
    PeerName previous;       // for moved and conflict: the peer that had it
    bool refreshed = false;  // for known: its age is reset
  };

  // Local capture: a MAC of another peer is a conflict and stays where it is.
  Learning add(TimePoint now, MacAddr mac, PeerName peer);
  // From an overlay: a MAC of another peer moves.
  Learning add_forced(TimePoint now, MacAddr mac, PeerName peer);

  std::optional<PeerName> find(MacAddr mac) const;
  void remove_peer(PeerName peer);

  // Removes entries that are too old; due once a minute while there are entries.
  void sweep(TimePoint now);
  std::optional<TimePoint> next_sweep() const;

  const std::vector<Entry>& entries() const { return entries_; }  // by MAC
  bool is_full_for_remote() const { return entries_.size() >= kRemoteMacsMax; }
  // How often a MAC found no room.
  std::uint64_t refused() const { return refused_; }

 private:
  using Position = std::vector<Entry>::iterator;
  Position position(MacAddr mac);
  Learning insert(Position at, Entry entry, std::size_t limit);
  static Learning refresh(TimePoint now, Entry& entry);

  std::vector<Entry> entries_;
  std::uint64_t refused_ = 0;
  TimePoint next_sweep_;
};

}  // namespace weft::overlay
