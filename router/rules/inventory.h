// SPDX-License-Identifier: Apache-2.0
// What a host says of itself for access rules: the addresses of its bridge and of its containers,
// with their names. It travels in the host's signed report; see docs/wire/access-rules.md.
//
//   inventory  addresses | count 2 | containers …
//   container  addresses | count 1 | (length 1 | name) …
//   addresses  count 2 | (length 1 | 4 or 16 bytes) …
//   stations   count 2 | (MAC 6 | addresses) …          a field of its own
#pragma once

#include <string>
#include <vector>

#include "base/bytes.h"
#include "base/ip_addr.h"
#include "base/result.h"

namespace weft::rules {

inline constexpr std::size_t kInventoryAddressesMax = 8192;  // 4,096 containers in both families
inline constexpr std::size_t kContainerNamesMax = 64;
// Enough for the 1,023 ports of a Linux bridge, each with an address of both families.
inline constexpr std::size_t kStationsBytesMax = 32UL * 1024;

// Containers with the same names are one entry.
struct Container {
  std::vector<IpAddr> addresses;
  std::vector<std::string> names;  // in lower case, without the domain; its own name first
  friend bool operator==(const Container&, const Container&) = default;
};

struct Inventory {
  std::vector<IpAddr> bridge;
  std::vector<Container> containers;
  friend bool operator==(const Inventory&, const Inventory&) = default;
};

// An interface on a host's bridge, or the bridge itself.
struct Station {
  MacAddr mac;
  std::vector<IpAddr> addresses{};  // as far as the host knows them
  friend bool operator==(const Station&, const Station&) = default;
};

// Whether a host or container can have it: unicast, and not only of the link.
bool is_reportable(const IpAddr& address);

// Drops containers from the end until the inventory is within the limits and has at most
// `bytes_max` when written. Returns how many addresses that were.
std::size_t fit_inventory(Inventory& inventory, std::size_t bytes_max);

void write_inventory(const Inventory& inventory, Bytes& out);
// Leaves out names and addresses that no rule could mean.
Result<Inventory> parse_inventory(ByteView in);

// Leaves out those that do not fit.
Bytes write_stations(const std::vector<Station>& stations);
Result<std::vector<Station>> parse_stations(ByteView in);

}  // namespace weft::rules
