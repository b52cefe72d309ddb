// SPDX-License-Identifier: Apache-2.0
// Names of containers in the running weaver: joins the peer's table with the DNS server's sockets,
// opens these where the bridge has addresses, and notices containers that have ended.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/endpoint.h"
#include "base/result.h"
#include "router/daemon/control/control.h"
#include "router/daemon/control/name_control.h"
#include "router/daemon/dns/attached_containers.h"
#include "router/daemon/dns/dns_sockets.h"
#include "router/daemon/dns/host_zone.h"
#include "router/daemon/dns/name_audit.h"
#include "router/daemon/options/options.h"
#include "router/daemon/state/store.h"
#include "router/daemon/status/snapshot.h"
#include "router/host/watch/host_watcher.h"
#include "router/io/helper_thread.h"

namespace weft::peer {
class Peer;
}

namespace weft::daemon {

class Engine;
class HostNetwork;
class StateWriter;

class NameService final : public NameControl {
 public:
  // All outlive this; `stored` only the constructor.
  struct Parts {
    const Options& options;
    const StoredState& stored;
    io::EventLoop& loop;
    Engine& engine;
    peer::Peer& peer;
    HostNetwork& network;
    StateWriter& state;
    Control& control;
    Rng& rng;
    io::SocketStore& sockets;
    CurrentRoutes routes;
    const health::HostTable& hosts;
  };
  explicit NameService(const Parts& parts);
  ~NameService() override;

  // Has `watcher` notice containers that end.
  void watch(host_watch::HostWatcher& watcher);
  // Every few seconds, and when the bridge's addresses have changed.
  void on_upkeep();
  // `weave attach` has joined a container, which holds its addresses by this ident.
  void on_attached(const std::string& holder);
  // The bridge has lost this address.
  void on_hidden(Ipv4Addr address);
  // Gives the bridge an address of the default subnet if it has none. `then` comes all the same if
  // there is none to have, and may come only when there are addresses.
  void need_address(std::function<void()> then);
  void set_docker_clients(DockerClients clients) { docker_ = std::move(clients); }
  dns::OwnedNames& owned_names() { return owned_; }
  // On a named host, a peer's short name resolves to its mesh address, at which it cannot be
  // dialed. Returns the names that mean the same outside the mesh; none if `found` is usable.
  std::vector<std::string> names_outside_mesh(const std::string& name,
                                              const std::vector<Endpoint>& found) const;
  // Nothing while names are off, or nobody uses them. A brief status has no entries.
  std::optional<DnsStatus> status(gossip::Detail detail) const;

  std::string domain() const override { return options_.domain; }
  std::optional<Endpoint> server() const override;
  std::vector<std::string> search_domains() const override;
  std::vector<std::string> upstream_servers(const IpAddr& client) const override;
  std::vector<dns::Entry> entries() const override;
  std::vector<dns::Entry> own_entries() const override;
  KnownName find(const std::string& name) const override;
  const dns::HostNames& host_names() const override { return hosts_.names(); }
  OwnHostName own_host_name() const override { return {hosts_.own_name(), is_named()}; }
  Result<> add_name(const std::string& container, const IpAddr& address, const std::string& name,
                    std::function<void()> done) override;
  void remove_names(const dns::Selection& which, std::function<void()> done) override;
  void open_server(DnsUse use, Opened done) override;
  void end_short_names() override;
  void close_server() override;
  bool serves() const { return options_.serve || switch_.on; }

 private:
  bool is_named() const { return options_.named || switch_.named; }
  dns::ZoneConfig zone_config();
  void store_switch();
  void open_when_admitted();
  void await_names();
  void give_up_on_host();
  void follow_addresses();
  void try_open(Endpoint at, std::optional<IpNet> clients);
  std::string why_not_open(Endpoint at, const Error& error) const;
  Result<Endpoint, Failure> working_server(bool for_host) const;
  Conditions problems() const;
  Conditions server_problems() const;
  Conditions advice() const;
  host_watch::Finding look_at_containers();
  void remove_names_of_lost_containers(const std::set<std::string>& interfaces);
  void on_ended(const std::string& holder);
  void tend_host_resolver();
  void log_skew();

  const Options& all_options_;
  const DnsOptions& options_;
  io::EventLoop& loop_;
  Engine& engine_;
  peer::Peer& peer_;
  HostNetwork& network_;
  StateWriter& state_;
  Control& control_;
  Rng& rng_;
  io::SocketStore& store_;
  CurrentRoutes routes_;
  DockerClients docker_;
  dns::OwnedNames owned_;
  HostZone hosts_;
  AddressMapping mapping_;
  std::string bridge_;
  NameServerSwitch switch_;
  std::unique_ptr<DnsSockets> sockets_;     // while the server is open
  std::map<Endpoint, std::string> closed_;  // where it could not be opened, and why
  AttachedContainers containers_;
  std::set<std::string> containers_stored_;
  std::string cni_state_dir_;
  bool looked_ = false;                  // at the containers, since the start
  bool awaits_address_ = false;          // for the bridge
  std::optional<TimePoint> hold_until_;  // queries wait for other hosts' names after the start
  io::Timer hold_;
  io::Timer admission_;
  std::uint64_t refused_ = 0;  // own names, since one was last accepted
  // The host's own resolver.
  io::HelperThread helper_;
  bool resolver_asked_ = false;
  TimePoint resolver_at_{};
  std::string resolver_problem_;
  std::vector<std::function<void()>> when_resolver_told_;
  std::optional<TimePoint> skew_logged_;
  mutable NameAudit audit_;  // a cache
};

}  // namespace weft::daemon
