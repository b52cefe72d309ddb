// SPDX-License-Identifier: Apache-2.0
// Our changes to rules that are not ours: we remove Weave's, and insert a pair of accepts where
// another owner drops forwarded packets. All other rules of ours are in our own table
// (masquerade.h).
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "router/host/netfilter/core/weave_leftovers.h"

namespace weft::netfilter {

struct WeaveRemoved {
  std::size_t rules = 0;
  std::size_t chains = 0;
  std::size_t sets = 0;
  std::vector<std::string> devices;
  std::vector<std::string> problems;  // for people: what could not be removed and why

  bool any() const { return rules + chains + sets + devices.size() > 0; }
  // "7 rules and 4 chains of iptables, 2 ipsets, device datapath"
  std::string text() const;
};
// An absent rule is a success. Weave must not be running: it would restore its rules.
WeaveRemoved remove_weave(std::string_view bridge, WeavePart part = WeavePart::all);

struct Forwarding {
  // Dropping chains that now contain our pair: "iptables-nft FORWARD", "nft inet firewalld
  // filter_FORWARD".
  std::vector<std::string> accepted_in;
  std::vector<std::string> changed;  // those where it was missing or misplaced
  std::vector<std::string> problems;
  // The programs, such as "ip6tables-nft", whose DOCKER-USER drops what leaves the mesh here.
  std::vector<std::string> dropping_outbound{};
};
// Whether traffic within the bridge escapes a final drop in Docker's chain DOCKER-USER.
enum class DockerUser : std::uint8_t { exempts_mesh, filters_mesh };
// Inserts the pairs where they are needed, and removes them where they no longer are.
Forwarding accept_forwarding(std::string_view bridge,
                             DockerUser docker_user = DockerUser::exempts_mesh);
// Removes all pairs. Returns the failures; an absent pair is a success.
std::vector<std::string> withdraw_forwarding();

}  // namespace weft::netfilter
