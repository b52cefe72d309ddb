// SPDX-License-Identifier: Apache-2.0
// DNS names that access rules bind to hosts. The table of names is not signed, so such a name has
// only those of its addresses that its hosts' signed reports confirm.
#pragma once

#include <functional>
#include <map>
#include <set>
#include <string>
#include <string_view>

#include "base/ip_addr.h"
#include "base/peer_name.h"

namespace weft::dns {

struct OwnedNames {
  std::string domain;  // "weave.local.", in lower case
  std::map<std::string, std::set<IpAddr>, std::less<>> addresses{};  // by the name in the rules
  // Reports do not list the names of `weave expose -h`. So a name that no container has may have
  // the bridge address of one of its hosts, if the table says that this host has registered it.
  std::map<std::string, std::map<IpAddr, PeerName>, std::less<>> bridges{};
  std::function<bool(PeerName, const std::string&, const IpAddr&)> has_registered{};

  // `name` is fully qualified, and in lower case.
  bool allows(std::string_view name, const IpAddr& address) const;
};

}  // namespace weft::dns
