// SPDX-License-Identifier: Apache-2.0
#include "router/daemon/status/ipam_format.h"

#include <algorithm>
#include <map>

#include "base/ident.h"
#include "base/text.h"
#include "router/daemon/status/format.h"
#include "router/daemon/status/living_claims.h"

namespace weft::daemon {

void add_nicknames(const std::vector<gossip::PeerStatus>& peers, ipam::AllocatorStatus& status) {
  std::map<PeerName, std::string_view> names;
  for (const gossip::PeerStatus& peer : peers)
    names[peer.name] = peer.nickname;
  for (ipam::RingEntryStatus& entry : status.entries) {
    if (entry.nickname.empty()) entry.nickname = names[entry.peer];
  }
}

std::vector<Share> shares(const ipam::AllocatorStatus& status, PeerName self) {
  std::vector<Share> out;
  std::map<PeerName, std::size_t> place;
  for (const ipam::RingEntryStatus& entry : status.entries) {
    auto [at, is_new] = place.emplace(entry.peer, out.size());
    if (is_new) out.push_back({.peer = entry.peer, .nickname = entry.nickname});
    Share& share = out[at->second];
    share.size += entry.size;
    share.known = share.known || entry.known_peer || entry.peer == self;
  }
  std::stable_partition(out.begin(), out.end(), [&](const Share& s) { return s.peer == self; });
  return out;
}

std::vector<ipam::SeedConflictStatus> seed_conflicts(const ipam::AllocatorStatus& status,
                                                     TimePoint now) {
  std::vector<ipam::SeedConflictStatus> out = status.seed_conflicts;
  std::erase_if(out, [&](const auto& c) { return now > c.heard + kSeedConflictLasts; });
  return out;
}

std::string seeds_text(const std::vector<PeerName>& seeds) {
  std::vector<std::string> texts;
  texts.reserve(seeds.size());
  for (PeerName peer : seeds)
    texts.push_back(peer.text());
  return join(texts, ",");
}

std::string seed_conflict_text(const ipam::SeedConflictStatus& conflict) {
  const auto label = [&](PeerName peer) {
    const auto known = conflict.nicknames.find(peer);
    return known == conflict.nicknames.end() ? peer.text() : peer_label(peer, known->second);
  };
  const auto labels = [&](const std::vector<PeerName>& peers) {
    std::vector<std::string> out;
    out.reserve(peers.size());
    for (const PeerName peer : peers)
      out.push_back(label(peer));
    return join(out, ",");
  };
  return "two address rings have met: that of " + label(conflict.holder) + " was seeded by " +
         labels(conflict.theirs) + ", ours by " + labels(conflict.ours) +
         "; each side keeps its own ring, and the two do not connect; on every host of one side "
         "run: weave reset; then launch it there again with the other side's peers";
}

std::string stray_text(const ipam::StrayStatus& stray) {
  std::string holder = printable(stray.ident);
  std::string fix = (stray.denied ? "recreate " : "restart ") +
                    (stray.container.empty() ? holder : printable(stray.container)) +
                    " to get a new address";
  if (stray.ident == kExposeIdent) {
    fix =
        "run weave hide and weave expose --no-forward (with -h NAME if it had a name), then "
        "recreate this host's containers, whose gateway it was; with Docker, first remove them and "
        "run weave setup docker --remove, and set Docker up again before you recreate them";
  } else if (stray.ident == ipam::kReservedOwner) {
    holder = "Docker's block or another reservation" +
             (stray.container.empty() ? "" : " for " + printable(stray.container));
    fix = stray.denied ? "" : "if that lasts, run weave ipam reserve --release; ";
    fix +=
        "for Docker's block, remove its containers, run weave setup docker --remove, and set "
        "Docker up again";
  } else if (filed_under_itself(stray.ident, stray.address)) {
    holder = "a container";
    fix = "find it with weave ps, and restart it to get a new address";
  }
  return holder + " holds " + stray.address.text() + ", which " +
         (stray.owner ? stray.owner->text() : "nobody") +
         (stray.denied
              ? " owns and does not hand over, so the address is disconnected from the mesh; "
              : " owns and may give to another container, or has given already; ") +
         fix;
}

std::string ipam_state(const ipam::AllocatorStatus& status) {
  if (!status.entries.empty()) {
    const bool anybody_known =
        std::any_of(status.entries.begin(), status.entries.end(),
                    [](const ipam::RingEntryStatus& e) { return e.size > 0 && e.known_peer; });
    if (!anybody_known) {
      return "all IP ranges owned by unreachable peers - use 'rmpeer' if they are dead";
    }
    return status.pending_allocates.empty() ? "ready" : "waiting for IP(s) to become available";
  }
  if (!status.paxos) return "idle";
  if (!status.paxos->elector) return "priming";
  return "awaiting consensus (quorum: " + std::to_string(status.paxos->quorum) +
         ", known: " + std::to_string(status.paxos->known_nodes) + ")";
}

std::string range_text(const ipam::AllocatorStatus& status) {
  return status.universe_text.empty() ? status.universe.text() : status.universe_text;
}

std::string range6_text(const ipam::AllocatorStatus& status, const AddressMapping& mapping) {
  const auto range = Cidr::parse(range_text(status));
  return range && mapping.has(Family::ipv6) ? mapping.in(Family::ipv6, *range).text() : "";
}

}  // namespace weft::daemon
