// SPDX-License-Identifier: Apache-2.0
#include "router/daemon/map/reach.h"

#include <algorithm>
#include <map>

#include "base/namesakes.h"
#include "router/daemon/status/format.h"
#include "router/daemon/status/hosts_format.h"
#include "router/daemon/status/ipam_format.h"
#include "router/daemon/status/link_format.h"

namespace weft::daemon {
namespace {

using gossip::LinkState;
using gossip::LinkStatus;

std::string without_port(const std::string& endpoint) {
  return endpoint.substr(0, endpoint.rfind(':'));
}

// Of several attempts to reach one host the most hopeful counts.
int hope(const LinkStatus& link) {
  switch (link.state) {
    case LinkState::established:
      return 5;
    case LinkState::pending:
      return 4;
    case LinkState::connecting:
      return 3;
    case LinkState::retrying:
      return 2;
    case LinkState::waiting:
      return 1;
    case LinkState::failed:
      break;
  }
  return 0;
}

class Hosts {
 public:
  explicit Hosts(const Snapshot& snapshot) : snapshot_(snapshot) {
    for (const gossip::PeerStatus& peer : snapshot.mesh.peers) {
      HostReach& host = named(peer.name, peer.nickname);
      host.reachable = true;
      host.connections = static_cast<std::size_t>(
          std::ranges::count(peer.connections, true, &gossip::ConnectionRecord::established));
    }
    add_addresses();
    if (snapshot.ipam) {
      for (const Share& share : shares(*snapshot.ipam, snapshot.mesh.name))
        named(share.peer, share.nickname).owns = share.size;
    }
    for (const health::Host& member : snapshot.hosts) {
      HostReach& host = named(member.name, member.nickname);
      host.member = &member;
      // After a restart, the ring may have an owner without its nickname.
      if (host.nickname.empty()) host.nickname = member.nickname;
      if (host.address.empty()) host.address = printable(member.address);
    }
    // A failed dial has no peer name: its address shows which offline host it was meant for.
    for (const auto& [peer, endpoint] : snapshot.last_addresses) {
      const auto at = indexes_.find(peer);
      if (at == indexes_.end() || !all_[at->second].address.empty()) continue;
      all_[at->second].address = without_port(endpoint.text());
    }
    for (const LinkStatus& link : snapshot.mesh.links)
      add_link(link);
    add_relays();
  }

  std::vector<HostReach> take() { return std::move(all_); }

 private:
  HostReach& named(PeerName peer, const std::string& nickname) {
    const auto [at, is_new] = indexes_.emplace(peer, all_.size());
    if (is_new) all_.push_back({.name = peer.text(), .peer = peer, .nickname = nickname});
    return all_[at->second];
  }

  // One neighbour's word is enough, and the first few hosts know most of them.
  void add_addresses() {
    std::size_t missing = all_.size();
    for (const gossip::PeerStatus& peer : snapshot_.mesh.peers) {
      for (const gossip::ConnectionRecord& connection : peer.connections) {
        const auto at = indexes_.find(connection.peer);
        if (at == indexes_.end() || !all_[at->second].address.empty()) continue;
        all_[at->second].address = printable(without_port(connection.remote_address.text()));
        if (--missing == 0) return;
      }
    }
  }

  void add_link(const LinkStatus& link) {
    if (link.peer == snapshot_.mesh.name) return;
    HostReach* host = find(link);
    if (host == nullptr) return;
    if (host->link == nullptr || hope(link) > hope(*host->link)) host->link = &link;
  }

  // Null: an inbound attempt from a host that is not in the mesh.
  HostReach* find(const LinkStatus& link) {
    if (const auto at = indexes_.find(link.peer); link.peer.known() && at != indexes_.end()) {
      return &all_[at->second];
    }
    const std::string address = address_text(link), ip = without_port(address);
    const auto same = [&](const HostReach& host) {
      return host.address == ip || host.name == address;
    };
    const auto found = std::ranges::find_if(all_, same);
    if (found != all_.end()) return found->peer == snapshot_.mesh.name ? nullptr : &*found;
    if (!link.outbound) return nullptr;
    if (link.peer.known()) {
      HostReach& host = named(link.peer, link.nickname);
      host.address = ip;
      return &host;
    }
    all_.push_back({.name = address, .address = ip});
    return &all_.back();
  }

  void add_relays() {
    using Path = health::Reachability::Path;
    const health::PathFacts paths = path_facts(snapshot_);
    for (HostReach& host : all_) {
      const auto known =
          std::ranges::find(snapshot_.relayed, host.peer, &dataplane::RelayedPeer::peer);
      const bool listed = known != snapshot_.relayed.end();
      if (listed) host.direct = known->direct;
      const health::Reachability reach = paths.of(host.peer);
      if (!reach.relay.known()) continue;
      host.relay = reach.relay;
      host.why = why_relayed(host);
      host.readable = !listed || known->readable;
      if (reach.path == Path::silent)
        host.why = "traffic is lost, because the relay does not answer";
      if (reach.path == Path::keys_missing) {
        host.why = "traffic is dropped, because relays could read it: " + known->trouble;
      }
    }
  }

  std::string why_relayed(const HostReach& host) const {
    const gossip::MeshStatus& mesh = snapshot_.mesh;
    if (host.link != nullptr) {
      const std::string reason = describe(snapshot_, *host.link).reason;
      return reason.empty() ? "the connection is not up yet" : reason;
    }
    if (!mesh.discovery) return "this host connects only to its targets (--no-discovery)";
    if (mesh.conn_limit != 0 && all_.front().connections >= mesh.conn_limit) {
      return "this host has reached its --conn-limit";
    }
    if (mesh.partial) return "in a mesh of this size, not all hosts are connected to each other";
    return "neither host has reached the other yet";
  }

  const Snapshot& snapshot_;
  std::vector<HostReach> all_;
  std::map<PeerName, std::size_t> indexes_;
};

}  // namespace

std::vector<HostReach> reach(const Snapshot& snapshot) {
  return Hosts(snapshot).take();
}

std::string which_host(const std::string& nickname, std::string_view command,
                       const std::vector<HostReach>& hosts) {
  std::vector<Namesake> namesakes;
  namesakes.reserve(hosts.size());
  for (const HostReach& host : hosts) {
    namesakes.push_back({host.peer, host.reachable,
                         std::string(host.reachable ? "alive" : "unreachable") + ", owns " +
                             std::to_string(host.owns) + " addresses"});
  }
  return which_namesake(printable(nickname), command, std::move(namesakes));
}

std::vector<PairApart> pairs_apart(const gossip::MeshStatus& mesh) {
  enum class Between : char { nothing, pending, established };
  std::map<PeerName, std::size_t> indexes;
  for (const gossip::PeerStatus& peer : mesh.peers)
    indexes.emplace(peer.name, indexes.size());
  const std::size_t count = indexes.size();
  if (count > kHostsPairedMax) return {};
  std::vector<Between> between(count * count, Between::nothing);
  for (const gossip::PeerStatus& peer : mesh.peers) {
    const std::size_t one = indexes.at(peer.name);
    for (const gossip::ConnectionRecord& connection : peer.connections) {
      const auto other = indexes.find(connection.peer);
      if (other == indexes.end()) continue;
      Between& now = between[std::min(one, other->second) * count + std::max(one, other->second)];
      now = std::max(now, connection.established ? Between::established : Between::pending);
    }
  }
  std::vector<PairApart> out;
  for (const auto& [one, row] : indexes) {
    for (const auto& [other, column] : indexes) {
      const Between now = between[row * count + column];
      if (row >= column || now == Between::established) continue;
      if (one == mesh.name || other == mesh.name) continue;
      if (out.size() == kPairsApartMax) return {};
      out.push_back({.one = one, .other = other, .pending = now == Between::pending});
    }
  }
  return out;
}

}  // namespace weft::daemon
