// SPDX-License-Identifier: Apache-2.0
// The hosts with which this one talks through relays, and the keys it shares with each, so that
// relays cannot read what they pass on. Keys are made when the first frame needs them; it waits,
// and is dropped rather than sent readable. Between hosts that have keys a direct path is sought
// (hole_punch.h). Driven by the data plane. The work for an event does not depend on the number
// of hosts, except that of spec() and set_hosts().
#pragma once

#include <array>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <utility>

#include "base/endpoint.h"
#include "gossip/token_bucket.h"
#include "gossip/topology_wire.h"
#include "router/dataplane/swift/core/nat/pair.h"
#include "router/dataplane/swift/core/output.h"
#include "router/dataplane/swift/core/status.h"

namespace weft::swift {

class Pairs {
 public:
  // Frames that wait for keys: for one host, for how long, and the bytes of all.
  static constexpr std::size_t kHeldMax = 64;
  static constexpr std::chrono::seconds kHeldFor{1};
  static constexpr std::size_t kHeldBytesMax = std::size_t{4} << 20;
  // Hosts with keys at one time.
  static constexpr std::size_t kPairsMax = 8192;
  // Messages that are looked at in a second: each costs a check of a signature, 56 us.
  static constexpr std::uint32_t kMessagesMax = 1000;
  static constexpr std::chrono::milliseconds kMessageEvery{1};
  // Direct paths at one time. The least recently used one makes room for a new one.
  static constexpr std::size_t kPathsMax = 4096;
  // A Spec lists all keys. Changes for which no frame waits are therefore collected for this time
  // per host with keys, which keeps rekeying at a constant share of the CPU.
  static constexpr std::chrono::microseconds kSpecDelayPerPair{50};
  // Heartbeats of all paths are due at the same instant. They leave in turns, so that neither they
  // nor their echoes overflow a queue.
  static constexpr std::size_t kDuePerTurn = 128;
  static constexpr std::chrono::milliseconds kTurnEvery{5};
  // Probes in a second to addresses that have not answered yet, over all hosts.
  static constexpr std::uint32_t kPunchesMax = 200;
  static constexpr std::chrono::milliseconds kPunchEvery{5};

  // What it takes to find direct paths.
  struct Direct {
    std::uint16_t port = 0;                   // ours, on which we receive
    std::vector<std::uint16_t> stream_ports;  // one for each packet worker
    RouteMtu route_mtu{};
    std::vector<IpNet> pods;  // whose addresses are no host's
    SocketFamilies families{};
    std::size_t paths_max = kPathsMax;
  };

  struct Config {
    PeerName us;
    const crypto::HostKeyPair* host = nullptr;  // outlives this
    std::vector<crypto::AeadChoice> aeads;
    Duration rekey_interval = std::chrono::seconds(120);
    std::optional<Direct> direct;
  };
  struct Message {
    PeerName to;
    Bytes payload;
  };
  struct Probe {  // for a packet worker; `pair` is our index of the keys
    std::uint32_t pair = 0;
    ProbeOut probe;
  };
  struct Naming {  // likewise
    std::uint32_t pair = 0;
    Candidates candidates;
  };
  struct Effects {
    std::vector<Message> messages;
    bool spec_changed = false;
    // Some neighbours shall tell what they see of our port for direct paths: call on_asked.
    bool look = false;
    std::vector<Probe> probes;
    std::vector<Naming> namings;  // after `probes`
    std::vector<LogLine> log;
  };

  // `rng` outlives this.
  Pairs(Config config, Rng& rng);

  // The hosts that can agree on keys, by their own word. Keys with others are forgotten, unless
  // there is a direct path to one that is a member all the same: perhaps the relay is gone. Returns
  // whether anything has changed.
  using Membership = std::function<bool(PeerName, const crypto::HostKey&)>;
  bool set_hosts(std::map<PeerName, gossip::Signer> hosts, const Membership& is_member = {});
  // The host has lost its keys and its port for direct paths. Returns whether anything has changed.
  bool on_restarted(TimePoint now, PeerName peer);
  bool can_pair(PeerName peer) const { return hosts_.contains(peer); }
  const std::map<PeerName, gossip::Signer>& hosts() const { return hosts_; }

  // Keeps a frame until there are keys. Returns how many frames were dropped for want of room.
  std::size_t hold(TimePoint now, PeerName to, ByteView frame, Effects& out);
  // Calls send(peer, frame) for those that need not wait any longer.
  template <class Send>
  void release(Send send);

  void on_message(TimePoint now, PeerName from, ByteView payload, Effects& out);
  void on_published(std::uint64_t version);
  void on_applied(TimePoint now, std::uint64_t version, Effects& out);
  // Reports of the packet workers.
  void on_event(TimePoint now, const Event& event, Effects& out);
  // This host is sending frames to that one.
  void on_traffic(TimePoint now, PeerName peer, Effects& out);
  // As in OwnAddresses.
  void on_asked(TimePoint now, std::size_t asked, std::vector<IpAddr> local, Effects& out);
  void set_subnets(const std::vector<IpNet>& subnets) { own_.set_subnets(subnets); }
  void on_seen(TimePoint now, Endpoint seen, Effects& out);
  void on_path_mtu(TimePoint now, std::uint32_t index, int mtu, Effects& out);
  // Returns how many frames have waited too long.
  std::size_t on_deadline(TimePoint now, Effects& out);
  // See overlay::LocalHealth.
  void set_stretch(int factor) { stretch_ = factor; }
  std::optional<TimePoint> next_deadline() const;

  std::vector<TunnelSpec> spec() const;
  bool ready(PeerName peer) const;
  std::optional<std::uint32_t> epoch(PeerName peer) const;  // of the keys in use
  std::string trouble(PeerName peer) const;                 // see Pair
  // Null: the two hosts have no keys, or find no direct paths.
  const HolePunch* hole_punch(PeerName peer) const;
  bool has_path(PeerName peer) const {
    return hole_punch(peer) != nullptr && hole_punch(peer)->up();
  }
  const PathCounters& path_counters() const { return path_counters_; }

 private:
  struct Held {
    TimePoint until;
    Bytes frame;
  };

  // A pair, and the values under which the indexes below list it.
  struct Entry {
    std::unique_ptr<Pair> pair;
    TimePoint used_at;
    struct Listed {
      std::optional<TimePoint> deadline;
      std::optional<TimePoint> path_used_at;  // if it has a direct path, or seeks one
      std::array<std::optional<std::uint32_t>, 2> indices;
    } listed{};
  };
  using Entries = std::map<PeerName, Entry>;
  template <class Key>
  using Index = std::set<std::pair<Key, PeerName>>;

  const Pair* find(PeerName peer) const;
  // pairs_.end(): that host cannot have keys.
  Entries::iterator find_or_make(TimePoint now, PeerName peer);
  void list(PeerName peer, Entry& entry, const Entry::Listed& listed);
  Entries::iterator erase(Entries::iterator at);
  std::optional<PathConfig> direct_with(const gossip::Signer& host) const;
  template <class Input>
  void with(TimePoint now, PeerName peer, Effects& out, Input input);
  // Takes the effects of one input, and brings the indexes up to date.
  template <class Input>
  void run(TimePoint now, Entries::iterator at, Effects& out, Input input);
  // The same as with(), for the host with which we share keys of that index.
  template <class Input>
  void with_index(TimePoint now, std::uint32_t index, Effects& out, Input input);
  void take(TimePoint now, PeerName peer, std::uint32_t index, HolePunchEffects& hole_punch,
            Effects& out);
  void name_addresses(TimePoint now, Effects& out);
  void run_due(TimePoint now, Effects& out);
  void evict_path(TimePoint now, Effects& out);

  Config config_;
  Rng& rng_;
  std::map<PeerName, gossip::Signer> hosts_;
  Entries pairs_;
  Index<TimePoint> deadlines_;
  Index<TimePoint> paths_;  // by last use
  Index<std::uint32_t> by_index_;
  std::set<PeerName> looking_;      // they wait for our own addresses
  std::set<PeerName> unpublished_;  // their part of spec() has changed since the last Spec
  Index<std::uint64_t> unapplied_;  // by the version of the Spec that has their changes
  std::optional<TimePoint> publish_at_;
  TimePoint next_turn_;
  int stretch_ = 1;
  std::map<PeerName, std::deque<Held>> held_;  // none is empty
  std::size_t held_bytes_ = 0;
  gossip::TokenBucket heard_{kMessagesMax, kMessageEvery};
  OwnAddresses own_;
  gossip::TokenBucket punches_{kPunchesMax, kPunchEvery};
  PathCounters path_counters_;
};

template <class Send>
void Pairs::release(Send send) {
  for (auto it = held_.begin(); it != held_.end();) {
    if (!ready(it->first)) {
      ++it;
      continue;
    }
    for (const Held& held : it->second) {
      held_bytes_ -= held.frame.size();
      send(it->first, ByteView(held.frame));
    }
    it = held_.erase(it);
  }
}

}  // namespace weft::swift
