// SPDX-License-Identifier: Apache-2.0
#include "plugin/cni/container_names.h"

#include <algorithm>

namespace weft::cni {
namespace {

// Podman tells the container's name as if it were a pod's, nerdctl its host name. Podman repeats
// the name among the aliases.
std::vector<std::string> names_of(const Call& call) {
  std::vector<std::string> out;
  const auto add = [&out](const std::string& name) {
    if (!name.empty() && std::ranges::find(out, name) == out.end()) out.push_back(name);
  };
  add(call.env.pod_name);
  add(call.env.host_name);
  std::ranges::for_each(call.conf.aliases, add);
  return out;
}

void give_names(const Call& call, const DaemonClient& client, const std::vector<IpNet>& addresses) {
  const std::vector<std::string> all = names_of(call);
  for (const std::string& name : all) {
    const daemon_client::NameRole role{.alias = name != all.front(),
                                       .internal = call.conf.internal};
    for (const IpNet& address : addresses) {
      // Of IPv6 the daemon knows its own addresses alone.
      if (address.family() == Family::ipv6 && call.conf.ipam.delegated()) continue;
      const auto added = client.add_name(call.env.container_id, address.addr(), name, role);
      if (added) continue;
      call.note("cannot register the DNS name " + name + ": " + added.error().msg);
      // Further requests would only wait as long again.
      if (added.error().code == FaultCode::try_again) return;
      break;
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
  result.dns.search = server->search;
}

void unname_container(const Call& call, const DaemonClient& client,
                      const std::vector<Cidr>& addresses) {
  if (!call.env.pod_namespace.empty()) return;
  if (addresses.empty()) client.remove_names(call.env.container_id, std::nullopt);
  for (const Cidr& address : addresses)
    client.remove_names(call.env.container_id, address.addr());
}

}  // namespace weft::cni
