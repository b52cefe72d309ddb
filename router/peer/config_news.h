// SPDX-License-Identifier: Apache-2.0
// The state of the channel "weft-config": the newest signed document of each kind, and the newest
// signed report of each host. It decides what is believed, stored and forwarded; Peer drives it.
// docs/wire/config.md.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "base/time_point.h"
#include "gossip/topology.h"
#include "gossip/trust/config_wire.h"
#include "gossip/trust/members.h"

namespace weft::peer {

// A report outlives its run of weaver by this much, so that a restart changes nothing. One that
// arrives before its host's topology record waits as long.
inline constexpr std::chrono::seconds kReportGrace{60};
// Changes of our report within this time are sent as one.
inline constexpr std::chrono::milliseconds kReportPause{50};
// Of all believed reports, and of all waiting ones. With the documents they fit one message.
inline constexpr std::size_t kReportBytesMax = 6UL * 1024 * 1024;
// Broadcasts get lost while the topology changes, so neighbors compare their states once it has
// been quiet for the first time, and at the latest after the second.
inline constexpr std::chrono::milliseconds kConfigQuiet{300};
inline constexpr std::chrono::seconds kConfigCompareMax{5};

struct StoreConfig {
  trust::ConfigDocument document;
};

// Whether the host's signed topology record says that it reads this channel.
bool announces_config(const gossip::PeerRecord& record);

class ConfigNews {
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
  // The topology or the membership has changed.
  void on_mesh_change(TimePoint now, Effects& out);
  void on_deadline(TimePoint now, Effects& out);
  std::optional<TimePoint> next_deadline() const;

  // Null: there is none. It stays when the admin key is replaced, until the new key signs one.
  const trust::ConfigDocument* document(trust::ConfigKind kind) const;
  bool is_admin(const crypto::HostKey& key) const;
  // The believed ones, ours included.
  const std::map<PeerName, Held>& reports() const { return reports_; }
  // Documents and reports that were dropped for a wrong signature or for lack of room.
  std::uint64_t rejected_count() const { return rejected_count_; }

  // Everything that others would believe; nothing if there is nothing.
  std::optional<Bytes> state() const;
  std::optional<std::uint64_t> hash() const;

 private:
  Result<> take_document(const trust::ConfigDocument& document, Effects& out);
  bool hear_document(trust::ConfigDocument& document, Effects& out);
  // Returns where the report is kept, now or since earlier; null if it is not.
  Held* hear_report(TimePoint now, trust::HostReport report, Effects& out);
  bool is_authentic(const trust::HostReport& report) const;
  bool is_current(const trust::HostReport& report) const;
  bool has_right_key(const trust::HostReport& report) const;
  Held* keep(std::map<PeerName, Held>& among, Held held);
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
  trust::ReportFields own_fields_;
  std::uint64_t own_version_ = 0;
  std::uint64_t rejected_count_ = 0;
  std::optional<TimePoint> publish_at_, published_at_, expire_at_, compare_at_, compare_by_;
};

}  // namespace weft::peer
