// SPDX-License-Identifier: Apache-2.0
#include "plugin/kube/agent/status_server.h"

#include <algorithm>

#include "base/metrics_text.h"
#include "base/version.h"
#include "plugin/kube/agent/agent.h"

namespace weft::kube {
namespace {

constexpr std::size_t kLabelWidth = 16;

HttpResponse text(unsigned status, std::string body) {
  return {.status = status, .body = std::move(body)};
}

void append_line(std::string& out, const std::string& label, const std::string& value) {
  out += std::string(kLabelWidth - std::min(kLabelWidth, label.size()), ' ');
  out += label + ": " + value + "\n";
}

}  // namespace

HttpResponse page_of(const Agent& agent, Page page) {
  if (page == Page::status) return text(kOk, status_text(agent));
  if (page == Page::metrics) return text(kOk, metrics_text(agent));
  // For liveness, any answer shows that the event loop runs; peers and API server may be away.
  const std::string why = page == Page::readyz ? agent.not_ready() : "";
  return why.empty() ? text(kOk, "ok\n") : text(kUnavailable, why + "\n");
}

std::string status_text(const Agent& agent) {
  std::string out;
  const AgentOptions& options = agent.options();
  const ListWatch::Status nodes = agent.nodes();
  const auto pid = agent.supervisor().pid();
  const auto exposed = agent.network().exposed();
  const std::string why = agent.not_ready();
  append_line(out, "Version", version());
  append_line(out, "Node", options.launch.node_name);
  append_line(out, "Ready", why.empty() ? "yes" : "no: " + why);
  append_line(out, "Role", agent.role() == Role::standby ? "standby, serves" : "serves");
  append_line(out, "Weaver", pid ? "process " + std::to_string(*pid) : "does not run");
  append_line(out, "Restarts", std::to_string(agent.supervisor().restarts()));
  append_line(out, "Gateway", exposed ? exposed->text() : "none");
  append_line(out, "API server", agent.machines().api().server());
  append_line(out, "Nodes", nodes.synced ? std::to_string(nodes.objects) : "not known");
  if (const auto reclaim = agent.reclaim()) {
    append_line(out, "Reclaimed",
                std::to_string(reclaim->addresses_count) + " addresses of " +
                    std::to_string(reclaim->peers_count) + " peers");
    append_line(out, "To reclaim", std::to_string(reclaim->waiting_count) + " peers");
  }
  for (const Problem& problem : agent.problems())
    append_line(out, "Problem", condition_of(problem).text);
  for (const Condition& advice : agent.advice())
    append_line(out, "Advice", advice.text);
  return out;
}

std::string metrics_text(const Agent& agent) {
  const Reclaim::Status reclaim = agent.reclaim().value_or(Reclaim::Status{});
  MetricsText out;
  out.counter("weave_ipam_reclaimed_total", "Addresses taken over from peers whose nodes are gone.",
              reclaim.addresses_count);
  out.counter("weft_kube_reclaimed_peers_total", "Peers whose addresses were taken over.",
              reclaim.peers_count);
  out.gauge("weft_kube_reclaim_waiting_peers",
            "Peers whose nodes are gone and whose addresses are not taken over.",
            reclaim.waiting_count);
  out.gauge("weft_kube_nodes", "Last known number of nodes in the cluster.", agent.nodes().objects);
  out.gauge("weft_kube_api_reachable", "Whether the last request to the API server was answered.",
            agent.machines().api().trouble().empty() ? 1 : 0);
  out.gauge("weft_kube_ready", "Whether new pods can be served.",
            agent.not_ready().empty() ? 1 : 0);
  out.counter("weft_kube_weaver_restarts_total",
              "Number of times that weaver exited and was restarted.",
              agent.supervisor().restarts());
  return out.take();
}

}  // namespace weft::kube
