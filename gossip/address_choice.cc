// SPDX-License-Identifier: Apache-2.0
#include "gossip/address_choice.h"

#include <algorithm>
#include <tuple>

namespace weft::gossip {
namespace {

// The lower one wins, at both ends. Weave compares only conn_uid, and Weft 0.4.0 all three.
auto tie_break(const LinkPath& path) {
  return std::tuple(path.lacks_udp, !path.near, path.conn_uid);
}

Keep link_to_keep(const PeerPaths& paths) {
  const LinkPath& current = paths.current;
  // The connection is tied to an uplink that is dead, and a new one would use the other.
  if (!paths.newcomer) return current.cut && current.rerouted ? Keep::neither : Keep::current;
  const auto& [path, replaces, same_host, is_redial] = *paths.newcomer;
  const bool restarted = path.run != current.run;
  if (restarted && path.remote != current.remote && !same_host && !current.silent)
    return Keep::current_of_two_hosts;
  // Both ends follow the dialer, so they agree even if only one has noticed a failure.
  const bool named = replaces != 0 && replaces == current.conn_uid;
  if (named || restarted || current.silent || is_redial || tie_break(path) < tie_break(current))
    return Keep::newcomer;
  // Equal numbers mean that something is badly wrong.
  return path.conn_uid == current.conn_uid ? Keep::neither : Keep::current;
}

std::vector<Endpoint> addresses_to_dial(const PeerPaths& paths) {
  const LinkPath& current = paths.current;
  std::vector<Endpoint> out;
  const auto add = [&](Endpoint at) {
    // Dials to the same address would replace all links at the end of an outage.
    if (at.ip != current.remote && std::ranges::count(out, at) == 0) out.push_back(at);
  };
  for (const auto& [at, outside] : paths.private_addresses) {
    // A working connection over a third address, such as a VPN's, is the operator's choice.
    if (current.cut || (!current.near && outside == current.remote)) add(at);
  }
  if (current.cut || current.lacks_udp) std::ranges::for_each(paths.public_addresses, add);
  if (current.cut) std::ranges::for_each(paths.targets, add);
  return out;
}

}  // namespace

AddressChoice choose_address(const PeerPaths& paths) {
  return {.keep = link_to_keep(paths), .dial = addresses_to_dial(paths)};
}

}  // namespace weft::gossip
