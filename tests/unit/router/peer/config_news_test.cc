// SPDX-License-Identifier: Apache-2.0
#include "router/peer/config_news.h"

#include <doctest/doctest.h>

#include "tests/unit/gossip/trust/hosts.h"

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
