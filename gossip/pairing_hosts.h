// SPDX-License-Identifier: Apache-2.0
// Downgrade protection for end-to-end encryption. A relay can strip the signature from a host's
// topology record, which makes it look like a Weave host. So what each host has last signed about
// itself is remembered, also across restarts. docs/wire/gossip-delta.md.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <utility>
#include <vector>

#include "gossip/topology.h"
#include "gossip/trust/members.h"

namespace weft::gossip {

class PairingHosts {
 public:
  explicit PairingHosts(const std::vector<trust::StoreSigner>& stored);

  // Returns whether hosts() has changed.
  bool update(const Topology& topology, const trust::Members& members);
  // Returns false if nothing is remembered of the host. Call update() next.
  bool forget(PeerName host);

  // The hosts of the topology whose traffic relays must not read.
  const std::map<PeerName, Signer>& hosts() const { return hosts_; }
  const std::map<PeerName, Signer>& remembered() const { return remembered_; }
  std::vector<trust::StoreSigner> take_changes() { return std::exchange(changes_, {}); }

 private:
  void remember(PeerName host, const Signer& signer);
  void forget_outdated(const trust::Members& members);
  std::set<PeerName> reached_without_weave(const Topology& topology) const;

  std::map<PeerName, Signer> hosts_;
  std::map<PeerName, Signer> remembered_;
  std::vector<trust::StoreSigner> changes_;
  std::uint64_t identity_revision_ = 0;  // of the topology at the last update
  bool awaits_signatures_ = false;       // then any change of the topology may matter
};

}  // namespace weft::gossip
