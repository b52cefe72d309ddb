// SPDX-License-Identifier: Apache-2.0
#include "router/trace/core/verdict.h"

#include <array>
#include <utility>

namespace weft::trace {
namespace {

std::string endpoint_text(const Endpoint& at) {
  return at.port == 0 ? at.ip.text() : at.text();
}

std::string with_detail(const Passage& passage, const std::string& otherwise = "") {
  const std::string& text = passage.detail.empty() ? otherwise : passage.detail;
  return text.empty() ? "" : "; " + text;
}

// A reset may come from a firewall, so it does not show that the request has arrived.
bool is_answered(const Summary& seen) {
  return seen.reply.fate != Fate::unseen && !seen.reply.packet.refused;
}

Finding tentative(Finding finding) {
  finding.tentative = true;
  return finding;
}

// A Service leads from a virtual address to its backend. A host that takes a packet for itself, or
// away from a container, has caused whatever follows.
void note_translation(const std::string& host, const Passage& before, const Passage& after,
                      bool was_in_mesh, Finding& finding) {
  const Endpoint &asked = before.packet.destination, &reached = after.packet.destination;
  if (asked == reached || asked.ip.any() || reached.ip.any()) return;
  finding.problem +=
      ". A NAT rule on " + host + " has changed its destination from " + endpoint_text(asked);
  if (finding.place != Place::target || (!was_in_mesh && after.fate != Fate::to_self)) return;
  finding.place = Place::host;
  finding.host = host;
}

// Policies and servers know a container by its address. Only traffic that leaves the mesh is meant
// to be masqueraded.
void note_source_change(const std::string& host, const Passage& before, const Passage& after,
                        Finding& finding) {
  const IpAddr &sent = before.packet.source.ip, &seen = after.packet.source.ip;
  if (sent == seen || sent.any() || seen.any() || after.fate == Fate::to_outside) return;
  finding.problem += ". A NAT rule on " + host + " has changed its source from " + sent.text() +
                     " to " + seen.text();
  finding.source_changed = true;
}

class Judge {
 public:
  explicit Judge(const Evidence& evidence) : e_(evidence) {}

  // An address that the user did not give needs an explanation.
  Finding finding() const {
    Finding out = loss();
    const Passage& sent = e_.near.request;
    if (e_.source) {
      note_translation(e_.host, e_.source->request, sent, e_.target_in_mesh, out);
      note_source_change(e_.host, e_.source->request, sent, out);
    }
    if (e_.far && e_.far->summary) {
      note_translation(e_.far->host, sent, e_.far->summary->request, !e_.owner.empty(), out);
      note_source_change(e_.far->host, sent, e_.far->summary->request, out);
    }
    return out;
  }

 private:
  Finding loss() const {
    if (auto found = e_.source ? at_source(*e_.source) : std::nullopt) return *found;
    if (e_.near.request.fate == Fate::unseen)
      return tentative({Place::unknown, e_.host, "the trace did not see the request"});
    if (needs_far_host(e_)) return beyond_overlay();
    if (auto found = of_request(e_.host, e_.near)) return *found;
    if (auto found = of_reply(e_.host, e_.near)) return *found;
    return back_at_source();
  }

  std::string name_of(const TestPacket& packet) const {
    const std::string kind = e_.probe.kind != ProbeKind::neighbor ? ""
                             : e_.probe.target.is_ipv4()          ? "ARP "
                                                                  : "neighbor ";
    return packet.reply ? "the " + kind + "reply from " + endpoint_text(packet.source)
                        : "the " + kind + "request to " + endpoint_text(packet.destination);
  }

  Finding lost(Place place, const std::string& host, const Passage& passage) const {
    const std::string who = place == Place::source ? "the container" : "host " + host;
    if (passage.fate == Fate::unknown) {
      return tentative(
          {Place::unknown, host, "the trace of " + who + " is incomplete" + passage.cause()});
    }
    Finding out{.place = place,
                .host = host,
                .problem = who + " drops " + name_of(passage.packet) + passage.cause(),
                .rule = passage.rule,
                .in_reply = passage.packet.reply,
                .tentative = !passage.next_hop.any()};
    if (out.tentative && !out.in_reply) out.unresolved = passage.next_hop;
    return out;
  }

  std::optional<Finding> at_source(const Summary& seen) const {
    const Passage& request = seen.request;
    const auto blame = [this](std::string problem) {
      return Finding{Place::source, e_.host, std::move(problem)};
    };
    if (request.fate == Fate::unseen)
      return blame("the container does not send the request; see ip link and tc qdisc there");
    if (request.fate == Fate::to_self && seen.reply.fate == Fate::dropped)
      return lost(Place::source, e_.host, seen.reply);
    if (request.fate == Fate::to_self) {
      return blame(name_of(request.packet) + " stays in the container, where " +
                   (seen.reply.packet.refused ? "it is refused" : "nothing answers it"));
    }
    if (request.fate != Fate::to_outside || !request.next_hop.any())
      return lost(Place::source, e_.host, request);
    if (e_.near.request.fate != Fate::unseen) return std::nullopt;
    const std::string left = name_of(request.packet) + " leaves the container by " + request.device;
    if (!e_.source_leads_to_host) {
      return Finding{e_.target_in_mesh ? Place::source : Place::outside, e_.host,
                     left + ", which does not lead to this host"};
    }
    return tentative(blame(left + " with " + std::to_string(request.packet.size) +
                           " bytes, but does not reach the host's end of that interface; compare "
                           "their MTU and state"));
  }

  Finding beyond_overlay() const {
    const std::string request = name_of(e_.near.request.packet);
    if (!e_.far) {
      return {.host = e_.host,
              .problem = request + " enters the overlay, but no host is known to have that address",
              .absent = true};
    }
    const FarEvidence& far = *e_.far;
    const std::string left =
        request + " leaves " + e_.host + (far.host == e_.host ? "" : " for " + far.host);
    if (!far.link_problem.empty())
      return {Place::overlay, far.host, left + ": " + far.link_problem};
    if (!far.summary) {
      return {Place::unknown, far.host,
              left +
                  (e_.near.reply.packet.refused ? ", and is refused; " : ", and gets no reply; ") +
                  far.silence};
    }
    const Summary& there = *far.summary;
    if (there.request.fate == Fate::unseen) return lost_between(e_.near.request, e_.host, far.host);
    if (auto found = of_request(far.host, there)) return *found;
    if (auto found = of_reply(far.host, there)) return *found;
    if (there.reply.fate == Fate::to_overlay) return lost_between(there.reply, far.host, e_.host);
    return {Place::host, far.host,
            "host " + far.host + " keeps " + name_of(there.reply.packet) + ", because " +
                there.reply.packet.destination.ip.text() + " is in use there too"};
  }

  Finding lost_between(const Passage& sent, const std::string& from, const std::string& to) const {
    return tentative({Place::overlay, e_.far->host,
                      name_of(sent.packet) + " enters the overlay on " + from + " with " +
                          std::to_string(sent.packet.size) + " bytes, but does not arrive on " +
                          to + "; see weave status on both, and weave ping " + e_.far->host});
  }

  std::optional<Finding> of_request(const std::string& host, const Summary& seen) const {
    if (is_answered(seen)) return std::nullopt;
    const Passage& request = seen.request;
    const std::string address = request.packet.destination.ip.text();
    const bool is_missing =
        e_.probe.kind == ProbeKind::neighbor && !request.local && e_.owner == host;
    if (request.fate == Fate::absent || is_missing) {
      return Finding{.place = Place::target,
                     .host = host,
                     .problem = "no container on " + host + " has " + address,
                     .absent = true};
    }
    if (request.fate == Fate::to_outside) return left_the_mesh(host, seen);
    if (request.fate == Fate::to_overlay) {
      return Finding{Place::unknown, host,
                     "host " + host + " passes " + name_of(request.packet) + " on to another host"};
    }
    if (request.fate != Fate::to_container && request.fate != Fate::to_self)
      return lost(Place::host, host, request);
    if (seen.reply.packet.refused) {
      return Finding{Place::target, host,
                     endpoint_text(request.packet.destination) + " on " + host +
                         " refused the connection; check that it listens on that address and port"};
    }
    return unanswered(host, request);
  }

  Finding unanswered(const std::string& host, const Passage& request) const {
    const std::string what = name_of(request.packet);
    if (request.fate == Fate::to_container) {
      return tentative({Place::target, host,
                        what + " reaches its container on " + host + ", which does not answer" +
                            with_detail(request, "check its firewall, routes and load")});
    }
    const bool is_kernel = e_.probe.kind != ProbeKind::datagram;
    return tentative(
        {is_kernel ? Place::host : Place::target, host,
         what + " reaches host " + host + ", which does not answer; check " +
             (e_.probe.kind == ProbeKind::syn ? "that service's load and its unit's IPAddressDeny, "
                                              : "") +
             (is_kernel ? "the host's route back, and settings such as rp_filter and arp_ignore"
                        : "that a DNS server runs there, and reaches its upstream servers")});
  }

  Finding left_the_mesh(const std::string& host, const Summary& seen) const {
    const Passage& request = seen.request;
    const std::string sends =
        "host " + host + " sends " + name_of(request.packet) + " out by " + request.device;
    if (!e_.owner.empty() && request.packet.destination == e_.near.request.packet.destination) {
      return {
          Place::host, host,
          sends + ", although that address is in the mesh" + with_detail(request, "see ip route")};
    }
    const IpAddr& source = request.packet.source.ip;
    const bool bare = e_.source && source == e_.client;
    return tentative(
        {Place::outside, host,
         sends + " from " + source.text() + (bare ? ", not masqueraded" : "") +
             (seen.reply.packet.refused ? ", and it is refused" : ", and no reply comes back") +
             with_detail(request)});
  }

  std::optional<Finding> of_reply(const std::string& host, const Summary& seen) const {
    const Passage& reply = seen.reply;
    if (reply.fate == Fate::misaddressed) {
      return Finding{Place::target, host,
                     name_of(seen.request.packet) + " reaches its container on " + host + ", but " +
                         reply.detail + "; see ip neigh and ip route in that container"};
    }
    if (reply.fate == Fate::to_outside) {
      return Finding{Place::host, host,
                     "host " + host + " sends " + name_of(reply.packet) + " out by " +
                         reply.device + " instead of back" + with_detail(reply, "see ip route")};
    }
    const bool stops = reply.fate == Fate::dropped || reply.fate == Fate::unresolved ||
                       reply.fate == Fate::unknown;
    return stops ? std::optional(lost(Place::host, host, reply)) : std::nullopt;
  }

  Finding back_at_source() const {
    const Passage& sent = e_.near.reply;
    const Summary& origin = e_.source ? *e_.source : e_.near;
    if (e_.source && sent.fate == Fate::to_self) {
      return {Place::host, e_.host,
              "host " + e_.host + " keeps " + name_of(sent.packet) +
                  " instead of passing it to the container; check its NAT and NOTRACK rules"};
    }
    if (e_.source && sent.packet.source != origin.request.packet.destination) {
      return {Place::host, e_.host,
              "host " + e_.host + " translates the request, but not " + name_of(sent.packet) +
                  "; load br_netfilter, and set net.bridge.bridge-nf-call-" +
                  (e_.probe.target.is_ipv4() ? "iptables=1" : "ip6tables=1")};
    }
    if (origin.reply.fate == Fate::dropped) return lost(Place::source, e_.host, origin.reply);
    return tentative({Place::unknown, e_.host,
                      name_of(sent.packet) + " reaches host " + e_.host + ", but not the sender" +
                          with_detail(sent)});
  }

  const Evidence& e_;
};

}  // namespace

std::string_view to_string(Place place) {
  constexpr std::array<std::string_view, 6> kNames{"source", "host",    "overlay",
                                                   "target", "outside", "unknown"};
  return kNames.at(static_cast<std::size_t>(place));
}

bool needs_far_host(const Evidence& evidence) {
  const bool is_ours =
      evidence.probe.kind == ProbeKind::neighbor && evidence.owner == evidence.host;
  return evidence.near.request.fate == Fate::to_overlay && !is_answered(evidence.near) && !is_ours;
}

Finding judge(const Evidence& evidence) {
  return Judge(evidence).finding();
}

}  // namespace weft::trace
