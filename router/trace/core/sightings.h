// SPDX-License-Identifier: Apache-2.0
// What a trace has seen of a probe's packets in one network namespace.
#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "router/trace/core/test_packet.h"

namespace weft::trace {

// A rule of nftables, or the policy of a chain.
struct Rule {
  std::string family{}, table{}, chain{};
  std::uint64_t handle = 0;  // 0: the policy
  std::uint32_t number = 0;  // its position in the chain, from 1; 0: unknown
  std::string comment{};

  // "chain ip filter FORWARD, rule 2 (handle 7)"
  std::string text() const;
  friend bool operator==(const Rule&, const Rule&) = default;
};

struct FrameSeen {
  TestPacket packet;
  int device = 0;
  bool outgoing = false;
  MacAddr source_mac{}, destination_mac{};  // zero on a device without Ethernet headers
};

struct HookSeen {
  enum class Kind : std::uint8_t {
    marker,  // an empty chain of the trace, such as "forward-first"
    accept,  // by a rule of the family ip, ip6 or inet; a NAT rule also accepts
    drop,
    diversion,  // to a program's queue, or to another device
  };
  TestPacket packet;
  Kind kind = Kind::marker;
  Rule rule{};
  int in = 0, out = 0;  // devices
  std::uint32_t mark = 0;
};

// Each list is in the order of time.
struct Sightings {
  std::vector<FrameSeen> frames;
  std::vector<HookSeen> hooks;
  bool has_all_frames = true;
  bool has_all_hooks = true;  // false also if nftables cannot trace here
};

// Keeps only the packets of these clients, also after this host has masqueraded them with one of
// `own_addresses`. Other traffic may carry the same cookie, by chance or by the asker's choice.
Sightings of_clients(Sightings all, std::set<Endpoint> clients,
                     const std::set<IpAddr>& own_addresses);

// The senders of the requests that came in by one of these devices, from one of these MAC
// addresses.
std::set<Endpoint> clients_behind(const Sightings& all, const std::set<int>& devices,
                                  const std::set<MacAddr>& macs);

}  // namespace weft::trace
