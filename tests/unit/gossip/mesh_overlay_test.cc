// SPDX-License-Identifier: Apache-2.0
// What a link tells its overlay: the session key, whether to seal; and what follows if it fails.
#include <doctest/doctest.h>

#include "tests/unit/gossip/mesh_harness.h"

namespace mesh_overlay_test {

using namespace weft;
using namespace weft::gossip;
using weft::gossip::testing::Mesh;
using namespace std::chrono_literals;

TEST_CASE("links: trusted subnets: overlay traffic is in the clear only if both sides trust") {
  auto subnet = *Cidr::parse("10.99.0.0/24");
  for (bool both : {true, false}) {
    Mesh mesh;
    mesh.start(1, {.password = "x", .trusted = {subnet}});
    mesh.start(
        2, {.password = "x", .trusted = both ? std::vector<IpNet>{subnet} : std::vector<IpNet>{}},
        {"10.99.0.1"});
    REQUIRE(mesh.run_until([&] { return mesh.converged(); }, 5s));
    for (unsigned i = 1; i <= 2; ++i) {
      CHECK(mesh.host(i).ready.begin()->second.overlay_key.has_value() == !both);
      CHECK(mesh.node(i).status(mesh.now()).links.front().encrypted == !both);
    }
  }
}

TEST_CASE("links: keys: both ends agree on the overlay key, and every link has its own") {
  Mesh mesh;
  mesh.start(1, {.password = "x"}, {"10.99.0.2", "10.99.0.3"});
  mesh.start(2, {.password = "x"});
  mesh.start(3, {.password = "x"});
  mesh.run_for(10s);
  std::map<std::uint64_t, std::set<std::string>> keys;
  for (unsigned i = 1; i <= 3; ++i) {
    for (const auto& [id, link] : mesh.host(i).ready) {
      REQUIRE(link.overlay_key.has_value());
      keys[link.conn_uid].insert(to_hex(link.overlay_key->reveal()));
    }
  }
  CHECK(keys.size() == 3);
  std::set<std::string> distinct;
  for (const auto& [uid, values] : keys) {
    CHECK(values.size() == 1);
    distinct.insert(*values.begin());
  }
  CHECK(distinct.size() == 3);
}

namespace {

// Two linked hosts, of which the first has just heard from its overlay that it failed.
struct FailedOverlay {
  explicit FailedOverlay(const std::string& reason) {
    mesh.start(1, {.discovery = false}, {"10.99.0.2"});
    mesh.start(2, {.discovery = false});
    REQUIRE(mesh.run_until([&] { return mesh.converged(); }, 5s));
    auto link = mesh.host(1).ready.begin()->first;
    mesh.act(1, [&](Node& node, Effects& out) {
      node.on_overlay_failed(mesh.now(), link, reason, out);
    });
  }

  Mesh mesh;
};

}  // namespace

TEST_CASE("links: overlay failure: closes the link with the overlay's reason") {
  FailedOverlay failed("no working forwarders");
  CHECK(failed.mesh.error(1, 2) == "overlay: no working forwarders");
  CHECK(failed.mesh.run_until([&] { return failed.mesh.converged(); }, 10s));
}

TEST_CASE("links: overlay failure: another connection is tried at once") {
  FailedOverlay failed("no heartbeat");
  CHECK(failed.mesh.run_until([&] { return failed.mesh.linked(1, 2); }, 200ms));
}

TEST_CASE("links: overlay failure: an unused link with the TCP fallback is no refusal") {
  for (const bool has_fallback : {true, false}) {
    Mesh mesh;
    mesh.overlays_work = false;
    gossip::testing::HostOptions options{.discovery = false};
    if (has_fallback) options.overlays.emplace_back("tcp");
    mesh.start(1, options);
    mesh.start(2, options, {"10.99.0.1"});
    mesh.run_for(20s);
    const LinkId link = mesh.host(1).ready.begin()->first;
    Effects out;
    mesh.node(1).on_overlay_failed(mesh.now(), link, "no heartbeat", out);
    CHECK(mesh.node(1).status(mesh.now()).links.empty() == has_fallback);
  }
}

TEST_CASE("mesh: the stream's keys are never older than two minutes, and the link stays") {
  Mesh mesh;
  mesh.start(1, {.password = "p"});
  mesh.start(2, {.password = "p"}, {"10.99.0.1"});
  mesh.run_for(10s);
  const LinkId link = mesh.host(1).ready.begin()->first;
  for (int i = 0; i < 100; ++i) {
    mesh.run_for(7s);
    const LinkStatus status = mesh.node(1).status(mesh.now()).links.at(0);
    REQUIRE(status.link == link);
    REQUIRE(status.keys_since.has_value());
    CHECK(mesh.now() - *status.keys_since <= 121s);
  }
}

}  // namespace mesh_overlay_test
