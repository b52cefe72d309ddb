// SPDX-License-Identifier: Apache-2.0
// Weave's notation for addresses on a command line: "10.2.1.1/24" and "ip:10.2.1.1/24" are that
// address, "net:10.2.1.0/24" is any address of that subnet, "net:default" or nothing any of the
// default subnet. Each may be written as IPv6, and means the number in it (base/address_mapping.h).
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "base/ident.h"
#include "router/cli/api.h"

namespace weft::cli {

// For the help of commands that accept addresses.
inline constexpr std::string_view kAddressHelp =
    "ADDRESS is 10.2.1.1/24 or ip:10.2.1.1/24 for that address, net:10.2.1.0/24 for any address in "
    "that subnet, or net:default for any address in the default subnet.";

struct FixedAddress {
  IpNet cidr;
};
struct AnyAddress {
  std::optional<IpNet> subnet;  // none: the default one
};
using AddressRequest = std::variant<FixedAddress, AnyAddress>;

// nullopt: not an address at all (it may be a container's name).
std::optional<AddressRequest> parse_request(std::string_view text);

// An address alone, as expose and attach print it: enough to find an existing one, but not to claim
// one, since the subnet is missing.
std::optional<IpAddr> parse_bare_address(std::string_view text);
// "10.32.0.7 lacks its prefix length: write 10.32.0.7/12", with the default subnet's length.
std::string lacks_length(const Api& api, const IpAddr& address);

// Addresses held for an owner. undo() releases those that were not held before.
class Acquired {
 public:
  // Without any request it asks for one address of any kind. On a Failure nothing is kept.
  static Result<Acquired, Failure> acquire(const Api& api, const std::string& ident,
                                           const std::vector<AddressRequest>& requests);
  const std::vector<Cidr>& numbers() const { return numbers_; }
  std::vector<IpNet> addresses() const { return mapping_.of(numbers_); }
  void undo(const Api& api) const;

 private:
  Result<void, Failure> take(const Api& api, const AddressRequest& request);

  std::string ident_;
  AddressMapping mapping_;
  std::vector<Cidr> numbers_;
  std::vector<Cidr> fresh_;
};

// Prints "10.32.0.1 10.32.0.2", as Weave does, or a JSON object with the key "addresses". Scripts
// take the line for one address per request, so IPv6 is in it only if there is no IPv4.
void print_addresses(const Context& context, const std::vector<IpNet>& addresses);

}  // namespace weft::cli
