// SPDX-License-Identifier: Apache-2.0
// The data plane's part in overlay::FallbackCheck: which links are checked, and what comes of it.
#include <algorithm>

#include "router/dataplane/dataplane.h"

namespace weft::dataplane {

// Links without swift keep Weave's timing.
void Dataplane::settle_check(Link& link, bool lost, Output& out) {
  const bool wanted = link.swift && !link.on_swift() && !link.on_kernel() && link.sleeve_alive() &&
                      link.overlays.established() && link.failure.empty();
  if (!wanted) {
    link.check.reset();
  } else if (!link.check) {
    link.check =
        lost ? overlay::FallbackCheck::after_loss(now_) : overlay::FallbackCheck::at_start(now_);
  }
  report_silence(link, out);
}

void Dataplane::run_check(TimePoint now, Link& link, Output& out) {
  link.check->on_probe(now, others_answer(link));
  if (link.check->given_up()) {
    link.check.reset();
    return fail(link, silence_text(link), out);
  }
  report_silence(link, out);
  with_sleeve(link, out, [](auto& tunnel, auto& effects) { tunnel.probe(effects); });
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

bool Dataplane::others_answer(const Link& link) const {
  if (!link.silent_since) return false;
  return std::ranges::any_of(links_, [&](const auto& other) {
    if (other->peer == link.peer) return false;
    if (other->on_swift() || other->on_kernel()) return true;
    if (other->swift) return other->check && !other->check->silent();
    // Sleeve's heartbeats are rare, so only one that came during the silence counts.
    return other->sleeve_alive() && other->sleeve->established() &&
           other->sleeve->heard_at() > *link.silent_since;
  });
}

std::string Dataplane::silence_text(const Link& link) const {
  return "no answer over UDP from " + link.remote.ip.text() + ": is that host up, and is UDP " +
         std::to_string(config_.port) + (link.remote.ip.is_ipv4() ? "" : " over IPv6") +
         " open both ways?";
}

}  // namespace weft::dataplane
