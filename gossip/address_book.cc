// SPDX-License-Identifier: Apache-2.0
#include "gossip/address_book.h"

#include <algorithm>
#include <iterator>
#include <utility>

namespace weft::gossip {

template <class Matches>
void AddressBook::erase(Matches matches) {
  const auto erased = std::erase_if(entries_, [&](const auto& entry) {
    if (!matches(entry.first, entry.second)) return false;
    std::erase_if(refusals_, [&](const auto& one) { return one.first.ip == entry.second.ip; });
    outside_.erase(entry.first);
    return true;
  });
  if (erased != 0) ++revision_;
}

void AddressBook::restore(PeerAddresses stored, PeerAddresses outside) {
  entries_ = std::move(stored);
  while (entries_.size() > kAddressBookMax)
    entries_.erase(std::prev(entries_.end()));
  outside_ = std::move(outside);
  std::erase_if(outside_, [this](const auto& one) { return !entries_.contains(one.first); });
  ++revision_;
}

void AddressBook::on_established(const Neighbor& neighbor,
                                 const std::map<PeerName, LinkId>& table) {
  const auto known = entries_.find(neighbor.peer);
  if (known != entries_.end()) {
    if (refusals_.erase(known->second) != 0) ++revision_;
    // A port that was dialed is better than a guess.
    const bool same_host = known->second.ip == neighbor.at.ip;
    if (neighbor.dialed ? known->second == neighbor.at : same_host) return;
  }
  // Several hosts behind one NAT come from one address, which leads to one of them at most.
  const bool taken = std::ranges::any_of(entries_, [&](const auto& entry) {
    return entry.second == neighbor.at && table.contains(entry.first);
  });
  if (taken && !neighbor.dialed) return;
  erase([&](PeerName peer, Endpoint at) { return peer == neighbor.peer || at == neighbor.at; });
  if (entries_.size() >= kAddressBookMax) {
    const auto absent = std::ranges::find_if(
        entries_, [&](const auto& entry) { return !table.contains(entry.first); });
    if (absent == entries_.end()) return;
    forget(absent->first);
  }
  entries_.emplace(neighbor.peer, neighbor.at);
  ++revision_;
}

void AddressBook::on_answer(PeerName peer, Endpoint at) {
  erase([&](PeerName other, Endpoint where) { return where == at && other != peer; });
}

void AddressBook::on_refused(Endpoint at) {
  const bool known =
      std::ranges::any_of(entries_, [&](const auto& entry) { return entry.second.ip == at.ip; });
  if (known && !refuses(at) && ++refusals_[at] == kRefusalsMax) ++revision_;
}

void AddressBook::set_public_address(PeerName peer, const IpAddr& inside, Endpoint outside) {
  const auto entry = entries_.find(peer);
  if (entry == entries_.end() || entry->second.ip != inside) return;
  if (std::exchange(outside_[peer], outside) != outside) ++revision_;
}

std::optional<Endpoint> AddressBook::public_address(PeerName peer, const IpAddr& inside) const {
  const auto found = outside_.find(peer);
  if (found == outside_.end() || entries_.at(peer).ip != inside) return std::nullopt;
  return found->second;
}

void AddressBook::forget(PeerName peer) {
  erase([&](PeerName other, Endpoint) { return other == peer; });
}

void AddressBook::forget(Endpoint at) {
  erase([&](PeerName, Endpoint where) { return where == at; });
}

void AddressBook::clear() {
  erase([](PeerName, Endpoint) { return true; });
}

bool AddressBook::has(PeerName peer, Endpoint at) const {
  const auto found = entries_.find(peer);
  return found != entries_.end() && found->second == at;
}

bool AddressBook::has(Endpoint at) const {
  return std::ranges::any_of(entries_, [&](const auto& entry) { return entry.second == at; });
}

bool AddressBook::refuses(Endpoint at) const {
  const auto found = refusals_.find(at);
  return found != refusals_.end() && found->second >= kRefusalsMax;
}

}  // namespace weft::gossip
