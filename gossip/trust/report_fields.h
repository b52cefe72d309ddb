// SPDX-License-Identifier: Apache-2.0
// The fields of a host's report (config_wire.h). A reader returns nothing if its field is absent or
// invalid, and ignores bytes after the last known one. docs/wire/config.md.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/ip_addr.h"
#include "gossip/trust/config_wire.h"

namespace weft::trust {

inline constexpr std::uint8_t kGatewayTag = 1;
inline constexpr std::uint8_t kInventoryTag = 2;    // router/rules/inventory.h
inline constexpr std::uint8_t kHealthTag = 3;       // router/health/health_wire.h
inline constexpr std::uint8_t kDeparturesTag = 4;   // likewise
inline constexpr std::uint8_t kRulesSyntaxTag = 5;  // router/rules/rule_set.h
inline constexpr std::uint8_t kLanTag = 6;          // router/peer/lan_addresses.h
inline constexpr std::uint8_t kStationsTag = 7;     // router/rules/inventory.h
constexpr std::uint8_t applied_tag(ConfigKind kind) {
  return static_cast<std::uint8_t>(128 + static_cast<std::uint8_t>(kind));
}

// Writers cut off what exceeds these.
inline constexpr std::size_t kReportListMax = 255;  // addresses
inline constexpr std::size_t kAppliedProblemMax = 1024;
inline constexpr std::size_t kAppliedDetailMax = 8192;

// What a host has done with the document of one kind.
struct Applied {
  std::uint64_t number = 0;  // of the document that this is about
  std::string problem;       // why it is not (fully) in force; empty: it is
  Bytes detail;              // in a format of the kind's own
  friend bool operator==(const Applied&, const Applied&) = default;
};
// | number 8 | length 2 | problem | length 2 | detail |
Bytes write(const Applied& applied);
std::optional<Applied> applied_in(const ReportFields& fields, ConfigKind kind);

// What other hosts need to route through this one.
struct GatewayFacts {
  bool forwards_ipv4 = false;
  bool forwards_ipv6 = false;
  bool firewalled = false;        // a firewall that weaver cannot open may drop what it forwards
  bool blocked = false;           // it does not forward, but not because of the global setting
  std::vector<IpAddr> addresses;  // of the bridge
  // Routed prefixes that this host is a gateway of, but has no route to.
  std::vector<IpNet> unreached;
  friend bool operator==(const GatewayFacts&, const GatewayFacts&) = default;
};
// | flags 1 | n 1 | n × address | n 2 | n × (address, prefix length 1) |
// The flags are 1, 2, 4 and 8, in the order above. An address is | size 1 (4 or 16) | bytes |.
Bytes write(const GatewayFacts& facts);
std::optional<GatewayFacts> gateway_in(const ReportFields& fields);

}  // namespace weft::trust
