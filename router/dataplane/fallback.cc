// SPDX-License-Identifier: Apache-2.0
// The data plane's part in overlay::FallbackCheck: which links are checked, and what comes of it.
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
  const auto verdict = link.silent_since
                           ? overlay::judge_silent_link(evidence_on(link, *link.silent_since))
                           : overlay::LinkVerdict::keep;
  link.check->on_probe(now, verdict, health_.stretch(now));
  if (link.check->given_up() && verdict == overlay::LinkVerdict::stalled) {
    link.check = overlay::FallbackCheck::after_loss(now + overlay::FallbackCheck::kInterval);
    out.stalled.push_back(link.id);
  } else if (link.check->given_up()) {
    link.check.reset();
    return fail(link, silence_text(link), out);
  }
  report_silence(link, out);
  // Sleeve's tests send 60 kB, which a stalled host is spared on its idle links.
  const bool needs_sleeve = now < link.busy_until || link.check->lasts();
  const auto ping_tcp = [&](Link& which) {
    if (which.tcp) with_tcp(which, out, [](auto& tunnel, auto& effects) { tunnel.ping(effects); });
  };
  if (link.on_tcp() || link.silent_since) ping_tcp(link);
  if (!link.on_tcp()) {
    with_sleeve(link, out, [&](auto& tunnel, auto& effects) {
      if (needs_sleeve) tunnel.on_needed(now, effects);
      tunnel.probe(effects);
    });
  }
  if (!link.silent_since) return;
  // A host that runs late itself would find all its links cut.
  if (is_acknowledged_ && !is_acknowledged_(link.id) && health_.stretch(now) == 1)
    out.cut.push_back(link.id);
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

overlay::LinkEvidence Dataplane::evidence_on(const Link& link, TimePoint silent_since) const {
  using Tcp = overlay::LinkEvidence::Tcp;
  overlay::LinkEvidence evidence;
  evidence.udp_arrives = now_ - link.probed_at < overlay::FallbackCheck::kInterval;
  if (link.tcp) {
    const Tcp in_use = link.tcp->proxied() ? Tcp::carries_frames_by_proxy : Tcp::carries_frames;
    evidence.tcp = link.on_tcp() ? in_use : Tcp::standby;
    evidence.tcp_answers = link.tcp->answers(now_);
    evidence.only_kernel_answers =
        link.tcp->awaits_answer() && is_acknowledged_ && is_acknowledged_(link.id);
  }
  const auto answers = [&](const Link& other) {
    if (other.on_kernel()) return true;
    if (other.on_swift()) return other.swift->answers(now_);
    if (other.swift || other.on_tcp()) return other.check && !other.check->silent();
    // Sleeve's heartbeats are rare, so only one that came during the silence counts.
    return other.sleeve_alive() && other.sleeve->established() &&
           other.sleeve->heard_at() > silent_since;
  };
  for (const auto& other : links_) {
    if (other->peer == link.peer) continue;
    evidence.others.push_back({.established = other->overlays.established(),
                               .fast = other->on_kernel() || other->on_swift(),
                               .answers = answers(*other),
                               .tcp_answers = other->tcp && other->tcp->answers(now_)});
  }
  return evidence;
}

std::string Dataplane::silence_text(const Link& link) const {
  if (link.on_tcp()) return "no answer over the TCP fallback: is that host up, and the network?";
  return "no answer over UDP from " + link.remote.ip.text() + ": is that host up, and is UDP " +
         std::to_string(config_.port) + (link.remote.ip.is_ipv4() ? "" : " over IPv6") +
         " open both ways?";
}

}  // namespace weft::dataplane
