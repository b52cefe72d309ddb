// SPDX-License-Identifier: Apache-2.0
// The part of Daemon that configures the peer, and tells it what only the daemon knows.
#include <algorithm>
#include <utility>

#include "base/printable.h"
#include "router/daemon/control/log.h"
#include "router/daemon/daemon.h"
#include "router/daemon/edges/engine.h"
#include "router/daemon/edges/mesh_config.h"
#include "router/daemon/edges/mesh_driver.h"
#include "router/daemon/health_monitor.h"
#include "router/daemon/membership/lease_guard.h"
#include "router/daemon/membership/token_join.h"
#include "router/daemon/options/mesh_options.h"
#include "router/dataplane/dataplane.h"
#include "router/peer/peer.h"

namespace weft::daemon {

peer::PeerConfig Daemon::peer_config() {
  const PeerUid uid{rng_.next() | 1};  // 0 would mean "unknown"
  peer::PeerConfig config{.node = {.name = identity_.name,
                                   .nickname = options_.nickname,
                                   .uid = uid,
                                   .secrets = options_.passwords,
                                   .newest_forms = options_.newest_password_forms,
                                   .port = options_.port,
                                   .conn_limit = options_.conn_limit,
                                   .partial_mesh = !options_.conn_limit_given,
                                   .discovery = options_.discovery,
                                   .trusted_subnets = options_.trusted_subnets,
                                   .overlays = overlays_,
                                   .short_id = kernel_.path && kernel_.path->held()
                                                   ? std::optional(kernel_.path->held()->own)
                                                   : std::nullopt},
                          .allocator = std::nullopt,
                          .nicknames = stored_.nicknames};
  config.address_book = stored_.address_book;
  config.other_addresses = stored_.other_addresses;
  config.documents = stored_.documents;
  config.node.pods6 = mapping_of(options_).prefix();
  config.node.families = families();
  config.node.extra_port = options_.extra_port;
  config.node.http_proxy = options_.http_proxy.has_value();
  config.node.rekey_interval = options_.rekey_interval;
  config.node.answers_ping = true;
  config.node.machine = machine_.state();
  config.node.options = mesh_options(options_);
  config.node.guest_checks = {.wall = [this] { return loop_.wall_offset(); },
                              .is_reserved = std::bind_front(&Daemon::is_nickname_reserved, this)};
  config.suspended = time_suspended;
  config.is_admin_host = [this] {
    return health_->is_admin_host();
  };
  // Names of before --no-dns are removed at the start: nobody would keep them up.
  if (options_.dns.names || !stored_.names.empty())
    config.names = {.wall = loop_.wall_offset(), .stored = stored_.names};
  if (encrypts()) {
    config.node.host_key = host_key();
    config.node.trust = stored_.trust;
    config.node.pairs = edges_.tap && !allowed_aeads(options_).empty();
    config.node.direct_paths = edges_.direct_port != 0;
  }
  if (options_.ipam) {
    config.allocator = ipam::AllocatorConfig{.name = identity_.name,
                                             .uid = uid,
                                             .nickname = options_.nickname,
                                             .universe = options_.ipam->range,
                                             .default_subnet = options_.ipam->default_subnet,
                                             .init = options_.ipam->init,
                                             .wall = loop_.wall_offset()};
  }
  return config;
}

// Other hosts know us by this key, so it is made once. If the disk refuses it, we still join the
// mesh: the key is held in memory, and stored when that is possible.
crypto::HostKeyPair Daemon::host_key() {
  auto stored = store_->host_key();
  if (stored && *stored) return std::move(**stored);
  if (!stored) {
    log(LogLevel::warning, "store",
        store_->path() + ": " + to_string(stored.error()) + "; generating a new host key");
  }
  auto key = crypto::HostKeyPair::generate(rng_);
  const auto copy =
      std::make_shared<crypto::HostKeyPair>(crypto::HostKeyPair::from_seed(key.seed().clone()));
  const auto write = [copy](Store& store) {
    return store.set_host_key(*copy);
  };
  if (const Result<> written = write(*store_); !written) {
    log(LogLevel::warning, "store",
        store_->path() + ": " + to_string(written.error()) +
            "; the host key is held in memory until it can be stored");
    state_.set(StateWriter::Setting::host_key, write);
  }
  return key;
}

bool Daemon::is_nickname_reserved(PeerName guest, const std::string& wanted) const {
  return std::ranges::any_of(
      config_->directory().resolve(printable(wanted)), [&](const trust::HostEntry& host) {
        return host.name != guest && host.holds_nickname() && !health_->is_leaving(host.name);
      });
}

Result<void, Failure> Daemon::rejoin() {
  const auto now = static_cast<std::uint64_t>(loop_.wall_offset().unix_seconds(loop_.now()));
  auto possible = check_rejoin(options_, peer_->node().members().document().admin, now);
  if (possible) possible = state_.writable();
  if (!possible || !ready_) return possible;
  log(LogLevel::warning, "main", "this host has expired: joining again under a new name and key");
  restart();
  end_ = End::rejoin;
  return {};
}

void Daemon::keep_neighbors() {
  dataplane_->on_lan_subnets(mesh_->subnets());
  engine_->on_mesh(&gossip::Node::expect_peers, health_->awaited_replacements());
  engine_->with_peer([this](TimePoint now, auto& out) {
    peer_->find_lan_neighbors(now, mesh_->subnets(), out);
    const auto& reports = peer_->config_news().reports();
    if (std::ranges::none_of(reports,
                             [](const auto& one) { return one.second.stale_since.has_value(); }))
      return;
    for (const dataplane::RelayedPeer& relayed : dataplane_->relayed()) {
      if (relayed.direct) peer_->on_direct_path(now, relayed.peer);
    }
  });
}

void Daemon::keep_machine() {
  const gossip::Node& node = peer_->node();
  const TimePoint now = loop_.now();
  machine_.on_mesh(now, {.connected = node.load().connections != 0,
                         .collides = node.name_collides(now),
                         .yielded = node.yielded()});
  const StoredMachine& record = machine_.to_store();
  if (std::exchange(stored_.machine, record) == record) return;
  state_.set(StateWriter::Setting::machine,
             [record](Store& store) { return store.set_machine(record); });
  if (machine_.state() == gossip::MachineState::unchanged) peer_->adopt_machine();
}

trust::JoinState Daemon::join_state() const {
  return trust::join_state(options_.passwords, peer_->node().members());
}

}  // namespace weft::daemon
