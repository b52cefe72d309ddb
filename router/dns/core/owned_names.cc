// SPDX-License-Identifier: Apache-2.0
#include "router/dns/core/owned_names.h"

#include <array>

namespace weft::dns {

bool OwnedNames::allows(std::string_view name, const IpAddr& address) const {
  if (addresses.empty()) return true;
  // What a query for a container can find: its name, a name with dots, Docker's NAME.NETWORK, and
  // the last or the full name after a resolver has appended its search domain.
  const std::array<std::string, 5> infixes{"", "alias.", "weave.alias.", "weave.", domain};
  for (const std::string& infix : infixes) {
    const std::string suffix = std::string(".").append(infix).append(domain);
    if (!name.ends_with(suffix)) continue;
    const auto owned = addresses.find(name.substr(0, name.size() - suffix.size()));
    if (owned == addresses.end()) continue;
    if (!owned->second.empty()) return owned->second.contains(address);
    const auto hosts = bridges.find(owned->first);
    return hosts != bridges.end() && hosts->second.contains(address) && has_registered &&
           has_registered(hosts->second.at(address), std::string(name), address);
  }
  return true;
}

}  // namespace weft::dns
