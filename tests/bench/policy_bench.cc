// SPDX-License-Identifier: Apache-2.0
// What 1,000 policies and 10,000 pods cost the node that enforces them: to know all at the start,
// and when a pod or a policy changes. A node has 100 of the pods.
#include <benchmark/benchmark.h>
#include <malloc.h>

#include "plugin/npc/core/node_policy.h"

using namespace weft;
using namespace weft::npc;
using kube::Json;

namespace {

constexpr int kPods = 10'000, kPolicies = 1'000, kNamespaces = 50, kNodes = 100;
constexpr const char* kApps[] = {"web", "api", "db", "cache", "queue"};

std::string name_space(int number) {
  return "team-" + std::to_string(number % kNamespaces);
}

// Some 8 KB, as the API server sends them: most of it is of no use here.
std::string pod_text(int number, int version) {
  const std::string app = kApps[(number / kNamespaces + version) % 5];
  Json pod{
      {"metadata",
       {{"name", app + "-7d4b9c6f5d-" + std::to_string(number)},
        {"namespace", name_space(number)},
        {"uid", "0f1e2d3c-4b5a-6978-8796-" + std::to_string(100000000000 + number)},
        {"creationTimestamp", "2026-01-01T00:00:00Z"},
        {"labels", {{"app", app}, {"pod-template-hash", "7d4b9c6f5d"}, {"release", "stable"}}}}},
      {"spec",
       {{"nodeName", "node-" + std::to_string(number * kNodes / kPods)},
        {"containers",
         Json::array({{{"name", "main"},
                       {"ports", Json::array({{{"name", "http"}, {"containerPort", 8080}}})}}})}}},
      {"status",
       {{"phase", "Running"},
        {"podIPs", Json::array({{{"ip", "10." + std::to_string(32 + number / 65536) + "." +
                                            std::to_string(number / 256 % 256) + "." +
                                            std::to_string(number % 256)}}})}}}};
  pod["metadata"]["name"] = "pod-7d4b9c6f5d-" + std::to_string(number);
  for (int i = 0; i < 60; ++i) {
    pod["metadata"]["managedFields"].push_back(
        {{"f:spec",
          {{"f:containers", {{"k:" + std::to_string(i), {{"f:image", Json::object()}}}}}}},
         {"manager", "kube-controller-manager"}});
  }
  return pod.dump();
}

Json policy(int number, int version) {
  Json rule{
      {"from",
       Json::array(
           {{{"podSelector", {{"matchLabels", {{"app", kApps[number % 5]}}}}}},
            {{"namespaceSelector",
              {{"matchLabels", {{"kubernetes.io/metadata.name", name_space(number + 7)}}}}}}})},
      {"ports", Json::array({{{"port", 1000 + number + version}}, {{"port", "http"}}})}};
  return {{"metadata", {{"name", "p" + std::to_string(number)}, {"namespace", name_space(number)}}},
          {"spec",
           {{"podSelector", {{"matchLabels", {{"app", kApps[number / kNamespaces % 5]}}}}},
            {"policyTypes", {"Ingress"}},
            {"ingress", Json::array({std::move(rule)})}}}};
}

class Cluster10k {
 public:
  Cluster10k() : node({.node_name = "node-3"}) {
    for (int i = 0; i < kPolicies; ++i)
      tell(Kind::network_policies, policy(i, 0));
    for (int i = 0; i < kPods; ++i)
      tell(Kind::pods, *parse_json_object(pod_text(i, 0), kube::json_limits(1U << 20)));
    for (Kind kind : {Kind::pods, Kind::namespaces, Kind::nodes, Kind::network_policies,
                      Kind::cluster_network_policies}) {
      node.on_synced(now, kind);
    }
    now += std::chrono::seconds(1);
    node.update(now);
    node.on_listed(now, {});
    benchmark::DoNotOptimize(node.update(now));
  }

  void tell(Kind kind, const Json& object) {
    if (!node.on_object(now, kind, object)) std::abort();
  }

  NodePolicy node;
  TimePoint now{std::chrono::hours(1)};
};

void first_sync(benchmark::State& state) {
  for (auto _ : state) {
    const std::size_t before = mallinfo2().uordblks;
    Cluster10k cluster;
    state.counters["bytes"] = static_cast<double>(mallinfo2().uordblks - before);
  }
}

// Ten changes an update: a hundred a second at ten updates a second.
void pod_changes(benchmark::State& state) {
  Cluster10k cluster;
  int number = 0, version = 0;
  std::vector<std::string> texts;
  for (auto _ : state) {
    state.PauseTiming();
    texts.clear();
    for (int i = 0; i < 10; ++i) {
      number = (number + 37) % kPods;
      if (number < 37) ++version;
      texts.push_back(pod_text(number, version));
    }
    state.ResumeTiming();
    for (const std::string& text : texts)
      cluster.tell(Kind::pods, *parse_json_object(text, kube::json_limits(1U << 20)));
    cluster.now += std::chrono::milliseconds(100);
    benchmark::DoNotOptimize(cluster.node.update(cluster.now));
  }
  state.counters["per_change"] = benchmark::Counter(
      10, benchmark::Counter::kIsIterationInvariantRate | benchmark::Counter::kInvert);
}

void policy_change(benchmark::State& state) {
  Cluster10k cluster;
  int number = 0;
  for (auto _ : state) {
    ++number;
    cluster.tell(Kind::network_policies, policy(number % kPolicies, number));
    cluster.now += std::chrono::milliseconds(100);
    benchmark::DoNotOptimize(cluster.node.update(cluster.now));
  }
}

BENCHMARK(first_sync)->Unit(benchmark::kMillisecond)->Iterations(3);
BENCHMARK(pod_changes)->Unit(benchmark::kMicrosecond);
BENCHMARK(policy_change)->Unit(benchmark::kMicrosecond);

}  // namespace

BENCHMARK_MAIN();
