// SPDX-License-Identifier: Apache-2.0
#include "plugin/npc/agent/deny_log.h"

#include <algorithm>

#include "plugin/npc/core/objects.h"

namespace weft::npc {
namespace {

// The prefix with which the log prefixes of the core's rules begin.
constexpr std::string_view kPrefix = "weft ";

std::string_view protocol_word(std::uint8_t protocol) {
  switch (static_cast<Protocol>(protocol)) {
    case Protocol::tcp:
      return "TCP";
    case Protocol::udp:
      return "UDP";
    case Protocol::sctp:
      return "SCTP";
    case Protocol::icmp:
    case Protocol::any:
      break;
  }
  return "";
}

std::string named(const char* label, const std::string& pod) {
  return pod.empty() ? "" : std::string(label) + pod;
}

}  // namespace

std::optional<std::string> DenyLog::on_packet(TimePoint now, const linux_net::LoggedPacket& packet,
                                              const NodePolicy& policy) {
  const std::string_view protocol = protocol_word(packet.protocol);
  if (protocol.empty() || !packet.opens || !packet.prefix.starts_with(kPrefix)) return std::nullopt;
  const Attempt attempt{packet.from.ip, packet.to, packet.protocol};
  const auto known = told_.find(attempt);
  if (known != told_.end() && now < known->second.at + kDenyRepeat) {
    ++known->second.since;
    known->second.last = now;
    return std::nullopt;
  }
  const std::uint64_t times = known == told_.end() ? 0 : known->second.since;
  const auto why = policy.why(packet.prefix.substr(kPrefix.size()));
  told_[attempt] = {.at = now, .last = now, .why = why ? why->words() : ""};
  forget(now);
  std::string out =
      std::string(protocol) + " connection from " + packet.from.text() + " to " + packet.to.text();
  out += mode_ == Mode::audit ? " would be blocked by Weave NPC." : " blocked by Weave NPC.";
  if (why) out += " " + why->text();
  out +=
      named(" from=", policy.pod_at(packet.from.ip)) + named(" to=", policy.pod_at(packet.to.ip));
  if (times > 0) out += " more=" + std::to_string(times);
  return out;
}

std::vector<DenyLog::Refused> DenyLog::refused(TimePoint now) const {
  std::vector<Refused> out;
  if (mode_ == Mode::audit) return out;
  for (const auto& [attempt, told] : told_) {
    const auto& [from, to, protocol] = attempt;
    if (now >= told.last + kDenyRepeat) continue;
    out.push_back({.from = from,
                   .to = to,
                   .protocol = std::string(to_string(static_cast<Protocol>(protocol))),
                   .why = told.why});
  }
  return out;
}

void DenyLog::forget(TimePoint now) {
  if (told_.size() <= kDenialsMax) return;
  std::erase_if(told_, [&](const auto& entry) { return now >= entry.second.at + kDenyRepeat; });
  if (told_.size() <= kDenialsMax) return;
  told_.erase(std::min_element(told_.begin(), told_.end(), [](const auto& a, const auto& b) {
    return a.second.at < b.second.at;
  }));
}

}  // namespace weft::npc
