// SPDX-License-Identifier: Apache-2.0
#include "router/dataplane/forwarding/silent_link.h"

#include <algorithm>

namespace weft::overlay {
namespace {

bool has_alternative(const LinkEvidence& link) {
  using Tcp = LinkEvidence::Tcp;
  // A proxy can keep a dead tunnel open for minutes, while a new one would work.
  if (link.tcp == Tcp::carries_frames_by_proxy) return true;
  if (link.tcp == Tcp::standby) {
    if (link.tcp_answers) return true;
    // After an outage TCP backs off for seconds, and holds back the answers to our probes.
    if (link.udp_arrives) return false;
  }
  return std::ranges::any_of(link.others, [&](const LinkEvidence::Other& other) {
    // A spare link can take over, also from a neighbor that relays between it and UDP.
    const bool tcp_counts =
        link.tcp == Tcp::carries_frames || (link.tcp == Tcp::standby && !other.established);
    return other.answers || (tcp_counts && !other.fast && other.tcp_answers);
  });
}

}  // namespace

LinkVerdict judge_silent_link(const LinkEvidence& link) {
  if (!has_alternative(link)) return LinkVerdict::keep;
  const bool stalled = link.tcp == LinkEvidence::Tcp::standby && link.only_kernel_answers;
  return stalled ? LinkVerdict::stalled : LinkVerdict::close;
}

}  // namespace weft::overlay
