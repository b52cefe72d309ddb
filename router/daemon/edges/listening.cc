// SPDX-License-Identifier: Apache-2.0
#include "router/daemon/edges/listening.h"

#include <algorithm>

#include "gossip/target.h"
#include "router/io/stream_address.h"
#include "router/io/udp.h"

namespace weft::daemon {
namespace {

bool is_ipv6_peer(const std::string& peer) {
  const auto target = gossip::Target::parse(peer);
  return target && target->is_ipv6();
}

}  // namespace

Endpoint listening_at(const Options& options, const std::vector<std::string>& peers) {
  if (const auto given = io::StreamAddress::literal(options.host, options.port)) {
    return std::get<Endpoint>(given->where);
  }
  // The interface that --host names has gone: that must not open all others.
  if (!options.host.empty()) {
    const auto ip = IpAddr::parse(options.host.substr(0, options.host.find('%')));
    return {.ip = ip.value(), .port = options.port};
  }
  const bool asked =
      mapping_of(options).has(Family::ipv6) || std::ranges::any_of(peers, is_ipv6_peer);
  const Family widest = asked && io::kernel_has_ipv6() ? Family::ipv6 : Family::ipv4;
  return {.ip = IpAddr::unspecified(widest), .port = options.port};
}

std::optional<IpAddr> global_address(const Endpoint& listening) {
  if (listening.ip.is_ipv4()) return std::nullopt;
  if (!listening.ip.any()) return listening.ip;
  // The first address of the internet: the default route leads there.
  return io::source_towards(*IpAddr::parse("2000::"));
}

bool is_missing(const Endpoint& listening) {
  const IpAddr& ip = listening.ip;
  return !ip.is_ipv4() && !ip.any() && !ip.link_local() && io::source_towards(ip) != ip;
}

}  // namespace weft::daemon
