// SPDX-License-Identifier: Apache-2.0
#include "plugin/npc/agent/cluster_objects.h"

#include <array>
#include <span>

#include "base/http/http_text.h"
#include "base/text.h"
#include "plugin/kube/core/lean_json.h"
#include "plugin/kube/core/objects.h"
#include "plugin/npc/core/policy_api.h"

namespace weft::npc {
namespace {

// Kubernetes itself is made for 150,000.
constexpr std::size_t kPodsMax = 200'000;
constexpr Duration kLookAgain = std::chrono::minutes(1);
constexpr Duration kLookSoon = std::chrono::seconds(2);
// The CNI plugin waits for two seconds.
constexpr std::chrono::milliseconds kFetchTimeout{1500};
constexpr unsigned kForbidden = 403;
// Most of the text of pods and nodes, which come by the thousand and change all the time.
constexpr std::array<std::string_view, 7> kNotOfPods{"metadata.managedFields",
                                                     "spec.affinity",
                                                     "spec.tolerations",
                                                     "spec.volumes",
                                                     "status.conditions",
                                                     "status.containerStatuses",
                                                     "status.initContainerStatuses"};
constexpr std::array<std::string_view, 3> kNotOfNodes{"metadata.managedFields", "status.conditions",
                                                      "status.images"};

Kind kind_of(kube::Resource resource) {
  switch (resource) {
    case kube::Resource::pods:
      return Kind::pods;
    case kube::Resource::namespaces:
      return Kind::namespaces;
    case kube::Resource::nodes:
      return Kind::nodes;
    case kube::Resource::network_policies:
      return Kind::network_policies;
    case kube::Resource::cluster_network_policies:
      return Kind::cluster_network_policies;
    case kube::Resource::endpoint_slices:  // only weave-kube follows them
    case kube::Resource::services:
      break;
  }
  return Kind::pods;
}

std::string cluster_policies_path(std::string_view version) {
  return "/apis/" + std::string(kPolicyGroup) + "/" + std::string(version) +
         "/clusternetworkpolicies";
}

kube::ListWatch::Config following(
    kube::Resource resource, const char* path,
    std::span<const std::string_view> leave_out = kube::kManagedFields) {
  return {.resource = resource, .path = path, .leave_out = leave_out};
}

kube::ListWatch::Config following_pods() {
  auto config = following(kube::Resource::pods, "/api/v1/pods", kNotOfPods);
  config.objects_max = kPodsMax;
  return config;
}

}  // namespace

ClusterObjects::ClusterObjects(io::EventLoop& loop, const kube::Cluster& cluster, Rng& rng,
                               kube::Log log, Handlers handlers)
    : loop_(loop),
      log_(std::move(log)),
      handlers_(std::move(handlers)),
      machines_(loop, cluster, log_, [this](const kube::Effect& effect) { on_effect(effect); }),
      pods_(following_pods(), rng, machines_.ids()),
      namespaces_(following(kube::Resource::namespaces, "/api/v1/namespaces"), rng,
                  machines_.ids()),
      nodes_(following(kube::Resource::nodes, "/api/v1/nodes", kNotOfNodes), rng, machines_.ids()),
      network_policies_(
          following(kube::Resource::network_policies, "/apis/networking.k8s.io/v1/networkpolicies"),
          rng, machines_.ids()),
      cluster_policies_(following(kube::Resource::cluster_network_policies, ""), rng,
                        machines_.ids()),
      look_(loop, [this] { look_for_cluster_policies(); }) {
  for (Follower* follower : {&pods_, &namespaces_, &nodes_, &network_policies_, &cluster_policies_})
    machines_.add(*follower);
}

void ClusterObjects::start() {
  machines_.run([this](TimePoint now, kube::Effects& out) {
    for (Follower* follower : {&network_policies_, &namespaces_, &nodes_, &pods_})
      (*follower)->start(now, out);
  });
  look_for_cluster_policies();
}

void ClusterObjects::on_effect(const kube::Effect& effect) {
  if (const auto* upsert = std::get_if<kube::Upsert>(&effect)) {
    handlers_.on_object(kind_of(upsert->resource), upsert->key, upsert->object);
  } else if (const auto* deleted = std::get_if<kube::Deleted>(&effect)) {
    handlers_.on_deleted(kind_of(deleted->resource), deleted->key);
  } else if (const auto* synced = std::get_if<kube::Synced>(&effect)) {
    handlers_.on_synced(kind_of(synced->resource));
  }
}

void ClusterObjects::look_for_cluster_policies() {
  look_.arm(loop_.now() + kLookAgain);
  // Another version may be served by now in place of the one that is followed.
  const bool well = !policy_version_.empty() && cluster_policies_->status().last_error.empty();
  if (well) return;
  machines_.request(kube::api_request({.target = "/apis/" + std::string(kPolicyGroup)}),
                    [this](const HttpResponse* answer) { on_group(answer); });
}

void ClusterObjects::on_group(const HttpResponse* answer) {
  const unsigned status = answer == nullptr ? 0 : answer->status;
  other_versions_.clear();
  // A server that has just started may know the kind before the group. And whoever may not see the
  // group may still see what is in it.
  const bool unsure = status == kForbidden || (status == kube::kNotFound && !no_policies_);
  if (unsure) return look_at_versions(policy_versions({}).known);
  if (status == kube::kNotFound) return no_cluster_policies("");
  if (status != kube::kOk) return look_.arm(loop_.now() + kLookSoon);
  const auto group = parse_json_object(answer->body, kube::json_limits(kube::kObjectTextMax));
  PolicyVersions versions = policy_versions(group ? *group : kube::Json());
  other_versions_ = std::move(versions.others);
  look_at_versions(std::move(versions.known));
}

void ClusterObjects::look_at_versions(std::vector<std::string> versions) {
  if (versions.empty()) {
    if (other_versions_.empty()) return no_cluster_policies("");
    return no_cluster_policies("cluster-wide policies are not enforced: the API server has " +
                               std::string(kPolicyGroup) + "/" + other_versions_ +
                               ", and weave-npc reads ClusterNetworkPolicies of " +
                               join(policy_versions({}).known, " and "));
  }
  std::string target = cluster_policies_path(versions.front()) + "?limit=1";
  machines_.request(kube::api_request({.target = std::move(target)}),
                    [this, versions = std::move(versions)](const HttpResponse* answer) {
                      on_looked(versions, answer);
                    });
}

void ClusterObjects::on_looked(std::vector<std::string> versions, const HttpResponse* answer) {
  const unsigned status = answer == nullptr ? 0 : answer->status;
  if (status == kube::kOk) return follow_cluster_policies(versions.front());
  if (status == kube::kNotFound) {
    versions.erase(versions.begin());
    return look_at_versions(std::move(versions));
  }
  if (status != kForbidden) return look_.arm(loop_.now() + kLookSoon);
  no_cluster_policies(
      "ClusterNetworkPolicies are not enforced: the ClusterRole weave-net must allow list and "
      "watch on clusternetworkpolicies");
}

void ClusterObjects::follow_cluster_policies(const std::string& version) {
  const bool first = policy_version_.empty();
  if (version == policy_version_) return;
  policy_version_ = version;
  cluster_policies_->move_to(cluster_policies_path(version));
  if (!first) return;
  machines_.run([this](TimePoint now, kube::Effects& out) { cluster_policies_->start(now, out); });
}

void ClusterObjects::no_cluster_policies(const std::string& why) {
  if (!policy_version_.empty() || no_policies_ == why) return;
  no_policies_ = why;
  if (!why.empty()) log_(kube::line(LogLevel::warning, "kube", why));
  handlers_.on_synced(Kind::cluster_network_policies);
}

void ClusterObjects::fetch_pod(const PodRef& pod,
                               std::function<void(const Result<void, Failure>&)> done) {
  const std::string target =
      "/api/v1/namespaces/" + percent_encode(pod.name_space) + "/pods/" + percent_encode(pod.name);
  machines_.request(
      kube::api_request({.target = target}, kFetchTimeout),
      [this, key = pod.key(), done = std::move(done)](const HttpResponse* answer) {
        if (answer == nullptr) return done(Failure{"the API server does not answer"});
        if (answer->status != kube::kOk) {
          return done(Failure{"the API server responded: " +
                              kube::refusal_text(answer->status, answer->body)});
        }
        auto object = kube::parse_lean(answer->body, kube::kObjectTextMax, {.fields = kNotOfPods});
        if (!object) return done(Failure{"the API server's response " + to_string(object.error())});
        handlers_.on_object(Kind::pods, key, *object);
        done({});
      });
}

std::string ClusterObjects::policy_api() const {
  return std::string(kPolicyGroup) + "/" +
         (policy_version_.empty() ? std::string(kPolicyVersions.back()) : policy_version_);
}

std::vector<std::string> ClusterObjects::problems() const {
  std::vector<std::string> out;
  const auto add = [&](const char* what, const std::string& why) {
    if (!why.empty()) out.push_back(std::string(what) + why);
  };
  add("API server: ", machines_.api().trouble());
  add("pods: ", pods_->status().last_error);
  add("namespaces: ", namespaces_->status().last_error);
  add("nodes: ", nodes_->status().last_error);
  add("NetworkPolicies: ", network_policies_->status().last_error);
  if (!policy_version_.empty()) {
    add("ClusterNetworkPolicies: ", cluster_policies_->status().last_error);
  }
  return out;
}

}  // namespace weft::npc
