// SPDX-License-Identifier: Apache-2.0
#include "router/daemon/dns/compose_names.h"

#include <map>
#include <set>

#include "base/printable.h"
#include "base/text.h"
#include "router/dns/core/domain_name.h"

namespace weft::daemon {

// A service's containers have the aliases SERVICE and PROJECT-SERVICE.
std::string shared_service_names(const std::vector<dns::Entry>& entries,
                                 const std::string& domain) {
  constexpr std::size_t kListedMax = 4;
  std::map<std::string_view, std::set<std::string_view>> aliases;  // by container
  for (const dns::Entry& entry : entries) {
    if (entry.alive() && entry.container.ends_with(dns::kOfDocker) &&
        dns::marks_of(entry.container).alias) {
      aliases[entry.container].insert(entry.name);
    }
  }
  std::map<std::string_view, std::set<std::string_view>> qualified;  // by service
  for (const auto& [container, all] : aliases) {
    for (const std::string_view name : all) {
      const std::size_t end = name.find('.');
      // The longest alias at the end of this one is the service.
      for (std::size_t dash = name.find('-'); dash < end; dash = name.find('-', dash + 1)) {
        if (!all.contains(name.substr(dash + 1))) continue;
        qualified[name.substr(dash + 1)].insert(name);
        break;
      }
    }
  }
  std::vector<std::string> listed;
  for (const auto& [service, projects] : qualified) {
    if (projects.size() < 2 || listed.size() == kListedMax) continue;
    std::vector<std::string> choices;
    for (const std::string_view name : projects)
      if (choices.size() < kListedMax) choices.push_back(dns::without_domain(name, domain));
    listed.push_back(join(choices, " or ") + " instead of " + dns::without_domain(service, domain));
  }
  if (listed.empty()) return "";
  return printable(
      "different Compose projects have a service of the same name, so its clients may "
      "reach either; use " +
      join(listed, ", "));
}

}  // namespace weft::daemon
