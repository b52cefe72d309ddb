// SPDX-License-Identifier: Apache-2.0
// Failure detection: what to do with a link whose probes go unanswered. FallbackCheck decides how
// long a verdict must last before it is carried out. ARCHITECTURE.md draws the states.
#pragma once

#include <cstdint>
#include <vector>

namespace weft::overlay {

enum class LinkVerdict : std::uint8_t {
  keep,     // there is no alternative, and the outage may be our own
  stalled,  // route around it: a new connection would fare no better, and add to the peer's load
  close,
};

struct LinkEvidence {
  enum class Tcp : std::uint8_t { none, standby, carries_frames, carries_frames_by_proxy };
  Tcp tcp = Tcp::none;  // the link's TCP fallback
  bool tcp_answers = false;
  bool only_kernel_answers = false;  // our TCP ping is acknowledged, but has no reply
  bool udp_arrives = false;          // the peer's own probes

  struct Other {
    bool established = false;  // otherwise it is a spare
    bool fast = false;         // swift or the kernel carries it
    bool answers = false;      // over the overlay that carries it
    bool tcp_answers = false;
  };
  std::vector<Other> others{};  // the links to other peers
};

LinkVerdict judge_silent_link(const LinkEvidence& link);

}  // namespace weft::overlay
