// SPDX-License-Identifier: Apache-2.0
#include "gossip/pairing_hosts.h"

#include <optional>

namespace weft::gossip {

PairingHosts::PairingHosts(const std::vector<trust::StoreSigner>& stored) {
  for (const trust::StoreSigner& one : stored)
    remembered_[one.name] = {.key = one.key, .abilities = one.abilities};
}

bool PairingHosts::update(const Topology& topology, const trust::Members& members) {
  const std::uint64_t revision = topology.identity_revision();
  if (std::exchange(identity_revision_, revision) == revision && !awaits_signatures_) return false;
  awaits_signatures_ = false;
  std::map<PeerName, Signer> hosts;
  std::optional<std::set<PeerName>> reached;
  for (const auto& [name, record] : topology.peers()) {
    if (name == topology.self().name) continue;
    if (record.signer && (record.signer->abilities & Signer::kPairs) == 0) {
      forget(name);
    } else if (record.signer) {
      hosts.emplace(name, *record.signer);
      if (members.may_have(name, record.signer->key, false)) remember(name, *record.signer);
    } else if (const auto known = remembered_.find(name); known != remembered_.end()) {
      awaits_signatures_ = true;
      if (record.connections.empty()) continue;
      // Weave drops signatures too. An older host behind it does not know our key then.
      const bool knows_us = (known->second.abilities & Signer::kRemembersKeys) != 0;
      if (!knows_us && !reached) reached = reached_without_weave(topology);
      if (knows_us || reached->contains(name)) hosts.insert(*known);
    }
  }
  forget_outdated(members);
  return std::exchange(hosts_, hosts) != hosts;
}

bool PairingHosts::forget(PeerName host) {
  if (remembered_.erase(host) == 0) return false;
  changes_.push_back({.name = host});
  return true;
}

// A full table keeps its entries, or a member could push one out by inventing hosts.
void PairingHosts::remember(PeerName host, const Signer& signer) {
  if (remembered_.size() >= trust::kHostsMax && !remembered_.contains(host)) return;
  if (std::exchange(remembered_[host], signer) == signer) return;
  changes_.push_back({.name = host, .key = signer.key, .abilities = signer.abilities});
}

// Hosts that were revoked or replaced, or have expired.
void PairingHosts::forget_outdated(const trust::Members& members) {
  std::vector<PeerName> outdated;
  for (const auto& [name, signer] : remembered_) {
    if (trust::has_ended(members.knowledge(), name, signer.key)) outdated.push_back(name);
  }
  for (const PeerName name : outdated)
    forget(name);
}

std::set<PeerName> PairingHosts::reached_without_weave(const Topology& topology) const {
  std::set<PeerName> reached{topology.self().name};
  std::vector<const PeerRecord*> open{&topology.self()};
  while (!open.empty()) {
    const PeerRecord& record = *open.back();
    open.pop_back();
    for (const ConnectionRecord& connection : record.connections) {
      const PeerRecord* next = topology.find(connection.peer);
      const bool is_weft = next != nullptr && (next->signer || remembered_.contains(next->name));
      if (is_weft && reached.insert(next->name).second) open.push_back(next);
    }
  }
  return reached;
}

}  // namespace weft::gossip
