// SPDX-License-Identifier: Apache-2.0
#include "base/address_mapping.h"

#include <algorithm>

#include "base/ensure.h"
#include "base/text.h"

namespace weft {

Result<AddressMapping> AddressMapping::both(const IpNet& prefix) {
  const auto refuse = [](std::string_view why) {
    return Error{.code = Errc::bad_value, .what = why};
  };
  if (prefix.family() == Family::ipv4) return refuse("is IPv4: use --ipalloc-range for that");
  if (prefix.prefix_len() > kPrefixLenMax) return refuse("is longer than /96");
  if (!prefix.is_subnet()) return refuse("has non-zero bits after the prefix length");
  // Below 100:: are loopback, mapped IPv4 and NAT64.
  const IpAddr& first = prefix.addr();
  if (first.octets()[0] == std::byte{0} || first.multicast() || first.link_local()) {
    return refuse("is a reserved prefix that pods cannot use");
  }
  AddressMapping out;
  out.prefix_ = IpNet::make(first, kPrefixLenMax);
  return out;
}

Result<AddressMapping> AddressMapping::ipv6_alone(const IpNet& prefix) {
  auto out = both(prefix);
  if (out) out->ipv4_ = false;
  return out;
}

Result<AddressMapping, Failure> AddressMapping::of_options(std::string_view range6,
                                                           std::string_view families) {
  std::string wanted(trim(families));
  for (char& c : wanted)
    if (c >= 'A' && c <= 'Z') c = static_cast<char>(c - 'A' + 'a');
  if (!wanted.empty() && wanted != "ipv4" && wanted != "ipv6" && wanted != "both") {
    return Failure{"--ipalloc-families '" + std::string(families) + "': write ipv4, ipv6 or both"};
  }
  const std::string text(trim(range6));
  if (text.empty()) {
    if (wanted.empty() || wanted == "ipv4") return AddressMapping();
    return Failure{"--ipalloc-families=" + wanted + " needs --ipalloc-range6"};
  }
  const std::string subject = "--ipalloc-range6 '" + text + "'";
  const auto prefix = IpNet::parse(text);
  if (!prefix) {
    return Failure{subject +
                   (IpAddr::parse(text) ? ": its prefix length is missing" : " is not a prefix") +
                   ", as in fd10:32::/64"};
  }
  if (prefix->family() == Family::ipv6 && !prefix->is_subnet()) {
    return Failure{subject +
                   ": bits after network prefix are not all zero; the subnet it lies in is " +
                   prefix->subnet().text()};
  }
  const auto mapping = wanted == "ipv6" ? ipv6_alone(*prefix) : both(*prefix);
  if (!mapping) return Failure{subject + " " + std::string(mapping.error().what)};
  return wanted == "ipv4" ? AddressMapping() : *mapping;
}

std::optional<AddressMapping> AddressMapping::shown_by(const std::vector<IpNet>& addresses) {
  if (addresses.empty()) return std::nullopt;
  Result<AddressMapping> found = AddressMapping();
  if (const IpNet& last = addresses.back(); last.family() == Family::ipv6) {
    const IpNet prefix = IpNet::make(last.addr(), kPrefixLenMax)->subnet();
    found = addresses.size() == 1 ? ipv6_alone(prefix) : both(prefix);
  }
  const auto number = found ? found->number_of(addresses.front()) : std::nullopt;
  return number && found->of(*number) == addresses ? std::optional(*found) : std::nullopt;
}

std::vector<IpNet> AddressMapping::of(Cidr number) const {
  return of(std::vector{number});
}

std::vector<IpNet> AddressMapping::of(const std::vector<Cidr>& numbers) const {
  std::vector<IpNet> out;
  for (const Family family : kFamilies) {
    for (const Cidr number : numbers)
      if (has(family)) out.push_back(in(family, number));
  }
  return out;
}

std::vector<IpAddr> AddressMapping::of(Ipv4Addr number) const {
  std::vector<IpAddr> out;
  for (const Family family : kFamilies)
    if (has(family)) out.push_back(in(family, number));
  return out;
}

IpNet AddressMapping::in(Family family, Cidr number) const {
  if (family == Family::ipv4) return number;
  return *IpNet::make(in(family, number.addr()), kPrefixLenMax + number.prefix_len());
}

IpAddr AddressMapping::in(Family family, Ipv4Addr number) const {
  if (family == Family::ipv4) return number;
  ensure(prefix_.has_value(), "a number has no IPv6 spelling without a prefix");
  IpAddr::Octets octets = prefix_->addr().octets();
  store_u32(ByteSpan(octets).last(4), number.value);
  return IpAddr(octets);
}

std::optional<Cidr> AddressMapping::number_of(const IpNet& address) const {
  return number_of(address.addr()) ? number_in(address) : std::nullopt;
}

std::optional<Ipv4Addr> AddressMapping::number_of(const IpAddr& address) const {
  const bool spelt = address.is_ipv4() || (prefix_ && prefix_->contains(address));
  return spelt ? std::optional(address.last_32_bits()) : std::nullopt;
}

std::string AddressMapping::why_no_number(const IpNet& address) const {
  return address.text() + (prefix_ ? " is not in " + prefix_->text()
                                   : " is IPv6, and weaver runs without --ipalloc-range6");
}

std::optional<Cidr> number_in(const IpNet& address) {
  if (address.family() == Family::ipv4) return address.ipv4();
  if (address.prefix_len() < AddressMapping::kPrefixLenMax) return std::nullopt;
  return Cidr::make(address.addr().last_32_bits(),
                    address.prefix_len() - AddressMapping::kPrefixLenMax);
}

std::optional<IpAddr> of_family(const std::vector<IpAddr>& addresses, Family family) {
  const auto at = std::ranges::find(addresses, family, &IpAddr::family);
  return at == addresses.end() ? std::nullopt : std::optional(*at);
}

std::vector<Cidr> numbers_in(const std::vector<IpNet>& addresses) {
  std::vector<Cidr> out;
  for (const IpNet& address : addresses) {
    const auto number = address.addr().loopback() ? std::nullopt : number_in(address);
    if (number && std::ranges::count(out, *number) == 0) out.push_back(*number);
  }
  return out;
}

}  // namespace weft
