// SPDX-License-Identifier: Apache-2.0
#include "router/daemon/docker/docker_names.h"

#include <algorithm>
#include <functional>
#include <utility>

#include "router/dns/core/short_id.h"

namespace weft::daemon {

DockerNames::DockerNames(NameControl& names, PeerName self) : names_(names) {
  for (const dns::Entry& entry : names_.entries()) {
    if (entry.origin != self || !entry.registered() || !entry.container.ends_with(dns::kOfDocker))
      continue;
    const std::string holder = dns::without_marks(entry.container);
    given_[holder.substr(0, holder.size() - dns::kOfDocker.size())].insert(
        {.address = entry.address,
         .name = entry.name,
         .alias = dns::marks_of(entry.container).alias});
    if (!dns::is_short_id(entry.name, holder)) ++chosen_count_;
  }
}

void DockerNames::set(const std::string& id, std::set<NamedAddress> wanted) {
  const auto is_chosen = [&id](const NamedAddress& named) {
    return !dns::is_short_id(named.name, id);
  };
  chosen_count_ +=
      std::ranges::count_if(wanted, is_chosen) - std::ranges::count_if(given_[id], is_chosen);
  if (chosen_count_ > kChosenNamesMax) std::erase_if(wanted, std::not_fn(is_chosen));
  const std::string container = id + std::string(dns::kOfDocker);
  for (const NamedAddress& old : std::exchange(given_[id], wanted)) {
    if (wanted.contains(old)) continue;
    names_.remove_names(
        {.container = container, .address = old.address.last_32_bits(), .name = old.name}, [] {});
  }
  // The status reports names that are refused.
  for (const auto& [address, name, alias] : wanted)
    (void)names_.add_name(dns::with_marks(container, {.alias = alias}), address, name, [] {});
  if (wanted.empty()) given_.erase(id);
}

void DockerNames::keep_only(const std::set<Ipv4Addr>& in_use) {
  const auto is_used = [&](const NamedAddress& named) {
    return in_use.contains(named.address.last_32_bits());
  };
  for (const std::string& id : containers())
    if (!std::ranges::all_of(given_.at(id), is_used)) set(id, {});
}

std::set<std::string> DockerNames::containers() const {
  std::set<std::string> out;
  for (const auto& [id, names] : given_)
    out.insert(id);
  return out;
}

}  // namespace weft::daemon
