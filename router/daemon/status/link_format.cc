// SPDX-License-Identifier: Apache-2.0
#include "router/daemon/status/link_format.h"

#include <algorithm>

#include "router/daemon/status/format.h"

namespace weft::daemon {
namespace {

using gossip::LinkCause;
using gossip::LinkState;

// Returns advice for common failures to connect.
std::string cure(const gossip::LinkStatus& link) {
  const Endpoint to = link.address;
  if (!link.outbound || to.ip.any() || link.proxied) return "";
  const std::string port = std::to_string(to.port) + (to.ip.is_ipv4() ? "" : " over IPv6");
  if (link.cause == LinkCause::port_closed && !to.ip.is_ipv4()) {
    return "nothing listens there on TCP " + port + ": is weaver running on " + to.ip.text() +
           ", with --host=::?";
  }
  if (link.cause == LinkCause::port_closed) {
    return "nothing listens there: is weaver running on " + to.ip.text() + ", and is TCP " + port +
           " its port?";
  }
  if (link.cause == LinkCause::firewall) {
    return "allow TCP " + port + " from this host to " + to.ip.text() + ", without a rate limit";
  }
  if (link.cause == LinkCause::timed_out) {
    return "no answer: is the host up, and does its firewall admit TCP " + port + " from here?";
  }
  if (link.cause == LinkCause::no_route) {
    return "check this host's routes and the firewalls on the way to TCP " + port;
  }
  return "";
}

std::string reason_of(const gossip::LinkStatus& link) {
  if (link.error.empty()) return "";
  const std::string error = printable(link.error);
  const std::string hint = cure(link);
  return hint.empty() ? error : error + " (" + hint + ")";
}

std::string retry_text(const Snapshot& snapshot, const gossip::LinkStatus& link) {
  if (link.retry_never || !link.retry) return "never";
  return go_time(snapshot.wall.wall(*link.retry));
}

void describe_swift(const Snapshot& snapshot, const gossip::LinkStatus& link,
                    const dataplane::LinkOverlayStatus& overlay, LinkText& out) {
  if (!overlay.swift) return;
  const swift::TunnelStatus& swift = *overlay.swift;
  if (swift.fault == swift::TunnelFault::none) out.round_trip = swift.round_trip;
  out.lost_percent = swift.lost_percent;
  if (overlay.overlay == "fastdp") return;
  if (overlay.overlay == "swift") {
    if (swift.aead) out.cipher = crypto::to_string(swift.aead->cipher);
    out.epoch = swift.epoch;
    out.one_source_port = swift.one_source_port;
    out.no_batches = swift.no_batches;
    return;
  }
  if (link.state != LinkState::established || swift.trouble.empty()) return;
  out.fallback = "not by swift: " + printable(swift.trouble);
  if (swift.retry) out.fallback += ", retry: " + go_time(snapshot.wall.wall(*swift.retry));
}

std::optional<TimePoint> keys_since(const gossip::LinkStatus& link,
                                    const dataplane::LinkOverlayStatus& overlay) {
  if (overlay.overlay == "swift" && overlay.swift) return overlay.swift->keys_since;
  if (overlay.overlay == "sleeve") return overlay.sleeve_keys_since;
  return overlay.overlay == "tcp" ? link.keys_since : std::nullopt;
}

std::string why_not_by_kernel(const Snapshot& snapshot,
                              const dataplane::LinkOverlayStatus& overlay) {
  if (overlay.overlay == "tcp") return "";
  if (!overlay.no_kernel.empty()) return "kernel path waits: " + printable(overlay.no_kernel);
  if (overlay.encrypted || snapshot.no_kernel_path.empty()) return "";
  return "no kernel path: " + printable(snapshot.no_kernel_path);
}

void describe_live(const Snapshot& snapshot, const gossip::LinkStatus& link, LinkText& out) {
  out.live = true;
  out.overlay = "none";
  if (link.trust != gossip::LinkTrust::none) out.trust = to_string(link.trust);
  out.older_password = link.older_secret;
  if (link.link) {
    if (auto found = snapshot.overlays.find(*link.link); found != snapshot.overlays.end()) {
      const dataplane::LinkOverlayStatus& overlay = found->second;
      if (!overlay.overlay.empty()) out.overlay = overlay.overlay;
      out.encrypted = overlay.encrypted;
      out.mtu = overlay.mtu;
      if (link.state == LinkState::pending) out.reason = printable(overlay.waiting_for);
      out.spare = overlay.spare && link.state == LinkState::pending;
      if (out.spare) out.reason = "spare for the TCP fallback: " + out.reason;
      describe_swift(snapshot, link, overlay, out);
      if (const auto since = keys_since(link, overlay))
        out.key_age = std::chrono::duration_cast<std::chrono::seconds>(snapshot.now - *since);
      if (link.state == LinkState::established && out.fallback.empty()) {
        out.fallback = why_not_by_kernel(snapshot, overlay);
      }
    }
  }
  if (snapshot.mesh.encrypted) {
    out.info = pad_right(link.encrypted || out.encrypted ? "encrypted" : "unencrypted", 11) + " ";
  }
  out.info += pad_right(out.overlay, 6) + " " + peer_label(link.peer, link.nickname);
  if (link.state == LinkState::pending && out.reason.empty()) out.reason = reason_of(link);
  if (link.proxied) out.info += ", through the HTTP proxy";
  if (!out.reason.empty()) out.info += ", " + out.reason;
  if (!out.fallback.empty()) out.info += ", " + out.fallback;
}

}  // namespace

std::string address_text(const gossip::LinkStatus& link) {
  const bool unresolved = link.address.ip.any() && !link.target.empty();
  return unresolved ? printable(link.target) : link.address.text();
}

LinkText describe(const Snapshot& snapshot, const gossip::LinkStatus& link) {
  LinkText out;
  if (link.state == LinkState::established || link.state == LinkState::pending) {
    describe_live(snapshot, link, out);
    return out;
  }
  out.reason = reason_of(link);
  switch (link.state) {
    case LinkState::established:
    case LinkState::pending:
      break;
    case LinkState::waiting:
      out.info = out.reason.empty() ? "" : out.reason + ", ";
      out.info += "until: " + retry_text(snapshot, link);
      break;
    case LinkState::failed:
      out.info = out.reason;
      // The peer that failed to connect to us decides alone when to try again.
      if (link.outbound || link.retry) out.info += ", retry: " + retry_text(snapshot, link);
      break;
    case LinkState::connecting:
    case LinkState::retrying:
      out.info = out.reason;
      break;
  }
  return out;
}

std::map<PeerName, std::string> nicknames_by_peer(const gossip::MeshStatus& mesh) {
  std::map<PeerName, std::string> nicknames;
  for (const gossip::PeerStatus& peer : mesh.peers)
    nicknames.emplace(peer.name, peer.nickname);
  return nicknames;
}

std::string nickname_of(const Snapshot& snapshot, PeerName peer) {
  const auto& peers = snapshot.mesh.peers;
  const auto found = std::ranges::find(peers, peer, &gossip::PeerStatus::name);
  if (found != peers.end()) return found->nickname;
  if (!snapshot.ipam) return "";
  // A host that is away may still be named in the ring.
  const auto& entries = snapshot.ipam->entries;
  const auto owner = std::ranges::find(entries, peer, &ipam::RingEntryStatus::peer);
  return owner == entries.end() ? std::string() : owner->nickname;
}

}  // namespace weft::daemon
