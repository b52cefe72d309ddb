// SPDX-License-Identifier: Apache-2.0
// The data plane's part in overlay::FallbackCheck: which links are checked, and what comes of it.
#include <algorithm>

#include "router/dataplane/dataplane.h"

namespace weft::dataplane {

// Sleeve on links without swift keeps Weave's timing.
void Dataplane::settle_check(Link& link, bool lost, Output& out) {
  const bool on_sleeve = link.swift && !link.on_swift() && !link.on_kernel() &&
                         link.sleeve_alive() && link.overlays.established();
  const bool wanted = (on_sleeve || link.on_tcp()) && link.failure.empty();
  if (!wanted) {
    link.check.reset();
  } else if (!link.check) {
    link.check =
        lost ? overlay::FallbackCheck::after_loss(now_) : overlay::FallbackCheck::at_start(now_);
  }
  report_silence(link, out);
}

void Dataplane::run_check(TimePoint now, Link& link, Output& out) {
  link.check->on_probe(now, has_alternative(link), health_.stretch(now));
  if (link.check->given_up() && is_stalled(link)) {
    link.check = overlay::FallbackCheck::after_loss(now + overlay::FallbackCheck::kInterval);
    out.stalled.push_back(link.id);
  } else if (link.check->given_up()) {
    link.check.reset();
    return fail(link, silence_text(link), out);
  }
  report_silence(link, out);
  const auto ping_tcp = [&](Link& which) {
    if (which.tcp) with_tcp(which, out, [](auto& tunnel, auto& effects) { tunnel.ping(effects); });
  };
  if (link.on_tcp() || link.silent_since) ping_tcp(link);
  if (!link.on_tcp()) {
    with_sleeve(link, out, [now](auto& tunnel, auto& effects) {
      tunnel.on_needed(now, effects);
      tunnel.probe(effects);
    });
  }
  if (!link.silent_since) return;
  // Spare links have no other sign of life.
  for (const auto& other : links_) {
    const bool is_checked =
        link.on_tcp() ? other->on_swift() || other->on_kernel() : other->overlays.established();
    if (!is_checked) ping_tcp(*other);
  }
}

void Dataplane::on_answer(TimePoint now, Link& link, Output& out) {
  if (!link.check) return;
  link.check->on_answer(now);
  report_silence(link, out);
}

void Dataplane::report_silence(Link& link, Output& out) const {
  const bool silent = link.check && link.check->silent();
  if (silent == link.silent_since.has_value()) return;
  link.silent_since = silent ? std::optional(now_) : std::nullopt;
  out.answering.push_back({.link = link.id, .answering = !silent});
}

// The peer's kernel has taken our ping, and its daemon has not answered: that host is overloaded
// or paused. A new connection would fare no better, and would add to its load.
bool Dataplane::is_stalled(const Link& link) const {
  return link.tcp && !link.on_tcp() && link.tcp->awaits_answer() && is_acknowledged_ &&
         is_acknowledged_(link.id);
}

bool Dataplane::has_alternative(const Link& link) const {
  // A proxy can keep a dead tunnel open for minutes, while a new one would work.
  if (link.on_tcp() && link.tcp->proxied()) return true;
  if (link.tcp && !link.on_tcp()) {
    if (link.tcp->answers(now_)) return true;
    // UDP arrives and TCP does not: after an outage TCP backs off for seconds, and holds back the
    // answers to our probes.
    if (now_ - link.probed_at < overlay::FallbackCheck::kInterval) return false;
  }
  return others_answer(link);
}

bool Dataplane::others_answer(const Link& link) const {
  if (!link.silent_since) return false;
  return std::ranges::any_of(links_, [&](const auto& other) {
    if (other->peer == link.peer) return false;
    if (other->on_kernel()) return true;
    if (other->on_swift()) return other->swift->answers(now_);
    // A spare link can take over, also from a neighbor that relays between it and UDP.
    const bool tcp_counts = link.on_tcp() || (link.tcp && !other->overlays.established());
    if (tcp_counts && other->tcp && other->tcp->answers(now_)) return true;
    if (other->swift || other->on_tcp()) return other->check && !other->check->silent();
    // Sleeve's heartbeats are rare, so only one that came during the silence counts.
    return other->sleeve_alive() && other->sleeve->established() &&
           other->sleeve->heard_at() > *link.silent_since;
  });
}

std::string Dataplane::silence_text(const Link& link) const {
  if (link.on_tcp()) return "no answer over the TCP fallback: is that host up, and the network?";
  return "no answer over UDP from " + link.remote.ip.text() + ": is that host up, and is UDP " +
         std::to_string(config_.port) + (link.remote.ip.is_ipv4() ? "" : " over IPv6") +
         " open both ways?";
}

}  // namespace weft::dataplane
