// SPDX-License-Identifier: Apache-2.0
#include "gossip/trust/directory.h"

#include <algorithm>

#include "gossip/trust/members.h"

namespace weft::trust {

// Later records take precedence.
Directory::Directory(const Members& members, const std::set<PeerName>& others,
                     const std::function<Observation(PeerName)>& observe) {
  const Guests& guests = members.guests();
  for (const PeerName name : others)
    put({name, guests.expiries().contains(name) ? HostState::expired : HostState::stranger});
  put({members.name(), HostState::newcomer});
  for (const auto& [name, entry] : guests.roster().hosts) {
    if (members.knowledge().struck.contains(entry.key)) put({name, HostState::revoked});
  }
  for (const auto& [name, key] : members.document().member_list) {
    const bool revoked = is_placeholder(key) || has_ended(members.knowledge(), name, key);
    put({name, revoked ? HostState::revoked : HostState::member});
  }
  for (const auto& [name, guest] : guests.all()) {
    const bool listed = members.on_member_list(name, guest.key) || guests.chain_of(name).empty();
    put({name, listed ? HostState::member : HostState::newcomer, guest.ephemeral()});
  }
  for (const PeerName name : members.newcomers())
    put({name, HostState::newcomer});
  for (auto& [name, host] : hosts_) {
    host.seen = observe(name);
    host.seen.departed = host.seen.departed && !host.seen.online;
  }
}

const HostEntry* Directory::find(PeerName name) const {
  const auto found = hosts_.find(name);
  return found == hosts_.end() ? nullptr : &found->second;
}

std::vector<HostEntry> Directory::resolve(const std::string& text) const {
  std::vector<HostEntry> out;
  for (const auto& [name, host] : hosts_called(hosts_, text, [](auto& one) { return one.second; }))
    out.push_back(host);
  return out;
}

bool Directory::is_complete() const {
  return std::ranges::all_of(hosts_, [](const auto& entry) {
    const HostEntry& host = entry.second;
    return !host.belongs() || host.ephemeral || host.seen.departed ||
           (host.seen.online && !host.seen.cut_off);
  });
}

}  // namespace weft::trust
