// SPDX-License-Identifier: Apache-2.0
#include "router/peer/config_news.h"

#include <doctest/doctest.h>

#include "tests/unit/gossip/trust/hosts.h"

namespace config_news_test {

using namespace weft;
using namespace weft::peer;
using namespace weft::trust::testing;

namespace {

// Host 1, in a mesh whose member list also has host 2.
struct ConfigWorld {
  gossip::Topology topology{{.name = name_of(1), .uid = {1}}};
  trust::Members members{
      {.name = name_of(1), .host = &dialler(), .given = {crypto::Password("x")}}};
  ConfigNews news{{.topology = topology, .members = members, .key = &dialler()}};

  void sign_members() {
    REQUIRE(members.offer(document(1, {"x"}, {{name_of(2), acceptor().public_key()}})));
    change({});
  }
  void meet(std::uint64_t uid) {
    topology.apply({{.name = name_of(2), .uid = {uid}, .version = uid}});
    change({});
  }
  void change(TimePoint now) {
    ConfigNews::Effects out;
    news.on_mesh_change(now, out);
  }
  template <class Entry>
  ConfigNews::Effects hear(const Entry& entry) {
    Bytes message;
    trust::append_entry(message, entry);
    ConfigNews::Effects out;
    news.on_broadcast({}, message, out);
    return out;
  }
};

trust::ConfigDocument config_by(const crypto::HostKeyPair& key, std::uint64_t number) {
  trust::ConfigDocument out{.number = number, .text = "text"};
  trust::sign(out, key);
  return out;
}

trust::HostReport report_by(const crypto::HostKeyPair& key, std::uint64_t uid,
                            std::uint64_t version) {
  trust::HostReport out{.name = name_of(2), .uid = {uid}, .version = version};
  trust::sign(out, key);
  return out;
}

}  // namespace

TEST_CASE("config news: documents: forged and older ones change nothing") {
  ConfigWorld world;
  world.sign_members();
  const auto taken = world.hear(config_by(admin(), 2));
  CHECK(taken.store.size() == 1);
  CHECK_FALSE(taken.relay.empty());
  auto altered = config_by(admin(), 3);
  altered.text = "other";
  for (const auto& bad : {altered, config_by(acceptor(), 3), config_by(admin(), 1)}) {
    const auto out = world.hear(bad);
    CHECK((!out.changed && out.store.empty() && out.relay.empty()));
  }
  CHECK(world.news.document(trust::ConfigKind::routes)->number == 2);
}

TEST_CASE("config news: documents: one that overtakes the membership document waits for it") {
  ConfigWorld world;
  CHECK_FALSE(world.hear(config_by(admin(), 1)).changed);
  world.sign_members();
  CHECK(world.news.document(trust::ConfigKind::routes) != nullptr);
}

TEST_CASE("config news: reports: forged, older and replayed ones change nothing") {
  ConfigWorld world;
  world.sign_members();
  world.meet(7);
  CHECK(world.hear(report_by(acceptor(), 7, 2)).changed);
  auto altered = report_by(acceptor(), 7, 3);
  altered.fields[1] = {};
  for (const auto& bad : {altered, report_by(admin(), 7, 3), report_by(acceptor(), 7, 1),
                          report_by(acceptor(), 6, 9)}) {
    CHECK_FALSE(world.hear(bad).changed);
    world.change({});
    CHECK(world.news.reports().at(name_of(2)).report == report_by(acceptor(), 7, 2));
  }
}

TEST_CASE("config news: reports: one waits for its run, and outlives it by a minute") {
  ConfigWorld world;
  world.sign_members();
  world.hear(report_by(acceptor(), 7, 1));
  CHECK(world.news.reports().empty());
  world.meet(7);
  world.meet(8);
  CHECK(world.news.reports().size() == 1);
  ConfigNews::Effects out;
  world.news.on_deadline(TimePoint() + kReportGrace, out);
  CHECK(world.news.reports().empty());
}

TEST_CASE("config news: reports: a stale one stays for as long as a direct path retains it") {
  ConfigWorld world;
  world.sign_members();
  world.hear(report_by(acceptor(), 7, 1));
  world.meet(7);
  world.meet(8);
  ConfigNews::Effects out;
  TimePoint now{};
  for (int i = 0; i < 5; ++i) {
    now += kReportGrace / 2;
    world.news.on_deadline(now, out);
    REQUIRE(world.news.reports().contains(name_of(2)));
    world.news.retain(now, name_of(2));
  }
  world.news.on_deadline(now + kReportGrace, out);
  CHECK_FALSE(world.news.reports().contains(name_of(2)));
}

TEST_CASE("config news: reports: a field's revision ignores changes of other fields") {
  ConfigWorld world;
  world.sign_members();
  world.meet(7);
  std::uint64_t version = 0;
  const auto changes_field_2 = [&](trust::ReportFields fields) {
    trust::HostReport report{
        .name = name_of(2), .uid = {7}, .version = ++version, .fields = std::move(fields)};
    trust::sign(report, acceptor());
    const std::uint64_t before = world.news.revision(2);
    REQUIRE(world.hear(report).changed);
    return world.news.revision(2) != before;
  };
  CHECK(changes_field_2({{2, Bytes(1)}}));
  CHECK_FALSE(changes_field_2({{2, Bytes(1)}, {130, Bytes(1)}}));
  CHECK(changes_field_2({{2, Bytes(2)}}));
  CHECK(changes_field_2({}));
  CHECK(changes_field_2({{2, Bytes(2)}}));
  const std::uint64_t current = world.news.revision(2);
  world.meet(8);
  CHECK(world.news.revision(2) != current);
}

TEST_CASE("config news: limits: a report without room is counted until it has been fetched") {
  gossip::Topology topology{{.name = name_of(1), .uid = {1}}};
  const trust::Members members{{.name = name_of(1)}};
  ConfigNews news{{.topology = topology, .members = members}};
  const auto hear = [&](unsigned host, std::uint64_t version, std::size_t size) {
    topology.apply({{.name = name_of(host), .uid = {1}, .version = 1}});
    Bytes message;
    trust::append_entry(
        message,
        trust::HostReport{
            .name = name_of(host), .uid = {1}, .version = version, .fields = {{2, Bytes(size)}}});
    ConfigNews::Effects out;
    news.on_page({}, message, out);
    return out.changed;
  };
  constexpr std::size_t kLarge = 250'000;
  REQUIRE(hear(2, 1, 0));
  REQUIRE(hear(2, 2, kLarge));
  const PartDigest large = news.digests().front();
  REQUIRE(hear(2, 3, 0));
  CHECK(news.need(large) == Replica::Need::no);
  unsigned host = 3;
  while (host < 1000 && hear(host, 1, kLarge))
    ++host;
  CHECK(host - 3 == kReportBytesMax / kLarge);
  CHECK(news.dropped_report_count() == 1);
  CHECK_FALSE(hear(2, 4, kLarge));
  CHECK(news.dropped_report_count() == 2);
  CHECK_FALSE(news.fits_message());
  CHECK(news.state()->size() <= kMessageReportBytesMax);

  REQUIRE(hear(3, 2, 0));
  CHECK(hear(2, 4, kLarge));
  CHECK(news.dropped_report_count() == 1);
  topology.apply({{.name = name_of(host), .uid = {2}, .version = 2}});
  ConfigNews::Effects out;
  news.on_mesh_change({}, out);
  CHECK(news.dropped_report_count() == 0);
}

TEST_CASE("config news: a neighbor that relays unread gets the state only for hosts behind it") {
  ConfigWorld world;
  world.sign_members();
  world.hear(config_by(admin(), 1));
  for (const unsigned host : {2U, 3U})
    world.topology.add_connection({.peer = name_of(host)});
  std::uint64_t version = 0;
  const auto relays_if_2_links_to = [&](unsigned host) {
    world.topology.apply({{.name = name_of(2),
                           .uid = {2},
                           .version = ++version,
                           .connections = {{.peer = name_of(1)}, {.peer = name_of(host)}}}});
    world.change({});
    ConfigNews::Effects out;
    world.news.on_deadline(TimePoint() + kConfigQuiet, out);
    CHECK(out.compare);
    return out.state_through;
  };
  CHECK(relays_if_2_links_to(3).empty());
  CHECK_FALSE(world.news.is_needed_by(name_of(2)));
  CHECK(relays_if_2_links_to(4) == std::vector{name_of(2)});
  CHECK(world.news.is_needed_by(name_of(2)));
  // Once a host that reads the channel leads there too, the relay is not needed.
  world.topology.apply({{.name = name_of(3),
                         .uid = {3},
                         .version = 100,
                         .connections = {{.peer = name_of(1)}, {.peer = name_of(4)}},
                         .signer = gossip::Signer{.abilities = gossip::Signer::kConfig}}});
  CHECK(relays_if_2_links_to(4).empty());
  CHECK_FALSE(world.news.is_needed_by(name_of(2)));
  CHECK(world.news.is_needed_by(name_of(3)));
}

}  // namespace config_news_test
