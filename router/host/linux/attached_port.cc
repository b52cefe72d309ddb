// SPDX-License-Identifier: Apache-2.0
#include "router/host/linux/attached_port.h"

#include "base/text.h"

namespace weft::linux_net {
namespace {

constexpr std::string_view kAttachedAlias = "weave-attach";
constexpr std::size_t kAliasMax = 254;

}  // namespace

std::optional<std::set<IpAddr>> attached_addresses(const Link& port) {
  if (!port.alias.starts_with(kAttachedAlias)) return std::nullopt;
  std::set<IpAddr> out;
  for (const std::string_view word : split(port.alias, ' ')) {
    if (const auto address = IpAddr::parse(word)) out.insert(*address);
  }
  return out;
}

Result<> record_attached_addresses(Netlink& nl, IfIndex port, const std::set<IpAddr>& addresses) {
  std::string alias(kAttachedAlias);
  for (const IpAddr& address : addresses)
    alias += " " + address.text();
  const bool fits = alias.size() <= kAliasMax;
  if (!fits) alias.resize(alias.rfind(' ', kAliasMax));
  if (auto done = set_link_alias(nl, port, alias); !done || fits) return done;
  return Error{.code = Errc::too_large, .what = "the container has too many addresses"};
}

}  // namespace weft::linux_net
