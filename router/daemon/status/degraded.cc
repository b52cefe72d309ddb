// SPDX-License-Identifier: Apache-2.0
#include "router/daemon/status/degraded.h"

#include "gossip/pods_wire.h"
#include "ipam-crdt/paxos.h"
#include "router/daemon/status/format.h"
#include "router/daemon/status/ipam_format.h"
#include "router/daemon/status/link_format.h"
#include "router/daemon/status/mesh_conditions.h"
#include "router/daemon/status/node_advice.h"
#include "router/daemon/status/routes_format.h"
#include "router/daemon/status/rules_format.h"
#include "router/dataplane/forwarding/mac_table.h"

namespace weft::daemon {
namespace {

// Reports addresses in use here whose range belongs to another peer by now.
void add_strays(const ipam::AllocatorStatus& ipam, Conditions& out) {
  Conditions found;
  bool has_reservation = false;
  for (const ipam::StrayStatus& stray : ipam.strays) {
    // Docker's block would hide all others.
    if (stray.ident == ipam::kReservedOwner && stray.container.empty() &&
        std::exchange(has_reservation, true))
      continue;
    found.push_back(Condition::problem("address-not-owned"_code, stray_text(stray),
                                       stray.address.addr().text()));
  }
  append_some(out, std::move(found), "addresses are in use here but owned by other peers");
}

// The ring shows that the whole range is full. Of a subnet, only a refused request does.
void add_shortages(const Snapshot& snapshot, Conditions& out) {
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
    out.push_back(Condition::problem("range-full"_code,
                                     "no free address is left in " + ipam.universe_text +
                                         ", so no new container can start" + kAdvice,
                                     ipam.universe_text));
    return;
  }
  Conditions found;
  for (const ipam::ShortageStatus& shortage : ipam.shortages) {
    if (snapshot.now > shortage.refused + kRefusalLasts) continue;
    found.push_back(Condition::problem(
        "subnet-full"_code,
        "no free address was found in " + shortage.subnet.text() +
            " for the last request, so no new container can start in that subnet" + kAdvice,
        shortage.subnet.text()));
  }
  append_some(out, std::move(found), "subnets have no free address");
}

Conditions waiting_requests(const std::vector<ipam::PendingStatus>& requests, const char* waits) {
  Conditions found;
  for (const ipam::PendingStatus& pending : requests) {
    found.push_back(Condition::problem(
        "address-request-waiting"_code,
        printable(pending.ident) + waits + pending.what +
            (pending.reason.empty() ? "" : "; waiting for: " + printable(pending.reason)),
        printable(pending.ident)));
  }
  return found;
}

void add_ipam(const Snapshot& snapshot, Conditions& out) {
  const ipam::AllocatorStatus& ipam = *snapshot.ipam;
  if (ipam.shut_down) {
    out.push_back(Condition::problem(
        "ipam-shut-down"_code,
        "IPAM has given its addresses away (weave reset); restart weaver to use it"));
  }
  if (ipam.paxos) {
    // Each vote lists all electors, which are about twice the quorum.
    const bool is_too_large = 2 * ipam.paxos->quorum * ipam.paxos->quorum > ipam::Paxos::kNamesMax;
    out.push_back(Condition::problem(
        "ipam-no-consensus"_code,
        "no address can be allocated until the peers agree on the ring: " + ipam_state(ipam) +
            (is_too_large ? "; the limit for a consensus is about 1,340 hosts, so use "
                            "--ipalloc-init=seed=NAME"
                          : "; start the other peers, or correct --ipalloc-init")));
  }
  add_shortages(snapshot, out);
  Conditions rings;
  for (const ipam::SeedConflictStatus& conflict : seed_conflicts(ipam, snapshot.now)) {
    rings.push_back(Condition::problem("ring-conflict"_code, seed_conflict_text(conflict),
                                       conflict.holder.text()));
  }
  append_some(out, std::move(rings), "peers have conflicting address rings");
  // Neighbors repeat their ring more often.
  constexpr std::chrono::minutes kRefusalLasts{2};
  if (ipam.refused_ring && snapshot.now < ipam.refused_ring->heard + kRefusalLasts) {
    out.push_back(Condition::problem(
        "ring-conflict"_code, "no address can be allocated, because " + ipam.refused_ring->why));
  }
  add_strays(ipam, out);
  append_some(out, waiting_requests(ipam.pending_allocates, " waits for an address in "),
              "requests wait for an address");
  append_some(out, waiting_requests(ipam.pending_claims, " waits to claim "), "claims wait");
}

// Hosts without a prefix are as their owners want them.
void add_other_prefixes(const Snapshot& snapshot, Conditions& out) {
  const auto& ours = snapshot.mapping.prefix();
  Conditions found;
  for (const gossip::LinkStatus& link : snapshot.mesh.links) {
    if (!ours || !link.pods6 || link.pods6 == ours) continue;
    found.push_back(Condition::problem(
        "ipv6-prefix-differs"_code,
        peer_label(link.peer, nickname_of(snapshot, link.peer)) + " uses the IPv6 prefix " +
            link.pods6->text() + ", but this host uses " + ours->text() +
            ": their pods cannot reach each other over IPv6; give all hosts the same "
            "--ipalloc-range6",
        link.peer.text()));
  }
  append_some(out, std::move(found), "hosts use other IPv6 prefixes");
}

// Names of another domain travel and are never found.
void add_dns(const Snapshot& snapshot, Conditions& out) {
  const DnsStatus& dns = *snapshot.dns;
  append(out, dns.conditions);
  if (!dns.serves) return;
  Conditions found;
  for (const auto& [peer, name] : dns.other_domains) {
    found.push_back(Condition::problem(
        "dns-domain-differs"_code,
        "DNS names from " + peer_label(peer, nickname_of(snapshot, peer)) +
            " do not resolve here: it has " + printable(name) + ", and this host's domain is " +
            dns.domain + "; give all hosts the same --dns-domain",
        peer.text()));
  }
  append_some(out, std::move(found), "hosts have names in other domains");
  if (dns.full && dns.ignored != 0) {
    out.push_back(Condition::problem(
        "dns-table-full"_code,
        std::to_string(dns.ignored) +
            " DNS entries from other hosts were ignored, because there are too many: " +
            std::to_string(dns::kEntriesOfOnePeerMax) + " per host, " +
            std::to_string(dns::kEntriesMax) + " in total, or " +
            std::to_string(dns::kTextMax >> 20U) + " MiB of names and container ids"));
  }
}

void add_full_tables(const Snapshot& snapshot, Conditions& out) {
  if (snapshot.mac_table_full) {
    out.push_back(Condition::advice(
        "mac-table-full"_code,
        "this host has reached its limit of " + std::to_string(overlay::MacTable::kRemoteMacsMax) +
            " MAC addresses, so frames to further ones are flooded to all hosts; reduce the number "
            "of containers, or look for one that keeps changing its MAC address"));
  }
  if (snapshot.pod_announcements_full) {
    out.push_back(Condition::advice(
        "pod-announcements-full"_code,
        "the mesh has reached its limit of " + std::to_string(gossip::kPodAddressesPerMessageMax) +
            " announced pods in three minutes; if the API server lags, network policies can "
            "admit new pods late"));
  }
}

void add_host(const Snapshot& snapshot, Conditions& out) {
  if (!snapshot.capture.lost.empty()) {
    out.push_back(Condition::problem("capture-lost"_code,
                                     "pods are cut off: frames can no longer be read from " +
                                         snapshot.capture.lost + "; restart weaver"));
  }
  if (!snapshot.state_problem.empty()) {
    out.push_back(Condition::problem(
        "state-not-stored"_code,
        "no new address is allocated, because it could not be stored: " + snapshot.state_problem +
            "; links and pods keep working, and pending changes are stored when the disk "
            "recovers"));
  }
  for (const std::string& problem : snapshot.forwarding_problems) {
    out.push_back(Condition::problem("firewall-may-drop"_code,
                                     "another firewall may drop pod traffic: " + problem));
  }
  if (snapshot.forwarding_off) {
    out.push_back(Condition::problem(
        "ip-forward-off"_code,
        "net.ipv4.ip_forward is 0, so containers cannot reach anything outside the mesh; run: "
        "sysctl -w net.ipv4.ip_forward=1, and make it permanent in /etc/sysctl.d"));
  }
  if (!snapshot.capture.why_no_tap.empty()) {
    out.push_back(Condition::problem(
        "no-tap-device"_code,
        "frames are captured by libpcap and swift is off, because there is no TAP device: " +
            snapshot.capture.why_no_tap + "; set --capture=pcap if this is intended"));
  }
}

}  // namespace

Conditions diagnose(const Snapshot& snapshot) {
  Conditions out;
  add_mesh_conditions(snapshot, out);
  if (snapshot.ipam) add_ipam(snapshot, out);
  add_other_prefixes(snapshot, out);
  if (snapshot.dns) add_dns(snapshot, out);
  if (snapshot.docker) append(out, snapshot.docker->conditions);
  add_full_tables(snapshot, out);
  add_host(snapshot, out);
  add_route_conditions(snapshot, out);
  add_access_rules_conditions(snapshot, out);
  if (snapshot.on_node) adapt_to_node(out);
  return out;
}

}  // namespace weft::daemon
