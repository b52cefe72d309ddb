// SPDX-License-Identifier: Apache-2.0
#include "router/daemon/routes/route_settings.h"

#include "router/daemon/docker/docker_service.h"
#include "router/daemon/edges/host_network.h"
#include "router/daemon/routes/route_table.h"
#include "router/peer/peer.h"

namespace weft::daemon {

std::optional<rules::Mode> access_mode(const Options& options, const peer::Peer& peer) {
  const auto* document = peer.config_news().document(trust::ConfigKind::rules);
  // On a cluster's node, NetworkPolicy has the same tables.
  const bool in_cluster = options.expect_npc || peer.node().members().follows_cluster();
  if (document == nullptr || document->text.empty() || in_cluster) return std::nullopt;
  return rules::mode_of(document->text);
}

bool nat_follows_ring(const Options& options, const peer::Peer& peer) {
  return options.no_masq_local || access_mode(options, peer) == rules::Mode::enforce;
}

RouteSettings read_route_settings(const Options& options, const peer::Peer& peer,
                                  const HostNetwork& network, const DockerService& docker) {
  RouteSettings out{.bridge = options.bridge,
                    .mtu = network.mtu(),
                    .no_masquerade = options.no_masquerade,
                    .access = access_mode(options, peer),
                    .mapping = mapping_of(options),
                    .no_masq_local = options.no_masq_local,
                    .docker_block = docker.block(),
                    .docker_static = docker.static_addresses(),
                    .dns_via_exit = options.dns.via_exit,
                    .forward_from = network.forward_from(),
                    .service_ranges = options.service_ranges,
                    .may_serve_dns = options.dns.names};
  if (options.ipam) out.ranges = out.mapping.of(options.ipam->range);
  out.subnets[Family::ipv4] = network.subnets(Family::ipv4);
  if (out.mapping.has(Family::ipv6)) out.subnets[Family::ipv6] = network.subnets(Family::ipv6);
  if (peer.allocator() != nullptr && nat_follows_ring(options, peer)) {
    out.local_ranges = ipam::ranges_of(owners_in(peer.allocator()->status()), peer.node().name());
  }
  return out;
}

}  // namespace weft::daemon
