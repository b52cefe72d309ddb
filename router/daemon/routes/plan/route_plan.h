// SPDX-License-Identifier: Apache-2.0
// All that the kernel should have for masquerading, filtering, subnet routes and exit hosts.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "router/daemon/routes/plan/surroundings.h"
#include "router/host/linux/flow_table.h"
#include "router/host/linux/forward_rules.h"
#include "router/host/linux/masquerade.h"
#include "router/host/linux/route_rules.h"
#include "router/rules/rule_set.h"

namespace weft::daemon {

struct RouteSettings {
  std::string bridge;
  int mtu = 0;                           // of the bridge, or of a narrower link
  std::vector<std::uint16_t> udp_ports;  // weaver's
  std::vector<IpNet> ranges;             // of containers, one for each family that they have
  std::vector<IpNet> no_masquerade;      // the option's destinations
  std::optional<rules::Mode> access;     // of the access rules; none: there are none
  AddressMapping mapping;
  std::map<Family, std::vector<linux_net::ExposedCidr>> subnets;  // of the bridge
  bool no_masq_local = false;
  std::vector<IpRange> local_ranges;  // this host's share of the ring
  std::optional<Cidr> docker_block;
  std::vector<Ipv4Addr> docker_static;  // see DockerService::static_addresses()
  bool dns_via_exit = false;
  std::vector<IpNet> forward_from;  // sources that may enter the mesh by any interface
  std::vector<IpNet> service_ranges;
  bool may_serve_dns = false;
  HostBridges bridges;
  std::set<std::string> docker_bridges;  // they need not exist
};

struct RoutePlan {
  std::vector<linux_net::Route> routes;
  std::map<Family, linux_net::HostRules> nat;
  std::map<Family, linux_net::ForwardRules> filters;  // of the same families
  std::map<Family, linux_net::RouteRules> tables;     // of the families that need one
  std::vector<IpNet> unmasqueraded;                   // in both directions
  std::set<std::string> src_valid_mark;               // interfaces
  std::vector<IpNet> bridge_addresses;
  std::string boot_guard;        // nftables commands
  bool loose_rp_filter = false;  // of the bridge
  bool unguarded = false;        // the host has too many routes for the guard against leaks

  // Whether containers' packets for this address must enter the mesh.
  bool enters_mesh(const IpAddr& to) const;
  // Those that need a routing rule.
  std::set<std::uint32_t> routing_tables(Family family) const;
};

RoutePlan plan_routes(const std::vector<routes::Decision>& decisions, const RouteSettings& settings,
                      const RouteSurroundings& around);

// Whether a flow has another source address than `plan` would give it now. The kernel decides that
// at the first packet, and a flow from a fixed port may never have another first one. Never true
// for TCP, which cannot change its address.
bool has_stale_nat(const linux_net::Flow& flow, const RoutePlan& before, const RoutePlan& plan);

}  // namespace weft::daemon
