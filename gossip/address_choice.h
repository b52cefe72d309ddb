// SPDX-License-Identifier: Apache-2.0
// Path selection for a connected peer: which of its other addresses to dial beside the connection,
// and which of two links to keep. Loss is no input, because it cannot be told from congestion.
// docs/wire/gossip.md.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "base/endpoint.h"
#include "base/peer_name.h"

namespace weft::gossip {

struct LinkPath {
  IpAddr remote;
  std::uint64_t conn_uid = 0;
  PeerUid run{};           // of the peer
  bool near = false;       // it stays in the LAN
  bool lacks_udp = false;  // it has left the public addresses, and its frames now go over TCP
  bool silent = false;     // the overlay gets no answer
  bool cut = false;        // nor does TCP
  bool rerouted = false;   // the route to the peer has another source address than at its start
};

struct PeerPaths {
  LinkPath current;

  // A second link to the peer, which has just been admitted.
  struct Newcomer {
    LinkPath path;
    std::uint64_t replaces = 0;  // the conn_uid that its dialer names, if both ends know the word
    bool same_host = false;      // the two links' addresses are known to be one host's
    bool is_redial = false;      // the peer has given up a tunnel whose proxy does not tell us
  };
  std::optional<Newcomer> newcomer{};

  struct Private {
    Endpoint at;
    IpAddr outside;  // the public address that it stands in for
  };
  std::vector<Private> private_addresses{};
  std::vector<Endpoint> public_addresses{};
  std::vector<Endpoint> targets{};  // the operator's, at which the peer has answered
};

enum class Keep : std::uint8_t {
  current,
  newcomer,
  neither,
  current_of_two_hosts,  // the newcomer is another host with the same name
};

struct AddressChoice {
  Keep keep = Keep::current;
  std::vector<Endpoint> dial{};  // for links that would replace the current one
};

AddressChoice choose_address(const PeerPaths& paths);

}  // namespace weft::gossip
