// SPDX-License-Identifier: Apache-2.0
#include "router/daemon/dns/dns_sockets.h"

#include <algorithm>

namespace weft::daemon {
namespace {

// The host's container networks are listed again when a query comes and the list is this old: for a
// client that is on none of them, and for one that is.
constexpr Duration kListedForStrangers = std::chrono::milliseconds(200);
constexpr Duration kListedForContainers = std::chrono::seconds(10);

bool any_contains(const std::vector<IpNet>& subnets, const IpAddr& address) {
  return std::ranges::any_of(subnets,
                             [&](const IpNet& subnet) { return subnet.contains(address); });
}

}  // namespace

DnsSockets::DnsSockets(const Parts& parts)
    : parts_(parts),
      shuffling_(parts.rng.next()),
      zone_(parts.zone, parts.directory, shuffling_),
      resolv_conf_(parts.options.dns.resolv_conf),
      host_upstream_({.loop = parts.loop,
                      .rng = parts.rng,
                      .servers = [this] { return host_servers(); },
                      .patience = parts.options.dns.patience}),
      docker_upstream_({.loop = parts.loop,
                        .rng = parts.rng,
                        .servers = [this] { return without_ours(parts_.docker.servers); },
                        .patience = parts.options.dns.patience}),
      exit_upstream_({.loop = parts.loop,
                      .rng = parts.rng,
                      .servers = [this] { return exit_servers(); },
                      .patience = parts.options.dns.patience}),
      server_({.loop = parts.loop,
               .zone = zone_,
               .upstream = host_upstream_,
               .classify = [this](const IpAddr& client) { return classify(client); },
               .upstream_of = [this](const IpAddr& client,
                                     dns::Client kind) { return upstream_of(client, kind); },
               .sockets = &parts.store}) {}

dns::Upstream::Servers DnsSockets::host_servers() {
  return without_ours(resolv_conf_.servers(parts_.loop.now()));
}

dns::Upstream::Servers DnsSockets::servers_for(const IpAddr& client) {
  const dns::Upstream* own = upstream_of(client, classify(client));
  return own != nullptr ? own->servers() : host_servers();
}

dns::Upstream::Servers DnsSockets::silent_servers() const {
  dns::Upstream::Servers out;
  for (const dns::Upstream* upstream : {&host_upstream_, &docker_upstream_}) {
    if (!upstream->is_silent()) continue;
    for (const io::StreamAddress& server : upstream->servers()) {
      if (std::ranges::count(out, server) == 0) out.push_back(server);
    }
  }
  return out;
}

dns::Upstream::Servers DnsSockets::without_ours(dns::Upstream::Servers servers) const {
  const std::vector<Endpoint> ours = server_.endpoints();
  std::erase_if(servers, [&](const io::StreamAddress& at) {
    const auto* endpoint = std::get_if<Endpoint>(&at.where);
    return endpoint != nullptr && std::ranges::find(ours, *endpoint) != ours.end();
  });
  return servers;
}

bool DnsSockets::uses_exit() const {
  return parts_.options.dns.via_exit &&
         std::ranges::any_of(parts_.routes(), &routes::Decision::is_our_exit);
}

// None while the exit host is down: the queries must not leave another way.
dns::Upstream::Servers DnsSockets::exit_servers() const {
  constexpr std::uint16_t kDnsPort = 53;
  for (const routes::Decision& route : parts_.routes()) {
    if (route.is_our_exit() && route.next_hop)
      return {io::StreamAddress{Endpoint{*route.next_hop, kDnsPort}}};
  }
  return {};
}

dns::Client DnsSockets::classify(const IpAddr& client) {
  const auto& ipam = parts_.options.ipam;
  if (ipam && any_contains(ipam->mapping.of(ipam->range), client)) return dns::Client::mesh;
  const TimePoint now = parts_.loop.now();
  const Duration valid =
      any_contains(local_.containers, client) ? kListedForContainers : kListedForStrangers;
  if (!listed_at_ || now - *listed_at_ >= valid) {
    local_ = linux_net::local_sources(parts_.options.bridge);
    listed_at_ = now;
  }
  // Docker masquerades what the host sends to the bridge's address, so it has another source.
  if (std::ranges::count(local_.own, client) != 0) return dns::Client::host;
  if (any_contains(parts_.docker.internal, client)) return dns::Client::stranger;
  if (!any_contains(local_.containers, client)) {
    const bool routed = std::ranges::any_of(parts_.routes(), [&](const routes::Decision& route) {
      return !route.is_default() && route.wanted.prefix.contains(client);
    });
    return routed ? dns::Client::container : dns::Client::stranger;
  }
  return parts_.docker.search_mesh ? dns::Client::searching_container : dns::Client::container;
}

// Containers on the host's network look like the host.
dns::Upstream* DnsSockets::upstream_of(const IpAddr& client, dns::Client kind) {
  if (kind == dns::Client::mesh && uses_exit()) return &exit_upstream_;
  const DockerClients& docker = parts_.docker;
  const auto has_client = [&](const Cidr& range) {
    return IpNet(range).contains(client);
  };
  const bool is_dockers =
      kind != dns::Client::mesh || std::ranges::any_of(docker.on_mesh, has_client);
  return !docker.servers.empty() && is_dockers ? &docker_upstream_ : nullptr;
}

}  // namespace weft::daemon
