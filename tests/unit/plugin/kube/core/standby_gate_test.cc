// SPDX-License-Identifier: Apache-2.0
#include "plugin/kube/core/standby_gate.h"

#include <doctest/doctest.h>

namespace standby_gate_test {

using namespace weft;
using namespace weft::kube;

namespace {

Json ready_pod(const char* name, const char* daemon_set) {
  Json pod = Json::parse(R"({"status":{"conditions":[{"type":"Ready","status":"True"}]}})");
  pod["metadata"]["name"] = name;
  pod["metadata"]["labels"] = {{"name", daemon_set}, {"pod-template-generation", "1"}};
  return pod;
}

// The rollout of weave-net has not reached this node yet.
struct Rollout {
  Json daemon_set = Json::parse(R"({
    "metadata":{"generation":2,"annotations":{"deprecated.daemonset.template.generation":"2"}},
    "status":{"observedGeneration":2,"updatedNumberScheduled":1,"desiredNumberScheduled":3}})");
  Json primary = ready_pod("primary", "weave-net");
  Json old = ready_pod("old", "weave-net-standby");
  Json own = ready_pod("own", "weave-net-standby");
  unsigned status = 200;
  StandbyGate gate{"own"};
  TimePoint now;

  bool waits() {
    now += StandbyGate::kRunsLong;
    const Json list = {{"items", {primary, old, own}}};
    return gate.on_answers(now, {.daemon_set = {.status = status, .body = print(daemon_set)},
                                 .siblings = {.status = status, .body = print(list)}});
  }
};

}  // namespace

TEST_CASE_FIXTURE(Rollout, "standby gate: it waits only while there is a standby to lose") {
  CHECK(waits());
  SUBCASE("the new weave-net pod is ready") {
    primary["metadata"]["labels"]["pod-template-generation"] = "2";
  }
  SUBCASE("weave-net has nothing to roll out") {
    daemon_set["status"]["updatedNumberScheduled"] = 3;
  }
  SUBCASE("the old standby does not work") {
    old.erase("status");
  }
  SUBCASE("the rollout is undone") {
    own["metadata"]["deletionTimestamp"] = "now";
  }
  SUBCASE("Weft is uninstalled") {
    status = 401;
  }
  CHECK_FALSE(waits());
}

TEST_CASE_FIXTURE(Rollout, "standby gate: counts from before the change prove nothing") {
  daemon_set["status"]["updatedNumberScheduled"] = 3;
  daemon_set["status"]["observedGeneration"] = 1;
  CHECK(waits());
}

TEST_CASE_FIXTURE(Rollout, "standby gate: a crash loop holds it, but an unready pod does not") {
  primary["metadata"]["labels"]["pod-template-generation"] = "2";
  primary["status"] = Json::parse(R"({"containerStatuses":[{"name":"weave"}]})");
  CHECK(waits());
  Json& container = primary["status"]["containerStatuses"][0];
  container["state"]["running"] = Json::object();
  for (const char* id : {"a", "b", "c"}) {
    container["containerID"] = id;
    CHECK(waits());
  }
  CHECK_FALSE(waits());
}

TEST_CASE_FIXTURE(Rollout, "standby gate: an API outage neither begins nor ends the wait") {
  status = 0;
  CHECK_FALSE(waits());
  status = 200;
  CHECK(waits());
  status = 503;
  CHECK(waits());
}

}  // namespace standby_gate_test
