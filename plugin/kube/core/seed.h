// SPDX-License-Identifier: Apache-2.0
// Bootstrap of the address ring. The peer that seeds it is chosen once, by compare-and-swap on one
// object of the API server, and all later peers read the result. Nodes are never counted. The
// record is in the data of the ConfigMap weave-net under "ipam-seed." and the range:
//
//   ipam-seed.10.32.0.0-12: {"peers":["7a:9f:…"],"formed":false}
//
// `formed`: a ring exists, so a peer without one waits for it instead of making another. A mesh
// that Weave runs has a ring already. Its record is formed, without peers, and has
// "fromWeave":true, since such a mesh has the password that Weave gave it, or none.
#pragma once

#include <string>
#include <vector>

#include "base/ip.h"
#include "plugin/kube/core/cluster_id.h"
#include "plugin/kube/core/compare_and_swap.h"

namespace weft::kube {

inline constexpr std::size_t kSeedPeersMax = 100;
// With a ring on disk the daemon starts after this long without an answer. Without one there is no
// safe way to start, so it waits for the API server.
inline constexpr Duration kSeedPatience = std::chrono::seconds(10);
// The same if another process of this node served it until a moment ago: others do not take a node
// for gone in so short a time.
inline constexpr Duration kSeedPatienceFresh = std::chrono::milliseconds(300);
// How often the record is checked, in case somebody deleted the ConfigMap: a new node would take
// itself for the first.
inline constexpr Duration kSeedPeriod = std::chrono::minutes(2);
// All agents learn at once that the ring exists; their writes are spread over this.
inline constexpr Duration kSeedSpread = std::chrono::seconds(30);
// A ring that takes longer than this is worth an error.
inline constexpr Duration kRingPatience = std::chrono::minutes(2);

struct SeedRecord {
  std::vector<std::string> peers;
  bool formed = false;
  bool from_weave = false;
  friend bool operator==(const SeedRecord&, const SeedRecord&) = default;
};
std::string seed_key(Cidr range);
// nullopt: no record. An unreadable record is an error, and is never overwritten: another agent may
// have started by it.
Result<std::optional<SeedRecord>> read_seed(const Json& config_map, Cidr range);
void write_seed(Json& config_map, Cidr range, const SeedRecord& record);

class Seed {
 public:
  struct Config {
    PeerName own;
    Cidr range;                 // of --ipalloc-range
    std::string forced_init;    // IPALLOC_INIT, if the operator gave it
    std::string range_fault{};  // why no new mesh may have this range; empty: it may
    Duration patience = kSeedPatience;
    std::string name_space = "kube-system";
    std::string config_map = "weave-net";
  };
  // State that the last run left on disk.
  struct Stored {
    bool ring = false;
    std::string listed_in;    // StoreListed; empty: never
    bool from_weave = false;  // SeedDecided
    bool listed_by_weave = false;
    std::string cluster{};  // StateConfirmed; empty: not known
    // There are signs of another cluster, so the daemon must not start without the API server.
    bool is_doubtful = false;
    std::int64_t listed_at = 0;  // StoreListed
  };
  Seed(Config config, Stored stored, Rng& rng, RequestIds& ids);

  // SeedDecided follows, once, unless the range is refused or the state is foreign. StateConfirmed
  // follows each check of the record; nothing is written before the first.
  void start(TimePoint now, Effects& out);
  // The daemon was started, so a ring is expected from now on.
  void on_launched(TimePoint now);
  // From the daemon's report.
  void on_ring(TimePoint now, bool known, Effects& out);

  void on_response(TimePoint now, RequestId id, const HttpResponse& response, Effects& out);
  void on_failure(TimePoint now, RequestId id, const Error& error, Effects& out);
  void on_deadline(TimePoint now, Effects& out);
  std::optional<TimePoint> next_deadline() const;

  bool decided() const { return decided_; }
  // Why the daemon will not be started with this range; empty: it is not refused.
  std::string refusal() const { return refused_ ? config_.range_fault : ""; }
  // Why there is no decision yet; for status.
  const std::string& last_error() const { return object_.last_error(); }
  // A problem that an operator must fix; empty: none.
  const std::string& trouble() const { return damage_.empty() ? ring_late_ : damage_; }

 private:
  void check(TimePoint now, Effects& out);
  bool edit(Json& object);
  bool is_foreign(const Json& object) const;
  bool may_refuse() const;
  bool refuses(const Json& object) const;
  bool was_removed(const Json& object) const;
  void on_record(TimePoint now, const Json& object, Effects& out);
  void heed_damage(bool damaged, bool readable, Effects& out);
  void warn(const char* reason, const std::string& text, Effects& out);
  void decide(SeedDecided decided, Effects& out);

  Config config_;
  Stored stored_;
  Rng& rng_;
  CompareAndSwap object_;
  ClusterId cluster_;
  bool decided_ = false;
  bool refused_ = false;
  bool ring_known_ = false;
  bool recorded_formed_ = false;
  std::optional<TimePoint> give_up_at_;  // with a ring on disk, or an order
  std::optional<TimePoint> next_check_;
  std::optional<TimePoint> ring_late_at_;
  std::string damage_, ring_late_;  // messages for people; empty: all is well
};

}  // namespace weft::kube
