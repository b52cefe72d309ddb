// SPDX-License-Identifier: Apache-2.0
// Resolves host names on a helper thread, because getaddrinfo blocks for as long as a DNS server
// is silent.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "base/endpoint.h"
#include "router/io/helper_thread.h"
#include "router/io/stream_address.h"

namespace weft::io {

class Resolver {
 public:
  using OnDone = std::function<void(Result<std::vector<Endpoint>>)>;
  // The destructor does not wait for a lookup under way, whose callback never comes.
  explicit Resolver(EventLoop& loop) : helper_(loop) {}

  // Calls back on the loop's thread. A literal address needs no server. The ports are 0.
  // not_found: the name has no address of these families. Never called from inside resolve().
  void resolve(std::string host, SocketFamilies families, OnDone done);

  // The same for IPv4 and IPv6, in the order in which they should be tried.
  using OnAddresses = std::function<void(Result<std::vector<StreamAddress>>)>;
  void resolve(std::string host, std::uint16_t port, OnAddresses done);

 private:
  void look_up(std::string host, std::uint16_t port, int family, OnAddresses done);

  HelperThread helper_;
};

}  // namespace weft::io
