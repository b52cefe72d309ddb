// SPDX-License-Identifier: Apache-2.0
#include "router/daemon/edges/old_prefixes.h"

#include <algorithm>
#include <utility>

#include "base/os/root_helper.h"
#include "base/printable.h"
#include "base/text.h"
#include "router/host/linux/addresses_in_use.h"
#include "router/host/linux/pod_link.h"

namespace weft::daemon {
namespace {

constexpr std::size_t kOutdatedListedMax = 8;
constexpr std::size_t kOutdatedIdSize = 12;

// Empty: nobody holds the number in it, so weaver has not assigned that address.
std::string holder_of(const IpNet& address, const ipam::OwnedMap& owned) {
  const auto number = number_in(address);
  for (const auto& [holder, numbers] : owned)
    if (std::ranges::find(numbers, number) != numbers.end()) return holder;
  return "";
}

}  // namespace

OldPrefixes::OldPrefixes(std::string bridge, AddressMapping mapping)
    : bridge_(std::move(bridge)), mapping_(mapping) {
  if (!mapping_.prefix()) return;
  linux_net::visit_namespaces([&](const std::string& path) { outdated_.try_emplace(path); });
}

void OldPrefixes::refresh() {
  if (outdated_.empty() || os::root_helper_stalls()) return;
  for (auto& [netns, addresses] : outdated_)
    addresses = outdated_in(netns);
  std::erase_if(outdated_, [](const auto& entry) { return entry.second.empty(); });
}

std::vector<IpNet> OldPrefixes::outdated_in(const std::string& netns) const {
  std::vector<IpNet> out;
  const auto interfaces = linux_net::pod_interfaces(netns, bridge_);
  if (!interfaces) return out;
  for (const linux_net::PodInterface& interface : *interfaces) {
    for (const IpNet& address : interface.addresses)
      if (number_in(address) && !mapping_.number_of(address)) out.push_back(address);
  }
  return out;
}

Conditions OldPrefixes::problems(const ipam::OwnedMap& owned) const {
  std::vector<std::string> listed;
  for (const auto& [netns, addresses] : outdated_) {
    for (const IpNet& address : addresses) {
      const std::string holder = holder_of(address, owned);
      if (holder.empty()) continue;
      listed.push_back(printable(holder.substr(0, kOutdatedIdSize)) + " (" + address.addr().text() +
                       ")");
    }
  }
  if (listed.empty()) return {};
  if (const std::size_t count = listed.size(); count > kOutdatedListedMax) {
    listed.resize(kOutdatedListedMax);
    listed.push_back("and " + std::to_string(count - kOutdatedListedMax) + " more");
  }
  return {Condition::problem(
      "ipv6-prefix-outdated"_code,
      "these containers have IPv6 addresses of an earlier --ipalloc-range6, so they have no "
      "IPv6 gateway and new containers cannot reach them by IPv6; recreate them: " +
          join(listed, ", "))};
}

}  // namespace weft::daemon
