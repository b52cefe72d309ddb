// SPDX-License-Identifier: Apache-2.0
// Client library of weaver's HTTP API: requests as values, and parsers of the answers.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/address_mapping.h"
#include "base/http/http.h"

namespace weft::daemon_client {

// Addresses of an owner, as numbers (base/address_mapping.h). The default subnet is used if none is
// given.
HttpCall lookup(std::string_view ident, std::optional<Cidr> subnet);
HttpCall allocate(std::string_view ident, std::optional<Cidr> subnet);
HttpCall claim(std::string_view ident, Cidr address);
// Releases all of the owner's addresses if none is given.
HttpCall release(std::string_view ident, std::optional<Ipv4Addr> address);
HttpCall default_subnet();

// Addresses of the bridge.
struct Exposure {
  bool skip_nat = false;
  bool forward = false;  // makes the host a gateway from its other networks into the mesh
};
HttpCall expose(Cidr address, Exposure how = {});
HttpCall hide(Cidr address);

// Tells that a container was joined to the bridge by the holder of these addresses.
HttpCall attached(std::string_view ident);

// Names of containers; `name` is whole, or one of the mesh's domain.
HttpCall add_name(std::string_view container, const IpAddr& address, std::string_view name);
// The same for a container runtime, whose names may have dots.
struct NameRole {
  bool alias = false;     // not the container's own name
  bool internal = false;  // its queries must not leave the mesh
};
HttpCall add_name(std::string_view container, const IpAddr& address, std::string_view name,
                  NameRole role);
HttpCall search_domains();
// Removes what all given parts match.
HttpCall remove_names(std::string_view container, const std::optional<IpAddr>& address = {},
                      std::string_view name = {});

// Answered with "10.32.0.1" and "weave.local.".
HttpCall name_server();
HttpCall name_domain();

HttpCall connect(const std::vector<std::string>& peers, bool replace);
HttpCall forget(const std::vector<std::string>& peers);
HttpCall take_over(std::string_view peer, bool force);

// Parses the answer to allocate() or default_subnet(); nothing: it is not an address.
std::optional<Cidr> parse_address(std::string_view body);
// The same answers tell how weaver spells numbers.
std::optional<AddressMapping> parse_mapping(std::string_view body);
// Parses the answer to lookup().
std::optional<std::vector<Cidr>> parse_addresses(std::string_view body);
// True if allocate() or claim() was answered with status 200 because weaver is shutting down.
bool is_cancelled(std::string_view body);
// True if release() was refused because the owner has no address, which is fine.
bool had_no_address(std::string_view body);
// Parses the answer to take_over(): "512 IPs taken over from 7a:…".
std::uint64_t parse_taken_over(std::string_view body);

}  // namespace weft::daemon_client
