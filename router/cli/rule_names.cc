// SPDX-License-Identifier: Apache-2.0
#include "router/cli/rule_names.h"

#include "base/http/http_text.h"
#include "router/cli/names.h"

namespace weft::cli {
namespace {

std::string text_at(const nlohmann::json& object, const char* path) {
  const nlohmann::json::json_pointer pointer(path);
  return object.contains(pointer) && object[pointer].is_string()
             ? object[pointer].get<std::string>()
             : "";
}

std::string relative_name(std::string name) {
  if (name.ends_with('.')) name.pop_back();
  return lower_case(name);
}

// Also sets the domain of `set`, if a name ends with it.
std::set<std::string> bindable_names(const rules::RuleSet& zone, rules::RuleSet& set) {
  std::set<std::string> mentioned;
  for (const rules::Rule& rule : set.file.rules) {
    for (const auto* parties : {&rule.sources, &rule.targets}) {
      for (const rules::Party& party : *parties) {
        const std::string name = zone.short_name(party.name);
        if (name != party.name) set.domain = zone.domain;
        if (party.host.empty()) mentioned.insert(name);
      }
    }
  }
  // Any member can use dns-add, so it gives no address to a name that is bound to hosts.
  for (const auto& [written, holders] : set.file.owned_names) {
    const std::string name = zone.short_name(written);
    if (name != written) set.domain = zone.domain;
    mentioned.erase(name);
  }
  return mentioned;
}

}  // namespace

void bind_dns_names(const nlohmann::json& report, rules::RuleSet& set) {
  const rules::RuleSet zone{.domain = relative_name(text_at(report, "/DNS/Domain"))};
  if (zone.domain.empty()) return;
  const std::set<std::string> mentioned = bindable_names(zone, set);
  const auto range = Cidr::parse(text_at(report, "/IPAM/Range"));
  for (const nlohmann::json& entry : report["DNS"].value("Entries", nlohmann::json())) {
    if (text_at(entry, "/ContainerID") != kExternalOwner || entry.value("Tombstone", 0L) != 0)
      continue;
    const std::string name = zone.short_name(relative_name(text_at(entry, "/Hostname")));
    const auto address = IpAddr::parse(text_at(entry, "/Address"));
    // The next container to get an address of the range would inherit its rights.
    if (!address || (range && range->contains(address->last_32_bits()))) continue;
    if (mentioned.contains(name)) set.addresses[name].insert(*address);
  }
}

}  // namespace weft::cli
