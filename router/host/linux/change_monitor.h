// SPDX-License-Identifier: Apache-2.0
// Netlink notifications of changes to the host's network by any program: interfaces, addresses,
// traffic control, nftables. iptables-legacy sends no notifications of its rules.
#pragma once

#include <memory>
#include <string>

#include "base/result.h"

namespace weft::linux_net {

struct HostChanges {
  bool links = false;            // interfaces, and which bridge they are ports of
  bool addresses = false;        // IPv4
  bool traffic_control = false;  // qdiscs and filters
  bool own_rules = false;        // of a table named kNftTable, in any family
  // Another table was deleted, or a rule of ours in one, or its filter may drop what is forwarded.
  bool other_rules = false;
  bool routes = false;  // and routing rules

  bool any() const {
    return links || addresses || traffic_control || own_rules || other_rules || routes;
  }
  bool overlap(const HostChanges& o) const {
    return (links && o.links) || (addresses && o.addresses) ||
           (traffic_control && o.traffic_control) || (own_rules && o.own_rules) ||
           (other_rules && o.other_rules) || (routes && o.routes);
  }
};

class ChangeMonitor {
 public:
  // Both listen in the calling thread's namespace, for ever. The first gets links, addresses and
  // traffic control, the second rules; our rules in others' tables are recognised by their comment.
  static Result<ChangeMonitor> of_interfaces();
  static Result<ChangeMonitor> of_rules(std::string own_comment);
  // Also gets links and addresses, since the IPv4 routes that depend on them go without notice.
  static Result<ChangeMonitor> of_routes();
  ChangeMonitor(ChangeMonitor&&) noexcept;
  ChangeMonitor& operator=(ChangeMonitor&&) noexcept;
  ~ChangeMonitor();

  int fd() const;  // readable when there is something to take
  // Takes waiting notifications, a bounded number: fd() stays readable if there are more. If the
  // socket overflowed, everything that this monitor watches is reported as changed.
  HostChanges take();

 private:
  struct State;
  explicit ChangeMonitor(std::unique_ptr<State> state);
  std::unique_ptr<State> state_;
};

}  // namespace weft::linux_net
