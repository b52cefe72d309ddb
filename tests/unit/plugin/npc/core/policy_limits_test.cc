// SPDX-License-Identifier: Apache-2.0
// How much of a policy is read, and which versions of their API.
#include <doctest/doctest.h>

#include "plugin/npc/core/policy.h"
#include "plugin/npc/core/policy_api.h"
#include "tests/unit/plugin/npc/core/world.h"

namespace policy_limits_test {

using namespace weft;
using namespace weft::npc;

namespace {

Json blocks(std::size_t count) {
  Json out = Json::array();
  for (std::size_t n = 0; n < count; ++n) {
    const std::string cidr = std::to_string(11 + n / 65536) + "." + std::to_string(n / 256 % 256) +
                             "." + std::to_string(n % 256) + ".0/24";
    out.push_back({{"ipBlock", {{"cidr", cidr}}}});
  }
  return out;
}

Policy parse(const Json& rules) {
  return parse_network_policy({{"metadata", {{"name", "p"}, {"namespace", "x"}}},
                               {"spec", {{"podSelector", Json::object()}, {"ingress", rules}}}})
      .value();
}

std::string versions_text(const std::string& versions) {
  const PolicyVersions found = policy_versions(Json::parse(R"({"versions": )" + versions + "}"));
  std::string out;
  for (const std::string& version : found.known)
    out += version + " ";
  return out + "| " + found.others;
}

}  // namespace

TEST_CASE("policy limits: all blocks of a country are read") {
  const Policy policy = parse({{{"from", blocks(60'000)}}});
  CHECK(policy.unsupported.empty());
  CHECK(policy.ingress->front().peers->blocks.size() == 60'000);
}

TEST_CASE("policy limits: beyond them nothing is allowed, and the notice has both numbers") {
  const Policy peers = parse({{{"from", blocks(80'001)}}});
  CHECK(peers.ingress->front().peers == Peers{});
  REQUIRE(peers.unsupported.size() == 1);
  CHECK(peers.unsupported[0] ==
        "spec.ingress[0]: a list of 80001 peers, more than 80000, is not supported");
  const Policy rules = parse(Json(10'001, Json::object()));
  CHECK(rules.ingress->empty());
  CHECK(rules.unsupported.at(0) ==
        "spec.ingress: a list of 10001 rules, more than 10000, is not supported");
  Json except = Json::array();
  for (int n = 0; n < 80'001; ++n)
    except.push_back("10.0.0.0/24");
  const Policy excepted =
      parse({{{"from", {{{"ipBlock", {{"cidr", "10.0.0.0/8"}, {"except", except}}}}}}}});
  CHECK(excepted.unsupported.at(0) ==
        "spec.ingress[0]: a list of 80001 exceptions of an ipBlock, more than 80000, is not "
        "supported");
}

TEST_CASE("policy limits: a pod has all its labels and named ports, however many") {
  Json object =
      test::pod_json({.name_space = "x", .name = "a", .address = "10.32.0.1", .node = ""});
  const auto key = [](int n) {
    return std::string(58, 'k') + std::to_string(n);
  };
  for (int n = 0; n < 3000; ++n) {
    object["metadata"]["labels"][key(n)] = std::string(static_cast<std::size_t>(n % 64), 'v');
    object["spec"]["containers"][0]["ports"].push_back(
        {{"name", "p" + std::to_string(n)}, {"containerPort", n + 1}});
  }
  const Pod pod = parse_pod(object).value();
  CHECK(pod.ports.size() == 3000);
  for (int n = 0; n < 3000; ++n)
    REQUIRE(pod.labels.find(key(n)).value().size() == static_cast<std::size_t>(n % 64));
  for (const std::string& absent : {std::string("a"), key(3000), std::string("z")})
    CHECK_FALSE(pod.labels.find(absent).has_value());
}

TEST_CASE(
    "policy limits: with an unreadable selector it isolates its namespace, and opens nothing") {
  Json spec = test::json("{'ingress':[{}]}");
  for (std::size_t n = 0; n <= kRequirementsMax; ++n)
    spec["podSelector"]["matchLabels"]["k" + std::to_string(n)] = "v";
  const Policy policy =
      parse_network_policy({{"metadata", {{"name", "p"}, {"namespace", "x"}}}, {"spec", spec}})
          .value();
  CHECK(policy.subject == PodSelection{.name_space = "x"});
  CHECK(policy.ingress.value().empty());
}

TEST_CASE("policy limits: a cluster policy whose subject becomes unreadable stays as it was") {
  test::World w(1);
  w.pod({.name_space = "x", .name = "a", .address = "10.32.0.1", .node = "n1"});
  w.pod({.name_space = "x", .name = "b", .address = "10.32.0.2", .node = "n1"});
  const auto deny = [&w](const std::string& subject) {
    w.cluster_policy("lock", "{'tier':'Admin','priority':1,'subject':" + subject +
                                 ",'ingress':[{'action':'Deny','from':[{'namespaces':{}}]}]}");
    w.settle();
  };
  deny("{'namespaces':{}}");
  deny("{'galaxies':{}}");
  CHECK_FALSE(w.connects("x/a", "x/b"));
  CHECK(w.host(0).policy->summary().without_subject == std::vector<std::string>{"lock"});
  CHECK(w.host(0).notices.size() == 1);
  w.forget(Kind::cluster_network_policies, "lock");
  w.settle();
  CHECK(w.connects("x/a", "x/b"));
  CHECK(w.host(0).policy->summary().without_subject.empty());
}

TEST_CASE("policy versions: the newest that is known comes first, the others are named") {
  CHECK(versions_text(R"([{"version": "v1alpha2"}, {"version": "v1beta1"}])") ==
        "v1beta1 v1alpha2 | ");
  CHECK(versions_text(R"([{"version": "v1alpha1"}, {"version": "v3"}, {"version": "v1alpha2"}])") ==
        "v1alpha2 | v1alpha1, v3");
  CHECK(versions_text("[]") == "| ");
  CHECK(policy_versions(Json()).known.size() == kPolicyVersions.size());
}

}  // namespace policy_limits_test
