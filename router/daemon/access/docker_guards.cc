// SPDX-License-Identifier: Apache-2.0
#include "router/daemon/access/docker_guards.h"

#include <algorithm>
#include <utility>

#include "base/printable.h"
#include "router/client/guard_records.h"
#include "router/host/linux/bridge_plumbing.h"
#include "router/host/linux/pod_link.h"

namespace weft::daemon {
namespace {

// Docker's names are "veth" and hexadecimal digits.
constexpr std::string_view kOwnVethPrefix = "vethwe";

std::vector<linux_net::PodGuard> plugin_guards(const std::string& cni_state_dir) {
  std::vector<linux_net::PodGuard> out;
  for (auto& record :
       attachments::effective_guards(attachments::read_guard_records(cni_state_dir))) {
    if (record.guard) out.push_back(std::move(*record.guard));
  }
  return out;
}

}  // namespace

void DockerGuards::keep(linux_net::Nft& nft, const linux_net::GuardTable& table,
                        const std::vector<linux_net::Link>& ports,
                        const std::map<std::string, DockerContainer>& containers) {
  problem_.clear();
  std::map<std::string, Found> next;
  for (const auto& [id, container] : containers) {
    if (container.running_addresses.empty()) continue;
    Found& found = next[id] = std::move(found_[id]);
    const auto done = guard(nft, table, ports, container, found);
    // A container that is ending loses its interface before Docker tells.
    if (!std::exchange(found.failed, !done) || done) continue;
    problem_ = "Docker's container " + printable(container.name) +
               " is cut off, because it has no anti-spoofing rules: " + done.error().text;
  }
  found_ = std::move(next);
}

Result<void, Failure> DockerGuards::guard(linux_net::Nft& nft, const linux_net::GuardTable& table,
                                          const std::vector<linux_net::Link>& ports,
                                          const DockerContainer& container, Found& found) const {
  auto port = std::ranges::find(ports, found.port, &linux_net::Link::index);
  if (port == ports.end() || found.namespaces != container.namespaces) {
    const linux_net::IfIndex now = find_port(ports, container);
    // Its interface is gone, so it has stopped, although Docker may never tell.
    if (!now && found.port && found.namespaces == container.namespaces) return {};
    found.namespaces = container.namespaces;
    found.port = now;
    port = std::ranges::find(ports, found.port, &linux_net::Link::index);
  }
  if (port == ports.end() || !container.mac) {
    return Failure{"weaver cannot see its network namespace"};
  }
  linux_net::PodGuard wanted{
      .host_name = port->name, .mac = *container.mac, .addresses = container.running_addresses};
  std::ranges::sort(wanted.addresses);
  const linux_net::PodGuard* held = table.find(port->name);
  if (held != nullptr && *held == wanted && table.intact) return {};
  return linux_net::guard_pod(nft, wanted, [this] { return plugin_guards(cni_state_dir_); });
}

// The container may also have an interface of `weave attach`.
linux_net::IfIndex DockerGuards::find_port(const std::vector<linux_net::Link>& ports,
                                           const DockerContainer& container) const {
  for (const std::string& path : container.namespaces) {
    const auto interfaces = linux_net::pod_interfaces(path, bridge_, &ports);
    if (!interfaces) continue;
    for (const linux_net::PodInterface& inside : *interfaces) {
      const auto port = std::ranges::find(ports, inside.host_end, &linux_net::Link::index);
      if (port != ports.end() && !linux_net::is_pod_end(*port)) return port->index;
    }
  }
  return {};
}

Result<> remove_docker_guards(linux_net::Nft& nft) {
  const auto table = linux_net::list_guards(nft);
  if (!table) return table.error();
  for (const linux_net::PodGuard& guard : table->guards) {
    if (guard.host_name.starts_with(kOwnVethPrefix)) continue;
    if (const auto gone = linux_net::unguard_pod(nft, guard.host_name); !gone) {
      return gone.error().cause;
    }
  }
  return {};
}

}  // namespace weft::daemon
