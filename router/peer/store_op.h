// SPDX-License-Identifier: Apache-2.0
// The changes that a peer asks its driver to store, as plain values.
#pragma once

#include <string>
#include <variant>
#include <vector>

#include "gossip/address_book.h"
#include "gossip/trust/stored_trust.h"
#include "ipam-crdt/effects.h"
#include "ipam-crdt/gossip_state_wire.h"
#include "router/dns/core/table.h"

namespace weft::peer {

// A name of this host, to be stored, or removed if it is dead.
struct StoreName {
  dns::Entry entry;
  std::string holder;  // who has its address from this host's allocator; empty: nobody
  friend bool operator==(const StoreName&, const StoreName&) = default;
};
struct StoreConfig {
  trust::ConfigDocument document;
};
struct StoreTargets {
  std::vector<std::string> targets;
};
struct StoreNicknames {  // of all other peers that own addresses
  ipam::Nicknames nicknames;
};
struct StoreAddressBook {
  gossip::PeerAddresses addresses;
  gossip::OtherAddresses other{};
};
using StoreOp = std::variant<ipam::effect::StoreRing, ipam::effect::StoreOwned, StoreTargets,
                             trust::StoreDocument, trust::StoreMet, StoreNicknames, StoreName,
                             StoreAddressBook, StoreConfig, trust::StoreGuest, trust::StoreSigner>;

}  // namespace weft::peer
