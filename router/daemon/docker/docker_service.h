// SPDX-License-Identifier: Apache-2.0
// Docker in the running weaver: reserves the addresses that Docker assigns by itself, gives its
// containers names, and keeps both in step with what Docker has. Idle, and without a look at
// Docker, until `weave setup docker`.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "router/daemon/control/control.h"
#include "router/daemon/docker/docker_control.h"
#include "router/daemon/docker/docker_findings.h"
#include "router/daemon/docker/docker_leases.h"
#include "router/daemon/docker/docker_names.h"
#include "router/daemon/docker/docker_queries.h"
#include "router/daemon/options/options.h"
#include "router/daemon/state/store.h"
#include "router/daemon/status/snapshot.h"
#include "router/host/watch/host_watcher.h"
#include "router/io/helper_thread.h"

namespace weft::daemon {

class HostNetwork;
class NameService;
class StateWriter;

class DockerService final : public DockerControl {
 public:
  // All outlive this; `stored` only the constructor.
  struct Parts {
    const Options& options;
    const StoredState& stored;
    const peer::Peer& peer;
    io::EventLoop& loop;
    Control& control;
    HostNetwork& network;
    NameService& names;
    StateWriter& state;
  };
  explicit DockerService(const Parts& parts);

  // Has `watcher` notice containers that end while Docker does not answer.
  void watch(host_watch::HostWatcher& watcher);
  // Every few seconds.
  void on_upkeep();
  void on_dns_path_repaired() { queries_.forget_drops(); }
  // Nothing will answer DNS queries until the next start.
  void on_stop() { queries_.keep(loop_.now(), std::nullopt); }
  bool has_gateway(Ipv4Addr address) const;
  // Nothing while nothing is set up.
  std::optional<DockerStatus> status(const std::vector<routes::Decision>& decisions) const;
  // As Docker has last told them, by id; null while nothing is set up.
  const std::map<std::string, DockerContainer>* containers() const {
    return watch_ ? &watch_->state().containers : nullptr;
  }
  bool follows() const { return watch_ && watch_->follows(); }
  void on_containers_change(std::function<void()> handler) { changed_ = std::move(handler); }
  using OnNetworks = std::function<void(const std::vector<DockerNet>&)>;
  void on_networks_change(OnNetworks handler) { networks_changed_ = std::move(handler); }
  // The addresses that Docker assigns.
  const std::optional<Cidr>& block() const { return setup_.block; }
  // Outside the block, of the containers whose default gateway is this host's bridge.
  std::vector<Ipv4Addr> static_addresses() const;
  // At startup: those of the last run apply until Docker answers, so a restart changes no rule.
  void resume_static_addresses(const std::set<Ipv4Addr>& of_last_run);
  // Also for a change of static_addresses().
  void on_block_change(std::function<void()> handler) {
    block_handlers_.push_back(std::move(handler));
  }

  DockerInfo info() const override;
  void set_up(const DockerRequest& request, Done done) override;
  void take_back(std::function<void()> done) override;

 private:
  void reserve(const DockerSetup& wanted, const Done& done);
  void change_setup(const DockerSetup& setup);
  void follow();
  void on_networks();
  void on_container(const std::string& id, const DockerContainer& container);
  void note_static(const std::string& id, const DockerContainer& container,
                   std::set<Ipv4Addr> addresses);
  void give_names(const std::string& id);
  void claim_all();
  void claim_gateway();
  void look_for_ended();
  std::string own_server() const;
  void steer_queries();

  const Options& options_;
  const peer::Peer& peer_;
  io::EventLoop& loop_;
  Control& control_;
  HostNetwork& network_;
  NameService& names_;
  StateWriter& state_;
  DockerSetup setup_;
  std::vector<std::function<void()>> block_handlers_;
  DockerSettings settings_;  // of daemon.json
  std::vector<std::string> host_servers_;
  DockerLeases leases_;
  std::map<std::string, std::set<Ipv4Addr>> static_addresses_;  // by container
  // For each sidecar that may change routes, the container whose network it shares.
  std::map<std::string, std::string> routing_sidecars_;
  DockerQueries queries_;
  DockerProcess process_;
  std::optional<DockerNames> container_names_;  // none with --no-dns
  std::unique_ptr<DockerWatch> watch_;
  std::function<void()> changed_;
  OnNetworks networks_changed_;
  bool changing_ = false;  // a request is under way
  bool looking_ = false;
  TimePoint claim_at_{};
  io::HelperThread helper_;
};

}  // namespace weft::daemon
