// SPDX-License-Identifier: Apache-2.0
// DNS names that access rules bind to hosts. The table of names is not signed, so such a name has
// only those of its addresses that its hosts' signed reports confirm.
#pragma once

#include <map>
#include <set>
#include <string>
#include <string_view>

#include "base/ip_addr.h"

namespace weft::dns {

struct OwnedNames {
  std::string domain;  // "weave.local.", in lower case
  std::map<std::string, std::set<IpAddr>, std::less<>> addresses{};  // by the name in the rules

  // `name` is fully qualified, and in lower case.
  bool allows(std::string_view name, const IpAddr& address) const;
};

}  // namespace weft::dns
