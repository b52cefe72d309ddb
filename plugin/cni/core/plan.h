// SPDX-License-Identifier: Apache-2.0
// Decides how an ADD configures the container (interface, addresses, gateway, routes) and composes
// the result. The allocation and the state of the host come in as values.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "plugin/cni/core/config.h"

namespace weft::cni {

// The result of IPAM, built in or delegated.
struct IpamOutcome {
  std::vector<IpNet> addresses;
  std::vector<IpAddr> gateways;  // the first of each family counts
  std::vector<ConfRoute> routes;
  Dns dns;
};

// The numbers that `wanted` asks for. One without a length belongs to `subnet`.
Result<std::vector<Cidr>, Fault> wanted_numbers(const std::vector<WantedIp>& wanted, Cidr subnet,
                                                const AddressMapping& mapping);

// The result of the built-in allocation, with the ipam section's gateway and routes.
IpamOutcome built_in_outcome(const NetConf& conf, const std::vector<Cidr>& numbers,
                             const AddressMapping& mapping);

// Checks a delegate's result. Refuses one without an address.
Result<IpamOutcome, Fault> delegated_outcome(const CniResult& result, const std::string& plugin);

// The name of our interface in the container: CNI_IFNAME, unless a plugin before us made that.
std::string interface_name(const NetConf& conf, const Environment& env);

// Whether the bridge must have an address as the container's gateway.
bool needs_bridge_gateway(const NetConf& conf, const IpamOutcome& ipam, Family family);

// A container has one for each family that it has addresses of.
struct PodPlan {
  std::vector<IpNet> addresses;
  std::optional<IpAddr> gateway;         // of the default route we set; none: we set none
  std::optional<IpAddr> stated_gateway;  // the gateway that the result's addresses name
  std::vector<ConfRoute> routes;         // the default route first
};

// `bridge_gateway` is used if the configuration names none.
PodPlan plan_pod(const NetConf& conf, const IpamOutcome& ipam, Family family,
                 const std::optional<IpAddr>& bridge_gateway);

struct PluggedLinks {
  ResultInterface bridge, host, pod;
};

// prevResult with our interfaces, addresses and routes added.
CniResult network_result(const NetConf& conf, const IpamOutcome& ipam,
                         const std::vector<PodPlan>& plans, const PluggedLinks& links);
// The result of the IPAM role.
CniResult ipam_result(const NetConf& conf, const IpamOutcome& ipam);

}  // namespace weft::cni
