// SPDX-License-Identifier: Apache-2.0
// The mesh's list of subnet routes as text, one route per line: the document of kind 1, and the
// value of weaver's --routes. docs/wire/config.md.
//
//   PREFIX via HOST[,HOST...] [no-masquerade]
//   default via HOST[,HOST...] for HOST[,HOST...]
#pragma once

#include <cstddef>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/ip_addr.h"
#include "base/result.h"

namespace weft::routes {

inline constexpr std::size_t kRoutesMax = 256;
inline constexpr std::size_t kGatewaysMax = 8;

// Hosts are peer names, nicknames or tags.
struct RouteLine {
  std::optional<IpNet> prefix;       // none: the default route of containers
  std::vector<std::string> via;      // the preferred gateway first
  std::vector<std::string> clients;  // of a default route: whose containers use it
  bool masquerade = true;

  std::string destination() const { return prefix ? prefix->text() : "default"; }
  std::string text() const;
  friend bool operator==(const RouteLine&, const RouteLine&) = default;
};

struct RouteList {
  std::vector<RouteLine> lines;
  std::vector<std::string> errors;  // about the lines that were left out; printable
};

// "default" gives nothing.
Result<std::optional<IpNet>, Failure> parse_destination(std::string_view text);
Result<RouteLine, Failure> parse_route_line(std::string_view text);
// A semicolon also ends a line.
RouteList parse_route_list(std::string_view text);
std::string write_route_list(const std::vector<RouteLine>& lines);

// Peer names, by "tag:NAME".
using TaggedHosts = std::map<std::string, std::vector<std::string>>;
using MayServe = std::function<bool(const RouteLine& line, const std::string& host)>;
// Replaces each tag by its hosts, in their order. If there are more than kGatewaysMax gateways,
// those that may serve get the places first. A tag that adds no host stays. Of a default route, a
// tag adds no host that would make packets loop.
void expand_tags(std::vector<RouteLine>& lines, const TaggedHosts& tagged,
                 const MayServe& may_serve = {});

}  // namespace weft::routes
