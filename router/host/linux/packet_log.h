// SPDX-License-Identifier: Apache-2.0
// Packets that firewall rules log to a group (`log group 86`), received by netlink
// (linux/netfilter/nfnetlink_log.h).
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "base/endpoint.h"
#include "base/result.h"

namespace weft::linux_net {

struct LoggedPacket {
  std::string prefix;  // of the rule
  std::uint8_t protocol = 0;
  Endpoint from,
      to;  // ports are 0 in later fragments, behind long headers, and if the protocol has none
  bool opens = true;       // for TCP: it requests a new connection
  bool continues = false;  // it is TCP, and neither opens nor resets a connection
};

// Parses one packet; nothing if it is neither IPv4 nor IPv6. Pure.
std::optional<LoggedPacket> parse_logged_packet(ByteView message);

class PacketLog {
 public:
  struct Taken {
    std::vector<LoggedPacket> packets;
    bool lost = false;  // more was logged than the socket held
  };

  // Reads in the calling thread's namespace, for ever. conflict (EBUSY): another program reads the
  // group.
  static Result<PacketLog> open(std::uint16_t group);
  PacketLog(PacketLog&&) noexcept;
  PacketLog& operator=(PacketLog&&) noexcept;
  ~PacketLog();

  int fd() const;  // readable when there is something to take
  // Takes waiting packets, a bounded number: fd() stays readable if there are more.
  Taken take();

 private:
  struct State;
  explicit PacketLog(std::unique_ptr<State> state);
  std::unique_ptr<State> state_;
};

}  // namespace weft::linux_net
