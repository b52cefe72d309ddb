// SPDX-License-Identifier: Apache-2.0
// Which passwords and hosts the daemon is told to accept, as Secret and nodes change.
#include "plugin/kube/core/mesh_members.h"

#include <doctest/doctest.h>

#include "tests/unit/plugin/kube/core/api_model.h"

namespace mesh_members_test {

using namespace weft;
using namespace weft::kube;
using namespace weft::kube::test;

namespace {

using Texts = std::vector<std::string>;

struct Cluster {
  explicit Cluster(const std::string& join_policy = "weave")
      : members({.join_policy = join_policy}, rng) {}

  // What the daemon is told by an event; it answers that all is well.
  template <class Event>
  std::optional<Admit> told(Event event) {
    Effects out;
    event(out);
    std::optional<Admit> last;
    for (std::size_t i = 0; i < out.size(); ++i) {
      last = std::get<Admit>(out[i]);
      members.on_told(now, true, out);
    }
    return last;
  }
  std::optional<Admit> secret(Texts passwords) {
    return told([&](Effects& out) { members.on_passwords(passwords, out); });
  }
  std::optional<Admit> node(const std::string& name, const std::string& identity) {
    Node node;
    node.meta.name = name;
    node.identity = identity;
    members.on_node(node);
    return told([&](Effects& out) { members.on_changed(out); });
  }
  std::optional<Admit> started() {
    return told([&](Effects& out) { members.on_daemon_started(out); });
  }

  SeededRng rng{1};
  TimePoint now = at_seconds(10);
  MeshMembers members;
};

}  // namespace

TEST_CASE("mesh members: the daemon is told of each change of the passwords, once") {
  Cluster cluster;
  CHECK_FALSE(cluster.secret({"one"}));  // there is no daemon yet
  CHECK(cluster.started() == Admit{.passwords = {"one"}, .join_policy = "weave"});
  CHECK_FALSE(cluster.secret({"one"}));
  CHECK(cluster.secret({"two", "one"})->passwords == Texts{"two", "one"});
  CHECK_FALSE(cluster.secret({}));
}

TEST_CASE("mesh members: with the join policy invited the cluster's nodes are those who belong") {
  Cluster cluster("invited");
  cluster.started();
  cluster.secret({"one"});
  CHECK_FALSE(cluster.node("n1", "7a:01 aa"));  // there may be others
  const auto all = cluster.told([&](Effects& out) { cluster.members.on_synced(out); });
  CHECK(all == Admit{.passwords = {"one"}, .join_policy = "invited", .hosts = {"7a:01 aa"}});
  CHECK_FALSE(cluster.node("n2", ""));
  CHECK(cluster.node("n2", "7a:02 bb")->hosts == Texts{"7a:01 aa", "7a:02 bb"});
  cluster.members.on_node_gone("n1");
  CHECK(cluster.told([&](Effects& out) { cluster.members.on_changed(out); })->hosts ==
        Texts{"7a:02 bb"});
}

TEST_CASE("mesh members: what the daemon did not take is told again, and only the newest") {
  Cluster cluster;
  Effects out;
  cluster.members.on_passwords({"one"}, out);
  cluster.members.on_daemon_started(out);
  REQUIRE(out.size() == 1);
  cluster.members.on_passwords({"two", "one"}, out);
  CHECK(out.size() == 1);  // one at a time
  cluster.members.on_told(cluster.now, false, out);
  CHECK(out.size() == 1);
  REQUIRE(cluster.members.next_deadline());
  cluster.now = *cluster.members.next_deadline();
  cluster.members.on_deadline(cluster.now, out);
  REQUIRE(out.size() == 2);
  CHECK(std::get<Admit>(out[1]).passwords == Texts{"two", "one"});
}

}  // namespace mesh_members_test
