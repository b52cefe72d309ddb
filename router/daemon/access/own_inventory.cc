// SPDX-License-Identifier: Apache-2.0
#include "router/daemon/access/own_inventory.h"

#include <algorithm>
#include <map>

#include "router/dns/core/domain_name.h"
#include "router/rules/language.h"

namespace weft::daemon {
namespace {

// Undoes dns::registered_name(), so that rules have the name that the runtime has.
std::string name_in_rules(const std::string& registered, const std::string& domain) {
  constexpr std::string_view kDotted = ".alias";
  std::string name = dns::without_domain(dns::lower_case(registered), dns::lower_case(domain));
  if (name.ends_with(kDotted)) name.resize(name.size() - kDotted.size());
  return name;
}

}  // namespace

rules::Inventory own_inventory(const OwnContainers& own) {
  std::map<IpAddr, std::vector<std::string>> names;
  for (const bool aliases : {false, true}) {
    for (const NamedAddress& named : own.names) {
      std::vector<std::string>& list = names[named.address];
      std::string name = name_in_rules(named.name, own.domain);
      const bool fits = list.size() < rules::kContainerNamesMax && rules::is_container_name(name);
      if (named.alias != aliases || !fits || std::ranges::count(list, name) != 0) continue;
      list.push_back(std::move(name));
    }
  }
  rules::Inventory out;
  std::ranges::copy_if(own.bridge, std::back_inserter(out.bridge), rules::is_reportable);
  std::map<std::vector<std::string>, std::vector<IpAddr>> by_names;
  for (const IpAddr& address : own.addresses) {
    if (!rules::is_reportable(address) || std::ranges::count(own.bridge, address) != 0) continue;
    by_names[names[address]].push_back(address);
  }
  for (auto& [list, addresses] : by_names)
    out.containers.push_back({.addresses = std::move(addresses), .names = list});
  return out;
}

}  // namespace weft::daemon
