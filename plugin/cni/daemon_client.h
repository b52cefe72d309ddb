// SPDX-License-Identifier: Apache-2.0
// Client for the parts of the daemon's HTTP API that the plugin needs. Every failure becomes a
// Fault that names the daemon's address and says what to do. See docs/cni.md.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/address_mapping.h"
#include "plugin/cni/core/fault.h"
#include "plugin/cni/deadline.h"
#include "router/client/daemon_client.h"
#include "router/io/http_address.h"
#include "router/io/http_client.h"

namespace weft::cni {

// A number of the ring, or a subnet of them, and how the daemon maps it to addresses.
struct Allocation {
  Cidr number;
  AddressMapping mapping;
};

class DaemonClient {
 public:
  // `deadline` outlives this.
  DaemonClient(io::HttpAddress address, const Timeouts& timeouts, const Deadline& deadline)
      : address_(std::move(address)), timeouts_(timeouts), deadline_(deadline) {}

  // Without a subnet it uses the default one.
  Result<Allocation, Fault> allocate(const std::string& ident, std::optional<Cidr> subnet) const;
  Result<void, Fault> claim(const std::string& ident, Cidr address) const;
  Result<std::vector<Cidr>, Fault> lookup(const std::string& ident,
                                          std::optional<Cidr> subnet) const;
  // Releases all addresses of the ident. False: the daemon knows of none.
  Result<bool, Fault> release(const std::string& ident) const;
  // Releases an address if the daemon has claimed it without knowing for whom.
  void release_unnamed(Ipv4Addr address) const;
  Result<Allocation, Fault> default_subnet() const;
  Result<void, Fault> expose(Cidr address) const;
  Result<void, Fault> add_name(const std::string& container, const IpAddr& address,
                               const std::string& name, daemon_client::NameRole role) const;
  // All of the container, or those of one address.
  void remove_names(const std::string& container, std::optional<Ipv4Addr> address) const;
  struct NameServer {
    std::string address;
    std::vector<std::string> search;  // the mesh's domain, then the host's
  };
  // None: nobody answers for names on this host.
  std::optional<NameServer> name_server() const;
  // Checks that the daemon serves. Fault codes are those of STATUS.
  Result<void, Fault> ready() const;

 private:
  // `if_slow` is the hint for a timeout; empty for a request that the daemon answers at once.
  Result<std::string, Fault> ask(HttpCall call, Duration cap, std::string_view if_slow = {}) const;
  Fault unreachable(const Error& error, std::string_view if_slow = {}) const;

  io::HttpAddress address_;
  const Timeouts& timeouts_;
  const Deadline& deadline_;
};

}  // namespace weft::cni
