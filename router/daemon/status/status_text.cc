// SPDX-License-Identifier: Apache-2.0
#include "router/daemon/status/status_text.h"

#include <algorithm>
#include <array>
#include <cstdio>

#include "base/text.h"
#include "router/daemon/status/format.h"
#include "router/daemon/status/ipam_format.h"
#include "router/daemon/status/link_format.h"
#include "router/daemon/status/paths_format.h"
#include "router/daemon/status/routes_format.h"
#include "router/daemon/status/rules_format.h"
#include "router/dns/core/domain_name.h"

namespace weft::daemon {
namespace {

using gossip::LinkState;

// The columns of Weave's texts, in characters.
constexpr std::size_t kLabelWidth = 15;  // before the colon of the overview
constexpr std::size_t kAddressWidth = 21;
constexpr std::size_t kStateWidth = 11;
constexpr std::size_t kPeerWidth = 37;
constexpr std::size_t kNameWidth = 12;
constexpr std::size_t kIpWidth = 15;
constexpr std::size_t kContainerWidth = 12;
// Names of peers in one line.
constexpr std::size_t kReadableNamed = 5;

std::string labelled(std::string_view label, std::string_view value) {
  std::string out(kLabelWidth - std::min(kLabelWidth, label.size()), ' ');
  return out.append(label).append(": ").append(value).append("\n");
}

std::string cidr_list(const std::vector<IpNet>& cidrs) {
  std::vector<std::string> texts;
  texts.reserve(cidrs.size());
  for (const IpNet& cidr : cidrs)
    texts.push_back(cidr.text());
  return texts.empty() ? "none" : join(texts, ", ");
}

// "3 (2 established, 1 failed)"; only the states that occur, in Weave's order.
std::string connection_counts(const std::vector<gossip::LinkStatus>& links) {
  constexpr std::array kOrder{LinkState::established, LinkState::pending,    LinkState::retrying,
                              LinkState::failed,      LinkState::connecting, LinkState::waiting};
  std::vector<std::string> parts;
  for (LinkState state : kOrder) {
    std::size_t count = 0;
    for (const gossip::LinkStatus& link : links)
      count += link.state == state ? 1 : 0;
    if (count != 0) parts.push_back(std::to_string(count) + " " + std::string(to_string(state)));
  }
  const std::string total = std::to_string(links.size());
  return parts.empty() ? total : total + " (" + join(parts, ", ") + ")";
}

std::string peer_counts(const std::vector<gossip::PeerStatus>& peers) {
  std::size_t established = 0;
  std::size_t pending = 0;
  for (const gossip::PeerStatus& peer : peers) {
    for (const gossip::ConnectionRecord& connection : peer.connections) {
      ++(connection.established ? established : pending);
    }
  }
  std::vector<std::string> parts;
  if (established != 0) parts.push_back(std::to_string(established) + " established");
  if (pending != 0) parts.push_back(std::to_string(pending) + " pending");
  const std::string total = std::to_string(peers.size());
  return parts.empty() ? total : total + " (with " + join(parts, ", ") + " connections)";
}

std::string router_section(const Snapshot& snapshot) {
  const gossip::MeshStatus& mesh = snapshot.mesh;
  const std::vector<std::string>& others = snapshot.forwarding_accepted_in;
  return labelled("Service", "router") + labelled("Protocol", "weave 2") +
         labelled("Name", peer_label(mesh.name, mesh.nickname)) +
         labelled("Encryption", mesh.encrypted ? "enabled" : "disabled") +
         labelled("PeerDiscovery", mesh.discovery ? "enabled" : "disabled") +
         labelled("Targets", std::to_string(mesh.targets.size())) +
         labelled("Connections", connection_counts(mesh.links)) +
         labelled("Peers", peer_counts(mesh.peers)) +
         labelled("TrustedSubnets", cidr_list(mesh.trusted_subnets)) +
         (others.empty() ? "" : labelled("Forwarding", "accepted in " + join(others, ", ")));
}

std::string capture_line(const CaptureStatus& capture) {
  if (!capture.ours) return "";
  const std::string& why = capture.why_no_tap;
  return labelled("Capture", capture.interface + (why.empty() ? "" : ", no TAP device: " + why)) +
         (capture.big_tcp.empty() ? "" : labelled("BigTCP", capture.big_tcp));
}

// Empty while the buffers were large enough. Datagrams that the kernel refuses, for want of a route
// for instance, are an everyday thing and shown in the metrics only.
std::string lost_line(const LostDatagrams& lost) {
  if (lost.receive_buffer + lost.send_buffer == 0) return "";
  return labelled("Lost", std::to_string(lost.receive_buffer) +
                              " datagrams to a full receive buffer, " +
                              std::to_string(lost.send_buffer) + " to a full send buffer");
}

// What passes other hosts on its way, if there is a password to keep it from others.
std::string relayed_line(const Snapshot& snapshot) {
  const std::size_t relays = snapshot.relayed.size() - direct_count(snapshot);
  if (!snapshot.mesh.encrypted || relays == 0) return "";
  std::vector<std::string> readable;
  for (const dataplane::RelayedPeer& relayed : snapshot.relayed) {
    if (relayed.readable)
      readable.push_back(peer_label(relayed.peer, nickname_of(snapshot, relayed.peer)));
  }
  const std::size_t count = readable.size();
  if (count > kReadableNamed) {
    readable.resize(kReadableNamed);
    readable.emplace_back("…");
  }
  const std::string peers = std::to_string(relays) + (relays == 1 ? " peer, " : " peers, ");
  const std::string privacy =
      count == 0 ? "encrypted end to end"
                 : std::to_string(count) + " readable by relays: " + join(readable, ", ");
  const bool dials_fail = std::ranges::any_of(snapshot.mesh.links, [](const auto& link) {
    return link.outbound && link.target.empty() && link.state == gossip::LinkState::failed;
  });
  return labelled(
      "Relayed", peers + privacy + (dials_fail ? "; failed connections to them are harmless" : ""));
}

std::string direct_line(const Snapshot& snapshot) {
  const std::size_t count = direct_count(snapshot);
  if (count == 0) return "";
  return labelled("Direct",
                  std::to_string(count) + (count == 1 ? " peer" : " peers") + " via NAT traversal");
}

std::string route_table_line(const Snapshot& snapshot) {
  if (!snapshot.route_table) return "";
  std::string value = std::to_string(snapshot.route_table->table) + ":";
  for (const IpNet& prefix : snapshot.route_table->prefixes)
    value += " " + prefix.text();
  return labelled("RouteTable", value + (snapshot.route_table->prefixes.empty() ? " none" : ""));
}

std::string docker_line(const Snapshot& snapshot) {
  if (!snapshot.docker) return "";
  const std::string& api = snapshot.docker->api;
  return labelled("Docker", snapshot.docker->follows
                                ? "follows " + api
                                : api + " is silent (Docker is stopped or does not answer)");
}

// Only where a name server is wanted.
std::string dns_section(const Snapshot& snapshot) {
  if (!snapshot.dns || !snapshot.dns->serves) return "";
  const DnsStatus& dns = *snapshot.dns;
  return "\n" + labelled("Service", "dns") + labelled("Domain", dns.domain) +
         labelled("Upstream", dns.upstream.empty() ? "none" : join(dns.upstream, ", ")) +
         labelled("TTL", std::to_string(dns.ttl)) +
         labelled("Entries", std::to_string(dns.living)) + docker_line(snapshot);
}

std::string link_attributes(const LinkText& words) {
  if (!words.live || words.overlay == "none") return "";
  std::vector<std::string> parts;
  if (words.encrypted) parts.emplace_back("encrypted=true");
  if (words.mtu) parts.push_back("mtu=" + std::to_string(*words.mtu));
  if (!words.cipher.empty()) parts.push_back("cipher=" + words.cipher);
  if (words.epoch) parts.push_back("epoch=" + std::to_string(*words.epoch));
  if (words.key_age) parts.push_back("key-age=" + std::to_string(words.key_age->count()) + "s");
  if (words.one_source_port) parts.emplace_back("one-source-port");
  if (!words.trust.empty()) parts.push_back("trust=" + words.trust);
  if (words.older_password) parts.emplace_back("password=older");
  return join(parts, " ");
}

std::string arrow(bool outbound) {
  return outbound ? "-> " : "<- ";
}

}  // namespace

std::string status_overview(const Snapshot& snapshot) {
  std::string out = labelled("Version", snapshot.version + " (version check update disabled)");
  out += "\n" + router_section(snapshot) + relayed_line(snapshot) + direct_line(snapshot) +
         capture_line(snapshot.capture) + lost_line(snapshot.lost);
  if (!snapshot.routes.decisions.empty()) {
    out += labelled("Routes", routes_summary(snapshot.routes));
  }
  if (snapshot.access_rules.count) {
    out += labelled("AccessRules", access_rules_summary(snapshot.access_rules));
  }
  if (snapshot.ipam) {
    out += "\n" + labelled("Service", "ipam") + labelled("Status", ipam_state(*snapshot.ipam)) +
           labelled("Range", range_text(*snapshot.ipam)) +
           labelled("DefaultSubnet", snapshot.ipam->default_subnet);
    if (const std::string range6 = range6_text(*snapshot.ipam, snapshot.mapping); !range6.empty()) {
      out += labelled("Range6", range6 + (snapshot.mapping.has(Family::ipv4) ? "" : " (no IPv4)"));
    }
    out += route_table_line(snapshot);
  }
  out += dns_section(snapshot);
  if (snapshot.conditions.empty()) return out;
  out += "\n" + labelled("Conditions", join(codes_of(snapshot.conditions), ", "));
  for (const std::string& sentence : texts_of(snapshot.conditions, Severity::advice))
    out += labelled("Advice", printable(sentence));
  for (const std::string& sentence : texts_of(snapshot.conditions, Severity::problem))
    out += labelled("Degraded", printable(sentence));
  return out;
}

std::string status_connections(const Snapshot& snapshot) {
  std::string out;
  for (const gossip::LinkStatus& link : snapshot.mesh.links) {
    const LinkText words = describe(snapshot, link);
    out += arrow(link.outbound) + pad_right(address_text(link), kAddressWidth) + " " +
           pad_right(to_string(link.state), kStateWidth) + " " + words.info + " " +
           link_attributes(words) + "\n";
  }
  return out;
}

std::string status_peers(const Snapshot& snapshot) {
  auto nicknames = nicknames_by_peer(snapshot.mesh);
  std::string out;
  for (const gossip::PeerStatus& peer : snapshot.mesh.peers) {
    out += peer_label(peer.name, peer.nickname) + "\n";
    for (const gossip::ConnectionRecord& connection : peer.connections) {
      const std::string label = peer_label(connection.peer, nicknames[connection.peer]);
      out += "   " + arrow(connection.outbound) +
             pad_right(printable(connection.remote_address.text()), kAddressWidth) + " " +
             pad_right(label, kPeerWidth) + " " +
             (connection.established ? "established" : "pending") + "\n";
    }
  }
  return out;
}

std::string status_targets(const Snapshot& snapshot) {
  std::string out;
  for (const std::string& target : snapshot.mesh.targets)
    out += printable(target) + "\n";
  return out;
}

std::string status_ipam(const Snapshot& snapshot) {
  if (!snapshot.ipam) return "";
  std::string out;
  for (const Share& share : shares(*snapshot.ipam, snapshot.mesh.name)) {
    std::string note = share.known ? "" : "- unreachable!";
    if (share.peer == snapshot.mesh.name) {
      note = "(" + std::to_string(snapshot.ipam->active) + " active)";
    }
    char count[32];
    std::snprintf(count, sizeof count, "%8llu", static_cast<unsigned long long>(share.size));
    out += pad_right(peer_label(share.peer, share.nickname), kPeerWidth) + " " + count + " IPs (" +
           percent(share.size, snapshot.ipam->universe_size) + " of total) " + note + "\n";
  }
  const auto is_dockers = [&](Cidr address) {
    return snapshot.docker && snapshot.docker->block &&
           snapshot.docker->block->contains(address.addr());
  };
  std::string reserved;
  for (Cidr address : snapshot.ipam->reserved)
    if (!is_dockers(address)) reserved += " " + address.addr().text();
  if (!reserved.empty()) out += "reserved here:" + reserved + "\n";
  if (snapshot.docker && snapshot.docker->block) {
    out += "given out by Docker: " + snapshot.docker->block->text() + "\n";
  }
  return out;
}

namespace {

std::string dns_rows(const Snapshot& snapshot, const std::map<PeerName, std::string>& labels) {
  if (!snapshot.dns) return "";
  std::string out;
  for (const dns::Entry& entry : snapshot.dns->entries) {
    if (!entry.alive()) continue;
    const std::string name = dns::without_domain(entry.name, snapshot.dns->domain);
    const std::string container = dns::without_marks(entry.container).substr(0, kContainerWidth);
    const auto label = labels.find(entry.origin);
    out += pad_right(printable(name), kNameWidth) + " " +
           pad_right(entry.address.text(), kIpWidth) + " " +
           std::string(kContainerWidth - container.size(), ' ') + printable(container) + " " +
           (label == labels.end() ? entry.origin.text() : label->second) + "\n";
  }
  return out;
}

}  // namespace

std::string status_dns(const Snapshot& snapshot) {
  return dns_rows(snapshot, {});
}

std::string status_dns_with_nicknames(const Snapshot& snapshot) {
  std::map<PeerName, std::string> labels;
  for (const gossip::PeerStatus& peer : snapshot.mesh.peers)
    labels.emplace(peer.name, peer_label(peer.name, peer.nickname));
  return dns_rows(snapshot, labels);
}

}  // namespace weft::daemon
