// SPDX-License-Identifier: Apache-2.0
// The kernel's connection tracking table (linux/netfilter/nfnetlink_conntrack.h): lists
// and deletes connections, and sets marks that rules can match.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>

#include "base/bytes.h"
#include "base/endpoint.h"
#include "router/host/linux/netlink.h"

namespace weft::linux_net {

struct Flow {
  Family family = Family::ipv4;
  std::uint8_t protocol = 0;
  Endpoint from, to;  // of its first packet; ports are 0 if the protocol has none
  Endpoint server;    // the responder: differs from `to` behind a Service
  std::uint32_t mark = 0;
  bool ended =
      false;    // a TCP connection that both ends have closed; the kernel remembers it a while
  Bytes tuple;  // identifies it to the kernel
  std::uint16_t zone = 0;
  IpAddr client{};  // as the responder sees it: differs from `from` if it is masqueraded
  // A TCP connection whose SYN the kernel has not seen, so `from` may be its server.
  bool picked_up = false;
  bool replied = false;
};

// Parses one connection; nothing if the message has none of IPv4 or IPv6. Pure.
std::optional<Flow> parse_flow(ByteView message);

class FlowTable {
 public:
  // For the calling thread's namespace, for ever.
  static Result<FlowTable> open();

  // Visits all connections; those that come or go meanwhile may be missed.
  Result<> each(const std::function<void(Flow)>& visit);
  // Who answers a TCP connection that this host's rules may have sent elsewhere, such as to a
  // backend of a Service. not_found: the kernel does not know the connection.
  Result<Endpoint> tcp_server(Endpoint from, Endpoint to);
  // Replaces the bits of `mask` in its mark. False: the connection is gone.
  Result<bool> set_mark(const Flow& flow, std::uint32_t bits, std::uint32_t mask);
  // Adds an established TCP connection, as if it had been picked up. Present is a success.
  Result<> add_tcp(Endpoint client, Endpoint server);
  // Absent is a success.
  Result<> remove(const Flow& flow);
  Result<> remove(std::uint8_t protocol, Endpoint from, Endpoint to);

 private:
  explicit FlowTable(Netlink netlink) : netlink_(std::move(netlink)) {}
  Netlink netlink_;
};

}  // namespace weft::linux_net
