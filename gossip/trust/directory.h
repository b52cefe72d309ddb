// SPDX-License-Identifier: Apache-2.0
// The directory of hosts: what state each is in, and which host a name means. Signed records decide
// the state. Observations, which any member can cause, decide only what is shown and used.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "base/peer_name.h"

namespace weft::trust {

class Members;

//   stranger ─▶ newcomer ─▶ member ─▶ revoked ─▶ newcomer, by a replacement
//                   └─────────┴─────▶ expired, if it has a lease
// trust.sock carries the numbers.
enum class HostState : std::uint8_t {
  stranger = 0,  // no record has it: Weave, or any host of a mesh without a password
  newcomer = 1,  // it has joined by the password or a token
  member = 2,    // the admin key has listed it
  expired = 3,
  revoked = 4,  // and a signed document still has its name
};

struct Observation {
  std::string nickname{};  // empty: unknown
  bool online = false;
  bool departed = false;  // by `weave reset` or `weave rmpeer`, until it returns
  bool cut_off = false;   // online only by a direct path, which carries no admissions
};

struct HostEntry {
  PeerName name;
  HostState state = HostState::stranger;
  bool ephemeral = false;
  Observation seen{};

  bool belongs() const { return state == HostState::newcomer || state == HostState::member; }
  bool has_ended() const { return state == HostState::expired || state == HostState::revoked; }
  bool is_former() const { return has_ended() || seen.departed; }
  // Whether a new host needs another one.
  bool holds_nickname() const { return !is_former() && (seen.online || !ephemeral); }
  std::string label() const { return seen.nickname.empty() ? name.text() : seen.nickname; }
};

// The one rule for what a name means: the host with this peer name, or those with this nickname. A
// former host answers to its nickname only while no present one does. Hosts choose their nicknames,
// so a peer name never matches one. `entry_of` describes an element of `hosts` as a HostEntry.
template <class Hosts, class EntryOf>
std::vector<typename Hosts::value_type> hosts_called(const Hosts& hosts, const std::string& text,
                                                     EntryOf entry_of) {
  const auto name = PeerName::parse(text);
  std::vector<typename Hosts::value_type> present, former;
  for (const auto& host : hosts) {
    const HostEntry entry = entry_of(host);
    if (entry.name == name) return {host};
    if (!name && !text.empty() && entry.seen.nickname == text)
      (entry.is_former() ? former : present).push_back(host);
  }
  return present.empty() ? former : present;
}

class Directory {
 public:
  Directory() = default;
  // All hosts that belong to the mesh or have a reserved name, and the `others`.
  Directory(const Members& members, const std::set<PeerName>& others,
            const std::function<Observation(PeerName)>& observe);
  void put(const HostEntry& host) { hosts_.insert_or_assign(host.name, host); }

  const std::map<PeerName, HostEntry>& hosts() const { return hosts_; }
  const HostEntry* find(PeerName name) const;
  // See hosts_called().
  std::vector<HostEntry> resolve(const std::string& text) const;
  // Whether no permanent host is out of reach that may have admitted others.
  bool is_complete() const;

 private:
  std::map<PeerName, HostEntry> hosts_;
};

}  // namespace weft::trust
