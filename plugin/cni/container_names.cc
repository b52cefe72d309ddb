// SPDX-License-Identifier: Apache-2.0
#include "plugin/cni/container_names.h"

namespace weft::cni {
namespace {

// Podman tells the container's name as if it were a pod's, nerdctl its host name.
std::vector<std::string> names_of(const Call& call) {
  std::vector<std::string> out = call.conf.aliases;
  for (const std::string& name : {call.env.pod_name, call.env.host_name})
    if (!name.empty()) out.push_back(name);
  return out;
}

void give_names(const Call& call, const DaemonClient& client, const std::vector<IpNet>& addresses) {
  for (const std::string& name : names_of(call)) {
    for (const IpNet& address : addresses) {
      // Of IPv6 the daemon knows its own addresses alone.
      if (address.family() == Family::ipv6 && call.conf.ipam.delegated()) continue;
      const auto added = client.add_name(call.env.container_id, address.addr(), name);
      if (added) continue;
      call.note("the container is not found by name: " + added.fault().msg);
      return;
    }
  }
}

}  // namespace

void name_container(const Call& call, const DaemonClient& client,
                    const std::vector<IpNet>& addresses, CniResult& result) {
  if (!call.env.pod_namespace.empty()) return;
  give_names(call, client, addresses);
  if (!result.dns.empty()) return;
  const auto server = client.name_server();
  if (!server) return;
  result.dns.nameservers = {server->address};
  result.dns.search = {server->domain};
}

void unname_container(const Call& call, const DaemonClient& client,
                      const std::vector<Cidr>& addresses) {
  if (!call.env.pod_namespace.empty()) return;
  if (addresses.empty()) client.remove_names(call.env.container_id, std::nullopt);
  for (const Cidr& address : addresses)
    client.remove_names(call.env.container_id, address.addr());
}

}  // namespace weft::cni
