// SPDX-License-Identifier: Apache-2.0
// The part of Daemon that opens its HTTP servers.
#include <utility>

#include "router/config/file_access.h"
#include "router/daemon/control/log.h"
#include "router/daemon/daemon.h"
#include "router/daemon/diagnosis/trace_relay.h"
#include "router/daemon/edges/mesh_config.h"
#include "router/daemon/health_monitor.h"
#include "router/daemon/membership/config_api.h"
#include "router/daemon/membership/membership.h"
#include "router/daemon/membership/trust_api.h"

namespace weft::daemon {

Result<void, Failure> Daemon::open_api() {
  open_local_api();
  if (auto done = listen_http(options_.http_addr, "--http-addr", api_.control_handler()); !done) {
    if (options_.http_addr_given) return done;
    log(LogLevel::warning, "main",
        done.error().text +
            "; serving without an API, so neither 'weave' nor the CNI plugin can reach this "
            "daemon: choose another --http-addr");
  }
  if (auto done = listen_http(options_.status_addr, "--status-addr", api_.status_handler()); !done)
    return done;
  return listen_http(options_.metrics_addr, "--metrics-addr", api_.metrics_handler());
}

Result<void, Failure> Daemon::listen_http(const std::string& at, std::string_view flag,
                                          io::HttpHandler handler) {
  if (at.empty()) return {};
  auto address = io::HttpAddress::parse(at.starts_with(':') && families().ipv6 ? "[::]" + at : at);
  if (!address) {
    return Failure::of(address.error(), std::string(flag) + " " + at,
                       "use an address such as 127.0.0.1:6784, or the path of a unix socket");
  }
  auto server = io::HttpServer::listen(loop_, *address, std::move(handler));
  if (!server) {
    const std::string why = config::why_refused(at, server.error().sys_errno);
    return Failure::of(server.error(), std::string(flag) + " " + at,
                       why.empty() ? "is another weaver or Weave running there?" : why);
  }
  servers_.push_back(std::move(*server));
  log(LogLevel::info, "main", "HTTP for " + std::string(flag.substr(2)) + " on " + at);
  return {};
}

// The daemon runs even without these sockets. Other nodes' policies then learn of new pods from the
// API server, seconds later, and the secret cannot be changed on this host.
void Daemon::open_local_api() {
  const std::string trust = trust_socket_path(options_.db_prefix);
  membership_ = std::make_unique<Membership>(
      Membership::Parts{.loop = loop_,
                        .engine = *engine_,
                        .state = state_,
                        .peer = *peer_,
                        .nickname = [this](PeerName peer) { return nickname(peer); },
                        .directory = [this] { return config_->directory(); },
                        .on_signed = [this](const auto& admin) { health_->on_signed(admin); },
                        .restart = [this] { restart(); },
                        .options = options_,
                        .families = families()});
  trust_api_ = std::make_unique<TrustApi>(*membership_);
  auto secrets = io::HttpServer::listen(loop_, io::HttpAddress{io::UnixPath{trust}},
                                        config_handler(*config_, trust_api_->handler()));
  if (secrets) {
    servers_.push_back(std::move(*secrets));
  } else {
    log(LogLevel::warning, "main",
        trust + ": " + to_string(secrets.error()) + "; weave secret does not work on this host");
  }
  const std::string path = local_socket_path(options_.db_prefix);
  auto server = io::HttpServer::listen(loop_, io::HttpAddress{io::UnixPath{path}},
                                       traces_->handler(local_api_.handler()));
  if (server) return servers_.push_back(std::move(*server));
  log(LogLevel::warning, "main",
      path + ": " + to_string(server.error()) +
          "; weave-npc cannot announce new pods to other hosts");
}

}  // namespace weft::daemon
