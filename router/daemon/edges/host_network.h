// SPDX-License-Identifier: Apache-2.0
// The host's side of the overlay network: the bridge, the MTU that it and all pods get, and its
// addresses. Adopts what an earlier run left, and restores what another
// program removes.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/condition.h"
#include "base/result.h"
#include "router/daemon/edges/bridge_addresses.h"
#include "router/daemon/edges/bridge_drift.h"
#include "router/daemon/edges/guard_drift.h"
#include "router/daemon/options/options.h"
#include "router/dataplane/swift/core/wire.h"
#include "router/host/linux/bridge_plumbing.h"
#include "router/host/linux/masquerade.h"
#include "router/host/netfilter/host_firewall.h"
#include "router/host/watch/host_watcher.h"

namespace weft::daemon {

class StateWriter;

// The MTU of Weave's bridge unless its WEAVE_MTU says otherwise.
inline constexpr int kWeaveMtu = 1376;

// The self-test is turned off for a firewall that admits only some traffic within the mesh on
// purpose, so such a firewall must not be opened.
inline netfilter::DockerUser docker_user_of(const Options& options) {
  return options.self_test ? netfilter::DockerUser::exempts_mesh
                           : netfilter::DockerUser::filters_mesh;
}

class HostNetwork {
 public:
  // If `on_subnets_change` fails, so do expose() and hide().
  using OnChange = std::function<Result<void, Failure>()>;
  HostNetwork(const Options& options, StateWriter& state, OnChange on_subnets_change)
      : options_(options),
        mapping_(mapping_of(options)),
        state_(state),
        on_subnets_change_(std::move(on_subnets_change)) {}

  // The bridge that exists before we start. Its MAC is the name of the peer that made it.
  static std::optional<linux_net::FoundBridge> existing_bridge(const std::string& bridge);

  // Makes or adopts bridge and capture port, and restores exposed addresses. A TAP device must be
  // open.
  Result<void, Failure> prepare(PeerName name, const StoredState& stored,
                                linux_net::CapturePort capture, SocketFamilies families);
  // A reason not to start: the range covers an address of this host.
  static Result<void, Failure> check_range(const Options& options, Cidr range);
  // The host's routes that send a part of the range elsewhere, a sentence each.
  std::vector<std::string> range_overlaps(Cidr range) const;

  Result<void, Failure> expose(Cidr address, bool skip_nat);
  Result<void, Failure> hide(Cidr address);
  // Sets StoredState::gateway.
  Result<void, Failure> become_gateway();
  // The sources that may enter the mesh by any of the host's other interfaces.
  std::vector<IpNet> forward_from() const;
  // The exposed and the foreign ones.
  std::vector<linux_net::ExposedCidr> subnets(Family family) const;
  // For a port that the bridge's plumbing cannot make by itself: called before the bridge is
  // repaired.
  void make_port_by(std::function<Result<>()> ensure_port) {
    ensure_port_ = std::move(ensure_port);
  }
  // Has `watcher` maintain all that prepare() set up, and the accepts for our pods' traffic in
  // other owners' filters. The first look at those filters removes Weave's leftover rules. Outlives
  // `watcher`.
  using IsDockerMac = std::function<bool(MacAddr)>;  // of a running container on our bridge
  void watch(host_watch::HostWatcher& watcher, IsDockerMac is_docker_mac);

  // The MTU that Weave's pods are assumed to have, unless our bridge's MTU was chosen to match it.
  std::optional<int> weave_mtu() const { return weave_mtu_; }
  int mtu() const { return mtu_; }
  // Those of the exposed numbers, in each family.
  std::vector<IpNet> exposed_addresses() const;
  // Restores the routes to their subnets, except one that another program's route has replaced.
  host_watch::Finding restore_bridge_routes() const;
  const std::vector<Exposed>& exposed() const { return exposed_; }
  // Whether the bridge has this number as IPv4. Where new containers get IPv6 alone, it keeps what
  // it had for those of before.
  bool has_as_ipv4(Cidr number) const;
  // What another program had put on the bridge before we started. It is masqueraded like what is
  // exposed, but never restored.
  const std::vector<Cidr>& foreign() const { return foreign_; }
  // True if the host is no router: packets that pods send to the exposed bridge go no further.
  bool forwarding_off() const;
  // About an open gateway, containers' MTUs, and what keeps their IPv6 from working, or would with
  // an IPv6 uplink.
  void add_conditions(Conditions& out) const;
  // The result of the last look at other owners' filters.
  const netfilter::Forwarding& forwarding() const { return forwarding_; }

 private:
  void store_exposed();
  bool is_open_by_default() const;
  void settle_addresses(const linux_net::BridgeState& bridge, const StoredState& stored);
  void give_back(const Exposed& exposed, const std::vector<IpNet>& present);
  Result<> remove_addresses(const std::function<bool(const IpNet&)>& unwanted) const;
  linux_net::BridgeSpec bridge_spec() const;
  Result<BridgeDrift> bridge_drift(linux_net::Netlink& nl) const;
  Result<> repair_bridge(linux_net::Netlink& nl, const BridgeDrift& drift);
  host_watch::Finding restore_bridge();
  host_watch::Finding restore_guards();
  host_watch::HostWatcher::SlowRestore look_at_other_filters();
  void on_forwarding(netfilter::Forwarding now);

  const Options& options_;
  AddressMapping mapping_;
  StateWriter& state_;
  OnChange on_subnets_change_;
  std::vector<Exposed> exposed_;
  std::vector<Exposed> exposed_stored_;
  bool gateway_ = false;
  std::vector<Cidr> foreign_;
  std::vector<Cidr> ipv4_at_start_;
  netfilter::Forwarding forwarding_;
  PeerName name_;
  linux_net::CapturePort capture_ = linux_net::CapturePort::pair;
  int mtu_ = 0;
  std::function<Result<>()> ensure_port_;
  IsDockerMac is_docker_mac_;
  std::vector<std::string> undersized_;         // see BridgeDrift
  std::map<linux_net::IfIndex, bool> hairpin_;  // of containers' ends, as last seen in the bridge
  GuardDrift guard_drift_;
  std::optional<int> weave_mtu_;
};

}  // namespace weft::daemon
