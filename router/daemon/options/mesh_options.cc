// SPDX-License-Identifier: Apache-2.0
#include "router/daemon/options/mesh_options.h"

namespace weft::daemon {
namespace {

bool accepts_option(const Options& options, std::string_view name) {
  if (name == "dns-domain") return options.dns.names;
  if (name == "api-access") return !options.api_access_given;
  if (!options.ipam) return false;
  // Hosts of one mesh may differ in these two, so a host keeps what it has chosen.
  if (name == "ipalloc-default-subnet") return options.ipam->default_subnet == options.ipam->range;
  if (name == "ipalloc-families") return !options.ipam->mapping.prefix();
  return name == "ipalloc-range" || name == "ipalloc-range6";
}

}  // namespace

gossip::MeshOptions mesh_options(const Options& options) {
  gossip::MeshOptions out;
  if (options.dns.names) out["dns-domain"] = options.dns.domain;
  if (options.api_access == ApiAccess::root) out["api-access"] = "root";
  if (!options.ipam) return out;
  const IpamOptions& ipam = *options.ipam;
  out["ipalloc-range"] = ipam.range.text();
  if (ipam.default_subnet != ipam.range) out["ipalloc-default-subnet"] = ipam.default_subnet.text();
  if (const auto& prefix = ipam.mapping.prefix()) out["ipalloc-range6"] = prefix->text();
  if (!ipam.mapping.has(Family::ipv4)) out["ipalloc-families"] = "ipv6";
  return out;
}

gossip::MeshOptions options_to_adopt(const Options& options, const gossip::MeshOptions& offered) {
  const gossip::MeshOptions own = mesh_options(options);
  gossip::MeshOptions out;
  for (const auto& [name, value] : offered) {
    const auto found = own.find(name);
    const bool same = found != own.end() && found->second == value;
    if (!same && accepts_option(options, name)) out.emplace(name, value);
  }
  return out;
}

}  // namespace weft::daemon
