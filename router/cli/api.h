// SPDX-License-Identifier: Apache-2.0
// The commands' client of the daemon's HTTP API. Failures become sentences that say what was asked,
// at which address, and what to do.
#pragma once

#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/address_mapping.h"
#include "router/cli/context.h"
#include "router/io/http.h"
#include "router/io/http_client.h"

namespace weft::cli {

inline constexpr unsigned kBadRequest = 400;
inline constexpr unsigned kNotFound = 404;
// The status of a change that is in effect, though the disk has refused it.
inline constexpr unsigned kNotStoredYet = 507;

// For replies whose body is of no interest.
template <class T>
Result<void, Failure> without_value(const Result<T, Failure>& result) {
  if (!result) return result.error();
  return {};
}

// weaver's socket for root.
io::HttpAddress local_socket(const Context& context);
// weave-npc's socket.
io::HttpAddress policy_socket(const Context& context);
// Where a weaver logs that systemd does not run.
std::string weaver_log_file(const Context& context);

class Api {
 public:
  explicit Api(const Context& context) : context_(context) {}

  struct Request {
    std::string method = "GET";
    std::string target;
    std::vector<std::pair<std::string, std::string>> form{};
    bool wants_json = false;
    std::string token{};  // empty: none
    std::optional<Duration> timeout = std::chrono::seconds(30);
  };
  // Any reply but a success becomes a Failure with the daemon's text.
  Result<std::string, Failure> ask(const Request& request) const;
  // The same, for requests of the client library.
  Result<std::string, Failure> send(const HttpCall& call) const;
  // For requests that weaver answers when there are addresses: what it waits for is told on stderr
  // if that takes long, and is the Failure if it takes too long.
  Result<std::string, Failure> await(const Request& request) const;
  // For reading: tries the status address if nobody answers at the other. `ready` becomes false
  // when the daemon says that it is not ready yet; the body is complete all the same.
  Result<std::string, Failure> read(const Request& request, bool* ready = nullptr) const;
  // The report's JSON with the hosts, the address ring and the conditions.
  Result<std::string, Failure> mesh_report() const;

  // If address allocation is off, no address is held, and fixed ones need no claim; only allocate()
  // is a Failure then.
  Result<std::vector<Cidr>, Failure> lookup(const std::string& ident,
                                            std::optional<Cidr> subnet) const;
  Result<AddressMapping, Failure> mapping() const;
  Result<void, Failure> await_ring() const;
  Result<Cidr, Failure> allocate(const std::string& ident, std::optional<Cidr> subnet) const;
  Result<void, Failure> claim(const std::string& ident, Cidr address) const;
  Result<void, Failure> release(const std::string& ident, Ipv4Addr address) const;

  struct Owned {
    std::string ident;
    std::vector<Cidr> addresses;
  };
  Result<std::vector<Owned>, Failure> owned() const;

 private:
  std::string what_is_awaited() const;

  const Context& context_;
};

}  // namespace weft::cli
