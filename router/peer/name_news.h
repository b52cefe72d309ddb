// SPDX-License-Identifier: Apache-2.0
// The names of containers (dns::Table) as a part of gossip: which messages count, what is passed
// on, and that a name ends when this host's allocator has released its address. Channel
// "nameserver": docs/wire/names.md.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "base/time_point.h"
#include "router/dns/core/departed_names.h"
#include "router/dns/core/table.h"
#include "router/peer/replica.h"
#include "router/peer/store_op.h"

namespace weft::peer {

// Messages from a clock that differs by more are ignored, as in Weave.
inline constexpr std::chrono::seconds kClockDifferenceMax{900};
// Names of a host that the topology does not have yet wait for it.
inline constexpr Duration kStrangersWait = std::chrono::seconds(10);
inline constexpr std::size_t kStrangersMax = dns::kEntriesOfOnePeerMax;

// Names of a host that has left are still answered for this long: its weaver, or a relay's, may
// only be restarting.
inline constexpr Duration kNamesLinger = std::chrono::seconds(10);

// Changes of this host's names within this time are sent as one message.
inline constexpr std::chrono::milliseconds kNamesPause{50};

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
  // Names for these addresses would lead to another host's container.
  Entries withhold_own(TimePoint now, const std::set<Ipv4Addr>& addresses) {
    return table_.withhold(unix_time(now), addresses);
  }
  // The addresses of somebody on this host have changed, and are now `held`: removes names whose
  // address is not held any more by who held it.
  Entries on_leases(TimePoint now, const std::vector<Cidr>& held, const Holder& holder);

  // Returns the broadcast for such entries, unless one was sent just before: on_deadline() then
  // returns it.
  std::optional<Bytes> publish(TimePoint now, const Entries& changed);

  struct Heard {
    Entries own;           // as above
    Entries foreign;       // news of others, to be passed on
    bool compare = false;  // there is more news than that: neighbours should compare tables
  };
  Heard on_message(TimePoint now, PeerName from, ByteView message, const Known& known);
  // The same for a message that was fetched. Neighbors are asked to compare if it had news.
  Heard on_page(TimePoint now, PeerName from, ByteView message, const Known& known);
  // Hosts may have become known.
  Heard on_topology(TimePoint now, const Known& known);
  void on_peer_gone(TimePoint now, PeerName peer);
  // Keeps the names of a peer that only a direct path reaches.
  void retain(TimePoint now, PeerName peer);
  // Replaces them. `message` has all of its names.
  void on_path_state(TimePoint now, PeerName peer, ByteView message);

  struct Due {
    std::optional<Bytes> broadcast;
    bool compare = false;  // with the neighbors that can fetch
  };
  Due on_deadline(TimePoint now);
  std::optional<TimePoint> next_deadline() const;

  Bytes message(TimePoint now, Entries entries) const;
  // For hosts that cannot fetch: as many hosts' names as fit a message. Nothing if there are none.
  std::optional<Bytes> state(TimePoint now) const;
  std::optional<std::uint64_t> hash() const;
  // Those of the table, and the retained ones.
  Entries entries() const { return table_.entries(retained_); }
  const dns::Table& table() const { return table_; }
  const dns::DepartedNames& departed() const { return departed_; }
  // Whether the mesh has had this name, in lowercase, within the lifetime of a tombstone.
  bool had_recently(TimePoint now, const std::string& name) const;
  const std::optional<ClockSkew>& skew() const { return skew_; }
  void forget_skew() { skew_.reset(); }

 private:
  Heard merge(TimePoint now, const Entries& told, const Known& known);
  std::optional<Bytes> take_batch(TimePoint now);
  void compare_soon(TimePoint now);
  void schedule_sweep(TimePoint now);
  dns::UnixTime unix_time(TimePoint now) const { return wall_.unix_seconds(now); }

  PeerName self_;
  WallOffset wall_;
  dns::Table table_;
  dns::DepartedNames departed_;
  std::map<Ipv4Addr, std::string> leased_;  // addresses of own names, and who holds them
  std::vector<std::pair<TimePoint, dns::Entry>> strangers_;  // until when they wait
  std::map<PeerName, TimePoint> lingering_until_;
  std::set<PeerName> retained_;  // among those
  std::optional<TimePoint> sweep_at_;
  std::optional<ClockSkew> skew_;
  // Unsent changes by name, container and address: a message must not have an entry twice.
  std::map<std::tuple<std::string, std::string, IpAddr>, dns::Entry> batch_;
  TimePoint batch_not_before_{};
  std::optional<TimePoint> compare_at_;
  TimePoint compare_not_before_{};
};

// The names as parts for set reconciliation: one part for each host.
class NameReplica final : public Replica {
 public:
  // `news` outlives this.
  NameReplica(const NameNews& news, NameNews::Known known)
      : news_(news), known_(std::move(known)) {}

  std::optional<std::uint64_t> hash() const override { return news_.hash(); }
  std::vector<PartDigest> digests() const override;
  Need need(const PartDigest& theirs) const override;
  PartsPage page(TimePoint now, std::span<const std::uint64_t> keys) const override;

 private:
  const NameNews& news_;
  NameNews::Known known_;
};

}  // namespace weft::peer
