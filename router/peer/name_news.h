// SPDX-License-Identifier: Apache-2.0
// The names of containers (dns::Table) as a part of gossip: which messages count, what is passed
// on, and that a name ends when this host's allocator has released its address. Channel
// "nameserver": docs/wire/names.md.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/time_point.h"
#include "router/dns/core/table.h"

namespace weft::peer {

// Messages from a clock that differs by more are ignored, as in Weave.
inline constexpr std::chrono::seconds kClockDifferenceMax{900};
// Names of a host that the topology does not have yet wait for it.
inline constexpr Duration kStrangersWait = std::chrono::seconds(10);
inline constexpr std::size_t kStrangersMax = dns::kEntriesOfOnePeerMax;

// Names of a host that has left are still answered for this long: its weaver, or a relay's, may
// only be restarting.
inline constexpr Duration kNamesLinger = std::chrono::seconds(10);

// A name of this host, to be stored, or removed if it is dead.
struct StoreName {
  dns::Entry entry;
  std::string holder;  // who has its address from this host's allocator; empty: nobody
  friend bool operator==(const StoreName&, const StoreName&) = default;
};

// Another host's clock that makes its names useless.
struct ClockSkew {
  PeerName peer;  // who has sent the message
  std::int64_t seconds = 0;
  TimePoint heard;
};

class NameNews {
 public:
  using Entries = std::vector<dns::Entry>;
  using Known = dns::Table::Known;
  // For whom on this host the allocator holds an address; empty: for nobody.
  using Holder = std::function<std::string(Ipv4Addr)>;

  NameNews(PeerName self, WallOffset wall) : self_(self), wall_(wall), table_(self) {}

  // The clock may be set while we run. After a step this returns a broadcast of this host's
  // names: others may have ignored them, and learn from it that the clocks agree again.
  std::optional<Bytes> set_clock(TimePoint now, WallOffset wall);

  // These return the entries of this host that have changed: to be stored, and told to all.
  // Names of an earlier run. Versions that know no names may have run since: those whose address
  // has passed to another holder end.
  Entries restore(TimePoint now, const std::vector<StoreName>& stored, const Holder& holder);
  Result<Entries> add(const std::string& container, const IpAddr& address, const std::string& name,
                      const Holder& holder);
  Entries remove(TimePoint now, const dns::Selection& which);
  // The addresses of somebody on this host have changed, and are now `held`: removes names whose
  // address is not held any more by who held it.
  Entries on_leases(TimePoint now, const std::vector<Cidr>& held, const Holder& holder);

  struct Heard {
    Entries own;           // as above
    Entries foreign;       // news of others, to be passed on
    bool compare = false;  // there is more news than that: neighbours should compare tables
  };
  Heard on_message(TimePoint now, PeerName from, ByteView message, const Known& known);
  // Hosts may have become known.
  Heard on_topology(TimePoint now, const Known& known);
  void on_peer_gone(TimePoint now, PeerName peer);

  void on_deadline(TimePoint now);
  std::optional<TimePoint> next_deadline() const;

  Bytes message(TimePoint now, Entries entries) const;
  // All there is; nothing if that is nothing.
  std::optional<Bytes> state(TimePoint now) const;
  std::optional<std::uint64_t> hash() const;
  const dns::Table& table() const { return table_; }
  const std::optional<ClockSkew>& skew() const { return skew_; }

 private:
  Heard merge(TimePoint now, const Entries& told, const Known& known);
  void schedule_sweep(TimePoint now);
  dns::UnixTime unix_time(TimePoint now) const { return wall_.unix_seconds(now); }

  PeerName self_;
  WallOffset wall_;
  dns::Table table_;
  std::map<Ipv4Addr, std::string> leased_;  // addresses of own names, and who holds them
  std::vector<std::pair<TimePoint, dns::Entry>> strangers_;  // until when they wait
  std::map<PeerName, TimePoint> lingering_until_;
  std::optional<TimePoint> sweep_at_;
  std::optional<ClockSkew> skew_;
};

}  // namespace weft::peer
