// SPDX-License-Identifier: Apache-2.0
#include "router/peer/reconciler.h"

#include <deque>
#include <map>
#include <set>

#include <doctest/doctest.h>

#include "router/dns/core/table_wire.h"
#include "router/peer/name_news.h"

namespace reconciler_test {

using namespace weft;
using namespace weft::peer;
using namespace std::chrono_literals;

namespace {

PeerName host_name(std::uint64_t number) {
  return PeerName::from_u48(number);
}

// Hosts 1 to 4, each with a table of names, and the messages between them.
struct Exchange {
  struct Host {
    explicit Host(std::uint64_t number)
        : names(host_name(number), {}),
          replica(names, known),
          reconciler(host_name(number), replica) {}
    std::set<PeerName> unknown;
    NameNews::Known known = [this](PeerName peer) {
      return !unknown.contains(peer);
    };
    NameNews names;
    NameReplica replica;
    Reconciler reconciler;
  };
  struct Sent {
    std::uint64_t from, to;
    Bytes bytes;
  };

  Exchange() {
    for (std::uint64_t number = 1; number <= 4; ++number)
      hosts.try_emplace(number, number);
  }
  // Gives a host long names of another host.
  void give(std::uint64_t host, std::uint64_t origin, std::uint32_t count,
            std::int64_t version = 1) {
    dns::TableMessage message;
    for (std::uint32_t i = 0; i < count; ++i) {
      message.entries.push_back({.container = std::string(dns::kContainerIdMax, 'c'),
                                 .origin = host_name(origin),
                                 .address = Ipv4Addr{i + 1},
                                 .name = "web.x.",
                                 .version = version});
    }
    Host& to = hosts.at(host);
    to.names.on_message(now, host_name(origin), dns::write_table(message), to.known);
  }
  template <class Event, class... Args>
  void call(std::uint64_t host, Event event, Args... args) {
    Reconciler::Effects out;
    (hosts.at(host).reconciler.*event)(now, args..., out);
    for (auto& [to, bytes] : out.messages)
      in_flight.push_back({host, to.value(), std::move(bytes)});
  }
  void announce(std::uint64_t from, std::uint64_t to) {
    call(to, &Reconciler::on_difference, host_name(from), hosts.at(from).names.hash().value());
  }
  void deliver(const Sent& sent) {
    const ReconcileMessage message = parse_reconcile_message(sent.bytes).value();
    if (const auto* page = std::get_if<PartsPage>(&message.body)) {
      Host& to = hosts.at(sent.to);
      to.names.on_page(now, host_name(sent.from), page->message, to.known);
      page_entries += dns::parse_table(page->message).value().entries.size();
      CHECK(page->message.size() < 2 * kPageBytes);
    }
    call(sent.to, &Reconciler::on_message, host_name(sent.from), message);
  }
  Sent take() {
    REQUIRE_FALSE(in_flight.empty());
    Sent sent = std::move(in_flight.front());
    in_flight.pop_front();
    return sent;
  }
  void settle() {
    for (int count = 0; !in_flight.empty(); ++count) {
      REQUIRE(count < 100);
      deliver(take());
    }
  }
  std::size_t living(std::uint64_t host) const {
    return hosts.at(host).names.table().living_count();
  }

  TimePoint now{};
  std::map<std::uint64_t, Host> hosts;
  std::deque<Sent> in_flight;
  std::size_t page_entries = 0;
};

// Hosts 2 and 3 have 8,000 names, which fill two pages, and announce them to host 1.
void announce_two_pages(Exchange& exchange) {
  for (const std::uint64_t host : {2U, 3U}) {
    for (std::uint64_t origin = 10; origin < 14; ++origin)
      exchange.give(host, origin, 2000);
    exchange.announce(host, 1);
  }
}

}  // namespace

TEST_CASE("reconciler: each part arrives once, even if a neighbor fails in mid-fetch") {
  Exchange exchange;
  announce_two_pages(exchange);
  for (int step = 0; step < 4; ++step)
    exchange.deliver(exchange.take());
  REQUIRE(exchange.living(1) == 4000);
  SUBCASE("nothing fails") {}
  SUBCASE("its link closes") {
    exchange.take();
    exchange.call(1, &Reconciler::on_neighbor_gone, host_name(2));
  }
  SUBCASE("it stops answering") {
    exchange.take();
    exchange.now = exchange.hosts.at(1).reconciler.next_deadline().value();
    CHECK(exchange.now == TimePoint() + kReplyTimeout);
    exchange.call(1, &Reconciler::on_deadline);
  }
  exchange.settle();
  CHECK(exchange.living(1) == 8000);
  CHECK(exchange.page_entries == 8000);
  CHECK_FALSE(exchange.hosts.at(1).reconciler.next_deadline().has_value());
}

TEST_CASE("reconciler: a fetch ends although every reply takes longer than the first timeout") {
  Exchange exchange;
  exchange.give(2, 10, 5);
  exchange.announce(2, 1);
  for (int step = 0; step < 20 && !exchange.in_flight.empty(); ++step) {
    exchange.now += kReplyTimeout + 1s;
    exchange.call(1, &Reconciler::on_deadline);
    exchange.deliver(exchange.take());
  }
  CHECK(exchange.living(1) == 5);
  CHECK(exchange.in_flight.empty());
}

TEST_CASE("reconciler: one announcement makes both states equal, and equal parts stay at home") {
  Exchange exchange;
  for (const std::uint64_t host : {1U, 2U}) {
    for (std::uint64_t origin = 10; origin < 60; ++origin)
      exchange.give(host, origin, 2);
    exchange.give(host, 100 + host, 3);
  }
  exchange.announce(2, 1);
  exchange.settle();
  CHECK(exchange.living(1) == 106);
  CHECK(exchange.living(2) == 106);
  CHECK(exchange.page_entries == 6);
}

TEST_CASE("reconciler: an outdated part is fetched from one neighbor, and all get the newer one") {
  Exchange exchange;
  exchange.give(1, 10, 5, 2);
  for (const std::uint64_t host : {2U, 3U, 4U}) {
    exchange.give(host, 10, 5);
    exchange.announce(host, 1);
  }
  exchange.settle();
  CHECK(exchange.page_entries == 5 + 3 * 5);
  CHECK(exchange.hosts.at(4).names.hash() == exchange.hosts.at(1).names.hash());
}

TEST_CASE("reconciler: names of an unknown host cause no loop, and are fetched once it is known") {
  Exchange exchange;
  exchange.give(1, 11, 1);
  exchange.hosts.at(1).unknown = {host_name(10)};
  for (const std::uint64_t host : {2U, 3U}) {
    exchange.give(host, 10, 5);
    exchange.give(host, 11, 1);
    exchange.announce(host, 1);
  }
  exchange.settle();
  CHECK(exchange.page_entries == 0);
  SUBCASE("both neighbors stay") {}
  SUBCASE("the last neighbor that listed them is gone") {
    exchange.call(1, &Reconciler::on_neighbor_gone, host_name(3));
    exchange.settle();
  }
  exchange.hosts.at(1).unknown.clear();
  exchange.call(1, &Reconciler::on_mesh_change);
  exchange.settle();
  CHECK(exchange.living(1) == 6);
  CHECK(exchange.page_entries == 5);
}

TEST_CASE("reconciler: a removal that a host has missed is fetched") {
  Exchange exchange;
  NameNews& origin = exchange.hosts.at(2).names;
  const auto added = origin.add("c1", Ipv4Addr{1}, "web.x.", [](Ipv4Addr) { return ""; }).value();
  Exchange::Host& other = exchange.hosts.at(1);
  other.names.on_message({}, host_name(2), origin.message({}, added), other.known);
  REQUIRE(exchange.living(1) == 1);
  exchange.now += 1s;
  origin.remove(exchange.now, {});
  exchange.announce(2, 1);
  exchange.settle();
  CHECK(exchange.living(1) == 0);
}

// The vectors of docs/wire/reconciliation.md.
TEST_CASE("reconcile wire: each message has the documented bytes") {
  const std::pair<ReconcileMessage, std::string_view> vectors[] = {
      {{7, BucketSums{1, {6, 0xa0b0c0d0}}}, "01000000070100000006a0b0c0d0"},
      {{7, PartDigests{9, {{0x7a0000000002, 5, 0x1122334455667788}}}},
       "0200000007000000000000000900007a000000000200000000000000051122334455667788"},
      {{8, WantedParts{{0x7a0000000002, 0x1000000000002}}},
       "030000000800007a00000000020001000000000002"},
      {{8, PartsPage{2, to_bytes(as_bytes("abc"))}}, "04000000080002616263"},
      {{0, StateOffer{9}}, "05000000000000000000000009"}};
  for (const auto& [message, hex] : vectors) {
    CHECK(to_hex(write(message)) == hex);
    CHECK((parse_reconcile_message(from_hex(hex).value()).value() == message));
  }
}

TEST_CASE("reconcile wire: messages beyond a limit or out of order are refused") {
  WantedParts many_keys;
  PartDigests many_digests;
  for (std::uint64_t key = 0; key <= kDigestsMax; ++key) {
    if (key <= kWantedPartsMax) many_keys.keys.push_back(key);
    many_digests.digests.push_back({.key = key});
  }
  const ReconcileMessage refused[] = {
      {1, BucketSums{kSumBitsMax + 1, std::vector<std::uint32_t>(2U << kSumBitsMax)}},
      {1, BucketSums{1, {1}}},
      {1, PartDigests{0, {{.key = 2}, {.key = 2}}}},
      {1, WantedParts{{2, 1}}},
      {1, many_keys},
      {1, many_digests},
      {1, PartsPage{}}};
  for (const ReconcileMessage& message : refused)
    CHECK_FALSE(parse_reconcile_message(write(message)).has_value());
  CHECK_FALSE(parse_reconcile_message(from_hex("0600000000").value()).has_value());
}

}  // namespace reconciler_test
