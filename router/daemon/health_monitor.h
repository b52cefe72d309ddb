// SPDX-License-Identifier: Apache-2.0
// Drives router/health: sends this host's conditions to the mesh, and keeps and stores the table of
// all hosts.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <tuple>

#include "router/daemon/edges/mesh_config.h"
#include "router/daemon/status/snapshot.h"
#include "router/health/report_pacer.h"

namespace weft::gossip {
class Node;
}

namespace weft::daemon {

struct StoredState;

class HealthMonitor {
 public:
  struct Parts {  // all of them outlive this
    io::EventLoop& loop;
    StateWriter& state;
    const gossip::Node& node;
    MeshConfig& config;
    std::function<Snapshot()> observe;  // a brief snapshot, without hosts and conditions
    std::function<void(Snapshot&)> add_conditions;
    std::function<std::vector<IpNet>()> addresses;  // of the bridge
    std::function<std::optional<std::uint32_t>()> count_containers;
  };
  HealthMonitor(Parts parts, const StoredState& stored);
  HealthMonitor(const HealthMonitor&) = delete;
  HealthMonitor& operator=(const HealthMonitor&) = delete;

  // Updates the table from the snapshot's mesh and ring.
  void update(const Snapshot& snapshot);
  // Enters the table's hosts and the cut vertices.
  void add_hosts(Snapshot& snapshot) const;
  // Makes this host's own entry show the snapshot's conditions, which may not have been sent yet.
  void add_own_health(Snapshot& snapshot) const;
  const health::HostTable& table() const { return table_; }
  // By its newest report, which the table may not have yet.
  bool is_leaving(PeerName host) const;

  void on_signed(const crypto::HostKey& admin);
  bool is_admin_host() const {
    return signed_with_ && parts_.config.news().is_admin(*signed_with_);
  }
  // `host` is a peer name.
  void on_removed(const std::string& host);
  void on_leaving();
  // Stores when the hosts were last seen.
  void on_stop() { store(); }
  // The last addresses of the hosts for which `weave invite --replace` has an open invitation.
  std::map<PeerName, IpAddr> awaited_replacements() const;

 private:
  using ReportStamp = std::tuple<PeerUid, std::uint64_t, bool>;  // run, version, and if current

  Snapshot refresh();
  void check();
  void store();
  health::HostHealth own_health(const Conditions& conditions) const;
  void read_topology(TimePoint now);
  void find_cut_vertices(TimePoint now);
  void read_reports();
  void read_direct_paths(const Snapshot& snapshot);
  void read_snapshot(const Snapshot& snapshot);

  Parts parts_;
  health::HostTable table_;
  health::ReportPacer pacer_;
  std::vector<PeerName> synced_by_path_;
  health::MeshView view_;
  std::map<PeerName, ReportStamp> report_stamps_;  // so that only new reports are parsed
  std::optional<std::uint64_t> topology_revision_, identity_revision_, reports_revision_;
  TimePoint connections_read_at_{};
  std::map<PeerName, std::pair<health::CutVertex, TimePoint>> cut_vertices_;  // and since when
  std::optional<crypto::HostKey> signed_with_;
  std::vector<PeerName> announced_;  // the departures in our report
  bool leaving_ = false;
  std::uint64_t stored_revision_ = 0;
  TimePoint stored_at_;
  io::Timer timer_;
};

}  // namespace weft::daemon
