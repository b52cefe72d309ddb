// SPDX-License-Identifier: Apache-2.0
// The open DNS server of the running weaver: its zone, its upstream servers, and who its clients
// are.
#pragma once

#include <functional>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "router/daemon/options/options.h"
#include "router/dns/resolv_conf.h"
#include "router/dns/server.h"
#include "router/host/linux/container_subnets.h"
#include "router/routes/decision.h"

namespace weft::daemon {

// What Docker's settings mean for the queries of its containers.
struct DockerClients {
  std::vector<Cidr> on_mesh;
  std::vector<IpNet> internal;  // subnets of networks without a way out
  // The servers that its operator has chosen for all containers; none: they use the host's.
  std::vector<io::StreamAddress> servers;
  bool search_mesh = false;  // all containers have the mesh's domain in their search list
};

using CurrentRoutes = std::function<std::span<const routes::Decision>()>;

class DnsSockets {
 public:
  // All outlive this.
  struct Parts {
    const Options& options;
    io::EventLoop& loop;
    Rng& rng;
    const dns::Directory& directory;
    const DockerClients& docker;
    io::SocketStore& store;
    CurrentRoutes routes;
    dns::ZoneConfig zone;
  };
  explicit DnsSockets(const Parts& parts);

  // The host's servers but this one: the host may ask us, which is no reason to ask ourselves.
  dns::Upstream::Servers host_servers();
  const dns::ResolvConf& resolv_conf() const { return resolv_conf_; }
  dns::Server& server() { return server_; }
  // The servers to which this client's queries are forwarded.
  dns::Upstream::Servers servers_for(const IpAddr& client);
  // Those of the host and of Docker that have stopped answering.
  dns::Upstream::Servers silent_servers() const;
  bool is_exit_silent() const { return uses_exit() && exit_upstream_.is_silent(); }

 private:
  bool uses_exit() const;
  dns::Upstream::Servers exit_servers() const;
  dns::Upstream::Servers without_ours(dns::Upstream::Servers servers) const;
  dns::Client classify(const IpAddr& client);
  dns::Upstream* upstream_of(const IpAddr& client, dns::Client kind);

  Parts parts_;
  SeededRng shuffling_;  // the order of addresses is no secret
  dns::Zone zone_;
  dns::ResolvConf resolv_conf_;
  dns::Upstream host_upstream_;
  dns::Upstream docker_upstream_;
  dns::Upstream exit_upstream_;
  dns::Server server_;
  linux_net::LocalSources local_;
  std::optional<TimePoint> listed_at_;
};

}  // namespace weft::daemon
