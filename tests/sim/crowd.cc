// SPDX-License-Identifier: Apache-2.0
// This file puts other hosts' data directly into the gate, so it needs -fno-access-control.
#include "tests/sim/crowd.h"

#include <ctime>
#include <utility>

#include "base/mix.h"
#include "gossip/signed_record.h"
#include "gossip/trust/report_fields.h"
#include "router/health/health_wire.h"

namespace weft::sim {
namespace {

using namespace std::chrono_literals;

constexpr std::size_t kLinksPerHost = 28;
constexpr std::uint16_t kGossipPort = 6783;
constexpr std::uint32_t kAddressesInUse = 200;  // of each host's range

ScaleOptions gate_options(std::size_t hosts, const std::string& password) {
  ipam::InitSeed seed{{Crowd::kRealName}};
  for (std::size_t id = 0; id < hosts; ++id)
    seed.peers.push_back(ScaleWorld::name(id));
  ScaleOptions options{.hosts = 1, .ipam_init = seed, .password = true, .seeds = 0};
  options.configure = [password](std::size_t, peer::PeerConfig& config, auto&) {
    config.node.discovery = false;
    config.node.secrets.clear();
    config.node.secrets.emplace_back(password);
    // The simulator's clock starts at one hour.
    config.names.emplace().wall.since_epoch =
        std::chrono::system_clock::now().time_since_epoch() - 1h;
  };
  return options;
}

gossip::ConnectionRecord connection(std::size_t from, std::size_t to) {
  return {ScaleWorld::name(to), Endpoint{ScaleWorld::address(to), kGossipPort}, from < to, true};
}

}  // namespace

Crowd::Crowd(std::size_t hosts, std::size_t names_per_host, const std::string& password)
    : world_(gate_options(hosts, password)) {
  world_.run_for(1s);
  std::vector<std::size_t> all;
  for (std::size_t id = 0; id < hosts; ++id) {
    auto key = crypto::HostKeyPair::generate(world_.rng());
    gossip::PeerRecord record{.name = ScaleWorld::name(id),
                              .nickname = "worker-" + std::to_string(id) + ".example.internal",
                              .uid = {world_.rng().next() | 1U},
                              .short_id = ShortId::make(id % 4096),
                              .signer = gossip::Signer{key.public_key(), 31}};
    hosts_.push_back({.key = std::move(key), .record = std::move(record), .names = {}});
    all.push_back(id);
  }
  world_.call(0, [&](peer::Peer& gate, auto&) {
    for (const std::size_t to : neighbors(0))
      gate.node_.topology_.add_connection(connection(0, to));
  });
  tell_records(all);
  for (std::size_t id = 1; id < hosts; ++id) {
    tell_report(id);
    while (hosts_[id].names.size() < names_per_host)
      hosts_[id].names.push_back(new_container(id));
    if (names_per_host != 0) tell_names(id, hosts_[id].names);
  }
}

std::vector<std::size_t> Crowd::neighbors(std::size_t id) const {
  std::vector<std::size_t> out;
  for (std::size_t other = 0; other < hosts_.size(); ++other) {
    if (other != id && gossip::LinkPlan::selects(ScaleWorld::name(id), ScaleWorld::name(other),
                                                 kLinksPerHost, hosts_.size()))
      out.push_back(other);
  }
  return out;
}

dns::Entry Crowd::new_container(std::size_t id) {
  std::string container = std::to_string(mix(++serial_));
  container.resize(64, '0');
  // An allocation changes the free count, and thereby the version, of the host's ring entry.
  auto& range = world_.hosts_[0]->peer->allocator_->ring_.data_.entries[id];
  ++range.version;
  const auto offset = static_cast<std::uint32_t>(1 + mix(serial_) % kAddressesInUse);
  return {container, ScaleWorld::name(id), range.token + offset,
          "web-" + container.substr(0, 12) + ".weave.local."};
}

void Crowd::tell_records(const std::vector<std::size_t>& ids) {
  std::vector<gossip::PeerRecord> told;
  for (const std::size_t id : ids) {
    if (id == 0) continue;
    gossip::PeerRecord& record = hosts_[id].record;
    record.connections.clear();
    for (const std::size_t to : neighbors(id))
      if (to != stopped_) record.connections.push_back(connection(id, to));
    ++record.version;
    gossip::sign(record, hosts_[id].key);
    told.push_back(record);
  }
  world_.call(0, [&](peer::Peer& gate, peer::PeerEffects& out) {
    peer::Peer::MeshTurn turn{gate, world_.now(), out};
    const gossip::Node::EventScope event(gate.node_, world_.now(), turn.raised);
    gossip::News news;
    for (const auto& [name, since] : gate.node_.topology_.apply(told).changed)
      news[name] = {.since = since};
    gate.node_.exchange_.relay(ScaleWorld::name(1), news);
    gate.node_.recalculate_routes();
  });
}

void Crowd::tell_report(std::size_t id) {
  trust::HostReport report{
      .name = ScaleWorld::name(id), .uid = hosts_[id].record.uid, .version = ++serial_};
  report.fields[trust::kHealthTag] = health::write({.version = "0.4.0", .containers = 100});
  trust::sign(report, hosts_[id].key);
  Bytes message;
  trust::append_entry(message, report);
  broadcast(gossip::Channel::config, id, std::move(message));
}

void Crowd::tell_names(std::size_t id, std::vector<dns::Entry> entries) {
  auto& news = *world_.hosts_[0]->peer->name_news_;
  broadcast(gossip::Channel::nameserver, id, news.message(world_.now(), std::move(entries)));
}

void Crowd::broadcast(gossip::Channel channel, std::size_t id, Bytes payload) {
  world_.call(0, [&](peer::Peer& gate, peer::PeerEffects& out) {
    peer::Peer::MeshTurn turn{gate, world_.now(), out};
    turn.raised.emplace_back(gossip::ChannelMessage{
        {}, channel, gossip::Delivery::broadcast, ScaleWorld::name(id), std::move(payload)});
  });
}

void Crowd::replace_named_container() {
  const std::size_t id = random_host();
  if (hosts_[id].names.empty()) return;
  dns::Entry& entry = hosts_[id].names[world_.rng().below(hosts_[id].names.size())];
  ++entry.version;
  entry.tombstone = std::time(nullptr);
  tell_names(id, {entry});
  entry = new_container(id);
  tell_names(id, {entry});
}

void Crowd::start_pod() {
  const std::size_t id = random_host();
  const dns::Entry container = new_container(id);
  const gossip::PodAddress pod{.origin = ScaleWorld::name(id),
                               .version = serial_,
                               .address = container.address.last_32_bits(),
                               .uid = container.container.substr(0, 36),
                               .name_space = "default",
                               .name = container.name.substr(0, 16)};
  broadcast(gossip::Channel::pods, id, gossip::write_pod_addresses({pod}));
}

void Crowd::stop_host() {
  start_host();
  stopped_ = random_host();
  tell_records(neighbors(*stopped_));
}

void Crowd::start_host() {
  const auto id = std::exchange(stopped_, std::nullopt);
  if (!id) return;
  hosts_[*id].record.uid = {world_.rng().next() | 1U};
  auto changed = neighbors(*id);
  changed.push_back(*id);
  tell_records(changed);
  tell_report(*id);
}

}  // namespace weft::sim
