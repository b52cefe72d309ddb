// SPDX-License-Identifier: Apache-2.0
// The agent's half that follows the cluster: carries out the machines' effects, and composes what
// logs, Events and status say.
#include "base/text.h"
#include "plugin/kube/agent/agent.h"
#include "plugin/kube/core/mesh_report.h"
#include "plugin/kube/core/pod_cidr.h"
#include "plugin/kube/core/replacement.h"

namespace weft::kube {

void Agent::on_effect(const Effect& effect) {
  if (export_ && export_->take(effect)) return;
  const auto of_policies = [](Resource resource) {
    return resource == Resource::network_policies;
  };
  if (const auto* upsert = std::get_if<Upsert>(&effect)) {
    return of_policies(upsert->resource) ? policies_.on_upsert(upsert->key)
                                         : mesh_.on_upsert(*upsert);
  }
  if (const auto* deleted = std::get_if<Deleted>(&effect)) {
    return of_policies(deleted->resource) ? policies_.on_deleted(deleted->key)
                                          : mesh_.on_deleted(deleted->key);
  }
  if (const auto* synced = std::get_if<Synced>(&effect)) {
    return of_policies(synced->resource) ? policies_.on_synced() : mesh_.on_synced();
  }
  if (const auto* decided = std::get_if<SeedDecided>(&effect)) return on_seed_decided(*decided);
  if (const auto* confirmed = std::get_if<StateConfirmed>(&effect))
    return on_state_confirmed(confirmed->cluster);
  if (std::holds_alternative<StateIsForeign>(effect)) return on_foreign_state();
  if (const auto* listed = std::get_if<StoreListed>(&effect)) {
    AgentState state = state_;
    state.listed_in = listed->config_map_uid;
    state.listed_at = listed->version;
    return store(state);
  }
  if (const auto* tell = std::get_if<Tell>(&effect)) {
    return status_.event({true, tell->reason, tell->text});
  }
  if (std::holds_alternative<WantReport>(effect)) return ask_report();
  mesh_.carry_out(effect);
}

void Agent::on_own_node(const Node& node) {
  elector_.on_node_shutdown(is_shutting_down(node));
  const LaunchSettings& launch = options_.launch;
  const std::string advice = pod_cidr_mismatch(node.pod_cidr, launch.mapping, launch.range);
  if (std::exchange(pod_cidr_advice_, advice) != advice && !advice.empty())
    note(LogLevel::warning, {true, "PodCidrDiffers", advice});
}

void Agent::on_conditions(const Conditions& conditions) {
  mesh_.on_conditions(conditions);
  for (const std::string& sentence : troubles_.on_report(loop_.now(), conditions, mesh_.starting()))
    status_.event({true, "WeaverDegraded", sentence});
}

void Agent::report_state(const NetworkState& state) {
  if (!state.up && status_.up().value_or(true))
    status_.event({true, "NetworkUnavailable", state.message});
  status_.on_state(state);
}

void Agent::report_waiting() {
  if (launched_) return;
  waiting_timer_.arm(loop_.now() + NodeNetwork::kDownGrace);
  report_state({.message = waiting_for()});
}

// Only after a failure. A pod that is asked to end may be uninstalled, and then nothing would ever
// clear the condition.
void Agent::report_exit() {
  constexpr Duration kTimeToSend = std::chrono::seconds(1);
  stopping_ = true;
  report_state({.message = "weaver cannot run; see the log of the pod " + options_.pod_name});
  loop_.run_for(kTimeToSend);
}

void Agent::ask_if_replaced() {
  constexpr Duration kAskEvery = std::chrono::seconds(5);
  replacement_timer_.arm(loop_.now() + kAskEvery);
  if (!elector_.end_asked()) return;
  const PodPlace own{.name_space = options_.name_space,
                     .pod = options_.pod_name,
                     .node = options_.launch.node_name};
  machines_.request(list_sibling_pods(own), [this, own](const HttpResponse* response) {
    if (response == nullptr) return;
    if (const auto replaced = is_being_replaced(own, *response))
      elector_.on_being_replaced(*replaced);
  });
}

void Agent::ask_report() {
  daemon_.report([this](const std::optional<std::string>& text) { on_report(text); });
}

void Agent::on_report(const std::optional<std::string>& text) {
  if (!text || !own_) return;
  auto report = parse_report(*text);
  if (!report) {
    return log_(line(LogLevel::warning, "reclaim",
                     "cannot read weaver's report: " + to_string(report.error())));
  }
  if (report->ring_known()) {
    AgentState state = state_;
    state.ring = true;
    store(state);
  }
  machines_.run(
      [&](TimePoint now, Effects& out) { (*seed_)->on_ring(now, report->ring_known(), out); });
  mesh_.on_report(std::move(*report));
}

std::string Agent::waiting_for() const {
  if (launched_) return "";
  if (!policies_.may_take_over()) {
    const ListWatch::Status policies = policies_.status();
    const bool in_trouble = !policies.synced && !policies.last_error.empty();
    return policies_.reason() + (in_trouble ? ": " + policies.last_error : "");
  }
  if (!seeding_) {
    if (std::string refusal = (*seed_)->refusal(); !refusal.empty()) return refusal;
    const std::string why = (*seed_)->last_error();
    return "waiting for the API server to determine which peers seed the address ring" +
           (why.empty() ? "" : ": " + why);
  }
  if (services_ && !services_->is_settled()) return "waiting for the cluster's Service range";
  const std::string why = password_.last_error();
  return "waiting for the password from Secret " + options_.password_secret +
         (why.empty() ? "" : ": " + why);
}

std::vector<Problem> Agent::problems() const {
  using Source = Problem::Source;
  std::vector<Problem> out;
  const auto add = [&out](Source source, const std::string& text) {
    if (!text.empty()) out.push_back({source, text});
  };
  add(Source::api_server, machines_.api().trouble());
  add(Source::nodes, mesh_.nodes().last_error);
  add(Source::node_status, status_.refusal());
  add(Source::network_policies, policies_.status().last_error);
  if (seed_) add(Source::seed, (*seed_)->trouble());
  add(Source::password, password_.trouble());
  if (launched_ && options_.join_policy != "weave" && !password_.encrypts()) {
    add(Source::password, "any host can join, because the join policy " + options_.join_policy +
                              " needs a password; enable encryption, or unset trust.door");
  }
  add(Source::plugin, host_.findings().of(Source::plugin));
  add(Source::portmap, host_.findings().of(Source::portmap));
  add(Source::cni_config, network_.config_fault());
  if (status_.runtime_lacks_network()) {
    add(Source::cni_config,
        "the container runtime does not find it; check the chart value paths.cniConfig");
  }
  add(Source::kernel_options, host_.findings().of(Source::kernel_options));
  add(Source::bridge_filter, host_.findings().of(Source::bridge_filter));
  add(Source::ip_forward, host_.findings().of(Source::ip_forward));
  if (options_.service_overlap.empty()) {
    add(Source::services, host_.findings().of(Source::services));
  } else if (launched_) {
    add(Source::services,
        options_.service_overlap + ". This cluster already uses the range, so remove Weft first");
  }
  if (export_) add(Source::exported_services, export_->trouble());
  add(Source::standby, elector_.bridging(loop_.now()));
  if (!network_.before_ours().empty()) {
    add(Source::shadowed_config,
        join(network_.before_ours(), ", ") + " sorts before Weft's configuration");
  }
  if (const auto status = reclaim()) {
    add(Source::reclaim, status->last_error);
    add(Source::reclaim, status->list_full);
    if (status->evicted) {
      add(Source::reclaim,
          "other nodes considered this node deleted and reclaimed its addresses; delete this pod "
          "to restart it");
    }
  }
  if (launched_ && policy_probe_) {
    add(Source::policy_agent, policy_probe_->trouble());
    for (const std::string& complaint : policy_probe_->complaints())
      add(Source::policy_agent, complaint);
  }
  if (launched_) add(Source::unenforced_policies, policies_.reason());
  return out;
}

Conditions Agent::advice() const {
  Conditions out;
  if (launched_ && services_ && services_->ranges().empty()) {
    out.push_back(Condition::advice(
        "kube-service-range-unknown"_code,
        "ClusterIPs stay reachable from this node's networks despite forwardFrom, because " +
            services_->failure() + "; set the chart value serviceRanges (WEFT_SERVICE_RANGE)"));
  }
  if (!pod_cidr_advice_.empty())
    out.push_back(Condition::advice("kube-pod-cidr"_code, pod_cidr_advice_));
  if (!launched_ || !policy_probe_) return out;
  for (const std::string& text : policy_probe_->advice())
    out.push_back(Condition::advice("kube-policy-audit"_code, "NetworkPolicy: " + text));
  return out;
}

Conditions Agent::notices() const {
  Conditions out;
  if (const std::string waiting = waiting_for(); !waiting.empty()) {
    out.push_back(Condition::problem("kube-not-serving"_code, "weaver is not started: " + waiting));
  } else if (!not_served_.why.empty() && !not_served_.is_problem) {
    out.push_back(
        Condition::problem("kube-not-serving"_code, "pods are not served: " + not_served_.why));
  }
  for (const Problem& problem : problems()) {
    const bool allowed =
        problem.source == Problem::Source::unenforced_policies && options_.launch.allow_unenforced;
    if (!allowed) out.push_back(condition_of(problem));
  }
  append(out, advice());
  return out;
}

std::string Agent::not_ready() const {
  if (std::string waiting = waiting_for(); !waiting.empty()) return waiting;
  if (!network_.serving()) return network_.reason();
  if (!host_.obstacle().empty()) return host_.obstacle();
  if (!network_.config_fault().empty()) return network_.config_fault();
  if (mesh_probe_.awaits_peer()) return "weaver has not reconnected to a peer yet";
  // The rest stops a rollout whose settings would let no new pod start.
  if (const std::string& missing = host_.findings().of(Problem::Source::portmap); !missing.empty())
    return missing;
  if (!policy_probe_) return "";
  if (!policy_probe_->trouble().empty()) return policy_probe_->trouble();
  return mesh_.nodes().synced ? "" : "new pods need the API server, which has not answered yet";
}

}  // namespace weft::kube
