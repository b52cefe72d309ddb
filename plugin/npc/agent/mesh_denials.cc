// SPDX-License-Identifier: Apache-2.0
#include "plugin/npc/agent/mesh_denials.h"

#include <algorithm>
#include <cctype>

namespace weft::npc {

namespace {

std::string protocol_label(std::optional<rules::Protocol> protocol, std::uint8_t number) {
  if (!protocol) return "IP protocol " + std::to_string(number);
  std::string out(rules::to_string(*protocol));
  std::ranges::transform(out, out.begin(), [](char c) { return static_cast<char>(c - 'a' + 'A'); });
  return out;
}

}  // namespace

void MeshDenials::on_packet(TimePoint now, linux_net::LoggedPacket packet, const MeshRules& mesh) {
  if (!packet.opens) return;
  if (waiting_.size() < kDenialsMax) {
    rules::End from = mesh.directory.at(packet.from.ip), to = mesh.directory.at(packet.to.ip);
    waiting_.push_back({now + kWaitForNames, std::move(packet), std::move(from), std::move(to)});
  } else {
    ++lost_;
  }
}

std::optional<TimePoint> MeshDenials::next_deadline() const {
  return waiting_.empty() ? std::nullopt : std::optional(waiting_.front().until);
}

std::vector<std::string> MeshDenials::on_deadline(TimePoint now, const MeshRules& mesh) {
  std::erase_if(logged_, [&](const auto& entry) { return now >= entry.second.at + kDenyRepeat; });
  std::vector<std::string> out;
  for (; !waiting_.empty() && waiting_.front().until <= now; waiting_.pop_front()) {
    if (auto line = record(now, waiting_.front(), mesh)) out.push_back(std::move(*line));
  }
  return out;
}

std::optional<std::string> MeshDenials::record(TimePoint now, const Waiting& waiting,
                                               const MeshRules& mesh) {
  const rules::Directory& directory = mesh.directory;
  const linux_net::LoggedPacket& packet = waiting.packet;
  const auto named = [&](const rules::End& before) {
    rules::End current = directory.at(before.address);
    return current.names.empty() && !before.names.empty() ? before : current;
  };
  const auto protocol = rules::protocol_of(packet.protocol, packet.to.ip.family());
  const rules::Attempt attempt{named(waiting.from), named(waiting.to), protocol, packet.to.port};
  // It came before its container was known.
  if (rules::Judge(mesh.set, directory).decide(attempt).allowed) return std::nullopt;
  totals_.add(directory, attempt);
  const bool enforced = mesh.set.mode == rules::Mode::enforce;
  if (logged_.size() >= kDenialsMax) return std::nullopt;
  const auto [at, added] =
      logged_.try_emplace({packet.from.ip, packet.to, packet.protocol}, Logged{now, enforced});
  if (!added && std::exchange(at->second.enforced, enforced) == enforced) return std::nullopt;
  const auto end = [&](const Endpoint& one) {
    return packet.to.port == 0 ? one.ip.text() : one.text();
  };
  const auto label = [&](const rules::End& one) {
    return one.host.known() ? directory.label_of(one) : "unknown";
  };
  return protocol_label(protocol, packet.protocol) + " connection from " + end(packet.from) +
         " to " + end(packet.to) + (enforced ? " denied" : " would be denied") +
         " by access rules. from=" + label(attempt.from) + " to=" + label(attempt.to);
}

std::vector<DenyLog::Refused> MeshDenials::refused(TimePoint now) const {
  std::vector<DenyLog::Refused> out;
  for (const auto& [attempt, logged] : logged_) {
    const auto& [from, to, number] = attempt;
    const auto protocol = rules::protocol_of(number, to.ip.family());
    if (!logged.enforced || now >= logged.at + kDenyRepeat || !protocol || to.port == 0) continue;
    out.push_back({from, to, std::string(rules::to_string(*protocol)), "no access rule allows it"});
  }
  return out;
}

}  // namespace weft::npc
