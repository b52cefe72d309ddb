// SPDX-License-Identifier: Apache-2.0
// The one lookup behind all commands that take a name: hosts, containers with their aliases and
// Compose services, and addresses.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/ip_addr.h"
#include "base/peer_name.h"

namespace weft::daemon {

class NameControl;
struct Snapshot;

struct NameMatch {
  enum class Kind : std::uint8_t {
    host,       // by its nickname, its peer name or the first label of its DNS name
    host_name,  // by its DNS name
    container,
    ended,    // a container that had the name in the last half hour
    address,  // given as such, or registered for something that is not a container
  };
  Kind kind = Kind::address;
  PeerName host{};  // unknown: it is outside the mesh
  bool is_offline = false;
  std::string container{};          // its ID
  std::vector<IpAddr> addresses{};  // to which its DNS name resolves
  std::string text{};    // for people: "db was on h2, which has been offline for 4 minutes"
  std::string former{};  // likewise: "db had the address 10.44.0.1 until 20 s ago"
};
std::string_view to_string(NameMatch::Kind kind);

// Hosts come first. `names` is null if DNS is off. A brief snapshot is enough.
std::vector<NameMatch> match_name(const Snapshot& snapshot, const NameControl* names,
                                  const std::string& text);

}  // namespace weft::daemon
