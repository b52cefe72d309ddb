// SPDX-License-Identifier: Apache-2.0
#include "router/daemon/map/conversations.h"

#include <doctest/doctest.h>

namespace conversations_test {

using namespace weft;
using namespace weft::daemon;
using linux_net::TcpSocket;
using std::chrono::seconds;

namespace {

Endpoint at(const char* text) {
  return Endpoint::parse(text).value();
}

TcpSocket connection(std::uint64_t id, const char* local, const char* remote,
                     std::uint64_t carried = 0) {
  return {.id = id, .local = at(local), .remote = at(remote), .carried = carried, .sent = carried};
}

TcpSocket listener(std::uint16_t port) {
  return {.id = port, .local = {.port = port}, .listens = true};
}

ContainerSockets container(const char* netns, const char* address, int second,
                           std::vector<TcpSocket> sockets) {
  return {.netns = netns,
          .addresses = {Ipv4Addr::parse(address).value()},
          .at = TimePoint(seconds(second)),
          .sockets = std::move(sockets)};
}

}  // namespace

TEST_CASE("conversations: speed: what was carried between two readings, by the clock of each") {
  const char *web = "10.32.0.5:40000", *db = "10.40.0.3:5432";
  const auto talk = compare({container("a", "10.32.0.5", 1, {connection(7, web, db, 1000)})},
                            {container("a", "10.32.0.5", 3, {connection(7, web, db, 251'000)})});
  REQUIRE(talk.size() == 1);
  CHECK(talk[0].from.text() == "10.32.0.5");
  CHECK(talk[0].to.text() == "10.40.0.3:5432");
  CHECK(talk[0].bits_per_second == 1'000'000);
  CHECK(talk[0].state == Conversation::State::open);
}

TEST_CASE("conversations: speed: a new connection has carried all since, a new container nothing") {
  const char *web = "10.32.0.5:40000", *db = "10.40.0.3:5432";
  const auto now = container("a", "10.32.0.5", 2, {connection(7, web, db, 1000)});
  CHECK(compare({container("a", "10.32.0.5", 1, {})}, {now})[0].bits_per_second == 8000);
  CHECK(compare({}, {now})[0].bits_per_second == 0);
}

TEST_CASE("conversations: direction: who listens is the server, whichever end is seen") {
  const char *web = "10.32.0.5:40000", *odd = "10.40.0.3:50000";
  const auto here = container("b", "10.40.0.3", 1, {listener(50'000), connection(8, odd, web)});
  const auto one = compare({}, {here});
  REQUIRE(one.size() == 1);
  CHECK(one[0].to.text() == odd);
  // The one that listened has closed that socket; 80 is no client's port.
  CHECK(compare({}, {container("b", "10.40.0.3", 1, {connection(8, "10.40.0.3:80", web)})})[0]
            .to.text() == "10.40.0.3:80");
}

TEST_CASE("conversations: both ends here are one, and all connections to a port are one") {
  const char *web = "10.32.0.5:40000", *more = "10.32.0.5:40001", *db = "10.32.0.6:5432";
  const auto reading = [&](int second, std::uint64_t bytes) {
    return std::vector{
        container("a", "10.32.0.5", second,
                  {connection(1, web, db, bytes), connection(2, more, db, bytes)}),
        container("b", "10.32.0.6", second,
                  {listener(5432), connection(3, db, web, bytes), connection(4, db, more, bytes)})};
  };
  const auto talk = compare(reading(1, 0), reading(2, 1000));
  REQUIRE(talk.size() == 1);
  CHECK(talk[0].bits_per_second == 16'000);
}

TEST_CASE("conversations: only what the containers' addresses on the bridge do is told") {
  const auto talk =
      compare({}, {container("a", "10.32.0.5", 1,
                             {connection(1, "172.17.0.2:40000", "1.1.1.1:443"),
                              connection(2, "10.32.0.5:40000", "127.0.0.1:80"), listener(80)})});
  CHECK(talk.empty());
}

TEST_CASE("conversations: order: what fails, then the busiest; the quietest are left out") {
  std::vector<Conversation> all(kConversationsMax + 10);
  for (std::size_t i = 0; i < all.size(); ++i)
    all[i].bits_per_second = i;
  all[3].state = Conversation::State::unanswered;
  all[5].state = Conversation::State::refused;
  settle(all);
  CHECK(all.size() == kConversationsMax);
  CHECK(all[0].state == Conversation::State::refused);
  CHECK(all[1].state == Conversation::State::unanswered);
  CHECK(all[2].bits_per_second == kConversationsMax + 9);
}

TEST_CASE("conversations: a client that repeats its first packet has no answer") {
  TcpSocket waits = connection(7, "10.32.0.5:40000", "10.40.0.3:5432");
  waits.unanswered = 2;
  CHECK(compare({}, {container("a", "10.32.0.5", 1, {waits})})[0].state ==
        Conversation::State::unanswered);
}

}  // namespace conversations_test
