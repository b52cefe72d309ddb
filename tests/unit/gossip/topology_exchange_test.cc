// SPDX-License-Identifier: Apache-2.0
// Which neighbours one host tells news of the topology, and what it answers them.
#include "gossip/topology_exchange.h"

#include <algorithm>

#include <doctest/doctest.h>

#include "gossip/summary.h"
#include "tests/unit/gossip/trust/hosts.h"

namespace topology_exchange_test {

using namespace weft;
using namespace weft::gossip;
using weft::trust::testing::name_of;
using namespace std::chrono_literals;

namespace {

using Order = TopologyExchange::Order;
using Hosts = std::vector<unsigned>;

PeerRecord record_of(unsigned host, std::uint64_t version = 1, const Hosts& connections = {}) {
  PeerRecord record{.name = name_of(host),
                    .nickname = "h" + std::to_string(host),
                    .uid = PeerUid{host},
                    .version = version,
                    .short_id = ShortId::make(host)};
  for (const unsigned other : connections)
    record.connections.push_back({.peer = name_of(other)});
  return record;
}

// A host of a mesh without a password. The link to a neighbour has the neighbour's number.
class Host {
 public:
  explicit Host(unsigned number)
      : topology_(record_of(number, 0)),
        routes_(name_of(number)),
        trust_({.name = name_of(number), .given = {}}, rng_, topology_, routes_),
        signing_({}, trust_, topology_),
        exchange_(topology_, signing_, routes_, rng_) {}

  TopologyExchange* operator->() { return &exchange_; }
  const Topology& topology() const { return topology_; }

  void meet(unsigned host, bool delta = true) {
    exchange_.on_neighbour(now, {.link = LinkId{host},
                                 .introduced = record_of(host),
                                 .remote = Endpoint{},
                                 .delta = delta});
  }
  // Records that came from elsewhere, and the routes that follow.
  void learn(std::vector<PeerRecord> records) {
    (void)topology_.apply(std::move(records));
    settle();
  }
  void settle() {
    (void)routes_.recalculate(topology_.peers());
    exchange_.on_routes_settled();
  }
  std::vector<Order> orders() {
    std::vector<Order> all;
    while (auto order = exchange_.next())
      all.push_back(std::move(*order));
    return all;
  }
  // What is ordered when the next timer expires.
  std::vector<Order> wait() {
    REQUIRE(exchange_.next_deadline());
    now = *exchange_.next_deadline();
    exchange_.on_deadline(now);
    return orders();
  }
  Summary summary(unsigned bits) {
    return summarize(topology_.peers(), routes_.unicast_all(), {.bits = bits});
  }

  TimePoint now{1h};

 private:
  SeededRng rng_{1};
  Topology topology_;
  Routes routes_;
  TrustExchange trust_;
  RecordSigning signing_;
  TopologyExchange exchange_;
};

template <class Message>
const Message* told(const std::vector<Order>& orders) {
  for (const Order& order : orders) {
    const auto* tell = std::get_if<TopologyExchange::Tell>(&order);
    if (tell == nullptr) continue;
    if (const auto* message = std::get_if<Message>(&tell->message)) return message;
  }
  return nullptr;
}

// Who is to hear of the host, in order.
Hosts hear_of(const std::vector<Order>& orders, unsigned host) {
  Hosts hosts;
  for (const Order& order : orders) {
    const auto* gossip = std::get_if<TopologyExchange::Gossip>(&order);
    if (gossip == nullptr || !gossip->datum.news.contains(name_of(host))) continue;
    for (const LinkId link : gossip->to)
      hosts.push_back(static_cast<unsigned>(link.value));
  }
  return hosts;
}

std::size_t summaries(const std::vector<Order>& orders) {
  std::size_t count = 0;
  for (const Order& order : orders) {
    const auto* gossip = std::get_if<TopologyExchange::Gossip>(&order);
    if (gossip != nullptr && gossip->datum.everything) count += gossip->to.size();
  }
  return count;
}

}  // namespace

TEST_CASE("topology exchange: our record lists a neighbour, and all hear of it a second later") {
  Host host(1);
  host.meet(2);
  host.meet(3, false);
  CHECK(host.topology().self().connections.size() == 2);
  CHECK(host.orders().empty());
  host.learn({record_of(2, 2, {1}), record_of(3, 2, {1})});
  CHECK(*host->next_deadline() == host.now + 1s);
  const auto orders = host.wait();
  CHECK(hear_of(orders, 1) == Hosts{3, 2});
  CHECK(hear_of(orders, 3) == Hosts{3});  // host 3 tells others that it is there
  host->on_neighbour_gone(host.now, name_of(3));
  CHECK(host.topology().self().connections.size() == 1);
}

TEST_CASE("topology exchange: a neighbour whose overlay works hears at once that we say so") {
  Host host(1);
  host.meet(2);
  host.meet(3, false);
  host->on_established(host.now, name_of(2));
  CHECK(hear_of(host.orders(), 1) == Hosts{2});
  host->on_established(host.now, name_of(3));
  CHECK(host.orders().empty());
}

TEST_CASE("topology exchange: news goes on along the tree, but not back, nor to who is told it") {
  Host host(1);
  for (const unsigned other : {2U, 3U, 4U})
    host.meet(other);
  host.learn({record_of(2, 2, {1, 5}), record_of(3, 2, {1}), record_of(4, 2, {1}),
              record_of(5, 2, {2, 4})});
  (void)host.orders();
  host->relay(name_of(2), {{name_of(5), {.since = 1}}});
  CHECK(host.orders().empty());  // the routes are not settled
  host.settle();
  CHECK(hear_of(host.orders(), 5) == Hosts{3});  // host 5 is connected with 4
  host->relay(name_of(2), {{name_of(5), {.since = 1, .stranger = true}}});
  host.settle();
  CHECK(hear_of(host.orders(), 5) == Hosts{3, 4});
}

TEST_CASE("topology exchange: after a change it compares twice with three, then it is quiet") {
  Host host(1);
  for (unsigned other = 2; other <= 9; ++other)
    host.meet(other);
  std::vector<std::size_t> counts;
  while (host->next_deadline())
    counts.push_back(summaries(host.wait()));
  // Our own update and the first comparison are due at once.
  CHECK(counts == std::vector<std::size_t>{3, 3});
  CHECK_FALSE(host->amid_changes());
}

TEST_CASE("topology exchange: while changes go on it compares with one neighbour at a time") {
  Host host(1);
  for (unsigned other = 2; other <= 9; ++other)
    host.meet(other);
  (void)host.wait();
  host->on_established(host.now, name_of(2));
  while (summaries(host.wait()) == 0) {
  }
  CHECK(host->amid_changes());
  host->on_established(host.now, name_of(3));
  std::size_t count = 0;
  while (count == 0)
    count = summaries(host.wait());
  CHECK(count == 1);
}

TEST_CASE("topology exchange: a summary that differs is answered by versions, and those by news") {
  Host host(1);
  Host other(2);
  host.meet(2);
  host.learn({record_of(2, 5, {1, 3}), record_of(3, 5, {2})});
  other.meet(1);
  other.meet(3);
  other.learn({record_of(1, 5, {2}), record_of(3, 6, {2, 4}), record_of(4, 1, {3})});
  (void)host.orders();
  (void)other.orders();
  host.now += 10s;
  host->on_summary(host.now, name_of(2), other.summary(0));
  const auto answer = host.orders();
  const auto* versions = told<Versions>(answer);
  REQUIRE(versions != nullptr);
  other->on_versions(name_of(1), *versions);
  const auto news = other.orders();
  CHECK(hear_of(news, 3) == Hosts{1});
  CHECK(hear_of(news, 4) == Hosts{1});
  // Equal summaries are answered with nothing.
  host->on_summary(host.now, name_of(2), host.summary(0));
  CHECK(host.orders().empty());
}

TEST_CASE("topology exchange: of two first summaries that cross only the greater is answered") {
  Host host(1);
  host.meet(2);
  host.settle();
  (void)host->encode_delta(name_of(2), {.everything = true});
  auto less = host.summary(0);
  less.total = 0;
  host->on_summary(host.now, name_of(2), less);
  CHECK(host.orders().empty());
  host->on_summary(host.now, name_of(2), less);  // a later one is
  CHECK(told<Versions>(host.orders()) != nullptr);
}

TEST_CASE("topology exchange: a newcomer learns from one neighbour at a time") {
  Host host(1);
  host.meet(2);
  host.meet(3);
  host.settle();
  Summary much{.total = 1, .bits = 6, .buckets = std::vector<std::uint32_t>(64, 1)};
  host->on_summary(host.now, name_of(2), much);
  CHECK(told<Versions>(host.orders()) != nullptr);
  host->on_summary(host.now, name_of(3), much);
  CHECK(host.orders().empty());
  host->on_neighbour_gone(host.now, name_of(2));
  host->on_summary(host.now, name_of(3), much);
  CHECK(told<Versions>(host.orders()) != nullptr);
}

TEST_CASE("topology exchange: differences that do not fit are asked for again") {
  Host host(1);
  host.meet(2);
  host.learn({record_of(3, 4, {2})});
  const RecordDelta fits{.name = name_of(4), .uid = PeerUid{4}, .version = 1};
  const RecordDelta gap{.name = name_of(3), .uid = PeerUid{3}, .version = 9, .since = 8};
  const auto rebuilt = host->rebuild({.records = {fits, gap}});
  CHECK(rebuilt.records.size() == 1);
  REQUIRE(rebuilt.wanted.entries.size() == 1);
  CHECK(rebuilt.wanted.entries[0] == Wanted::Entry{.name = name_of(3), .version = 4});
}

TEST_CASE("topology exchange: a host that knows an older run of a peer hears of the new one") {
  Host host(1);
  host.meet(2);
  Topology::Applied applied;
  applied.outdated = {name_of(3)};
  host->on_applied(host.now, name_of(2), applied);
  CHECK(hear_of(host.orders(), 3) == Hosts{2});
}

TEST_CASE("topology exchange: neighbours of both kinds are chosen apart") {
  Host host(1);
  host.meet(2);
  CHECK(host->some_neighbours(PeerName(), false).empty());
  host.meet(3, false);
  host.learn({record_of(2, 2, {1}), record_of(3, 2, {1})});
  CHECK(host->some_neighbours(PeerName(), false) == std::vector{name_of(3)});
  CHECK(host->some_neighbours(PeerName(), true) == std::vector{name_of(2)});
  CHECK(host->some_neighbours(name_of(2), true).empty());
}

TEST_CASE("topology encoder: whole records for some, differences for others, as they are now") {
  Host host(1);
  host.meet(2);
  host.meet(3, false);
  const auto whole = host->encode_whole({.everything = true});
  REQUIRE(whole.size() == 1);
  CHECK(parse_topology(whole[0])->size() == 3);
  CHECK(parse_topology(host->encode_whole({.news = {{name_of(2), {}}}}).at(0))->size() == 1);
  const auto delta =
      host->encode_delta(name_of(2), {.everything = true, .news = {{name_of(3), {}}}});
  REQUIRE(delta.size() == 2);
  CHECK(std::get<Records>(*parse_delta(delta[0])).records.size() == 1);
  CHECK(std::holds_alternative<Summary>(*parse_delta(delta[1])));
  host->on_neighbour_gone(host.now, name_of(3));
  CHECK(parse_topology(host->encode_whole({.everything = true}).at(0))->size() == 3);
  CHECK(host->encode_whole({.everything = true}) != whole);
}

TEST_CASE(
    "topology exchange: after a change, Weave gets everything twice, unless all peers tell it") {
  for (const bool full_mesh : {false, true}) {
    Host host(1);
    host.meet(2, false);
    host.meet(3, false);
    host.learn({record_of(2, 2, full_mesh ? Hosts{1, 3} : Hosts{1}),
                record_of(3, 2, full_mesh ? Hosts{1, 2} : Hosts{1})});
    CHECK(summaries(host.wait()) == (full_mesh ? 0 : 2));
    CHECK(summaries(host.wait()) == (full_mesh ? 0 : 2));
    CHECK_FALSE(host->next_deadline());
  }
}

}  // namespace topology_exchange_test
