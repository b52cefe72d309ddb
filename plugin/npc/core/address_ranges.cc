// SPDX-License-Identifier: Apache-2.0
#include "plugin/npc/core/address_ranges.h"

#include <algorithm>

namespace weft::npc {

namespace {

// The next address up (+1) or down (-1). The caller knows that there is one.
IpAddr beside(const IpAddr& address, int step) {
  IpAddr::Octets octets = address.octets();
  const std::byte wrapped = step > 0 ? std::byte{0} : std::byte{0xff};
  for (auto octet = octets.rbegin(); octet != octets.rend(); ++octet) {
    *octet = static_cast<std::byte>(std::to_integer<int>(*octet) + step);
    if (*octet != wrapped) break;
  }
  return IpAddr(octets);
}

// Adds the gaps between a block's exceptions.
void add_gaps(const IpBlock& block, std::vector<AddressRange>& out) {
  std::vector<AddressRange> holes;
  holes.reserve(block.except.size());
  for (const IpNet& cidr : block.except)
    holes.push_back(range_of(cidr));
  AddressRange rest = range_of(block.cidr);
  for (const AddressRange& hole : merged(std::move(holes))) {
    if (hole.last < rest.first) continue;
    if (hole.first > rest.last) break;
    if (hole.first > rest.first) out.push_back({rest.first, beside(hole.first, -1)});
    if (hole.last >= rest.last) return;
    rest.first = beside(hole.last, +1);
  }
  out.push_back(rest);
}

std::string text_in(Family family, const IpAddr& address) {
  return (address.family() == family ? "" : "::ffff:") + address.text();
}

}  // namespace

std::string AddressRange::text(Family family) const {
  return text_in(family, first) + (first == last ? "" : "-" + text_in(family, last));
}

AddressRange range_of(const IpNet& cidr) {
  return {cidr.first(), cidr.last()};
}

std::vector<AddressRange> merged(std::vector<AddressRange> ranges) {
  std::sort(ranges.begin(), ranges.end());
  std::vector<AddressRange> out;
  for (const AddressRange& range : ranges) {
    const bool joins = !out.empty() && (range.first <= out.back().last ||
                                        range.first == beside(out.back().last, +1));
    if (joins) {
      out.back().last = std::max(out.back().last, range.last);
    } else {
      out.push_back(range);
    }
  }
  return out;
}

std::vector<AddressRange> ranges_of(const std::vector<IpBlock>& blocks, Family family) {
  std::vector<AddressRange> out;
  for (const IpBlock& block : blocks)
    if (block.cidr.family() == family) add_gaps(block, out);
  return merged(std::move(out));
}

bool contains(const std::vector<AddressRange>& ranges, const IpAddr& address) {
  return std::any_of(ranges.begin(), ranges.end(),
                     [&](const AddressRange& range) { return range.contains(address); });
}

}  // namespace weft::npc
