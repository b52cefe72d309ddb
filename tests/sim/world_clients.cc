// SPDX-License-Identifier: Apache-2.0
// Clients and operators of simulated hosts, and the promises made to them.
#include <algorithm>

#include "gossip/trust/report_fields.h"
#include "tests/sim/world.h"

namespace weft::sim {

void World::allocate(HostId id, std::optional<Cidr> subnet) {
  if (!up(id)) return;
  ipam::RequestId request{++last_id_};
  std::string ident = "c" + std::to_string(last_id_);
  hosts_[id].requests[request] = {.ident = ident, .claimed = {}};
  tell(hosts_[id].nickname + ": " + ident + " asks for an address");
  call(id, [&](peer::Peer& peer, auto& out) {
    peer.on_request(now(), request, ipam::Allocate{ident, subnet.value_or(range())}, out);
  });
}

void World::claim(HostId id, bool lenient) {
  if (!up(id)) return;
  ipam::RequestId request{++last_id_};
  std::string ident = "c" + std::to_string(last_id_);
  IpRange hosts = range().host_range();
  Ipv4Addr wanted = hosts.start + static_cast<std::uint32_t>(rng_.below(hosts.size()));
  Cidr address = *Cidr::make(wanted, range().prefix_len());
  hosts_[id].requests[request] = {.ident = ident, .claimed = address, .lenient = lenient};
  hosts_[id].lenient_claims += lenient ? 1 : 0;
  tell(hosts_[id].nickname + ": " + ident + " claims " + address.text());
  call(id, [&](peer::Peer& peer, auto& out) {
    peer.on_request(now(), request, ipam::Claim{ident, address, lenient}, out);
  });
}

void World::free_one(HostId id) {
  Host& host = hosts_[id];
  if (!up(id) || host.held.empty()) return;
  auto chosen = host.held.begin();
  std::advance(chosen, static_cast<std::ptrdiff_t>(rng_.below(host.held.size())));
  auto [ident, address] = *chosen;
  host.held.erase(chosen);
  tell(host.nickname + ": " + ident + " is gone and frees " + address.text());
  bool by_ident = rng_.below(4) != 0;
  ipam::Release released{.owner = ident};
  if (!by_ident) released.address = address.addr();
  ask(id, released);
}

bool World::cancel_one(HostId id) {
  Host& host = hosts_[id];
  if (!up(id) || host.requests.empty()) return false;
  ipam::RequestId request = host.requests.begin()->first;
  tell(host.nickname + ": " + host.requests.begin()->second.ident + " gives up waiting");
  host.requests.erase(request);
  call(id, [&](peer::Peer& peer, auto& out) { peer.cancel(now(), request, out); });
  return true;
}

void World::announce_pods(HostId id) {
  for (const auto& [ident, address] : hosts_[id].held) {
    const peer::AnnouncedPod pod{
        .uid = ident, .name_space = "x", .name = ident, .addresses = {address.addr()}};
    call(id, [&](peer::Peer& peer, auto& out) {
      if (!peer.announce_pod(now(), pod, out)) breach("a pod with an address of ours was refused");
    });
  }
}

void World::add_name(HostId id, const std::string& name, Ipv4Addr address) {
  call(id, [&](peer::Peer& peer, auto& out) {
    if (!peer.add_name(now(), "c" + std::to_string(id), address, name, out)) {
      breach("a name was refused");
    }
  });
}

void World::remove_names(HostId id, const dns::Selection& which) {
  call(id, [&](peer::Peer& peer, auto& out) { peer.remove_names(now(), which, out); });
}

void World::offer_document(HostId id, const trust::ConfigDocument& document) {
  call(id, [&](peer::Peer& peer, auto& out) {
    if (!peer.offer_document(now(), document, out)) breach("a document was refused");
  });
}

void World::set_report(HostId id, const Bytes& field) {
  call(id, [&](peer::Peer& peer, auto&) {
    if (!peer.set_report_field(now(), trust::kInventoryTag, field)) breach("a report was refused");
  });
}

void World::wait_for_ring(HostId id) {
  if (!up(id)) return;
  ipam::RequestId request{++last_id_};
  hosts_[id].requests[request] = {.ident = "", .claimed = {}};
  call(id, [&](peer::Peer& peer, auto& out) {
    peer.on_request(now(), request, ipam::AwaitRing{}, out);
  });
}

// Of an operator, or of a client that holds an address: it is carried out at once, and not refused.
void World::ask(HostId id, ipam::Request request) {
  const ipam::RequestId request_id{++last_order_};
  orders_.insert(request_id);
  call(id, [&](peer::Peer& peer, auto& out) {
    peer.on_request(now(), request_id, std::move(request), out);
  });
  if (orders_.erase(request_id) != 0) breach("what can be done at once was not answered");
}

void World::answer(HostId id, const ipam::effect::Reply& reply) {
  Host& host = hosts_[id];
  if (orders_.erase(reply.id) != 0) {
    const auto* refused = std::get_if<ipam::effect::Refused>(&reply.outcome);
    if (refused != nullptr) breach("refused on " + host.nickname + ": " + refused->reason);
    return;
  }
  auto found = host.requests.find(reply.id);
  if (found == host.requests.end()) return breach("a reply that nobody waits for");
  Request request = found->second;
  host.requests.erase(found);
  if (const auto* allocated = std::get_if<ipam::effect::Allocated>(&reply.outcome)) {
    return grant(id, request.ident, allocated->address);
  }
  if (const auto* refused = std::get_if<ipam::effect::Refused>(&reply.outcome)) {
    if (refused->reason.empty()) breach(request.ident + " was refused without a reason");
    return tell(host.nickname + ": " + request.ident + " is refused: " + refused->reason);
  }
  if (!request.claimed || !std::holds_alternative<ipam::effect::Done>(reply.outcome)) return;
  // A lenient claim may be told yes before the address is its own.
  auto owned = host.disk.allocator.owned.find(request.ident);
  bool has_it = owned != host.disk.allocator.owned.end();
  if (has_it || !request.lenient) grant(id, request.ident, *request.claimed);
}

// The promise of it all: nobody else has this address, and whoever was told so can rely on it.
void World::grant(HostId id, const std::string& ident, Cidr address) {
  Host& host = hosts_[id];
  tell(host.nickname + ": " + ident + " has " + address.text());
  for (HostId other = 0; other < hosts_.size() && !ledger_.disputed(); ++other) {
    for (const auto& [holder, taken] : hosts_[other].held) {
      if (taken.addr() != address.addr()) continue;
      // Held outside of its own ranges, since an old disk or an operator said so.
      if (ledger_.strays_possible() && !ledger_.claims(other).contains(taken.addr())) continue;
      breach(address.text() + " was given to " + ident + " on " + host.nickname + " while " +
             holder + " has it on " + hosts_[other].nickname);
    }
  }
  host.held[ident] = address;
  if (!host.disk.allocator.owned.contains(ident)) {
    breach(ident + " was answered before it was stored");
  }
}

std::size_t World::held() const {
  std::size_t n = 0;
  for (const Host& host : hosts_)
    n += host.held.size();
  return n;
}

std::size_t World::waiting() const {
  std::size_t n = 0;
  for (const Host& host : hosts_)
    n += host.requests.size();
  return n;
}

void World::connect(HostId id, const std::vector<HostId>& to, bool replace) {
  std::vector<std::string> targets;
  for (HostId other : to)
    targets.push_back(Network::address_of(other).text());
  tell(hosts_[id].nickname + ": weave connect" + (replace ? " --replace" : ""));
  call(id, [&](peer::Peer& peer, auto& out) {
    auto done = peer.on_mesh(now(), out, &gossip::Node::connect, targets, replace);
    if (!done) breach("a good target was refused");
  });
}

void World::forget(HostId id, HostId which) {
  tell(hosts_[id].nickname + ": weave forget " + hosts_[which].nickname);
  call(id, [&](peer::Peer& peer, auto& out) {
    const std::vector<std::string> targets{Network::address_of(which).text()};
    peer.on_mesh(now(), out, &gossip::Node::forget, targets);
  });
}

void World::remove_peer(HostId id, PeerName gone) {
  if (!up(id) || gone == hosts_[id].name) return;
  tell(hosts_[id].nickname + ": weave rmpeer " + gone.text());
  ledger_.suspect(id);
  for (HostId other = 0; other < hosts_.size(); ++other) {
    if (hosts_[other].name == gone) ledger_.suspect(other);
  }
  ask(id, ipam::TakeOver{.peer = gone.text(), .force = true});
}

void World::reset(HostId id) {
  if (!up(id)) return;
  tell(hosts_[id].nickname + ": weave reset");
  const peer::Peer& us = *hosts_[id].peer;
  const auto owners = us.allocator()->status().entries;
  const bool heard = std::any_of(owners.begin(), owners.end(), [&](const auto& entry) {
    return entry.peer != hosts_[id].name && us.node().reachable(entry.peer);
  });
  if (heard) {
    ask(id, ipam::GiveAllAway{});
  } else {  // it may be refused, and then the operator insists
    const ipam::RequestId request{++last_order_};
    hosts_[id].requests[request] = {.ident = "weave reset", .claimed = {}};
    call(id, [&](peer::Peer& peer, auto& out) {
      peer.on_request(now(), request, ipam::GiveAllAway{}, out);
    });
  }
  crash(id);
  lose_disk(id);
}

}  // namespace weft::sim
