// SPDX-License-Identifier: Apache-2.0
// The open DNS server of the running weaver: its zone, its upstream servers, and who its clients
// are.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "router/daemon/options/options.h"
#include "router/host/linux/container_subnets.h"
#include "router/name_server/resolv_conf.h"
#include "router/name_server/server.h"

namespace weft::daemon {

// What Docker's settings mean for the queries of its containers.
struct DockerClients {
  std::vector<Cidr> on_mesh;
  std::vector<IpNet> internal;  // subnets of networks without a way out
  // The servers that its operator has chosen for all containers; none: they use the host's.
  std::vector<io::StreamAddress> servers;
  bool search_mesh = false;  // all containers have the mesh's domain in their search list
};

class DnsSockets {
 public:
  // All outlive this.
  struct Parts {
    const Options& options;
    io::EventLoop& loop;
    Rng& rng;
    const names::Directory& directory;
    const DockerClients& docker;
    io::SocketStore& store;
  };
  explicit DnsSockets(const Parts& parts);

  // The host's servers but this one: the host may ask us, which is no reason to ask ourselves.
  name_server::Upstream::Servers host_servers();
  const name_server::ResolvConf& resolv_conf() const { return resolv_conf_; }
  name_server::Server& server() { return server_; }

 private:
  name_server::Upstream::Servers without_ours(name_server::Upstream::Servers servers) const;
  names::Client classify(const IpAddr& client);
  name_server::Upstream* upstream_of(const IpAddr& client, names::Client kind);

  Parts parts_;
  SeededRng shuffling_;  // the order of addresses is no secret
  names::Zone zone_;
  name_server::ResolvConf resolv_conf_;
  name_server::Upstream host_upstream_;
  name_server::Upstream docker_upstream_;
  name_server::Server server_;
  linux_net::LocalSources local_;
  std::optional<TimePoint> listed_at_;
};

}  // namespace weft::daemon
