// SPDX-License-Identifier: Apache-2.0
// Says what became of a request and its reply in one network namespace. The explanation follows
// from the stage at which a packet was last seen, whoever has configured that stage.
#pragma once

#include <optional>
#include <string>

#include "router/trace/core/sightings.h"
#include "router/trace/core/surroundings.h"

namespace weft::trace {

// The numbers are on the wire.
enum class Fate : std::uint8_t {
  unseen = 0,
  dropped = 1,
  to_overlay = 2,
  to_container = 3,
  to_self = 4,       // the namespace's own sockets
  to_outside = 5,    // it left by any other device
  unresolved = 6,    // its next hop on Weft's bridge does not answer
  absent = 7,        // it came from the overlay, and nobody here has its destination
  misaddressed = 8,  // a container has sent its reply to the wrong MAC address
  unknown = 9,
};

struct Passage {
  Fate fate = Fate::unseen;
  TestPacket packet{};   // as it was last seen, so after any NAT
  bool local = false;    // its destination is this namespace, or one of its containers
  std::string device{};  // by which it left
  MacAddr next_mac{};    // to which it left
  IpAddr next_hop{};     // that is unresolved
  std::optional<Rule> rule{};
  std::string detail{};               // further evidence, for people
  std::optional<Rule> source_rule{};  // that has changed its source address; not on the wire

  // Continues "drops the request": " in chain …", or ": " and the detail.
  std::string cause() const;
  friend bool operator==(const Passage&, const Passage&) = default;
};

struct Summary {
  Passage request{}, reply{};
  friend bool operator==(const Summary&, const Summary&) = default;
};

// `seen` has the packets of one client, and of one attempt.
Summary summarize(const Probe& probe, const Sightings& seen, const Surroundings& around);

}  // namespace weft::trace
