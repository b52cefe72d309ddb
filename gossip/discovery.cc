// SPDX-License-Identifier: Apache-2.0
#include "gossip/discovery.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "base/private_address.h"
#include "gossip/internal/node_limits.h"

namespace weft::gossip {

namespace {

constexpr std::size_t kSizeHysteresis = 16;
constexpr std::size_t kUnreplacedShare = 8;
constexpr std::chrono::seconds kAddressIndexKept{10};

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

// A smaller size selects more pairs, so each restart would open connections all over the mesh.
std::size_t size_to_plan_for(std::size_t planned, std::size_t hosts) {
  return hosts > planned || hosts < planned - planned / kSizeHysteresis ? hosts : planned;
}

}  // namespace

void Discovery::remember(TimePoint now, PeerName peer, Endpoint at, std::uint64_t conn_uid) {
  std::erase_if(lost_, [&](const Lost& lost) {
    return (lost.peer == peer && lost.at == at) || now - lost.since > kRememberedAloneFor;
  });
  lost_.push_back({.peer = peer, .at = at, .since = now, .conn_uid = conn_uid});
  if (lost_.size() > kRememberedMax) lost_.pop_front();
}

std::uint64_t Discovery::lost_link(Endpoint at, PeerName peer) const {
  if (const auto found = found_.find(at); !peer.known() && found != found_.end())
    peer = found->second;
  const auto last = std::find_if(lost_.rbegin(), lost_.rend(), [&](const Lost& lost) {
    return peer.known() ? lost.peer == peer : lost.at == at;
  });
  return last == lost_.rend() ? 0 : last->conn_uid;
}

void Discovery::forget(PeerName peer) {
  if (std::erase_if(lost_, [peer](const Lost& lost) { return lost.peer == peer; }) != 0)
    revision_ = 0;
}

void Discovery::expect(PeerAddresses peers) {
  expected_ = std::move(peers);
  revision_ = 0;
}

bool Discovery::remembers(PeerName peer, Endpoint at) const {
  if (const auto found = found_.find(at);
      found != found_.end() && found->second == peer && is_from_book(at))
    return true;
  return std::any_of(lost_.begin(), lost_.end(),
                     [&](const Lost& lost) { return lost.peer == peer && lost.at == at; });
}

void Discovery::avoid(Avoided avoided) {
  avoided_ = std::move(avoided);
  revision_ = 0;  // no topology has it
}

void Discovery::set_lan_addresses(LanNeighbors::Reported addresses) {
  const auto is_useless = [this](const LanNeighbor& one) {
    const IpAddr& address = one.inside.ip;
    return !is_dialable(address) || address.loopback() || address.link_local() ||
           !config_.families.has(address.family());
  };
  for (auto& [peer, all] : addresses)
    std::erase_if(all, is_useless);
  lan_.assign(std::move(addresses));
  revision_ = 0;
}

bool Discovery::may_dial(const IpAddr& address) const {
  return config_.enabled && is_dialable(address) && config_.families.has(address.family()) &&
         !(avoided_ && avoided_(address));
}

void Discovery::refresh(TimePoint now, const Mesh& mesh) {
  const bool again = is_stale_ && (!refreshed_at_ || *refreshed_at_ + kRediscoverInterval <= now);
  const std::size_t targets = mesh.connector.texts().size();
  const bool changed = revision_ != mesh.topology.revision() ||
                       book_revision_ != mesh.book.revision() || targets_ != targets;
  const bool due = wave_.until() && *wave_.until() <= now;
  if (!config_.enabled || (!changed && !again && !due)) return;
  book_revision_ = mesh.book.revision();
  revision_ = mesh.topology.revision();
  is_stale_ = false;
  refreshed_at_ = now;
  found_.clear();
  wanted_.clear();
  targets_ = targets;
  // On Kubernetes all nodes are targets, so the size is known before any of them has answered.
  const std::size_t hosts = std::max(mesh.topology.peers().size(), targets + 1);
  partial_ = config_.partial_mesh ? hosts > LinkPlan::kFullMeshMax
                                  : config_.conn_limit != 0 && hosts > config_.conn_limit + 1;
  if (partial_ && targets != 0) {
    index_addresses(now, mesh);
  } else {
    reported_.clear();
    indexed_until_ = {};
  }
  planned_hosts_ = size_to_plan_for(planned_hosts_, hosts);
  if (partial_ && config_.partial_mesh) {
    find_planned(now, mesh, planned_hosts_);
  } else if (partial_) {
    find_some(mesh);
  } else {
    const PeerName self = mesh.topology.self().name;
    for (const auto& [name, record] : mesh.topology.peers()) {
      if (name != self && !mesh.table.contains(name)) find(mesh, record);
    }
  }
  if (config_.partial_mesh) wave_.update(now, mesh.topology);
  if (wave_.until()) found_.clear();
  find_lost(now, mesh);
  find_in_book(mesh);
  if (avoided_) std::erase_if(found_, [this](const auto& one) { return avoided_(one.first.ip); });
}

// Selected peers that cannot be dialed are replaced by the next in the order, so a host that can
// reach only a few others tries all of them. The first few are not, because a host that stops would
// make all its neighbors dial.
void Discovery::find_planned(TimePoint now, const Mesh& mesh, std::size_t hosts) {
  const PeerName self = mesh.topology.self().name;
  std::size_t selected = 0;
  std::size_t failed = 0;
  std::size_t replaced = 0;
  for (const PeerRecord* record : LinkPlan::ranked(mesh.topology)) {
    const bool is_selected = LinkPlan::selects(self, record->name, LinkPlan::kDialed, hosts);
    const bool replaces = !is_selected && replaced + selected / kUnreplacedShare < failed;
    if (!is_selected && !replaces && !mesh.plan.is_busy(now, record->name)) continue;
    if (is_selected || replaces) wanted_.insert(record->name);
    const bool fails = !mesh.table.contains(record->name) && find(mesh, *record) == Outlook::failed;
    if (is_selected) ++selected;
    if (is_selected && fails) ++failed;
    if (replaces && !fails) ++replaced;
  }
  restricted_ = 4 * failed > selected;
}

// For a mesh larger than the operator's limit. A peer dials as many others as it has free places,
// but stops a little below the limit, and skips peers that have reached that mark. The rest is for
// hosts with few connections, which also dial such peers. A full peer makes room for them.
void Discovery::find_some(const Mesh& mesh) {
  const std::size_t limit = config_.conn_limit;
  const std::size_t enough = limit - (limit >= kSharingLimitMin ? limit / kDialReserve : 0);
  std::size_t expected = mesh.table.size();
  const auto ranked = LinkPlan::ranked(mesh.topology);
  const auto fill = [&](std::size_t goal, bool full) {
    for (const PeerRecord* record : ranked) {
      if (expected >= goal) return;
      if (mesh.table.contains(record->name) || (record->connections.size() >= enough) != full)
        continue;
      if (find(mesh, *record) == Outlook::untried) ++expected;
    }
  };
  // Others are dialing us at the same time, so only half of the free places are filled at once.
  const auto halfway_to = [have = expected](std::size_t goal) {
    return (have + goal + 1) / 2;
  };
  fill(halfway_to(enough), false);
  // Peers that have enough connections dial nobody.
  const auto dialing = std::ranges::count_if(
      ranked, [&](const PeerRecord* record) { return record->connections.size() < enough; });
  const bool settled = static_cast<std::size_t>(dialing) < limit / kDialReserve;
  if (limit >= kSharingLimitMin) fill(settled ? limit / 2 : halfway_to(limit / 2), true);
}

bool Discovery::needs_target(PeerName peer, std::size_t connections, bool refused_at_limit) const {
  if (config_.partial_mesh) return restricted_ || wants(peer);
  return !refused_at_limit && 2 * connections < config_.conn_limit;
}

PeerName Discovery::peer_at(Endpoint at) const {
  const auto found = reported_.find(at);
  return found == reported_.end() ? PeerName() : found->second;
}

// One report for each peer is enough: a target at another address is dialed once, and then known.
void Discovery::index_addresses(TimePoint now, const Mesh& mesh) {
  const std::uint64_t revision = mesh.topology.identity_revision();
  if (std::exchange(indexed_revision_, revision) == revision && now < indexed_until_) return;
  indexed_until_ = now + kAddressIndexKept;
  reported_.clear();
  for (const auto& [name, record] : mesh.topology.peers()) {
    const Votes addresses = reported_addresses(mesh, record, 1);
    for (const auto& [address, votes] : addresses)
      reported_.emplace(address, name);
    if (addresses.empty()) indexed_until_ = now;  // its neighbors' records may still come
  }
}

// The peers connected to a peer report its address. At most `reports` of them are asked.
Discovery::Votes Discovery::reported_addresses(const Mesh& mesh, const PeerRecord& record,
                                               std::size_t reports) const {
  const PeerName self = mesh.topology.self().name;
  Votes votes;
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
    if (--reports == 0) break;
  }
  return votes;
}

// An address that somebody dialled ranks above one seen as the source of a connection, then IPv4
// above IPv6, and more reports rank higher. If the best one failed, the next is tried.
Discovery::Outlook Discovery::find(const Mesh& mesh, const PeerRecord& record) {
  Votes votes = reported_addresses(mesh, record, kReportsMax);
  for (const LanNeighbor& near : lan_.candidates(record.name, mesh.book)) {
    // A guess is dialed beside the other addresses, so that its timeout does not delay them.
    found_.emplace(near.inside, record.name);
    if (near.same_nat) votes[near.inside] = SIZE_MAX;
  }
  const bool has_address = !votes.empty();
  while (!votes.empty() && found_.size() < kDiscoveredMax) {
    const auto best =
        std::max_element(votes.begin(), votes.end(),
                         [](const auto& a, const auto& b) { return rank_of(a) < rank_of(b); });
    found_.emplace(best->first, record.name);
    if (!mesh.connector.failed(best->first)) return Outlook::untried;
    votes.erase(best);
  }
  return has_address ? Outlook::failed : Outlook::no_address;
}

void Discovery::find_lost(TimePoint now, const Mesh& mesh) {
  for (const auto& [peer, at, since, conn_uid] : lost_) {
    const Duration age = now - since;
    const bool worth = mesh.table.empty() ? age <= kRememberedAloneFor : age <= kRememberedFor;
    if (mesh.connector.was_given_up(at)) continue;
    if (worth && mesh.topology.find(peer) == nullptr) found_.emplace(at, peer);
  }
}

// Of a peer in the topology, gossip reports newer addresses.
void Discovery::find_in_book(const Mesh& mesh) {
  from_book_.clear();
  const auto add = [&](PeerName peer, Endpoint at) {
    if (mesh.topology.find(peer) != nullptr || mesh.book.refuses(at)) return;
    if (config_.families.has(at.ip.family()) && found_.emplace(at, peer).second)
      from_book_.insert(at);
  };
  for (const auto& [peer, at] : mesh.book.entries()) {
    add(peer, at);
    // The whole mesh may have moved to our port since the address was stored.
    const Endpoint moved = at.with_port(config_.port);
    if (moved != at && mesh.connector.failed(at) && !mesh.book.has(moved)) add(peer, moved);
    const auto outside = is_private_address(at.ip) ? lan_.last_public_address(peer) : std::nullopt;
    if (outside && !mesh.book.has(*outside) && !mesh.connector.was_given_up(*outside))
      add(peer, *outside);
  }
  for (const auto& [peer, at] : expected_) {
    if (!mesh.book.has(at)) add(peer, at);
  }
}

}  // namespace weft::gossip
