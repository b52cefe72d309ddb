// SPDX-License-Identifier: Apache-2.0
// Anti-spoofing rules: a container may send only frames with its own MAC address as their source,
// and in them only IP, ARP and neighbour advertisements with its own addresses. One nftables table
// of the bridge family holds the rules, which never change, and sets that say which host's end may
// use which addresses; see docs/cni.md.
#pragma once

#include <cstddef>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "base/ip_addr.h"
#include "base/mac.h"
#include "router/host/linux/nft.h"
#include "router/host/linux/nft_elements_wire.h"

namespace weft::linux_net {

struct PodGuard {
  std::string host_name;  // the host's end of the pair
  MacAddr mac;
  // With one of IPv6 it is held to these and to its MAC's link-local one. Without, it may use any
  // IPv6 address.
  std::vector<IpAddr> addresses;
  friend bool operator==(const PodGuard&, const PodGuard&) = default;
};

// The guards that the kernel holds. The guard of a name is complete or absent.
struct GuardTable {
  // False: table, rules or sets are missing, as after `nft flush ruleset`.
  bool intact = false;
  bool intact6 = false;          // the same of IPv6's, which not every host needs
  std::vector<PodGuard> guards;  // by name

  const PodGuard* find(std::string_view host_name) const;
};

// Pure. Renders the rules and empty sets; applying them again restores flushed ones and changes
// nothing else.
// IPv6 has a hook and sets of its own, so that versions that know none find their part as they
// left it, and leave this one alone.
std::string render_guard_rules();
std::string render_guard_rules6();
// What the kernel lists of the table: the elements of its sets, and the number of rules by chain.
struct GuardListing {
  std::vector<NftElement> guarded, macs, addresses;
  std::vector<NftElement> guarded6{}, addresses6{}, targets6{};
  std::map<std::string, std::size_t> rules;
};
// Pure. Ignores elements of another shape than ours.
GuardTable read_guard_table(const GuardListing& listing);

// An absent table is returned as an empty one.
Result<GuardListing> list_guard_table(Nft& nft);
Result<GuardTable> list_guards(Nft& nft);
// Sets the guard of a name, whatever it was. If the table was flushed, this also restores the
// guards that `others` returns.
Result<void, Failure> guard_pod(Nft& nft, const PodGuard& guard,
                                const std::function<std::vector<PodGuard>()>& others);
// False: there was none.
Result<bool, Failure> unguard_pod(Nft& nft, std::string_view host_name);
// The same in one transaction, unless an interface has that name: it would be another container's.
// Guards of interfaces that vanish without a DEL are removed by weaver.
Result<void, Failure> unguard_if_gone(Nft& nft, const std::string& host_name);
// Absent is a success.
Result<> remove_guards(Nft& nft);

}  // namespace weft::linux_net
