// SPDX-License-Identifier: Apache-2.0
// IP addresses of one family as disjoint ranges, the form of the kernel's interval sets.
#pragma once

#include <string>
#include <vector>

#include "plugin/npc/core/policy.h"

namespace weft::npc {

// Its ends do not tell the family: a range of IPv6 may begin or end among the mapped addresses
// (::ffff:0:0/96), which an IpAddr takes for IPv4.
struct AddressRange {
  IpAddr first, last;  // both belong to it

  bool contains(const IpAddr& address) const { return first <= address && address <= last; }
  // "10.0.0.0-10.0.0.9", or one address
  std::string text(Family family) const;
  friend auto operator<=>(const AddressRange&, const AddressRange&) = default;
};

AddressRange range_of(const IpNet& cidr);
// Sorts the ranges and joins those that meet or overlap.
std::vector<AddressRange> merged(std::vector<AddressRange> ranges);
// All addresses of the blocks of that family, less their exceptions.
std::vector<AddressRange> ranges_of(const std::vector<IpBlock>& blocks, Family family);
bool contains(const std::vector<AddressRange>& ranges, const IpAddr& address);

}  // namespace weft::npc
