// SPDX-License-Identifier: Apache-2.0
#include "gossip/node.h"

#include <utility>

#include "base/ensure.h"

namespace weft::gossip {

namespace {

PeerRecord own_record(const NodeConfig& config, Rng& rng) {
  PeerRecord record{
      .name = config.name,
      .nickname = config.nickname.substr(0, kNicknameMax),
      .uid = config.uid,
      .short_id = config.short_id ? config.short_id : ShortId::make(rng.below(ShortId::kMax + 1))};
  if (config.host_key) {
    record.signer = {.key = config.host_key->public_key(),
                     .abilities = static_cast<std::uint8_t>(
                         (config.pairs ? Signer::kPairs | Signer::kRemembersKeys : 0) |
                         (config.answers_ping ? Signer::kPing : 0) |
                         (config.signed_config ? Signer::kConfig : 0) |
                         (config.pairs && config.direct_paths ? Signer::kDirectPaths : 0))};
  }
  return record;
}

}  // namespace

Node::Node(NodeConfig config, Rng& rng, const ChannelStates& channels)
    : config_(std::move(config)),
      topology_(own_record(config_, rng)),
      routes_(config_.name),
      pairing_(config_.trust.signers),
      trust_({.name = config_.name,
              .host = own_keys(),
              .given = config_.secrets,
              .newest_forms = config_.newest_forms,
              .stored = std::move(config_.trust)},
             rng, topology_, routes_, config_.guest_checks),
      signing_({.host = own_keys()}, trust_, topology_),
      exchange_(topology_, signing_, routes_, rng),
      outbox_(config_.name, channels, exchange_),
      connector_({.port = config_.port,
                  .conn_limit = config_.conn_limit,
                  .http_proxy = config_.http_proxy},
                 rng),
      rng_(rng),
      channels_(channels),
      surrogates_(rng),
      discovery_({.enabled = config_.discovery,
                  .port = config_.port,
                  .conn_limit = config_.conn_limit,
                  .partial_mesh = config_.partial_mesh,
                  .families = config_.families}) {
  ensure(config_.secrets.empty() || config_.host_key, "a mesh with a password has host keys");
  config_.nickname.resize(std::min(config_.nickname.size(), kNicknameMax));
  routes_.recalculate(topology_.peers());
}

void Node::on_resolved(TimePoint now, std::string_view host, std::vector<Endpoint> addresses,
                       std::string_view error, Effects& out) {
  const EventScope event(*this, now, out);
  connector_.on_resolved(now, host, std::move(addresses), error);
  target_peers_.prune();
  run_connector_now();
}

void Node::on_network_change(TimePoint now, Effects& out) {
  const EventScope event(*this, now, out);
  connector_.retry_now(now);
  run_connector_now();
}

void Node::on_overlay_failed(TimePoint now, LinkId link, std::string_view reason, Effects& out) {
  const EventScope event(*this, now, out);
  close_link(link, {.reason = "overlay: " + std::string(reason), .end = LinkEnd::no_overlay});
}

void Node::broadcast(TimePoint now, Channel channel, Effects& out) {
  relay_broadcast(now, channel, config_.name, out);
}

void Node::on_channel_error(TimePoint now, LinkId link, std::string_view reason, Effects& out) {
  const EventScope event(*this, now, out);
  close_link(link, {.reason = std::string(reason)});
  check_remaining_rings();
}

Result<> Node::connect(TimePoint now, const std::vector<std::string>& targets, bool replace,
                       Effects& out) {
  const EventScope event(*this, now, out);
  start();
  std::vector<Target> good;
  Result<> result;
  for (const auto& text : targets) {
    auto target = Target::parse(text);
    if (target) {
      good.push_back(std::move(*target));
      continue;
    }
    result = target.error();
    out.emplace_back(LogLine{LogLevel::warning, "mesh", "", text,
                             "invalid peer address: " + to_string(target.error())});
  }
  if (connector_.add(now, good, replace)) out.emplace_back(TargetsChanged{});
  if (replace) book_.clear();
  target_peers_.prune();
  run_connector_now();
  return result;
}

void Node::forget(TimePoint now, const std::vector<std::string>& targets, Effects& out) {
  const EventScope event(*this, now, out);
  if (connector_.forget(targets)) out.emplace_back(TargetsChanged{});
  forget_addresses(targets);
  target_peers_.prune();
  run_connector_now();
}

const std::vector<std::string>& Node::targets() const {
  return connector_.texts();
}

PeerName Node::name() const {
  return config_.name;
}

bool Node::knows(PeerName peer) const {
  return topology_.find(peer) != nullptr;
}

std::size_t Node::active_target_count() const {
  return connector_.active_count();
}

}  // namespace weft::gossip
