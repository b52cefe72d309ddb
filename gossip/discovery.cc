// SPDX-License-Identifier: Apache-2.0
#include "gossip/discovery.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "base/mix.h"
#include "gossip/internal/node_limits.h"

namespace weft::gossip {

namespace {

// Excludes 0.0.0.0/8, multicast and reserved addresses. A link-local one of IPv6 is of the
// reporter's link, and we do not know which of ours that is.
bool is_dialable(const IpAddr& address) {
  if (const auto ipv4 = address.ipv4()) return ipv4->value >> 24 != 0 && ipv4->value >> 28 < 0xe;
  return !address.any() && !address.loopback() && !address.multicast() && !address.link_local();
}

// IPv4 has smaller headers, and the kernel path.
auto rank_of(const std::pair<const Endpoint, std::size_t>& votes) {
  return std::tuple(votes.second > kReportsMax, votes.first.ip.is_ipv4(), votes.second);
}

}  // namespace

void Discovery::remember(TimePoint now, PeerName peer, Endpoint at) {
  std::erase_if(lost_, [&](const Lost& lost) {
    return (lost.peer == peer && lost.at == at) || now - lost.since > kRememberedAloneFor;
  });
  lost_.push_back({.peer = peer, .at = at, .since = now});
  if (lost_.size() > kRememberedMax) lost_.pop_front();
}

bool Discovery::remembers(PeerName peer, Endpoint at) const {
  return std::any_of(lost_.begin(), lost_.end(),
                     [&](const Lost& lost) { return lost.peer == peer && lost.at == at; });
}

void Discovery::avoid(Avoided avoided) {
  avoided_ = std::move(avoided);
  revision_ = 0;  // no topology has it
}

void Discovery::refresh(TimePoint now, const Mesh& mesh) {
  const bool again = is_stale_ && (!refreshed_at_ || *refreshed_at_ + kRediscoverInterval <= now);
  const bool changed =
      revision_ != mesh.topology.revision() || book_revision_ != mesh.book.revision();
  if (!config_.enabled || (!changed && !again)) return;
  book_revision_ = mesh.book.revision();
  revision_ = mesh.topology.revision();
  is_stale_ = false;
  refreshed_at_ = now;
  found_.clear();
  if (config_.conn_limit != 0 && mesh.topology.peers().size() > config_.conn_limit + 1) {
    find_some(mesh);
  } else {
    const PeerName self = mesh.topology.self().name;
    for (const auto& [name, record] : mesh.topology.peers()) {
      if (name != self && !mesh.table.contains(name)) find(mesh, record);
    }
  }
  find_lost(now, mesh);
  find_in_book(mesh);
  if (avoided_) std::erase_if(found_, [this](const auto& one) { return avoided_(one.first.ip); });
}

// For a mesh larger than the limit. Each peer tries others in an order of its own, and skips those
// that seem full. It stops a little below the limit and waits for others, so that all find
// somebody.
void Discovery::find_some(const Mesh& mesh) {
  const std::size_t goal = config_.conn_limit - config_.conn_limit / kDialReserve;
  if (mesh.table.size() >= goal) return;
  const PeerName self = mesh.topology.self().name;
  std::map<std::uint64_t, const PeerRecord*> ranked;
  for (const auto& [name, record] : mesh.topology.peers()) {
    if (name == self || mesh.table.contains(name)) continue;
    if (record.connections.size() >= config_.conn_limit) continue;
    ranked.emplace(mix(mix(self.value()) ^ name.value()), &record);
  }
  std::size_t wanted = 4 * (goal - mesh.table.size()) + kNewcomerReserve;
  for (const auto& [rank, record] : ranked) {
    find(mesh, *record);
    if (--wanted == 0) return;
  }
}

// The peers connected to a peer report its address. An address that somebody dialled ranks above
// one seen as the source of a connection, then IPv4 above IPv6, and more reports rank higher. If
// the best one failed, the next is tried.
void Discovery::find(const Mesh& mesh, const PeerRecord& record) {
  const PeerName self = mesh.topology.self().name;
  std::map<Endpoint, std::size_t> votes;
  std::size_t reports = 0;
  for (const auto& connection : record.connections) {
    if (connection.peer == self) continue;
    const auto* report = mesh.topology.connection(connection.peer, record.name);
    auto address = report == nullptr ? std::nullopt : report->remote_address.endpoint();
    if (!address || !is_dialable(address->ip) || !config_.families.has(address->ip.family())) {
      continue;
    }
    if (avoided_ && avoided_(address->ip)) continue;
    // A peer that dialled the reporter came from an ephemeral port; it listens on the usual one.
    if (!report->outbound) address->port = config_.port;
    votes[*address] += report->outbound ? kReportsMax + 1 : 1;
    if (++reports == kReportsMax) break;
  }
  while (!votes.empty() && found_.size() < kDiscoveredMax) {
    const auto best =
        std::max_element(votes.begin(), votes.end(),
                         [](const auto& a, const auto& b) { return rank_of(a) < rank_of(b); });
    found_.emplace(best->first, record.name);
    if (!mesh.connector.failed(best->first)) return;
    votes.erase(best);
  }
}

void Discovery::find_lost(TimePoint now, const Mesh& mesh) {
  for (const auto& [peer, at, since] : lost_) {
    const Duration age = now - since;
    const bool worth = mesh.table.empty() ? age <= kRememberedAloneFor : age <= kRememberedFor;
    if (mesh.connector.was_given_up(at)) continue;
    if (worth && mesh.topology.find(peer) == nullptr) found_.emplace(at, peer);
  }
}

// Of a peer in the topology, gossip reports newer addresses.
void Discovery::find_in_book(const Mesh& mesh) {
  from_book_.clear();
  for (const auto& [peer, at] : mesh.book.entries()) {
    if (mesh.topology.find(peer) != nullptr || mesh.book.refuses(at)) continue;
    if (!config_.families.has(at.ip.family())) continue;
    if (found_.emplace(at, peer).second) from_book_.insert(at);
  }
}

}  // namespace weft::gossip
