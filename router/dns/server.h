// SPDX-License-Identifier: Apache-2.0
// The DNS server's sockets: UDP and TCP on each address it is told. dns::Zone knows the answers;
// what it does not know goes to upstream servers, for containers and this host alone.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <vector>

#include "base/endpoint.h"
#include "router/dns/core/zone.h"
#include "router/dns/upstream.h"
#include "router/io/event_loop.h"
#include "router/io/socket_store.h"

namespace weft::dns {

inline constexpr std::size_t kConnectionsMax = 64;
inline constexpr std::size_t kConnectionsOfOneClientMax = 16;
inline constexpr Duration kIdleMax = std::chrono::seconds(5);

struct Counters {  // of queries
  std::uint64_t local = 0;
  std::uint64_t forwarded = 0;  // and answered
  std::uint64_t failed = 0;     // nobody answered, or too many are open
};

class Listener;

class Server {
 public:
  // All outlive this.
  struct Parts {
    io::EventLoop& loop;
    const dns::Zone& zone;
    Upstream& upstream;
    // Who a client outside a listener's subnet is; empty: all are strangers.
    std::function<dns::Client(const IpAddr&)> classify{};
    // The servers for a client that has others than `upstream`; empty or null: it has not.
    std::function<Upstream*(const IpAddr&, dns::Client)> upstream_of{};
    io::SocketStore* sockets = nullptr;  // keeps the ports open while weaver restarts
  };
  explicit Server(Parts parts);
  Server(const Server&) = delete;
  Server& operator=(const Server&) = delete;
  ~Server();

  // `clients`: the subnet of the mesh's containers; none: everybody counts as one. Strangers get no
  // other names: an open resolver helps whoever forges the source of queries.
  Result<> open(Endpoint at, std::optional<IpNet> clients);
  void close(Endpoint at);
  // Between these two, datagrams wait in the sockets that are opened meanwhile.
  void hold() { held_ = true; }
  void release();
  std::vector<Endpoint> endpoints() const;
  const Counters& counters() const { return counters_; }

 private:
  Parts parts_;
  Counters counters_;
  bool held_ = false;
  std::map<Endpoint, std::shared_ptr<Listener>> listeners_;
};

}  // namespace weft::dns
