// SPDX-License-Identifier: Apache-2.0
// The running weaver: creates and connects all its parts, and carries out requests of the HTTP API.
#pragma once

#include <functional>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "base/result.h"
#include "crypto/sodium_rng.h"
#include "gossip/trust/join_state.h"
#include "router/daemon/api/api.h"
#include "router/daemon/api/status_renderer.h"
#include "router/daemon/control/control.h"
#include "router/daemon/edges/host_network.h"
#include "router/daemon/edges/kernel_edge.h"
#include "router/daemon/edges/old_prefixes.h"
#include "router/daemon/edges/packet_edges.h"
#include "router/daemon/map/traffic_watch.h"
#include "router/daemon/membership/local_api.h"
#include "router/daemon/options/options.h"
#include "router/daemon/options/passwords.h"
#include "router/daemon/routes/route_table.h"
#include "router/daemon/state/identity.h"
#include "router/daemon/state/owed_releases.h"
#include "router/daemon/state/state_writer.h"
#include "router/daemon/status/kernel_tables.h"
#include "router/host/watch/host_watcher.h"
#include "router/io/http_server.h"
#include "router/io/service_manager.h"

namespace weft::dataplane {
class Dataplane;
}
namespace weft::peer {
class Peer;
struct PeerConfig;
}  // namespace weft::peer

namespace weft::daemon {

class AccessRules;
class DockerService;
class Engine;
class HealthMonitor;
class IpamInspector;
class LeaseGuard;
class Membership;
class MeshConfig;
class MeshDriver;
class MeshRoutes;
class NameService;
class PacketDriver;
class Pinger;
class SelfTester;
class TraceRelay;
class TrustApi;

class Daemon final : public Control {
 public:
  // `store` is open and `identity` adopted by it; `stored` is what it holds. `sockets` outlives
  // this.
  Daemon(Options options, Identity identity, std::unique_ptr<Store> store, StoredState stored,
         io::ServiceEnvironment service, io::SocketStore& sockets);
  ~Daemon() override;

  // Brings everything up; a Failure says what to do. Then call run(): it returns on a signal, or
  // when somebody has deleted a device that only a new Daemon can open again.
  Result<void, Failure> start();
  enum class End { stop, restart, rejoin };
  End run();
  // Those to restart with: the cluster may have changed them since this process began.
  AcceptedPasswords passwords() const;

  Snapshot snapshot(gossip::Detail detail) override;
  bool ready() const override { return ready_; }
  bool refuses_pods() const override { return options_.on_node && has_denied_gateway(); }
  Result<void, Failure> connect(const std::vector<std::string>& targets, bool replace) override;
  void forget(const std::vector<std::string>& targets) override;
  void on_host_removed(const std::string& host) override;
  void on_leaving() override;
  void set_notices(std::vector<Notice> notices) override {
    notices_.set(loop_.now(), std::move(notices));
  }
  Result<void, Failure> expose(Cidr address, bool skip_nat) override;
  Result<void, Failure> hide(Cidr address) override;
  Result<void, Failure> become_gateway() override { return network_.become_gateway(); }
  void on_attached(const std::string& ident) override;
  bool ipam_enabled() const override { return options_.ipam.has_value(); }
  const ipam::AllocatorConfig& ipam_config() const override;
  ipam::RequestId ask(ipam::Request request, IpamCallback done) override;
  void cancel(ipam::RequestId request) override;
  const ipam::OwnedMap& owned() const override;
  void check_ipam(bool fix, std::function<void(const IpamCheckReport&)> done) override;
  NameControl* names() override;
  DockerControl& docker() override;

 private:
  Snapshot observed(gossip::Detail detail) const;
  void add_conditions(Snapshot& snapshot) const;
  void add_own_conditions(Conditions& out) const;
  std::optional<std::uint32_t> count_containers() const;
  bool needs_forwarding() const;
  void follow_dns_path();
  void start_reports();
  peer::PeerConfig peer_config();
  crypto::HostKeyPair host_key();
  Result<void, Failure> open_packets();
  Result<void, Failure> open_edges();
  Result<void, Failure> open_mesh();
  Result<void, Failure> start_packets();
  Result<void, Failure> open_api();
  Result<void, Failure> listen_http(const std::string& at, std::string_view flag,
                                    io::HttpHandler handler);
  void open_local_api();
  Result<> announce_pod(const peer::AnnouncedPod& pod);
  std::string nickname(PeerName peer) const;
  TrafficReader::Sources traffic_sources() const;
  std::string make_map_token();
  ApiOptions api_options();
  // With a password, or because this host has joined a mesh that has one.
  bool encrypts() const {
    return trust::join_state(options_.passwords, stored_.trust) != trust::JoinState::unencrypted;
  }
  trust::JoinState join_state() const;
  bool wants_direct_paths() const;
  SocketFamilies families() const { return SocketFamilies::bound_to(listening_.ip); }
  void restart();
  Result<void, Failure> rejoin();
  void open_ipv6_if_asked();
  void settle_after_weave();
  void claim_bridge_addresses();
  bool has_denied_gateway() const;
  void start_names();
  Result<void, Failure> start_routes();
  void start_access_rules();
  void submit(ipam::RequestId id, ipam::Request request, IpamCallback done);
  bool is_nickname_reserved(PeerName guest, const std::string& wanted) const;
  void keep_neighbors();
  void keep_machine();
  void on_ring_change();
  void watch_host();
  void watch_ports();
  void start_self_test();
  host_watch::Finding check_capture();
  void serve();
  void on_upkeep();
  void look_at_routes();

  Options options_;
  Identity identity_;
  std::unique_ptr<Store> store_;
  StoredState stored_;
  MachineRecord machine_{stored_.machine, options_.machine_uuid, options_.confirmed_machine};
  crypto::SodiumRng rng_;
  io::EventLoop loop_;
  TimePoint started_ = loop_.now();
  StateWriter state_;
  io::ServiceManager service_;
  io::SocketStore& sockets_;
  HostNetwork network_;
  RouteTable route_table_;
  OldPrefixes old_prefixes_{options_.bridge, mapping_of(options_)};
  Endpoint listening_;
  PacketEdges edges_;  // until start_packets() hands them over
  BigTcpChoice big_tcp_;
  KernelEdge kernel_;  // likewise
  std::vector<std::string> overlays_;
  std::string why_no_tap_;
  std::unique_ptr<peer::Peer> peer_;
  std::unique_ptr<dataplane::Dataplane> dataplane_;
  std::unique_ptr<Engine> engine_;
  std::unique_ptr<MeshConfig> config_;
  std::unique_ptr<HealthMonitor> health_;
  std::unique_ptr<LeaseGuard> lease_;
  std::unique_ptr<MeshDriver> mesh_;
  std::unique_ptr<PacketDriver> packets_;
  std::unique_ptr<Pinger> pinger_;
  std::unique_ptr<TraceRelay> traces_;
  std::unique_ptr<SelfTester> self_test_;
  TrafficWatch traffic_{loop_, traffic_sources()};
  StatusRenderer renderer_{loop_, *this};
  std::string map_token_ = make_map_token();
  Api api_{*this, api_options()};
  LocalApi local_api_;
  std::unique_ptr<Membership> membership_;
  std::unique_ptr<TrustApi> trust_api_;
  std::vector<std::unique_ptr<io::HttpServer>> servers_;
  std::unique_ptr<host_watch::HostWatcher> watcher_;
  std::unique_ptr<io::Timer> serve_at_latest_;
  std::unique_ptr<io::Timer> upkeep_;
  io::Timer open_ipv6_{loop_, [this] {
                         restart();
                       }};
  TimePoint routes_at_;  // next check of the host's routes
  std::vector<std::string> range_overlaps_;
  std::unique_ptr<IpamInspector> inspector_;
  std::unique_ptr<NameService> names_;
  std::unique_ptr<DockerService> docker_;
  std::unique_ptr<MeshRoutes> routes_;
  std::unique_ptr<AccessRules> access_;
  std::set<ipam::RequestId> held_;  // until the access rules are in force
  OwedReleases owed_{*this, options_.cni_state_dir};
  Notices notices_;
  TableOverflows overflows_;
  std::uint64_t last_request_ = 0;
  bool ready_ = false;
  bool is_dns_path_broken_ = false;  // by the self-test, at the last upkeep
  End end_ = End::stop;
};

}  // namespace weft::daemon
