// SPDX-License-Identifier: Apache-2.0
// What one host tells its neighbours about document, revocations and statements, and whom it shuts
// out. The test writes what the neighbours say.
#include "gossip/trust_exchange.h"

#include <algorithm>

#include <doctest/doctest.h>

#include "tests/unit/gossip/trust/hosts.h"

namespace trust_exchange_test {

using namespace weft;
using namespace weft::gossip;
using weft::trust::testing::admin;
using weft::trust::testing::digest;
using weft::trust::testing::key_of;
using weft::trust::testing::name_of;
using namespace std::chrono_literals;

namespace {

using Order = TrustExchange::Order;
using Hosts = std::vector<unsigned>;

constexpr TimePoint kStart{1h};

// The link to a host has its number.
TrustExchange::Peer peer_of(unsigned host, const std::string& secret = "first") {
  return {
      .link = LinkId{host},
      .nickname = "h" + std::to_string(host),
      .address = "10.99.0." + std::to_string(host),
      .who = {.name = name_of(host), .key = key_of(host).public_key(), .secret = digest(secret)}};
}

TrustExchange::Peer keyless(unsigned host) {
  auto peer = peer_of(host);
  peer.who.key.reset();
  return peer;
}

class Host {
 public:
  explicit Host(unsigned number)
      : key_(key_of(number)),
        rng_(number),
        topology_({.name = name_of(number)}),
        routes_(name_of(number)),
        exchange_({.name = name_of(number), .host = &key_, .given = {crypto::Password("first")}},
                  rng_, topology_, routes_) {}

  TrustExchange* operator->() { return &exchange_; }

  // Carries out what is ordered, as the mesh node does, and returns it.
  std::vector<Order> orders() {
    std::vector<Order> all;
    while (auto order = exchange_.next()) {
      if (const auto* end = std::get_if<TrustExchange::End>(&*order)) {
        exchange_.on_neighbour_gone(name_of(static_cast<unsigned>(end->link.value)));
      }
      all.push_back(std::move(*order));
    }
    return all;
  }
  void meet(const TrustExchange::Peer& peer) {
    topology_.introduce({.name = peer.who.name});
    REQUIRE(exchange_.decide(now, peer) == TrustExchange::Decision::admitted);
    exchange_.on_neighbour(now, peer);
  }
  std::vector<Order> hear(unsigned from, const trust::Message& message) {
    exchange_.on_message(now, name_of(from), trust::write_message(message));
    return orders();
  }
  Result<> sign(const std::vector<std::string>& secrets) {
    auto document = *exchange_.members().draft();
    document.secrets.clear();
    for (const auto& secret : secrets)
      document.secrets.emplace_back(secret);
    trust::sign(document, admin());
    return exchange_.take_document(std::move(document));
  }

  TimePoint now = kStart;

 private:
  crypto::HostKeyPair key_;
  SeededRng rng_;
  Topology topology_;
  Routes routes_;
  TrustExchange exchange_;
};

// The hosts that are told a message of this kind, in the order of the orders.
template <class Message>
Hosts told(const std::vector<Order>& orders) {
  Hosts hosts;
  for (const Order& order : orders) {
    const auto* tell = std::get_if<TrustExchange::Tell>(&order);
    if (tell == nullptr || !std::holds_alternative<Message>(tell->message)) continue;
    for (const LinkId link : tell->to)
      hosts.push_back(static_cast<unsigned>(link.value));
  }
  return hosts;
}

Hosts ended(const std::vector<Order>& orders) {
  Hosts hosts;
  for (const Order& order : orders) {
    const auto* end = std::get_if<TrustExchange::End>(&order);
    if (end != nullptr) hosts.push_back(static_cast<unsigned>(end->link.value));
  }
  return hosts;
}

template <class Kind>
std::size_t count(const std::vector<Order>& orders) {
  return static_cast<std::size_t>(std::ranges::count_if(
      orders, [](const Order& order) { return std::holds_alternative<Kind>(order); }));
}

trust::Statement statement_of(unsigned host, std::uint64_t version = 1) {
  const auto key = key_of(host);
  trust::Statement statement{
      .name = name_of(host),
      .key = key.public_key(),
      .version = version,
      .secret = trust::secret_id(crypto::Password("first"), name_of(host), key.public_key())};
  trust::sign(statement, key);
  return statement;
}

}  // namespace

TEST_CASE("trust exchange: a new neighbour is told our statement and what we have") {
  Host host(1);
  host.meet(peer_of(2));
  const auto orders = host.orders();
  CHECK(told<trust::State>(orders) == Hosts{2});
  CHECK_FALSE(told<trust::Statements>(orders).empty());
  host.meet(keyless(3));
  CHECK(told<trust::State>(host.orders()).empty());
  host->on_event_end();
  CHECK(count<TrustChanged>(host.orders()) == 1);  // whom it has met by a key
}

TEST_CASE("trust exchange: a stranger without a secret that counts is told so, and its link ends") {
  Host host(1);
  CHECK(host->decide(host.now, peer_of(2, "another")) == TrustExchange::Decision::refused);
  const auto orders = host.orders();
  REQUIRE(orders.size() == 2);
  CHECK(told<trust::Refused>(orders) == Hosts{2});
  CHECK(std::get<TrustExchange::End>(orders[1]).reason == kNoCommonSecret);
  auto weave = keyless(3);
  weave.who.secret.reset();
  CHECK(host->decide(host.now, weave) == TrustExchange::Decision::refused);
  CHECK(ended(host.orders()) == Hosts{3});
}

TEST_CASE("trust exchange: a new charter ends links first, then those that are left hear of it") {
  Host host(1);
  host.meet(peer_of(2));
  host.meet(keyless(3));
  host.meet(peer_of(4));
  REQUIRE(host.sign({"second", "first"}));
  CHECK(ended(host.orders()).empty());
  REQUIRE(host.sign({"second"}));
  const auto orders = host.orders();
  CHECK(ended(orders) == Hosts{3});  // the others are on the member list
  CHECK(told<trust::State>(orders) == Hosts{2, 4});
  CHECK(std::holds_alternative<TrustExchange::Tell>(orders.back()));
  host->on_event_end();
  CHECK(told<trust::Statements>(host.orders()) == Hosts{2, 4});
}

TEST_CASE("trust exchange: strikes go on once, to all neighbours but the struck") {
  Host host(1);
  for (const unsigned other : {2U, 3U, 4U})
    host.meet(peer_of(other));
  REQUIRE(host.sign({"first"}));
  (void)host.orders();
  const trust::Revocations revocations{trust::revocation(key_of(3).public_key(), admin())};
  const auto orders = host.hear(2, revocations);
  CHECK(told<trust::Refused>(orders) == Hosts{3});
  CHECK(ended(orders) == Hosts{3});
  CHECK(told<trust::Revocations>(orders) == Hosts{2, 4});
  CHECK(host.hear(4, revocations).empty());
}

TEST_CASE("trust exchange: a greater charter is asked for at once, and then less and less often") {
  Host host(1);
  host.meet(peer_of(2));
  (void)host.orders();
  CHECK(told<trust::Wanted>(host.hear(2, trust::State{.number = 7})) == Hosts{2});
  for (const auto pause : {1s, 2s, 4s, 8s, 16s, 30s, 30s}) {
    // The one that it holds stays the same, so it goes on.
    REQUIRE(host->next_deadline() == host.now + pause);
    host.now += pause;
    host->on_deadline(host.now);
    CHECK(told<trust::Wanted>(host.orders()) == Hosts{2});
  }
  host->on_neighbour_gone(name_of(2));
  host.now += 30s;
  host->on_deadline(host.now);
  CHECK(host.orders().empty());
}

TEST_CASE("trust exchange: the charter is given to hosts that have proved the newest secret") {
  Host host(1);
  host.meet(peer_of(2));
  REQUIRE(host.sign({"second", "first"}));
  host.meet(peer_of(3, "first"));
  host.meet(peer_of(4, "second"));
  (void)host.orders();
  const trust::Wanted wanted{trust::Wanted::What::document};
  CHECK(told<trust::MembershipDocument>(host.hear(2, wanted)) == Hosts{2});
  CHECK(host.hear(3, wanted).empty());
  CHECK(told<trust::MembershipDocument>(host.hear(4, wanted)) == Hosts{4});
}

TEST_CASE("trust exchange: statements are passed on together, a newcomer's a little later") {
  Host host(1);
  host.meet(peer_of(2));
  host.meet(peer_of(3));
  host.now += 10s;
  host.meet(peer_of(4));
  (void)host.orders();
  (void)host.hear(3, trust::Statements{.all = {statement_of(2), statement_of(3)}});
  (void)host.hear(4, trust::Statements{.all = {statement_of(4)}});
  const auto passed_on = [&](Duration later) {
    REQUIRE(host->next_deadline() == kStart + 10s + later);
    host.now = kStart + 10s + later;
    host->on_deadline(host.now);
    const auto orders = host.orders();
    REQUIRE(orders.size() == 1);
    return std::get<TrustExchange::PassOn>(orders[0]).statements;
  };
  CHECK(passed_on(100ms) == std::vector{statement_of(2), statement_of(3)});
  CHECK(passed_on(1500ms) == std::vector{statement_of(4)});
  CHECK(host.hear(2, trust::Statements{.all = {statement_of(4)}}).empty());
}

TEST_CASE("trust exchange: a host that restarts its statement counter is reminded of its old one") {
  Host host(1);
  host.meet(peer_of(2));
  (void)host.hear(2, trust::Statements{.all = {statement_of(2, 5)}});
  CHECK(told<trust::Statements>(host.hear(2, {trust::Statements{.all = {statement_of(2, 1)}}})) ==
        Hosts{2});
}

TEST_CASE("trust exchange: an invitation lets in one host with a key, which counts as a member") {
  Host host(1);
  CHECK_FALSE(host->invite(host.now, crypto::Password("token"), 1min));  // nobody signs
  REQUIRE(host.sign({"first"}));
  REQUIRE(host->invite(host.now, crypto::Password("token"), 1min));
  CHECK(host->security(host.now, false)->secrets.size() == 3);  // with the guest secret
  CHECK(host->security(host.now, true)->secrets.size() == 1);
  auto without_key = peer_of(2, "token");
  without_key.who.key.reset();
  CHECK(host->decide(host.now, without_key) == TrustExchange::Decision::refused);
  (void)host.orders();
  host.meet(peer_of(2, "token"));
  CHECK(count<Joined>(host.orders()) == 1);
  CHECK(host->members().newcomers() == std::vector{name_of(2)});
  CHECK(host->decide(host.now, peer_of(3, "token")) == TrustExchange::Decision::refused);
}

TEST_CASE("trust exchange: what cannot be read ends the link, but not what a newer version says") {
  Host host(1);
  host.meet(peer_of(2));
  (void)host.orders();
  host->on_message(host.now, name_of(2), Bytes{Byte{200}});
  CHECK(host.orders().empty());
  host->on_message(host.now, name_of(2), Bytes{Byte{4}, Byte{0}});
  CHECK(ended(host.orders()) == Hosts{2});
}

TEST_CASE("trust exchange: who is revoked hears it from a peer, until another lets it in") {
  Host host(1);
  host.meet(peer_of(2));
  (void)host.orders();
  CHECK(ended(host.hear(2, trust::Refused{trust::Verdict::revoked})) == Hosts{2});
  CHECK(host->revoked());
  host.meet(peer_of(3));
  CHECK(host->revoked());
  (void)host.hear(3, trust::State{});
  CHECK_FALSE(host->revoked());
}

TEST_CASE("trust exchange: while another neighbor stays, only a signed revocation is believed") {
  Host host(1);
  host.meet(peer_of(2));
  host.meet(peer_of(3));
  REQUIRE(host.sign({"first"}));
  (void)host.hear(2, trust::Refused{trust::Verdict::revoked});
  CHECK_FALSE(host->revoked());
  (void)host.hear(3, trust::Revocations{trust::revocation(key_of(1).public_key(), admin())});
  CHECK(host->revoked());
}

TEST_CASE("trust exchange: an ephemeral host believes its keeper rather than other such hosts") {
  Host host(1);
  trust::Roster roster;
  for (const unsigned guest : {1U, 3U})
    roster.hosts[name_of(guest)] = {.key = key_of(guest).public_key(), .lease = {60, name_of(2)}};
  trust::ConfigDocument signed_roster{.number = 1, .text = std::string(as_text(write(roster)))};
  trust::sign(signed_roster, admin());
  host->set_roster(signed_roster);
  host.meet(peer_of(2));
  host.meet(peer_of(3));
  (void)host.hear(2, trust::Refused{trust::Verdict::revoked});
  (void)host.hear(3, trust::State{});
  CHECK(host->revoked());
}

TEST_CASE("trust exchange: a mesh without a password exchanges nothing") {
  SeededRng rng(1);
  const Topology topology({.name = name_of(1)});
  const Routes routes(name_of(1));
  TrustExchange exchange({.name = name_of(1), .given = {}}, rng, topology, routes);
  CHECK_FALSE(exchange.security(kStart, true));
  CHECK(exchange.decide(kStart, keyless(2)) == TrustExchange::Decision::admitted);
  exchange.on_neighbour(kStart, keyless(2));
  exchange.on_gossip_round();
  exchange.on_event_end();
  CHECK_FALSE(exchange.next());
  CHECK_FALSE(exchange.next_deadline());
}

TEST_CASE("refused hosts: an earlier secret is found dial by dial, and a foreign one told apart") {
  Host host(1);
  REQUIRE(host.sign({"second"}));
  REQUIRE(host.sign({"third"}));
  const auto stranger = key_of(9).public_key();
  const auto retired = [&] {
    return host->security(host.now, true)->retired(stranger, 1);
  };
  CHECK(retired().empty());  // it costs those that open nothing
  CHECK(host->on_unproved(host.now, {.peer = stranger}) == RefusedSecret::unsure);
  CHECK(retired().size() == 1);
  CHECK(host->on_unproved(host.now, {.peer = stranger, .tried = 1}) == RefusedSecret::unsure);
  CHECK(host->on_unproved(host.now, {.peer = stranger, .tried = 1}) == RefusedSecret::foreign);
  CHECK(host->on_unproved(host.now, {.peer = stranger, .tried = 1, .earlier = true}) ==
        RefusedSecret::earlier);
  CHECK(retired().size() == 1);  // or the stranger would see that its secret was a real one
}

TEST_CASE("refused hosts: calls back are few, and offer no secret that counts") {
  Host host(1);
  const auto calls = [&](unsigned stranger) {
    const auto key = key_of(stranger).public_key();
    (void)host->on_unproved(host.now, {.peer = key});
    return host->calls_back(host.now, key);
  };
  CHECK_FALSE(calls(9));  // there is no earlier secret
  REQUIRE(host.sign({"second"}));
  unsigned made = 0;
  for (unsigned stranger = 10; stranger < 40; ++stranger)
    made += calls(stranger) ? 1U : 0U;
  CHECK(made == 8);
  const auto security = host->call_back_security(host.now);
  REQUIRE(security->secrets.size() == 1);
  CHECK(trust::digest_of(security->secrets[0]) != trust::digest_of(crypto::Password("second")));
  CHECK_FALSE(security->recognises);
}

}  // namespace trust_exchange_test
