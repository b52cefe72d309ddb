// SPDX-License-Identifier: Apache-2.0
// All hosts of the mesh, online or not. The topology forgets a host within seconds, and the member
// list keeps one that has left, so this table remembers hosts until it learns of their departure.
// docs/wire/health.md.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/peer_name.h"
#include "base/tag_name.h"
#include "base/time_point.h"
#include "router/health/health_wire.h"

namespace weft::health {

// Of hosts and departures together. Further hosts are listed only while they are online.
inline constexpr std::size_t kRememberedMax = 20'000;

enum class Presence : std::uint8_t {
  online,
  unreachable,  // it is in the topology, but no traffic reaches it
  offline,
};

struct Host {
  PeerName name;
  std::string nickname{}, address{}, version{};  // the last known; empty: none
  Presence presence = Presence::offline;
  std::optional<TimePoint> last_seen{};  // online; none: never
  // Since when this run of weaver has missed it. It says nothing of the time before.
  TimePoint missed_since{};
  bool listed = false;                         // on the member list
  bool owner = false;                          // of addresses
  std::shared_ptr<const HostHealth> health{};  // its last report; null: there is none
  std::optional<TimePoint> stale_since{};      // that report may be outdated
  std::optional<TimePoint> back_since{};       // it is online again, and has not reported yet
  std::optional<TimePoint> owned_at{};         // when it last owned addresses
  Tags tags{};
  std::optional<Duration> lease{};       // of an ephemeral host
  bool replaceable = false;              // by `weave invite --replace`
  std::vector<IpAddr> mesh_addresses{};  // the last known

  // Whether its absence is a failure. Weave and older versions of Weft do not say that they leave,
  // so only their addresses and the member list show it.
  bool permanent() const { return !lease && (listed || owner || !version.empty()); }
};

// A row of the state file. Times are in seconds since 1970, and 0 means none.
struct StoredHost {
  PeerName name;
  std::string nickname{}, address{}, version{};
  std::int64_t last_seen = 0;
  std::int64_t departed = 0;
  bool listed = false, owner = false;
  bool announced = false;  // this host's report carries the departure
  std::vector<IpAddr> mesh_addresses{};
  friend bool operator==(const StoredHost&, const StoredHost&) = default;
};

// What this host knows of the mesh at one moment.
struct MeshView {
  struct Present {  // in the topology
    std::string nickname, address;
    bool reachable = false;
  };
  struct Report {
    std::shared_ptr<const HostHealth> health;  // not null
    std::vector<PeerName> departures{};
    bool current = true;  // false: it is from a run of weaver that has ended
  };
  std::map<PeerName, Present> present;
  std::map<PeerName, Report> reports;
  std::optional<std::map<PeerName, std::string>> owners;  // with nicknames; none: there is no ring
  std::set<PeerName> listed;
};

class HostTable {
 public:
  HostTable(PeerName self, TimePoint now, WallOffset wall, const std::vector<StoredHost>& stored);

  void update(TimePoint now, const MeshView& view);
  // An operator has removed this host. Does nothing if it is unknown or online.
  void remove(TimePoint now, PeerName name);

  const std::map<PeerName, Host>& hosts() const { return hosts_; }
  bool has_departed(PeerName name) const { return departures_.contains(name); }
  // Also of a host that has departed; empty: unknown.
  std::string nickname(PeerName name) const;
  std::string address(PeerName name) const;
  // The departures for this host's report.
  std::vector<PeerName> announced() const;

  std::vector<StoredHost> stored(WallOffset wall) const;
  // Grows when stored() changes, apart from the times at which online hosts were seen.
  std::uint64_t revision() const { return revision_; }

 private:
  struct Departure {
    TimePoint at;
    bool announced = false;
    std::string nickname{}, address{};
  };

  void learn_departures(TimePoint now, const MeshView& view);
  void add_hosts(TimePoint now, const MeshView& view);
  void observe(TimePoint now, const MeshView& view, Host& host);
  void take_report(TimePoint now, const MeshView& view, Host& host);
  bool has_left(TimePoint now, const MeshView& view, Host& host);
  void choose_announced(const MeshView& view);
  template <class Value>
  void set(Value& field, const Value& value);

  PeerName self_;
  std::map<PeerName, Host> hosts_;
  std::map<PeerName, Departure> departures_;
  std::uint64_t revision_ = 0;
};

}  // namespace weft::health
