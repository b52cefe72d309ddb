// SPDX-License-Identifier: Apache-2.0
// Dual stack by embedding, as in RFC 6052: the ring gives out numbers of 32 bits. A number is
// written as IPv4, and as IPv6 in the last 32 bits behind a prefix. With fd10:32::/64 the number
// 10.32.0.5/12 is also fd10:32::a20:5/108. See docs/decisions/0013-ipv6-address-mapping.md.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "base/ip_addr.h"
#include "base/result.h"

namespace weft {

class AddressMapping {
 public:
  static constexpr unsigned kPrefixLenMax = 96;

  AddressMapping() = default;  // IPv4 alone
  // `prefix` as given to --ipalloc-range6. An error's text goes on a sentence that begins with it.
  static Result<AddressMapping> both(const IpNet& prefix);
  static Result<AddressMapping> ipv6_alone(const IpNet& prefix);
  // Of the values of --ipalloc-range6 and --ipalloc-families, each of which may be empty.
  static Result<AddressMapping, Failure> of_options(std::string_view range6,
                                                    std::string_view families);
  // The mapping by which one number became these addresses; nullopt if there is none.
  static std::optional<AddressMapping> shown_by(const std::vector<IpNet>& addresses);

  bool has(Family family) const { return family == Family::ipv4 ? ipv4_ : prefix_.has_value(); }
  // Of length 96.
  const std::optional<IpNet>& prefix() const { return prefix_; }

  // In each family that pods have, IPv4 first.
  std::vector<IpNet> of(Cidr number) const;
  std::vector<IpNet> of(const std::vector<Cidr>& numbers) const;
  std::vector<IpAddr> of(Ipv4Addr number) const;
  // In one family, which must be IPv4 or one that has() affirms.
  IpNet in(Family family, Cidr number) const;
  IpAddr in(Family family, Ipv4Addr number) const;
  // The first of of(): for whoever takes one address only.
  IpNet first_of(Cidr number) const { return in(ipv4_ ? Family::ipv4 : Family::ipv6, number); }

  // IPv4 is the number itself. nullopt: IPv6 that is not behind the prefix.
  std::optional<Cidr> number_of(const IpNet& address) const;
  std::optional<Ipv4Addr> number_of(const IpAddr& address) const;
  // "fd11::1/108 is not in fd10:32::/96"
  std::string why_no_number(const IpNet& address) const;

  friend bool operator==(const AddressMapping&, const AddressMapping&) = default;

 private:
  std::optional<IpNet> prefix_;
  bool ipv4_ = true;
};

// The number in an address, whatever its prefix: an interface keeps its addresses when the host
// gets another one, or none. nullopt: IPv6 in a subnet that is larger than /96.
std::optional<Cidr> number_in(const IpNet& address);
// Of those that have one; each once, in the order given.
std::vector<Cidr> numbers_in(const std::vector<IpNet>& addresses);

// The first address of that family.
std::optional<IpAddr> of_family(const std::vector<IpAddr>& addresses, Family family);

}  // namespace weft
