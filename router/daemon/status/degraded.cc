// SPDX-License-Identifier: Apache-2.0
#include "router/daemon/status/degraded.h"

#include <algorithm>
#include <map>
#include <set>

#include "gossip/handshake.h"
#include "router/daemon/status/format.h"
#include "router/daemon/status/ipam_format.h"
#include "router/daemon/status/link_format.h"
#include "router/dns/core/domain_name.h"

namespace weft::daemon {
namespace {

using gossip::LinkState;

// Faults of each kind that are listed one by one; the rest are counted.
constexpr std::size_t kSentencesPerKindMax = 8;

// Appends sentences of one kind, and at the end how many were left out.
class Kind {
 public:
  Kind(std::vector<std::string>& out, const char* rest) : out_(out), rest_(rest) {}
  Kind(const Kind&) = delete;
  Kind& operator=(const Kind&) = delete;
  ~Kind() {
    if (count_ <= kSentencesPerKindMax) return;
    out_.push_back("and " + std::to_string(count_ - kSentencesPerKindMax) + " more " + rest_);
  }
  void add(std::string sentence) {
    if (++count_ <= kSentencesPerKindMax) out_.push_back(std::move(sentence));
  }

 private:
  std::vector<std::string>& out_;
  const char* rest_;
  std::size_t count_ = 0;
};

// A connection to ourselves is refused at both ends, which is no fault. But while another host has
// our name too, a refused link of that name may be that host's.
bool is_self(const Snapshot& snapshot, const gossip::LinkStatus& link) {
  return link.peer == snapshot.mesh.name && snapshot.mesh.colliding_name != snapshot.mesh.name;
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
             "its password file is wrong";
  }
  return "";
}

void add_secrets(const gossip::MeshStatus& mesh, std::vector<std::string>& out) {
  for (const PeerName name : mesh.struck_on_roll) {
    out.push_back(name.text() +
                  " was revoked, but a conflicting membership change may have given it the current "
                  "secret; run: weave secret change");
  }
  if (mesh.undone) {
    out.emplace_back(
        "the last change that was signed on this host (weave secret, invite or revoke) is undone: "
        "it was overridden by a change signed at the same time or during a network partition; "
        "check weave secret, and repeat the change if you still need it");
  }
  if (mesh.revoked) {
    out.emplace_back(
        "this host was revoked, and other hosts reject it; to rejoin, run weave reset --force "
        "here, then weave invite on a host of the mesh");
  }
}

// Whether the sentence on another thing says it all.
bool is_told(const gossip::MeshStatus& mesh, const gossip::LinkStatus& link) {
  if (mesh.revoked && link.error == gossip::kRevoked) return true;
  return mesh.name_collision && mentions(link.error, "peer names collision");
}

// The host that we dial may also dial us.
bool is_target(const gossip::MeshStatus& mesh, const gossip::LinkStatus& refused) {
  return std::ranges::any_of(mesh.links, [&](const gossip::LinkStatus& link) {
    return link.outbound && !link.target.empty() && !link.retry_never &&
           link.address.ip == refused.address.ip && link.error == refused.error;
  });
}

void add_mesh(const Snapshot& snapshot, std::vector<std::string>& out) {
  const gossip::MeshStatus& mesh = snapshot.mesh;
  // The text is complete: it names the hosts, which may be two others, and says what to do.
  if (mesh.name_collision) out.push_back(printable(*mesh.name_collision));
  add_secrets(mesh, out);
  // With a target, a join is under way, and the target's sentence says what fails.
  if (snapshot.awaits_membership &&
      std::ranges::none_of(mesh.links, &gossip::LinkStatus::outbound)) {
    out.emplace_back(
        "this host had joined an encrypted mesh by invitation, but has lost the password with its "
        "state, so it stays disconnected; run weave reset --force here, then weave invite on a "
        "host of the mesh");
  }
  Kind targets(out, "direct peers cannot be reached");
  Kind pending(out, "connections carry no data yet");
  Kind refused(out, "hosts tried to connect and were refused");
  for (const gossip::LinkStatus& link : mesh.links) {
    if (link.state == LinkState::established || link.at_limit) continue;
    const LinkText words = describe(snapshot, link);
    if (words.reason.empty() || words.spare || is_told(mesh, link)) continue;
    const std::string address = address_text(link);
    if (link.state == LinkState::pending) {
      pending.add("the connection with " + peer_label(link.peer, link.nickname) + " at " + address +
                  " carries no data yet: " + words.reason);
    } else if (!link.target.empty() && !link.retry_never) {
      const std::string target = printable(link.target);
      targets.add("direct peer " + target + (target == address ? "" : " (" + address + ")") +
                  " is not connected: " + words.reason + advice_on(link.refused_secret));
    } else if (!link.outbound && !is_self(snapshot, link) && !is_target(mesh, link)) {
      refused.add("a connection from " + link.address.ip.text() + " was refused: " + words.reason +
                  advice_on(link.refused_secret));
    }
  }
}

// In a partial mesh, a host may have no connection of its own that would show the problem.
void add_unrouted(const Snapshot& snapshot, std::vector<std::string>& out) {
  Kind kind(out, "peers cannot be reached by container traffic");
  for (const PeerName peer : snapshot.mesh.unrouted) {
    const auto way = std::ranges::find(snapshot.relayed, peer, &dataplane::RelayedPeer::peer);
    if (way != snapshot.relayed.end() && way->direct) continue;
    kind.add("container traffic cannot reach " + peer_label(peer, nickname_of(snapshot, peer)) +
             ": it is in the mesh, but no chain of established connections leads to it; run weave "
             "status there, and check that its weaver responds");
  }
}

// Peers that are alive: they introduced themselves at the last attempt to connect.
std::set<PeerName> answering(const gossip::MeshStatus& mesh) {
  std::set<PeerName> out;
  for (const gossip::LinkStatus& link : mesh.links) {
    if (link.answered) out.insert(link.peer);
  }
  return out;
}

bool any_connection(const gossip::MeshStatus& mesh) {
  return std::any_of(mesh.links.begin(), mesh.links.end(), [](const gossip::LinkStatus& link) {
    return link.state == LinkState::established || link.state == LinkState::pending;
  });
}

std::string unreachable_text(const std::string& label, std::uint64_t owned, std::uint64_t all) {
  return label + " is unreachable and owns " + std::to_string(owned) + " addresses (" +
         percent(owned, all) + " of the range); ";
}

// Does not advise to reclaim the addresses of a peer that may be alive: one that answers, or any
// peer while all that answer turn us away, so that we are the one cut off. Who turns us away for
// want of a password tells no name.
void add_unreachable(const Snapshot& snapshot, std::vector<std::string>& out) {
  Kind kind(out, "peers that own addresses are unreachable");
  const std::set<PeerName> alive = answering(snapshot.mesh);
  const bool turned_away =
      !alive.empty() || std::ranges::any_of(snapshot.mesh.links, &gossip::LinkStatus::greeted);
  const bool cut_off = turned_away && !any_connection(snapshot.mesh);
  for (const Share& share : shares(*snapshot.ipam, snapshot.mesh.name)) {
    if (share.known) continue;
    // The nickname is unknown after a restart, until a peer tells us.
    const std::string label =
        share.nickname.empty() ? share.peer.text() : peer_label(share.peer, share.nickname);
    const auto way = std::ranges::find(snapshot.relayed, share.peer, &dataplane::RelayedPeer::peer);
    const bool lives =
        alive.contains(share.peer) || (way != snapshot.relayed.end() && way->direct.has_value());
    const std::string cure =
        lives     ? "it is alive: check why its connections with this host are closed"
        : cut_off ? "it may well be alive: check why others close their connections with this host"
                  : "if it is gone for good, run: weave rmpeer " + share.peer.text();
    kind.add(unreachable_text(label, share.size, snapshot.ipam->universe_size) + cure);
  }
}

// Reports addresses in use here whose range belongs to another peer by now.
void add_strays(const Snapshot& snapshot, std::vector<std::string>& out) {
  Kind kind(out, "addresses are in use here but owned by other peers");
  for (const ipam::StrayStatus& stray : snapshot.ipam->strays) {
    kind.add(printable(stray.ident) + " holds " + stray.address.text() + ", which " +
             (stray.owner ? stray.owner->text() : "nobody") +
             " owns and may give to another container; restart " + printable(stray.ident) +
             " to get a new address");
  }
}

// Hosts behind others with which no keys can be agreed on: nothing is sent to them readable.
void add_relayed(const Snapshot& snapshot, std::vector<std::string>& out) {
  Kind kind(out, "relayed peers receive no traffic");
  for (const dataplane::RelayedPeer& relayed : snapshot.relayed) {
    if (relayed.trouble.empty()) continue;
    kind.add(
        "pod traffic to " + peer_label(relayed.peer, nickname_of(snapshot, relayed.peer)) +
        " is dropped, because relays could read it: " + relayed.trouble +
        "; open the ports so that it connects with this host, give both the same --ciphers, or "
        "restart weaver there");
  }
}

// The ring shows that the whole range is full. Of a subnet, only a refused request does.
void add_shortages(const Snapshot& snapshot, std::vector<std::string>& out) {
  // The ring counts the range's first and last address as free, although no container gets them.
  constexpr std::uint64_t kNeverAllocated = 2;
  // A kubelet repeats a failed request sooner.
  constexpr std::chrono::minutes kRefusalLasts{10};
  constexpr const char* kAdvice =
      "; remove containers, or look for leaked addresses with: weave ipam check";
  const ipam::AllocatorStatus& ipam = *snapshot.ipam;
  std::uint64_t free = 0;
  for (const ipam::RingEntryStatus& entry : ipam.entries)
    free += entry.free;
  if (!ipam.entries.empty() && free <= kNeverAllocated) {
    out.push_back("no free address is left in " + ipam.universe_text +
                  ", so no new container can start" + kAdvice);
    return;
  }
  Kind kind(out, "subnets have no free address");
  for (const ipam::ShortageStatus& shortage : ipam.shortages) {
    if (snapshot.now > shortage.refused + kRefusalLasts) continue;
    kind.add("no free address was found in " + shortage.subnet.text() +
             " for the last request, so no new container can start in that subnet" + kAdvice);
  }
}

void add_ipam(const Snapshot& snapshot, std::vector<std::string>& out) {
  const ipam::AllocatorStatus& ipam = *snapshot.ipam;
  if (ipam.shut_down) {
    out.emplace_back("IPAM has given its addresses away (weave reset); restart weaver to use it");
  }
  if (ipam.paxos) {
    out.push_back("no address can be allocated until the peers agree on the ring: " +
                  ipam_state(ipam) + "; start the other peers, or correct --ipalloc-init");
  }
  add_shortages(snapshot, out);
  Kind rings(out, "peers have conflicting address rings");
  for (const ipam::SeedConflictStatus& conflict : seed_conflicts(ipam, snapshot.now))
    rings.add(seed_conflict_text(conflict));
  add_unreachable(snapshot, out);
  add_strays(snapshot, out);
  Kind allocates(out, "requests wait for an address");
  for (const ipam::PendingStatus& pending : ipam.pending_allocates) {
    allocates.add(printable(pending.ident) + " waits for an address in " + pending.what +
                  (pending.reason.empty() ? "" : ": " + printable(pending.reason)));
  }
  Kind claims(out, "claims wait");
  for (const ipam::PendingStatus& pending : ipam.pending_claims) {
    claims.add(printable(pending.ident) + " waits to claim " + pending.what +
               (pending.reason.empty() ? "" : ": " + printable(pending.reason)));
  }
}

// Names of another domain travel and are never found.
// Hosts without a prefix are as their owners want them.
void add_other_prefixes(const Snapshot& snapshot, std::vector<std::string>& out) {
  const auto& ours = snapshot.mapping.prefix();
  Kind kind(out, "hosts use other IPv6 prefixes");
  for (const gossip::LinkStatus& link : snapshot.mesh.links) {
    if (!ours || !link.pods6 || link.pods6 == ours) continue;
    kind.add(
        peer_label(link.peer, nickname_of(snapshot, link.peer)) + " uses the IPv6 prefix " +
        link.pods6->text() + ", but this host uses " + ours->text() +
        ": their pods cannot reach each other over IPv6; give all hosts the same --ipalloc-range6");
  }
}

void add_dns(const Snapshot& snapshot, std::vector<std::string>& out) {
  const DnsStatus& dns = *snapshot.dns;
  out.insert(out.end(), dns.problems.begin(), dns.problems.end());
  if (!dns.serves) return;
  std::map<PeerName, std::string> others;
  for (const dns::Entry& entry : dns.entries) {
    if (entry.alive() && !dns::is_below(dns::lower_case(entry.name), dns.domain)) {
      others.try_emplace(entry.origin, entry.name);
    }
  }
  Kind kind(out, "hosts have names in other domains");
  for (const auto& [peer, name] : others) {
    kind.add("DNS names from " + peer_label(peer, nickname_of(snapshot, peer)) +
             " do not resolve here: it has " + printable(name) + ", and this host's domain is " +
             dns.domain + "; give all hosts the same --dns-domain");
  }
  if (dns.full && dns.ignored != 0) {
    out.push_back(std::to_string(dns.ignored) +
                  " DNS entries from other hosts were ignored, because there are too many: " +
                  std::to_string(dns::kEntriesOfOnePeerMax) + " per host, " +
                  std::to_string(dns::kEntriesMax) + " in total, or " +
                  std::to_string(dns::kTextMax >> 20U) + " MiB of names and container ids");
  }
}

}  // namespace

void add_tcp_advice(const Snapshot& snapshot, std::vector<std::string>& out) {
  Kind kind(out, "connections carry frames over TCP");
  for (const gossip::LinkStatus& link : snapshot.mesh.links) {
    if (link.state != LinkState::established || describe(snapshot, link).overlay != "tcp") continue;
    kind.add("frames to " + peer_label(link.peer, link.nickname) +
             " go over TCP, which is slower; open UDP " + std::to_string(snapshot.mesh.port) +
             " between the two hosts" + (link.proxied ? ", and connect without the proxy" : ""));
  }
}

std::vector<std::string> degraded(const Snapshot& snapshot) {
  std::vector<std::string> out;
  add_mesh(snapshot, out);
  add_unrouted(snapshot, out);
  add_relayed(snapshot, out);
  if (snapshot.ipam) add_ipam(snapshot, out);
  add_other_prefixes(snapshot, out);
  if (snapshot.dns) add_dns(snapshot, out);
  if (snapshot.docker) {
    out.insert(out.end(), snapshot.docker->problems.begin(), snapshot.docker->problems.end());
  }
  if (!snapshot.capture.lost.empty()) {
    out.push_back("pods are cut off: frames can no longer be read from " + snapshot.capture.lost +
                  "; restart weaver");
  }
  if (!snapshot.state_problem.empty()) {
    out.push_back(
        "no new address is allocated, because it could not be stored: " + snapshot.state_problem +
        "; links and pods keep working, and pending changes are stored when the disk recovers");
  }
  out.insert(out.end(), snapshot.host_problems.begin(), snapshot.host_problems.end());
  for (const std::string& problem : snapshot.forwarding_problems) {
    out.push_back("another firewall may drop pod traffic: " + problem);
  }
  if (snapshot.forwarding_off) {
    out.emplace_back(
        "net.ipv4.ip_forward is 0, so pods cannot reach anything outside the mesh; run: sysctl -w "
        "net.ipv4.ip_forward=1, and make it permanent in /etc/sysctl.d");
  }
  out.insert(out.end(), snapshot.ipv6_problems.begin(), snapshot.ipv6_problems.end());
  out.insert(out.end(), snapshot.range_overlaps.begin(), snapshot.range_overlaps.end());
  if (!snapshot.capture.why_no_tap.empty()) {
    out.push_back(
        "frames are captured by libpcap and swift is off, because there is no TAP device: " +
        snapshot.capture.why_no_tap + "; set --capture=pcap if this is intended");
  }
  out.insert(out.end(), snapshot.notices.begin(), snapshot.notices.end());
  return out;
}

}  // namespace weft::daemon
