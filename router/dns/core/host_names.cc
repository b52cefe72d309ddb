// SPDX-License-Identifier: Apache-2.0
#include "router/dns/core/host_names.h"

#include "router/dns/core/domain_name.h"

namespace weft::dns {
namespace {

// A permanent host keeps its name while it is offline, so that nobody inherits it.
int strength_of_claim(const NamedHost& host) {
  if (!host.ephemeral) return 3;
  return host.online ? 2 : 1;
}

}  // namespace

// Host names cannot have underscores, but DNS and resolvers accept them.
std::string host_label(std::string_view nickname) {
  std::string label = lower_case(nickname.substr(0, nickname.find('.')));
  const bool is_valid =
      !label.empty() && label.size() <= kLabelMax && label.front() != '-' &&
      label.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789-_") == std::string::npos;
  return is_valid ? label : "";
}

HostNames::HostNames(const std::vector<NamedHost>& hosts) {
  std::map<std::string, int> strongest;
  for (const NamedHost& host : hosts) {
    const std::string label = host_label(host.nickname);
    if (label.empty()) continue;
    Name& name = names_[label];
    name.is_in_use = name.is_in_use || !host.addresses.empty();
    const int strength = strength_of_claim(host);
    if (strength < strongest[label]) continue;
    if (strength > strongest[label]) name.holders.clear();
    strongest[label] = strength;
    name.holders.push_back(host.peer);
    // The addresses of ephemeral hosts are reused.
    const bool resolves = name.holders.size() == 1 && (host.online || !host.ephemeral);
    name.is_online = host.online;
    name.addresses = resolves ? host.addresses : std::vector<IpAddr>();
  }
  for (const auto& [label, name] : names_) {
    for (const IpAddr& address : name.addresses)
      labels_.try_emplace(address, label);
  }
}

const HostNames::Name* HostNames::find(std::string_view label) const {
  const auto found = names_.find(label);
  return found == names_.end() ? nullptr : &found->second;
}

const std::string* HostNames::label_of(const IpAddr& address) const {
  const auto found = labels_.find(address);
  return found == labels_.end() ? nullptr : &found->second;
}

}  // namespace weft::dns
