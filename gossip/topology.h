// SPDX-License-Identifier: Apache-2.0
// The link-state database: each peer's record and the connections it reports. Applies updates by
// version, keeps placeholders for peers that others only mention, and collects peers that have
// become unreachable. Our own record lives here too. docs/wire/gossip.md.
#pragma once

#include <deque>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "gossip/delta_wire.h"
#include "gossip/short_ids.h"
#include "gossip/topology_wire.h"

namespace weft::gossip {

// Another host raises the version of our record over and over. This many foreign versions in a row,
// each above our answer, cannot come from our own earlier run.
inline constexpr unsigned kForeignBumpsMax = 3;

// A hash of one connection; the sum over a record's connections is the record's `check`.
std::uint64_t fingerprint(const ConnectionRecord& connection);

class Topology {
 public:
  // `self`: our record at version 0, without connections.
  explicit Topology(PeerRecord self);

  struct Applied {
    std::set<PeerName> all;  // every peer in the update
    // Peers whose record has changed, each with its version before (0: none).
    std::map<PeerName, std::uint64_t> changed;
    std::set<PeerName> outdated;     // the sender has another run of these, which ours outbids
    bool own_outdated = false;       // our version was raised: tell the others
    bool own_short_id_lost = false;  // a peer with a lower name has it: pick another
    std::size_t ignored = 0;         // records and connections beyond our bounds
    // Another host's nickname, if its records show that it uses our name at the same time.
    std::optional<std::string> double_seen;
  };
  Applied apply(std::vector<PeerRecord> update);
  // Adds the record of a neighbour that introduced itself, if it is new.
  void introduce(PeerRecord neighbour);
  // Removes and returns the peers that cannot be reached by following connections. `reached` has
  // the reachable ones as keys; without it they are searched here.
  std::vector<PeerName> collect();
  std::vector<PeerName> collect(const std::map<PeerName, PeerName>& reached);

  // The difference of a record from an older version of it. The whole record, if `since` is 0 or
  // the changes since then are forgotten. Nothing if there is no such record.
  std::optional<RecordDelta> delta(PeerName peer, std::uint64_t since) const;
  // The record that a difference results in. Nothing if it does not fit our version of the record:
  // then ask for changes from the version that `fitting` returns.
  std::optional<PeerRecord> rebuild(const RecordDelta& delta) const;
  std::uint64_t fitting(const RecordDelta& delta) const;
  // The report of `peer` on its connection to `other`; null if it has none.
  const ConnectionRecord* connection(PeerName peer, PeerName other) const;

  // Our own record; each change raises its version.
  void add_connection(ConnectionRecord connection);
  void establish_connection(PeerName peer, bool established = true);
  void remove_connection(PeerName peer);
  // Returns true if our short ID had to change, and could.
  bool reassign_short_id(Rng& rng);
  bool owns_short_id() const;

  // Signs our own record, unless its present version is signed.
  void sign_own(const crypto::HostKeyPair& host);

  const PeerRecord& self() const;
  const PeerRecord* find(PeerName peer) const;
  // All records, ordered by name.
  const std::map<PeerName, PeerRecord>& peers() const { return peers_; }
  const ShortIds& short_ids() const { return short_ids_; }
  // Grows with every change: a result computed at one revision holds until the next.
  std::uint64_t revision() const { return revision_; }
  // The same for which peers there are, and their UIDs, nicknames and keys. Most changes concern
  // only connections.
  std::uint64_t identity_revision() const { return identity_revision_; }
  // The peers that those changes concerned; nothing if the revision is too old to tell.
  std::optional<std::set<PeerName>> identities_changed_since(std::uint64_t revision) const;

 private:
  PeerRecord& mutable_self();
  // Makes records for the peers that are new; returns their names.
  std::set<PeerName> add_new(const std::vector<PeerRecord>& update, Applied& applied);
  bool make(PeerRecord record, Applied& applied);
  void insert(PeerRecord record);
  void apply_own(const PeerRecord& update, Applied& applied);
  void replace(PeerRecord& stored, PeerRecord update, Applied& applied);
  // Calls `what` with the connections of `update`, which are ordered, that `stored` lacks.
  template <class What>
  static void for_added(const PeerRecord& stored, const PeerRecord& update, What what);
  // Drops connections to peers that have no record.
  void resolve(const PeerRecord& stored, PeerRecord& update, Applied& applied) const;
  void set_short_id(PeerRecord& stored, std::optional<ShortId> id);

  // Recent changes of a record, from which differences are made.
  struct History {
    struct Change {
      std::uint64_t version = 0;  // the version that brought the change
      PeerName peer;              // the connection that was added, changed or removed
    };
    std::vector<Change> changes;  // oldest first
    std::uint64_t floor = 0;      // changes up to this version are forgotten
    std::uint64_t check = 0;      // sum of the connections' fingerprints

    void note(std::uint64_t version, PeerName peer) { changes.push_back({version, peer}); }
    void trim(std::size_t connections);
  };
  // Adds the changes that `update` is about to make to the history of `stored`.
  void record_changes(const PeerRecord& stored, const PeerRecord& update);
  void note_own(PeerName peer);
  void note_identity(PeerName peer);

  PeerName self_;
  std::map<PeerName, PeerRecord> peers_;
  std::map<PeerName, History> histories_;  // of the same peers
  ShortIds short_ids_;
  std::size_t connections_ = 0;  // over all records
  std::uint64_t revision_ = 1;
  std::uint64_t identity_revision_ = 1;
  std::deque<PeerName> identity_changes_;  // one for each of the latest identity revisions
  PeerUid foreign_uid_;                    // the last foreign claimant of our name
  unsigned foreign_bumps_ = 0;
};

}  // namespace weft::gossip
