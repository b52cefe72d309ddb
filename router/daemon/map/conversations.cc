// SPDX-License-Identifier: Apache-2.0
#include "router/daemon/map/conversations.h"

#include <algorithm>
#include <set>
#include <tuple>
#include <utility>

namespace weft::daemon {
namespace {

using linux_net::TcpSocket;

// Linux' first port for clients, by default (ip_local_port_range).
constexpr std::uint16_t kClientPortMin = 32'768;
// A port scan's denied connections must not push out the working ones.
constexpr std::ptrdiff_t kSilentMax = 100;

struct Connection {
  Endpoint client, server;
  friend auto operator<=>(const Connection&, const Connection&) = default;
};

// What the sockets of a connection say; both ends may be here.
struct Carried {
  double bits_per_second = 0;
  std::uint64_t sent = 0, sent_again = 0;
  bool unanswered = false;
  std::optional<Duration> round_trip;
};

// The sockets of one namespace, earlier and now.
class Container {
 public:
  Container(const ContainerSockets* before, const ContainerSockets& now) : now_(now) {
    for (const TcpSocket& socket : now.sockets)
      if (socket.listens) served_.insert(socket.local.port);
    // Of a reading that was cut off nobody knows which sockets are new.
    if (before == nullptr || before->sockets.size() >= linux_net::kTcpSocketsMax) return;
    seconds_ = std::chrono::duration<double>(now.at - before->at).count();
    for (const TcpSocket& socket : before->sockets)
      earlier_.emplace(socket.id, &socket);
  }

  void add_to(std::map<Connection, Carried>& all) const {
    for (const TcpSocket& socket : now_.sockets) {
      const bool ours =
          std::ranges::find(now_.addresses, socket.local.ip.last_32_bits()) != now_.addresses.end();
      if (socket.listens || !ours || socket.remote.ip.loopback()) continue;
      const bool serves = is_server(socket);
      const Connection connection{.client = serves ? socket.remote : socket.local,
                                  .server = serves ? socket.local : socket.remote};
      add(socket, all[connection]);
    }
  }

 private:
  // A server may have closed the socket that listened.
  bool is_server(const TcpSocket& socket) const {
    return served_.contains(socket.local.port) ||
           (socket.local.port < kClientPortMin && socket.remote.port >= kClientPortMin);
  }

  void add(const TcpSocket& socket, Carried& out) const {
    const auto found = earlier_.find(socket.id);
    const TcpSocket before = found == earlier_.end() ? TcpSocket{} : *found->second;
    out.unanswered |= socket.unanswered > 0;
    if (seconds_ <= 0) return;
    const auto since = [](std::uint64_t earlier, std::uint64_t later) {
      return later > earlier ? later - earlier : 0;
    };
    const double bits = 8.0 * static_cast<double>(since(before.carried, socket.carried)) / seconds_;
    out.bits_per_second = std::max(out.bits_per_second, bits);
    const std::uint64_t sent = since(before.sent, socket.sent);
    out.sent += sent;
    out.sent_again += since(before.sent_again, socket.sent_again);
    if (sent == 0 || socket.round_trip.count() == 0) return;
    const Duration trip = socket.round_trip;
    out.round_trip = std::min(out.round_trip.value_or(trip), trip);
  }

  const ContainerSockets& now_;
  std::set<std::uint16_t> served_;
  std::map<std::uint64_t, const TcpSocket*> earlier_;
  double seconds_ = 0;
};

}  // namespace

std::string_view to_string(Conversation::State state) {
  switch (state) {
    case Conversation::State::refused:
      return "refused";
    case Conversation::State::unanswered:
      return "unanswered";
    case Conversation::State::open:
      return "open";
  }
  return "";
}

std::vector<Conversation> compare(const std::vector<ContainerSockets>& before,
                                  const std::vector<ContainerSockets>& now) {
  std::map<Connection, Carried> connections;
  for (const ContainerSockets& container : now) {
    const auto earlier = std::ranges::find(before, container.netns, &ContainerSockets::netns);
    Container(earlier == before.end() ? nullptr : &*earlier, container).add_to(connections);
  }
  std::map<std::tuple<bool, IpAddr, Endpoint>, Conversation> all;
  for (const auto& [ends, carried] : connections) {
    Conversation& one = all[{carried.unanswered, ends.client.ip, ends.server}];
    one.state = carried.unanswered ? Conversation::State::unanswered : Conversation::State::open;
    one.from = ends.client.ip.last_32_bits();
    one.to = ends.server;
    one.bits_per_second += static_cast<std::uint64_t>(carried.bits_per_second);
    one.sent += carried.sent;
    one.sent_again += carried.sent_again;
    if (!carried.round_trip) continue;
    one.round_trip = std::min(one.round_trip.value_or(*carried.round_trip), *carried.round_trip);
  }
  std::vector<Conversation> out;
  out.reserve(all.size());
  for (auto& [key, one] : all)
    out.push_back(std::move(one));
  return out;
}

void settle(std::vector<Conversation>& conversations) {
  std::ranges::stable_sort(conversations, [](const Conversation& a, const Conversation& b) {
    return std::tuple(a.state, b.bits_per_second) < std::tuple(b.state, a.bits_per_second);
  });
  const auto open =
      std::ranges::find(conversations, Conversation::State::open, &Conversation::state);
  if (open - conversations.begin() > kSilentMax) {
    conversations.erase(conversations.begin() + kSilentMax, open);
  }
  if (conversations.size() > kConversationsMax) conversations.resize(kConversationsMax);
}

}  // namespace weft::daemon
