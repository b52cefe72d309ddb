// SPDX-License-Identifier: Apache-2.0
// Parses the introduction in a feature map, and checks a stranger before it becomes a neighbour.
// Refusals are sentences for operators. docs/wire/gossip.md.
#pragma once

#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "base/endpoint.h"
#include "base/peer_name.h"
#include "gossip/features_wire.h"
#include "gossip/trust/admission.h"

namespace weft::gossip {

// A nickname or overlay list longer than this would not fit the topology's limits.
inline constexpr std::size_t kNicknameMax = 1'024;
inline constexpr std::size_t kOverlaysMax = 16;

// What helps where two hosts have one name.
inline constexpr const char* kCollisionCure =
    "if one is a copy of the other, run weave reset --copy there, then weave join; else give "
    "one of them another --name";

// Options of weaver by name, which a host that is invited adopts: "ipalloc-range". Names and values
// have no other characters than letters, digits and ".:/_-".
using MeshOptions = std::map<std::string, std::string>;
inline constexpr std::size_t kMeshOptionsMax = 16;

// What a host with a key says about its membership. docs/wire/invitations.md.
struct Standing {
  std::uint64_t members_number = 0, roster_number = 0;
  trust::Chain chain{};  // see trust::Members::own_chain

  bool applies() const { return !chain.empty() && !chain.front().sponsor.known(); }
};

struct Introduction {
  PeerName name;
  std::string nickname;
  PeerUid uid;
  std::uint64_t conn_id = 0;  // random for each connection and side
  std::optional<ShortId> short_id;
  bool trusted = false;                    // the sender trusts the receiver's address
  std::vector<std::string> overlays;       // most preferred first; empty: compatibility mode
  bool delta = false;                      // speaks delta gossip (delta_wire.h)
  bool signatures = false;                 // and knows signed records in it
  bool sums = false;                       // compares statements by their sums (trust/messages.h)
  bool rings = false;                      // knows differences of address rings
  bool name_parts = false;                 // reconciles DNS names
  bool config_parts = false;               // reconciles documents and reports
  bool udp6 = false;                       // carries frames over IPv6
  bool ping = false;                       // answers ping frames
  bool flood_marks = false;                // reads and writes the flood marks of swift
  bool looks_up = false;                   // looks up unknown MAC addresses instead of flooding
  bool watch = false;                      // passes suspicions on, and accepts a partial mesh
  bool renews_keys = false;                // of the stream and of sleeve
  bool follows_port = false;               // as a dialer, it uses `port`
  std::optional<std::uint16_t> port{};     // the sender's real port, if it was dialed at another
  std::optional<IpNet> pods6{};            // the prefix of its pods' IPv6 addresses
  std::optional<std::uint64_t> ring_id{};  // see ChannelStates; older peers do not tell
  // The conn_uid of the link that the dialer gives up for this one, or 0. Older peers send none,
  // and know neither this nor `is_check`.
  std::optional<std::uint64_t> replaces{};
  bool is_check = false;  // the dialer only checks the address, and wants no connection
  bool moved = false;     // its machine's UUID is not the stored one, so it may be a clone
  MeshOptions options{};  // only while the sender has an invitation open
  std::optional<Standing> standing{};  // older peers do not tell
};

// Why a peer was refused, in words that name both sides if both matter.
struct Refusal {
  std::string reason;
  // The other host has our name. Weave never dials it again; we do, since one of the two will get
  // another name, and the other one need not know where this one is.
  bool collision = false;
  bool ourselves = false;  // the other end is this very process: dialling it again cannot help
};

FeatureMap to_features(const Introduction& ours);
// Returns the typed form if every required key is present and every value is readable.
std::variant<Introduction, Refusal> read_introduction(const FeatureMap& features);

// Both ends of one connection, for the checks that compare them.
struct Encounter {
  const Introduction& ours;
  const Introduction& theirs;
  Endpoint local;
  Endpoint remote;
};
// Refuses ourselves, another host with our name, and a peer that shares no overlay with us or
// has none for the family of the connection.
std::optional<Refusal> check_encounter(const Encounter& encounter);

}  // namespace weft::gossip
