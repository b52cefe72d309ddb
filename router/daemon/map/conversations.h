// SPDX-License-Identifier: Apache-2.0
// Container connections and their throughput: two readings of the containers' own TCP sockets
// compared. Pure, but for the type of a socket.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "base/endpoint.h"
#include "base/time_point.h"
#include "router/host/linux/tcp_sockets.h"

namespace weft::daemon {

// Beyond that the quietest are left out.
inline constexpr std::size_t kConversationsMax = 500;

struct ContainerSockets {           // of one network namespace
  std::string netns;                // path
  std::vector<Ipv4Addr> addresses;  // of its interfaces on our bridge
  TimePoint at;                     // when the sockets were read
  std::vector<linux_net::TcpSocket> sockets;
};

struct Conversation {  // all connections of one client address to one port of a server
  enum class State : std::uint8_t {
    refused,     // by a policy
    unanswered,  // the client repeats its first packet
    open,
  };
  State state = State::open;
  std::string_view protocol = "tcp";
  Ipv4Addr from;
  Endpoint to;
  std::uint64_t bits_per_second = 0;       // payload, both directions together
  std::uint64_t sent = 0, sent_again = 0;  // bytes, by the containers here, between the readings
  std::optional<Duration> round_trip;      // of the quickest connection
  std::string why;                         // refused
};
std::string_view to_string(Conversation::State state);

struct Traffic {
  std::vector<Conversation> conversations;  // what fails first, then the busiest
  std::map<Ipv4Addr, std::string> names;    // of containers and pods, as far as they have any
};

// `before` may hold other containers than `now`. A connection that is new has carried all of its
// bytes since; the last bytes of one that has ended are missed.
std::vector<Conversation> compare(const std::vector<ContainerSockets>& before,
                                  const std::vector<ContainerSockets>& now);
// Puts them in order, and leaves out those beyond the limit.
void settle(std::vector<Conversation>& conversations);

}  // namespace weft::daemon
