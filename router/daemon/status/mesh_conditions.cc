// SPDX-License-Identifier: Apache-2.0
#include "router/daemon/status/mesh_conditions.h"

#include <algorithm>
#include <set>

#include "gossip/clones.h"
#include "gossip/link_problem.h"
#include "router/daemon/status/format.h"
#include "router/daemon/status/hosts_format.h"
#include "router/daemon/status/ipam_format.h"
#include "router/daemon/status/link_format.h"
#include "router/daemon/status/link_quality.h"
#include "router/daemon/status/node_advice.h"

namespace weft::daemon {
namespace {

using gossip::LinkState;

// A new connection is pending until its first heartbeats are answered.
constexpr std::chrono::seconds kFirstHeartbeats{3};

// An ephemeral host that was switched off leaves the topology within this time.
constexpr std::chrono::seconds kVanishTime{15};

const health::Host* listed_host(const Snapshot& snapshot, PeerName peer) {
  const auto host = std::ranges::lower_bound(snapshot.hosts, peer, {}, &health::Host::name);
  return host != snapshot.hosts.end() && host->name == peer ? &*host : nullptr;
}

// What helps a host that has no secret in common with us: with an earlier one, or with another
// mesh's. Which of the two it is only we are told, never the host.
std::string advice_on(gossip::RefusedSecret secret) {
  switch (secret) {
    case gossip::RefusedSecret::none:
      return "";
    case gossip::RefusedSecret::unsure:
      return "; if the mesh's password was changed, put the newest into the password file: weave "
             "secret show prints it on a connected host";
    case gossip::RefusedSecret::earlier:
      return "; that host has an earlier password of this mesh: give it the newest, which weave "
             "secret show prints here";
    case gossip::RefusedSecret::foreign:
      return "; this mesh has never had the password of that host: it belongs to another mesh, or "
             "its password file is wrong, or this host was restored from an old backup and must "
             "join again";
  }
  return "";
}

Condition refusal(const Snapshot& snapshot, const gossip::LinkStatus& link,
                  const std::string& subject, const std::string& reason) {
  const std::string text = "a connection from " + subject + " was refused: " + reason;
  // A node dials all nodes of its cluster, so a failed target shows if one of those is affected.
  if (snapshot.on_node && (link.refused_secret == gossip::RefusedSecret::unsure ||
                           link.refused_secret == gossip::RefusedSecret::foreign)) {
    return Condition::advice("connection-refused"_code,
                             text +
                                 "; if it is a node of an earlier cluster, reset it, and if it "
                                 "is a standalone member, copy the Secret's password to it",
                             subject);
  }
  return Condition::problem("connection-refused"_code, text + advice_on(link.refused_secret),
                            subject);
}

Condition yielded_clone(const Snapshot& snapshot) {
  const std::string uuid = printable(snapshot.machine_uuid);
  const std::string advice =
      snapshot.on_node
          ? "To join as a new node, " + std::string(kResetNode) +
                ". To take the original's place, shut that down for good, and add --confirm-move=" +
                uuid + " to the chart value env.EXTRA_ARGS"
          : "To join as a new host, run weave reset --copy, then weave join. To take the "
            "original's place, shut that down for good, set confirm-move = \"" +
                uuid + "\" in weaver.conf, and restart weaver";
  return Condition::problem("name-collision"_code, gossip::kYielded + (". " + advice),
                            snapshot.mesh.name.text());
}

void add_membership(const Snapshot& snapshot, Conditions& out) {
  const gossip::MeshStatus& mesh = snapshot.mesh;
  // The text is complete: it names the hosts, which may be two others, and says what to do.
  if (mesh.name_collision) {
    out.push_back(Condition::problem("name-collision"_code, printable(*mesh.name_collision),
                                     mesh.colliding_name.text()));
  }
  for (const PeerName name : mesh.struck_on_roll) {
    // A revoked host gets no newer documents, and its name may be its replacement's by now.
    if (mesh.revoked) break;
    out.push_back(Condition::problem(
        "revoked-host-has-password"_code,
        name.text() +
            " was revoked, but may know the current password, because weave revoke was interrupted "
            "or met a conflicting change; run with the admin key: weave revoke " +
            name.text(),
        name.text()));
  }
  if (mesh.undone) {
    out.push_back(Condition::problem(
        "change-undone"_code,
        "the last change that was signed on this host (weave secret, invite or revoke) is undone: "
        "it was overridden by a change signed at the same time or during a network partition; "
        "check weave secret, and repeat the change if you still need it"));
  }
  if (mesh.revoked) {
    out.push_back(Condition::problem(
        "host-revoked"_code,
        "this host was revoked or has expired, and other hosts reject it; to "
        "rejoin, remove its containers, undo any weave setup with --remove, run weave "
        "reset --force, and join with a token or weave invite"));
  }
  if (snapshot.awaits_invitation) {
    out.push_back(Condition::problem(
        "join-unfinished"_code,
        "weaver was started for weave join, and accepts no connections until it has the "
        "invitation; run weave join again, or weave stop and weave launch"));
  }
  // With a target, a join is under way, and the target's condition says what fails.
  if (snapshot.awaits_membership &&
      std::ranges::none_of(mesh.links, &gossip::LinkStatus::outbound)) {
    out.push_back(Condition::problem(
        "password-lost"_code,
        "this host had joined an encrypted mesh by invitation, but has lost the password with its "
        "state, so it stays disconnected; run weave reset --force here, then weave invite on a "
        "host of the mesh"));
  }
}

void add_join_policy(const Snapshot& snapshot, Conditions& out) {
  const gossip::MeshStatus& mesh = snapshot.mesh;
  Conditions unlisted;
  for (const PeerName name : mesh.unlisted) {
    if (name == mesh.name && mesh.revoked) continue;
    const bool broken = name == mesh.name && !mesh.tolerates_unlisted;
    const std::string text =
        peer_label(name, nickname_of(snapshot, name)) +
        " is not on the member list of this invite-only mesh, so other hosts " +
        (mesh.tolerates_unlisted ? "will ignore it after the next membership change"
                                 : "ignore it") +
        "; to keep it, run weave reset there, and invite it from the host with the admin key";
    unlisted.push_back(broken ? Condition::problem("host-unlisted"_code, text, name.text())
                              : Condition::advice("unlisted-member"_code, text, name.text()));
    unlisted.back().secondhand = name != mesh.name;
  }
  append_some(out, std::move(unlisted), "hosts are not on the member list");
  const auto may_be_weave = [](const health::Host& host) {
    return host.presence == health::Presence::offline && host.owner && host.version.empty();
  };
  if (!mesh.needlessly_admits_weave || std::ranges::any_of(snapshot.hosts, may_be_weave)) return;
  out.push_back(Condition::advice(
      "join-policy-weave"_code,
      "the join policy admits Weave hosts, which lets members impersonate each other; if you "
      "need no Weave hosts, run on the host with the admin key: weave secret join-policy secret"));
  out.back().secondhand = true;
}

// Nothing answers at the target, and it is the address of a host that is known to be absent.
bool leads_to_absent_host(const Snapshot& snapshot, const gossip::LinkStatus& link) {
  if (link.greeted || link.target.empty()) return false;
  const std::string address = link.address.ip.text();
  return std::ranges::any_of(snapshot.hosts, [&](const health::Host& host) {
    return host.presence != health::Presence::online && host.permanent() && host.address == address;
  });
}

bool is_listed_unreachable(const Snapshot& snapshot, PeerName peer) {
  const health::Host* host = listed_host(snapshot, peer);
  return host != nullptr && host->presence == health::Presence::unreachable;
}

bool is_vanishing(const Snapshot& snapshot, PeerName peer) {
  const health::Host* host = listed_host(snapshot, peer);
  return host != nullptr && may_be_vanishing(snapshot, *host);
}

// Relays carry the traffic until the first heartbeats are answered, so nothing is broken.
bool is_new_shortcut(const Snapshot& snapshot, const gossip::LinkStatus& link) {
  return snapshot.uptime >= kFirstHeartbeats && link.opened_at &&
         snapshot.now - *link.opened_at < kFirstHeartbeats &&
         snapshot.unicast_routes.contains(link.peer);
}

// Returns whether a problem was left out, because weaver has just started.
bool add_links(const Snapshot& snapshot, Conditions& out) {
  const gossip::MeshStatus& mesh = snapshot.mesh;
  Conditions targets, pending, refused;
  bool waits = false;
  for (const gossip::LinkStatus& link : mesh.links) {
    if (link.state == LinkState::established) continue;
    const LinkText words = describe(snapshot, link);
    const bool absent = leads_to_absent_host(snapshot, link);
    const gossip::Circumstances around{.overlay_waits = !words.reason.empty(),
                                       .spare = words.spare,
                                       .just_started = snapshot.uptime < kFirstHeartbeats,
                                       .relayed = is_new_shortcut(snapshot, link),
                                       .vanishing = is_vanishing(snapshot, link.peer),
                                       .awaited = absent && snapshot.uptime < kStartGrace};
    const std::string address = address_text(link);
    const std::string subject = link.address.ip.any() ? address : link.address.ip.text();
    switch (gossip::problem_of(link, mesh, around)) {
      case gossip::LinkProblem::none:
        break;
      case gossip::LinkProblem::not_yet:
        waits = true;
        break;
      case gossip::LinkProblem::pending:
        pending.push_back(Condition::problem("connection-pending"_code,
                                             "the connection with " +
                                                 peer_label(link.peer, link.nickname) + " at " +
                                                 address + " carries no data yet: " + words.reason,
                                             subject));
        pending.back().secondhand = is_listed_unreachable(snapshot, link.peer);
        break;
      case gossip::LinkProblem::target_unreachable: {
        std::string target = printable(link.target);
        if (target != address) target += " (" + address + ")";
        targets.push_back(Condition::problem("target-unreachable"_code,
                                             "direct peer " + target + " is not connected: " +
                                                 words.reason + advice_on(link.refused_secret),
                                             subject));
        targets.back().secondhand = absent;
        break;
      }
      case gossip::LinkProblem::refused:
        refused.push_back(refusal(snapshot, link, subject, words.reason));
        break;
    }
  }
  append_some(out, std::move(pending), "connections carry no data yet");
  append_some(out, std::move(targets), "direct peers cannot be reached");
  std::ranges::stable_sort(refused, std::greater(), &Condition::severity);
  append_some(out, std::move(refused), "hosts tried to connect and were refused");
  return waits;
}

bool has_direct_path(const Snapshot& snapshot, PeerName peer) {
  const auto path = std::ranges::find(snapshot.relayed, peer, &dataplane::RelayedPeer::peer);
  return path != snapshot.relayed.end() && path->direct.has_value();
}

// A neighbor's outdated record can bring a dead host back into the topology for some seconds. The
// node then takes it for a host that is joining.
std::set<PeerName> unrouted_peers(const Snapshot& snapshot, const health::PathFacts& paths) {
  constexpr std::chrono::seconds kMissedFor{6};
  std::set<PeerName> out(snapshot.mesh.unrouted.begin(), snapshot.mesh.unrouted.end());
  if (snapshot.uptime < kStartGrace) return out;
  for (const health::Host& host : snapshot.hosts) {
    if (host.presence != health::Presence::unreachable || !host.owner || !host.last_seen ||
        snapshot.now < *host.last_seen + kMissedFor) {
      continue;
    }
    // The silent connection to an ephemeral relay is not reported at first.
    const health::Reachability reach = paths.of(host.name);
    if (reach.path == health::Reachability::Path::no_route ||
        (reach.path == health::Reachability::Path::silent && is_vanishing(snapshot, reach.relay))) {
      out.insert(host.name);
    }
  }
  return out;
}

// In a partial mesh, a host may have no connection of its own that would show the problem.
void add_unrouted(const Snapshot& snapshot, const health::PathFacts& paths, Conditions& out) {
  Conditions found;
  for (const PeerName peer : unrouted_peers(snapshot, paths)) {
    if (paths.of(peer).carries_traffic() || is_vanishing(snapshot, peer)) continue;
    found.push_back(Condition::problem(
        "peer-unrouted"_code,
        "container traffic cannot reach " + peer_label(peer, nickname_of(snapshot, peer)) +
            ": it is in the mesh, but no chain of established connections leads to it; run weave "
            "status there, and check that its weaver responds",
        peer.text()));
    found.back().secondhand = true;
  }
  append_some(out, std::move(found), "peers cannot be reached by container traffic");
}

// Hosts behind others with which no keys can be agreed on: nothing is sent to them readable.
void add_relayed(const Snapshot& snapshot, const health::PathFacts& paths, Conditions& out) {
  Conditions found;
  for (const dataplane::RelayedPeer& relayed : snapshot.relayed) {
    if (paths.of(relayed.peer).path != health::Reachability::Path::keys_missing) continue;
    found.push_back(Condition::problem(
        "relay-keys-missing"_code,
        "pod traffic to " + peer_label(relayed.peer, nickname_of(snapshot, relayed.peer)) +
            " is dropped, because relays could read it: " + relayed.trouble +
            "; open the ports so that it connects with this host, give both the same --ciphers, or "
            "restart weaver there; if it was rolled back, run weave secret forget-keys " +
            relayed.peer.text(),
        relayed.peer.text()));
  }
  append_some(out, std::move(found), "relayed peers receive no traffic");
}

// It introduced itself at the last attempt to connect, or a direct path still leads there.
bool is_alive(const Snapshot& snapshot, PeerName peer) {
  return has_direct_path(snapshot, peer) ||
         std::ranges::any_of(snapshot.mesh.links, [peer](const gossip::LinkStatus& link) {
           return link.answered && link.peer == peer;
         });
}

// All hosts that answer reject us, so the others may well be alive. A host that rejects our
// password does not tell its name.
bool is_cut_off(const gossip::MeshStatus& mesh) {
  const auto rejects = [](const gossip::LinkStatus& link) {
    return link.answered || link.greeted;
  };
  const auto is_connection = [](const gossip::LinkStatus& link) {
    return link.state == LinkState::established || link.state == LinkState::pending;
  };
  return std::ranges::any_of(mesh.links, rejects) &&
         std::ranges::none_of(mesh.links, is_connection);
}

std::string fix_for_unreachable(const Snapshot& snapshot, PeerName peer) {
  if (has_direct_path(snapshot, peer)) {
    return "it is alive, and containers reach it by a direct path: restore a host that both can "
           "connect to";
  }
  if (is_alive(snapshot, peer)) {
    return "it answered on its last connection with this host: check why that was closed";
  }
  if (is_cut_off(snapshot.mesh)) {
    return "it may well be alive: check why others close their connections with this host";
  }
  // Connections survive a new firewall rule, so it shows only at the next restart.
  const std::string firewall =
      snapshot.mesh.peers.size() == 1 && snapshot.mesh.targets.empty()
          ? "no host connects to this one, so check that its own firewall admits TCP and UDP " +
                std::to_string(snapshot.mesh.port) + "; otherwise, "
          : "";
  const health::Host* host = listed_host(snapshot, peer);
  if (host == nullptr || !may_be_gone(snapshot, *host))
    return firewall + "check that it is up, and that its weaver is running";
  return firewall + "if it is gone for good, " +
         (host->replaceable ? "replace it with weave invite --replace " + peer.text() + ", or "
                            : "") +
         "run: weave rmpeer " + peer.text();
}

// After twice its lease, the keeper or the witnesses of an ephemeral host must be gone too.
bool awaits_expiry(const Snapshot& snapshot, PeerName peer) {
  const health::Host* host = listed_host(snapshot, peer);
  return host != nullptr && host->lease && snapshot.now < host->missed_since + 2 * *host->lease;
}

// Returns whether a problem was left out, because weaver has just started.
bool add_unreachable(const Snapshot& snapshot, const ipam::AllocatorStatus& ipam, Conditions& out) {
  Conditions found;
  for (const Share& share : shares(ipam, snapshot.mesh.name)) {
    if (share.known || awaits_expiry(snapshot, share.peer)) continue;
    if (snapshot.uptime < kStartGrace) return true;
    // The nickname is unknown after a restart, until a peer tells us.
    const std::string label =
        share.nickname.empty() ? share.peer.text() : peer_label(share.peer, share.nickname);
    // Only the first few texts are shown.
    const bool shown = found.size() < kSimilarConditionsMax;
    found.push_back(Condition::problem(
        "peer-unreachable"_code,
        label + " is unreachable and owns " + std::to_string(share.size) + " addresses (" +
            percent(share.size, ipam.universe_size) + " of the range); " +
            (shown ? fix_for_unreachable(snapshot, share.peer) : ""),
        share.peer.text()));
    found.back().secondhand = true;
  }
  append_some(out, std::move(found), "peers that own addresses are unreachable");
  return false;
}

constexpr ConditionCode kTcpFallback = "tcp-fallback"_code;

// A proxy is used on purpose. Only the dialer knows of it, so the other end follows its report.
bool is_tcp_intended(const Snapshot& snapshot, const gossip::LinkStatus& link) {
  if (link.outbound) return link.proxied;
  const health::Host* host = listed_host(snapshot, link.peer);
  if (host == nullptr || !host->health) return false;
  return std::ranges::none_of(host->health->conditions,
                              [](const Condition& one) { return one.code == kTcpFallback.text; });
}

void add_tcp_fallbacks(const Snapshot& snapshot, Conditions& out) {
  Conditions found;
  for (const gossip::LinkStatus& link : snapshot.mesh.links) {
    if (link.state != LinkState::established || !link.link) continue;
    const auto overlay = snapshot.overlays.find(*link.link);
    if (overlay == snapshot.overlays.end() || overlay->second.overlay != "tcp") continue;
    if (is_tcp_intended(snapshot, link)) continue;
    found.push_back(Condition::advice(kTcpFallback,
                                      "frames to " + peer_label(link.peer, link.nickname) +
                                          " go over TCP, which is slower; open UDP " +
                                          std::to_string(snapshot.mesh.port) +
                                          " between the two hosts",
                                      link.peer.text()));
  }
  append_some(out, std::move(found), "connections carry frames over TCP");
}

void add_cut_vertices(const Snapshot& snapshot, Conditions& out) {
  Conditions found;
  for (const auto& [host, cut_off] : snapshot.cut_vertices) {
    found.push_back(
        Condition::advice("single-point-of-failure"_code,
                          "the loss of " + peer_label(host, nickname_of(snapshot, host)) +
                              " would split the mesh and cut off " + std::to_string(cut_off) +
                              (cut_off == 1 ? " host" : " hosts") +
                              "; to avoid that, give a second host an address and open ports that "
                              "the others can reach, and run weave connect with it on them",
                          host.text()));
    found.back().secondhand = host != snapshot.mesh.name;
  }
  // This host's own must not be among those that are only counted.
  std::ranges::stable_sort(found, {}, &Condition::secondhand);
  append_some(out, std::move(found), "hosts are single points of failure");
}

}  // namespace

bool may_be_gone(const Snapshot& snapshot, const health::Host& host) {
  const bool overdue = host.lease ? host.owner && !awaits_expiry(snapshot, host.name)
                                  : snapshot.now >= host.missed_since + kGoneAfter;
  return host.presence == health::Presence::offline && overdue && !is_alive(snapshot, host.name) &&
         !is_cut_off(snapshot.mesh);
}

bool may_be_vanishing(const Snapshot& snapshot, const health::Host& host) {
  return host.lease && host.presence == health::Presence::unreachable && host.last_seen &&
         snapshot.now < *host.last_seen + kVanishTime;
}

void add_mesh_conditions(const Snapshot& snapshot, Conditions& out) {
  // All other hosts are unreachable then, and the advice for that would be wrong.
  if (snapshot.mesh.yielded) return out.push_back(yielded_clone(snapshot));
  add_membership(snapshot, out);
  add_join_policy(snapshot, out);
  const bool waits_for_links = add_links(snapshot, out);
  const health::PathFacts paths = path_facts(snapshot);
  add_unrouted(snapshot, paths, out);
  add_relayed(snapshot, paths, out);
  add_quality_conditions(snapshot, out);
  const bool waits_for_owners =
      snapshot.ipam && !snapshot.mesh.revoked && add_unreachable(snapshot, *snapshot.ipam, out);
  const bool waits_for_routes = snapshot.uptime < kFirstHeartbeats &&
                                std::ranges::count(snapshot.hosts, health::Presence::unreachable,
                                                   &health::Host::presence) != 0;
  if (waits_for_links || waits_for_owners || waits_for_routes) {
    out.push_back(Condition::advice(
        kStartingCode, "weaver has just started, and is still connecting to its peers"));
  }
  add_tcp_fallbacks(snapshot, out);
  add_cut_vertices(snapshot, out);
}

}  // namespace weft::daemon
