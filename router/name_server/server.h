// SPDX-License-Identifier: Apache-2.0
// The name server's sockets: UDP and TCP on each address it is told. names::Zone knows the answers;
// what it does not know goes to upstream servers, for containers and this host alone.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <vector>

#include "base/endpoint.h"
#include "router/io/event_loop.h"
#include "router/name_server/upstream.h"
#include "router/names/zone.h"

namespace weft::name_server {

inline constexpr std::size_t kConnectionsMax = 64;
inline constexpr std::size_t kConnectionsOfOneClientMax = 16;
inline constexpr Duration kIdleMax = std::chrono::seconds(5);

struct Counters {  // of questions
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
    const names::Zone& zone;
    Upstream& upstream;
  };
  explicit Server(Parts parts);
  Server(const Server&) = delete;
  Server& operator=(const Server&) = delete;
  ~Server();

  // `clients`: who may ask for names that are not ours; none: everybody. An open resolver helps
  // whoever forges the source of questions.
  Result<> open(Endpoint at, std::optional<IpNet> clients);
  void close(Endpoint at);
  std::vector<Endpoint> endpoints() const;
  const Counters& counters() const { return counters_; }

 private:
  Parts parts_;
  Counters counters_;
  std::map<Endpoint, std::shared_ptr<Listener>> listeners_;
};

}  // namespace weft::name_server
