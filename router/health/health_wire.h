// SPDX-License-Identifier: Apache-2.0
// The fields of a host's report that carry its health, and the hosts that have left the mesh.
// Readers ignore bytes after the last known part. docs/wire/health.md.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "base/condition.h"
#include "base/ip_addr.h"
#include "base/peer_name.h"

namespace weft::health {

// Of the whole field. 5,000 hosts then use a fifth of the room for all reports.
inline constexpr std::size_t kHealthBytesMax = 2048;
inline constexpr std::size_t kConditionTextMax = 400;
inline constexpr std::size_t kShortTextMax = 64;  // a subject, or the version
inline constexpr std::size_t kMeshAddressesMax = 4;
inline constexpr std::size_t kDeparturesMax = 1024;

struct HostHealth {
  std::string version;
  std::optional<std::uint32_t> containers{};  // none: IPAM is off
  bool admin = false;                         // a change was signed here with the mesh's admin key
  bool leaving = false;                       // `weave reset` is taking it out of the mesh
  Conditions conditions{};
  std::uint16_t omitted_problems = 0, omitted_advice = 0;  // that found no room
  std::vector<IpAddr> addresses{};                         // of its bridge

  bool has_problem() const;
  friend bool operator==(const HostHealth&, const HostHealth&) = default;
};

// Sets the conditions that are not secondhand, as far as they fit. Problems come before advice, and
// the first condition of each code before further ones.
void set_conditions(HostHealth& health, const Conditions& conditions);

// | flags 1 | containers 4 | length 1 | version | omitted problems 2 | omitted advice 2 | n 1 |
// | n × (severity 1, length 1, code, length 1, subject, length 2, text) |
// | if there are any: m 1 | m × (length 1, address) |
// `health` is within the limits if its conditions come from set_conditions().
Bytes write(const HostHealth& health);
// All texts of the result are printable.
std::optional<HostHealth> parse_health(ByteView in);

// | n 2 | n × name 6 |
Bytes write_departures(const std::vector<PeerName>& names);
// Empty if the field is invalid.
std::vector<PeerName> parse_departures(ByteView in);

}  // namespace weft::health
