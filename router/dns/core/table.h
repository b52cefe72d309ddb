// SPDX-License-Identifier: Apache-2.0
// The names of the mesh's containers: a map that every host has whole, and in which the last word
// of an entry's origin counts. Merging is commutative, associative and idempotent. The format and
// the rules are Weave's: docs/wire/names.md.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/ip_addr.h"
#include "base/peer_name.h"
#include "base/result.h"
#include "router/dns/core/directory.h"

namespace weft::dns {

// What is beyond these is ignored, and counted.
inline constexpr std::size_t kEntriesMax = 524'288;  // 100 for each of 5,000 hosts
inline constexpr std::size_t kEntriesOfOnePeerMax = 4096;
inline constexpr std::size_t kContainerIdMax = 128;
// Bytes of all names and ids together.
inline constexpr std::size_t kTextMax = std::size_t{64} << 20;
// The same limits for one message of gossip, and for the whole table of a host without `names1`.
inline constexpr std::size_t kMessageEntriesMax = 65'536;
inline constexpr std::size_t kMessageTextMax = std::size_t{5} << 20;
// How long others are told that an entry was removed.
inline constexpr std::int64_t kTombstoneSeconds = 30 * 60L;

// In seconds since 1970, as on the wire.
using UnixTime = std::int64_t;

struct Entry {
  std::string container;  // its id, "weave:extern" or "weave:expose"
  PeerName origin;        // the host that has registered it: nobody else changes it
  IpAddr address;         // a container with both families has two entries
  std::string name;       // "web.weave.local.", in the letters of its origin
  std::int64_t version = 0;
  UnixTime tombstone = 0;  // when it was removed; 0: it lives
  bool withheld = false;   // see Table::withhold(); not on the wire

  bool alive() const { return tombstone == 0; }
  bool registered() const { return alive() || withheld; }
  friend bool operator==(const Entry&, const Entry&) = default;
};

// Chooses entries; a part that is not given matches all.
struct Selection {
  std::optional<std::string> container;  // with any marks
  std::optional<Ipv4Addr> address;       // a number: it matches its IPv4 and its IPv6 address
  std::optional<std::string> name;       // with a dot at the end
};

class Table {
 public:
  explicit Table(PeerName self) : self_(self) {}
  // A copy's index would refer to the original's entries.
  Table(const Table&) = delete;
  Table& operator=(const Table&) = delete;
  Table(Table&&) = default;
  Table& operator=(Table&&) = default;
  ~Table() = default;

  // Registers a name of this host; `name` is a domain name. Returns the entry to be told and
  // stored; nothing: it was there. too_large: a limit is reached.
  Result<std::optional<Entry>> add(const std::string& container, const IpAddr& address,
                                   const std::string& name);
  // Removes names of this host. Returns the entries to be told and stored.
  std::vector<Entry> remove(UnixTime now, const Selection& which);
  // This host's names for these addresses stay registered, but are tombstones for the mesh. Those
  // for other addresses live again. Returns the entries to be told and stored.
  std::vector<Entry> withhold(UnixTime now, const std::set<Ipv4Addr>& addresses);
  // Takes names of this host that an earlier run has stored. New ones begin at `first_version`,
  // beyond all that others may remember of that run.
  void restore(const std::vector<Entry>& own, std::int64_t first_version);

  struct Merged {
    std::vector<Entry> changed;    // here, by what was told
    std::vector<Entry> corrected;  // of this host, told wrong: ours in a newer version
    std::vector<Entry> strangers;  // of hosts that the mesh does not know (yet): ignored
  };
  using Known = std::function<bool(PeerName)>;
  Merged merge(UnixTime now, const std::vector<Entry>& told, const Known& known);
  // Drops all entries of a host that has left the mesh.
  void forget(PeerName origin);
  // The same, but living() keeps its names until end_lingering(), or until they are told again.
  void forget_but_linger(PeerName origin);
  // Replaces the lingering names of a host that has no entries.
  void set_lingering(PeerName origin, const std::vector<Entry>& names);
  void end_lingering(PeerName origin);
  // Drops old tombstones.
  void sweep(UnixTime now);

  // In Weave's order: by name without case, origin, container and address.
  // The lingering names of the hosts in `lingering` follow at the end.
  std::vector<Entry> entries(const std::set<PeerName>& lingering = {}) const;
  // Those of one host, with its tombstones.
  std::vector<Entry> entries_of(PeerName origin) const;
  // Those of one name in lowercase, with tombstones and lingering ones.
  std::vector<Entry> entries_named(const std::string& name) const;
  // Whether a name in lowercase has an entry, even if only a tombstone.
  bool has_entry(const std::string& name) const;
  // The living ones of this host.
  std::vector<Entry> own_entries() const;
  // Those for which this host has registered a name.
  std::set<std::string> containers_here() const;
  // Whether this host has registered a name for the number, in either family.
  bool names_here(Ipv4Addr address) const { return own_addresses_.contains(address); }
  // Whether there are names of any other host.
  bool knows_others() const { return by_origin_.size() > by_origin_.count(self_); }
  const Directory& living() const { return living_; }
  std::size_t size() const { return entries_.size(); }
  std::size_t living_count() const { return living_count_; }
  std::uint64_t ignored() const { return ignored_; }  // for want of room
  // Whether a name of some host, or of this one, may find no room.
  bool full() const;
  // Equal for tables with the same living names: who lacks a tombstone alone lacks nothing.
  std::uint64_t hash() const { return hash_; }
  // One host's share of hash(); 0 if it has no living names.
  std::uint64_t hash_of(PeerName origin) const;
  // The hosts that have entries, in ascending order, each with its share.
  std::vector<std::pair<PeerName, std::uint64_t>> origin_hashes() const;
  // Whether the table is within the limits of one message.
  bool fits_message() const { return size() <= kMessageEntriesMax && text_ <= kMessageTextMax; }

 private:
  struct Key {
    std::string name;  // in lower case
    PeerName origin;
    std::string container;
    IpAddr address;
    friend auto operator<=>(const Key&, const Key&) = default;
  };
  struct State {
    std::string as_written;  // the name, if it has capitals
    std::int64_t version = 0;
    UnixTime tombstone = 0;
    bool withheld = false;

    bool registered() const { return tombstone == 0 || withheld; }
  };
  using Entries = std::map<Key, State>;
  struct Origin {
    std::vector<Entries::iterator> entries;  // in the order of their keys; never empty
    std::uint64_t hash = 0;
  };

  static Key key_of(const Entry& entry);
  static Key first_key_of(const std::string& name);
  static State state_of(const Entry& entry);
  static Entry entry_of(const Key& key, const State& state);
  static bool is_newer(const State& a, const State& b);
  static std::uint64_t hash_of(const Key& key, const State& state);

  std::optional<Entry> correct(UnixTime now, const Entry& told);
  const std::vector<Entries::iterator>& index_of(PeerName origin) const;
  bool has_room(const Key& key) const;
  // Drops the tombstones that take its room. May walk over all entries: no message does it twice.
  bool make_room(const Key& key);
  // All changes of the map, so that the views below follow.
  void insert(const Key& key, State state);
  void change(Entries::iterator at, State state);
  void erase_if(PeerName origin, const std::function<bool(const State&)>& goes);
  void count_in(const Key& key, const State& state);
  void count_out(const Key& key, const State& state);

  PeerName self_;
  std::int64_t first_version_ = 0;
  Entries entries_;
  Directory living_;
  std::map<PeerName, std::set<Key>> lingering_;  // by origin
  std::map<PeerName, Origin> by_origin_;
  std::map<Ipv4Addr, std::size_t> own_addresses_;  // how many registered names
  std::size_t text_ = 0;
  std::size_t living_count_ = 0;
  std::uint64_t hash_ = 0;
  std::uint64_t ignored_ = 0;
};

}  // namespace weft::dns
