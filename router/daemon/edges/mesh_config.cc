// SPDX-License-Identifier: Apache-2.0
#include "router/daemon/edges/mesh_config.h"

#include <set>
#include <utility>

#include "base/printable.h"

namespace weft::daemon {

MeshConfig::MeshConfig(Parts parts) : parts_(std::move(parts)) {
  parts_.engine.on_config_news([this] {
    for (const auto& handler : handlers_)
      handler();
  });
}

std::string MeshConfig::nickname(PeerName peer) const {
  return printable(parts_.nickname(peer));
}

std::vector<ConfigHost> MeshConfig::hosts(trust::ConfigKind kind) const {
  const gossip::Node& node = parts_.peer.node();
  std::set<PeerName> names;
  for (const auto& [name, record] : node.topology().peers())
    names.insert(name);
  for (const auto& [name, key] : node.members().document().member_list) {
    if (!parts_.has_departed(name)) names.insert(name);
  }
  std::vector<ConfigHost> out;
  for (const PeerName name : names) {
    const gossip::PeerRecord* record = node.topology().find(name);
    const auto held = news().reports().find(name);
    const bool reports = held != news().reports().end() && !held->second.stale_since;
    ConfigHost host{.name = name,
                    .nickname = nickname(name),
                    .online = name == self() || node.reachable(name),
                    .supported = name == self() || reports ||
                                 (record != nullptr && peer::announces_config(*record))};
    if (reports) host.applied = trust::applied_in(held->second.report.fields, kind);
    if (host.applied) host.applied->problem = printable(host.applied->problem);
    out.push_back(std::move(host));
  }
  return out;
}

Result<> MeshConfig::offer(const trust::ConfigDocument& document,
                           std::function<void(const Result<void, Failure>&)> stored) {
  Result<> taken;
  parts_.engine.with_peer(
      [&](TimePoint now, auto& out) { taken = parts_.peer.offer_document(now, document, out); });
  if (!taken) return taken;
  parts_.on_signed(document.admin);
  parts_.engine.after_commit(
      [&engine = parts_.engine, stored = std::move(stored)] { stored(engine.stored()); });
  return {};
}

Result<> MeshConfig::set_field(std::uint8_t tag, std::optional<Bytes> value) {
  Result<> done;
  parts_.engine.with_peer([&](TimePoint now, auto&) {
    done = parts_.peer.set_report_field(now, tag, std::move(value));
  });
  return done;
}

}  // namespace weft::daemon
