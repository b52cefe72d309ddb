// SPDX-License-Identifier: Apache-2.0
// Keeps the hosts' DNS names equal to the table of hosts, and explains why one does not resolve.
#pragma once

#include <optional>
#include <string>
#include <tuple>
#include <vector>

#include "base/condition.h"
#include "router/daemon/options/options.h"
#include "router/dns/core/directory.h"
#include "router/dns/core/host_names.h"
#include "router/health/host_table.h"

namespace weft::gossip {
class Node;
}

namespace weft::daemon {

class HostNetwork;

class HostZone {
 public:
  struct Parts {  // all of them outlive this
    const Options& options;
    const health::HostTable& table;
    const gossip::Node& node;
    const HostNetwork& network;
  };
  explicit HostZone(const Parts& parts) : parts_(parts) {}

  const dns::HostNames& names() const;
  // With the domain; empty if it does not resolve to this host.
  std::string own_name() const;
  // Why this host cannot have its name, even with an address; empty if it can.
  std::string obstacle() const;
  // One registered name that a host's name hides; empty if there is none.
  std::string hidden_entry(const dns::Directory& registered) const;
  PeerName self() const;
  bool is_in_range(const IpAddr& address) const;

 private:
  // The table's revision, the number of invited hosts, and this host's addresses.
  using Stamp = std::tuple<std::uint64_t, std::size_t, std::vector<IpAddr>>;

  std::string full_name(const std::string& label) const;

  Parts parts_;
  mutable std::optional<Stamp> stamp_;
  mutable dns::HostNames names_;  // computed on demand, so unused names cost nothing
};

}  // namespace weft::daemon
