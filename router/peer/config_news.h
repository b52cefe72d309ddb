// SPDX-License-Identifier: Apache-2.0
// The state of the channel "weft-config": the newest signed document of each kind, and the newest
// signed report of each host. It decides what is believed, stored and forwarded; Peer drives it.
// docs/wire/config.md.
#pragma once

#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <vector>

#include "base/time_point.h"
#include "gossip/topology.h"
#include "gossip/trust/config_wire.h"
#include "router/peer/replica.h"
#include "router/peer/store_op.h"

namespace weft::trust {
class Members;
}

namespace weft::peer {

// A report outlives its run of weaver by this much, so that a restart changes nothing. One that
// arrives before its host's topology record waits as long.
inline constexpr std::chrono::seconds kReportGrace{60};
// Changes of our report within this time are sent as one.
inline constexpr std::chrono::milliseconds kReportPause{50};
// Of all believed reports: 10 kB for each of 5,000 hosts. The view for weave-npc has room for them.
inline constexpr std::size_t kReportBytesMax = 48UL * 1024 * 1024;
// Of the reports in one message, of all waiting reports, and of all reports on a host without
// `config1`.
inline constexpr std::size_t kMessageReportBytesMax = 6UL * 1024 * 1024;
// Broadcasts get lost while the topology changes, so neighbors compare their states once it has
// been quiet for the first time, and at the latest after the second.
inline constexpr std::chrono::milliseconds kConfigQuiet{300};
inline constexpr std::chrono::seconds kConfigCompareMax{5};

// The size of the report's entry in a message.
std::size_t entry_size(const trust::HostReport& report);

// Whether the host's signed topology record says that it reads this channel.
bool announces_config(const gossip::PeerRecord& record);

class ConfigNews final : public Replica {
 public:
  struct Options {  // what they refer to outlives this
    const gossip::Topology& topology;
    const trust::Members& members;
    const crypto::HostKeyPair* key = nullptr;  // none: no documents, and reports are unsigned
    std::vector<StoreConfig> stored{};
  };
  struct Effects {
    std::vector<StoreConfig> store;
    Bytes relay;           // to go on along the tree of the broadcast's origin
    Bytes broadcast;       // to go along our own tree
    bool compare = false;  // with all neighbors
    bool changed = false;  // a document or a believed report
    // Neighbors that relay the channel unread, and get our state for the hosts behind them.
    std::vector<PeerName> state_through;
  };
  struct Held {
    trust::HostReport report;
    TimePoint at;  // when it came
    // Since then the topology has had another run of the host, or none.
    std::optional<TimePoint> stale_since{};
    bool passed_on = false;
  };

  explicit ConfigNews(Options options);

  // A document from this host's operator. Returns why it was refused.
  Result<> offer(const trust::ConfigDocument& document, Effects& out);
  // Sets or removes a field of our report. None is sent before the first field is set.
  Result<> set_field(TimePoint now, std::uint8_t tag, std::optional<Bytes> value);

  void on_broadcast(TimePoint now, ByteView message, Effects& out);
  void on_gossip(TimePoint now, ByteView message, Effects& out);
  // A message that was fetched from a neighbor.
  void on_page(TimePoint now, ByteView message, Effects& out);
  // The topology or the membership has changed.
  // If only some hosts' records have changed, `only` names them.
  void on_mesh_change(TimePoint now, Effects& out,
                      const std::optional<std::set<PeerName>>& only = std::nullopt);
  // In its place, if only connections have changed. It does not look at every report.
  void on_connections_change(TimePoint now);
  // The grace time of the host's stale report begins again.
  void retain(TimePoint now, PeerName host);
  // The own_state() of a host that gossip has lost. Its report is updated, but stays stale.
  void on_path_state(TimePoint now, PeerName host, ByteView message, Effects& out);
  void on_deadline(TimePoint now, Effects& out);
  std::optional<TimePoint> next_deadline() const;

  // Null: there is none. It stays when the admin key is replaced, until the new key signs one.
  const trust::ConfigDocument* document(trust::ConfigKind kind) const;
  bool is_admin(const crypto::HostKey& key) const;
  // The believed ones, ours included.
  const std::map<PeerName, Held>& reports() const { return reports_; }
  // Documents and reports that were dropped for a wrong signature or for lack of room.
  std::uint64_t rejected_count() const { return rejected_count_; }
  // Hosts whose newest report was dropped for lack of room.
  std::size_t dropped_report_count() const { return dropped_.size(); }
  // Grows when a document changes, or the field with this tag in a believed report.
  std::uint64_t revision(std::uint8_t tag) const { return document_revision_ + revisions_[tag]; }

  // For hosts that cannot fetch: the documents, and as many reports as fit a message. Nothing if
  // there is nothing.
  std::optional<Bytes> state() const { return state_without({}); }
  // The documents and our own report, and a hash that changes with them.
  Bytes own_state() const;
  std::uint64_t own_hash() const;
  // For the hosts behind a neighbor that relays the channel unread. Its other neighbors send their
  // reports themselves.
  std::optional<Bytes> state_behind(PeerName relay) const;
  // Whether a neighbor that cannot fetch reads the state, or leads to hosts that lack another path.
  bool is_needed_by(PeerName neighbor) const;
  bool fits_message() const { return report_bytes_ <= kMessageReportBytesMax; }

  // Each document and each report is a part.
  std::optional<std::uint64_t> hash() const override;
  std::vector<PartDigest> digests() const override;
  Need need(const PartDigest& theirs) const override;
  PartsPage page(TimePoint now, std::span<const std::uint64_t> keys) const override;

 private:
  struct Dropped {
    PeerUid uid;
    std::uint64_t version = 0;
    std::size_t size = 0;
  };

  Result<> take_document(const trust::ConfigDocument& document, Effects& out);
  bool hear_document(trust::ConfigDocument& document, Effects& out);
  // Returns where the report is kept, now or since earlier; null if it is not.
  Held* hear_report(TimePoint now, trust::HostReport report, Effects& out);
  bool is_authentic(const trust::HostReport& report) const;
  bool is_current(const trust::HostReport& report) const;
  bool has_right_key(const trust::HostReport& report) const;
  // These return null if there is no room.
  Held* believe(Held held);
  Held* keep_waiting(Held held);
  bool has_room(PeerName name, std::size_t size) const;
  // All changes of reports_ go through these three, so that the size and the revisions follow.
  Held& put_report(Held held);
  bool erase_reports(const std::function<bool(const Held&)>& goes);
  void review_report(TimePoint now, PeerName host, Effects& out);
  void count_changes(const trust::ReportFields& before, const trust::ReportFields& after);
  void promote_early_reports(Effects& out);
  std::optional<Bytes> state_without(const std::set<PeerName>& hosts) const;
  bool readers_reach_all() const;
  bool leads_further(PeerName neighbor) const;
  std::vector<PeerName> unread_relays() const;
  Need need_document(trust::ConfigKind kind, const PartDigest& theirs) const;
  Need need_report(PeerName name, const PartDigest& theirs) const;
  void publish(TimePoint now, Effects& out);
  void expire(TimePoint now, Effects& out);
  void compare_soon(TimePoint now);

  const gossip::Topology& topology_;
  const trust::Members& members_;
  const crypto::HostKeyPair* key_;
  std::map<trust::ConfigKind, trust::ConfigDocument> documents_;
  std::map<trust::ConfigKind, trust::ConfigDocument> early_documents_;  // by an unknown admin key
  std::map<PeerName, Held> reports_;
  std::map<PeerName, Held> early_reports_;  // of a run or key that we do not know yet
  std::size_t report_bytes_ = 0, early_report_bytes_ = 0;
  std::map<PeerName, Dropped> dropped_;
  std::uint64_t document_revision_ = 0;
  std::array<std::uint64_t, 256> revisions_{};  // by tag
  trust::ReportFields own_fields_;
  std::uint64_t own_version_ = 0;
  std::uint64_t rejected_count_ = 0;
  std::optional<TimePoint> publish_at_, published_at_, expire_at_, compare_at_, compare_by_;
};

}  // namespace weft::peer
