// SPDX-License-Identifier: Apache-2.0
#include <doctest/doctest.h>

#include "tests/unit/gossip/mesh_harness.h"

namespace weft::gossip::testing::clones_test {

using enum MachineState;

// Hosts 2 and up all run from copies of one disk, and dial host 1.
HostOptions copy_on(MachineState machine, std::string password = "secret") {
  return {.password = std::move(password), .name = name_of(2), .key = 2, .machine = machine};
}

struct Clones : Mesh {
  Clones() { start(1, {.password = "secret"}); }
  void boot(unsigned i, HostOptions options) { start(i, std::move(options), {"10.99.0.1"}); }
  bool has_collision(unsigned i) { return node(i).status(now()).name_collision.has_value(); }
};

TEST_CASE("clones: a clone that came first yields when its original returns") {
  Clones mesh;
  mesh.boot(3, copy_on(changed));
  mesh.run_for(5min);
  REQUIRE(mesh.linked(3, 1));
  mesh.boot(2, copy_on(unchanged));
  CHECK(mesh.run_until([&] { return !mesh.linked(3, 1); }, 1s));
  mesh.run_for(10s);
  CHECK(mesh.node(3).yielded());
  CHECK(mesh.linked(2, 1));
  CHECK_FALSE(mesh.node(2).refused());
  CHECK_FALSE(mesh.has_collision(1));
  CHECK_FALSE(mesh.has_collision(2));
}

TEST_CASE("clones: a neighbor's collision ends with the clone, even if the original stays away") {
  Clones mesh;
  mesh.boot(3, copy_on(changed));
  mesh.run_for(5min);
  mesh.boot(2, copy_on(unchanged));
  REQUIRE(mesh.run_until([&] { return mesh.node(3).yielded(); }, 1s));
  REQUIRE_FALSE(mesh.linked(2, 1));
  mesh.kill(2);
  mesh.run_for(1s);
  CHECK_FALSE(mesh.has_collision(1));
  for (const LinkStatus& link : mesh.node(1).status(mesh.now()).links)
    CHECK(link.cause != LinkCause::name_collision);
}

TEST_CASE("clones: several clones of a connected host yield, and stay out when it stops") {
  Clones mesh;
  mesh.boot(2, copy_on(unchanged));
  mesh.run_for(1min);
  for (const unsigned i : {3U, 4U, 5U})
    mesh.boot(i, copy_on(changed));
  mesh.run_for(90s);
  CHECK(mesh.linked(2, 1));
  CHECK_FALSE(mesh.has_collision(1));
  mesh.kill(2);
  mesh.connect(1, {"10.99.0.3"});
  const std::size_t dials = mesh.host(3).dials;
  mesh.run_for(20min);
  CHECK(mesh.host(3).dials == dials);
  for (const unsigned i : {3U, 4U, 5U}) {
    CHECK(mesh.node(i).yielded());
    CHECK(mesh.node(i).refused());
    CHECK_FALSE(mesh.linked(i, 1));
  }
}

TEST_CASE("clones: a clone yields when it meets its original directly") {
  Clones mesh;
  mesh.start(2, copy_on(unchanged));
  mesh.start(3, copy_on(changed), {"10.99.0.2"});
  mesh.run_for(1s);
  CHECK(mesh.node(3).yielded());
  CHECK_FALSE(mesh.has_collision(2));
}

TEST_CASE("clones: a host that has moved does not yield to its old machine's dead connection") {
  Clones mesh;
  mesh.boot(2, copy_on(unchanged));
  mesh.run_for(1min);
  mesh.lose_power(2);
  mesh.boot(3, copy_on(changed));
  mesh.run_for(5min);
  CHECK(mesh.linked(3, 1));
  CHECK_FALSE(mesh.node(3).refused());
}

TEST_CASE("clones: nobody yields unless exactly one of two twins with the same key has moved") {
  HostOptions other_key = copy_on(unchanged);
  other_key.key = 3;
  for (const auto& [first, second] : {std::pair(copy_on(changed), copy_on(changed)),
                                      {copy_on(unchanged), copy_on(unchanged)},
                                      {copy_on(changed), other_key}}) {
    Clones mesh;
    mesh.boot(2, first);
    mesh.run_for(10s);
    mesh.start(3, second, {"10.99.0.1", "10.99.0.2"});
    mesh.run_for(5min);
    CHECK(mesh.linked(2, 1));
    CHECK_FALSE(mesh.node(2).yielded());
    CHECK_FALSE(mesh.node(3).yielded());
  }
}

TEST_CASE("clones: without a password no twin is authenticated, so nobody yields") {
  Mesh mesh;
  mesh.start(1);
  mesh.start(2, copy_on(changed, ""), {"10.99.0.1"});
  mesh.run_for(10s);
  mesh.start(3, copy_on(unchanged, ""), {"10.99.0.1", "10.99.0.2"});
  mesh.run_for(5min);
  CHECK_FALSE(mesh.node(2).yielded());
}

TEST_CASE("clones: a host that has adopted its machine no longer yields") {
  Clones mesh;
  mesh.boot(3, copy_on(changed));
  mesh.run_for(10s);
  mesh.node(3).adopt_machine();
  mesh.boot(2, copy_on(unchanged));
  mesh.run_for(5min);
  CHECK(mesh.linked(3, 1));
  CHECK_FALSE(mesh.linked(2, 1));
}

}  // namespace weft::gossip::testing::clones_test
