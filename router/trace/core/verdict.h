// SPDX-License-Identifier: Apache-2.0
// Decides where a test packet was lost, from the summaries of the namespaces on its path.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "router/trace/core/summary.h"

namespace weft::trace {

// docs/reference/diagnosis.md explains them.
enum class Place : std::uint8_t { source, host, overlay, target, outside, unknown };
std::string_view to_string(Place place);

struct FarEvidence {
  std::string host;
  std::optional<Summary> summary{};
  // Without a summary, one of these says why.
  std::string link_problem{}, silence{};
};

struct Evidence {
  Probe probe;
  IpAddr client{};
  std::optional<Summary> source{};  // none: the host itself has sent the request
  bool source_leads_to_host = true;
  std::string host{};
  Summary near{};
  std::string owner{};  // of the request's destination as this host has left it; empty: no host
  std::optional<FarEvidence> far{};
  bool target_in_mesh = false;  // before any NAT
};

struct Finding {
  Place place = Place::unknown;
  std::string host{};
  std::string problem{};
  std::optional<Rule> rule{};
  bool in_reply = false;  // the rule drops the reply
  // Loss by chance looks the same, so it counts only if further attempts show nothing else.
  bool tentative = false;
  bool absent = false;                 // nobody has the destination
  std::optional<IpAddr> unresolved{};  // a neighbor probe for it may tell more
  bool source_changed = false;         // by NAT, on the way to a container
};

// Whether this host's summary leaves the answer to the host that the request went to.
bool needs_far_host(const Evidence& evidence);

// For an attempt that got no reply, or was refused.
Finding judge(const Evidence& evidence);

}  // namespace weft::trace
