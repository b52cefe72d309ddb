// SPDX-License-Identifier: Apache-2.0
// The metrics of weave-npc. The first two have Weave's names.
#include "base/metrics_text.h"
#include "plugin/npc/agent/pages.h"

namespace weft::npc {
namespace {

void write_blocked(Agent& agent, MetricsText& out) {
  const bool audit = agent.options().policy.mode == Mode::audit;
  const char* name = audit ? "weavenpc_would_block_total" : "weavenpc_blocked_connections_total";
  out.family(name, "counter",
             audit ? "Connection attempts that policies would deny outside audit mode."
                   : "Connection attempts blocked by policy controller.");
  for (const auto& [port, count] : agent.count_blocked().totals())
    out.value(count, {{"dport", std::to_string(port.second)}, {"protocol", port.first}});
}

void write_sizes(const Summary& summary, MetricsText& out) {
  out.family("weavenpc_policies", "gauge", "Policies of the cluster that are known.");
  out.value(summary.network_policies, {{"kind", "NetworkPolicy"}});
  out.value(summary.cluster_network_policies, {{"kind", "ClusterNetworkPolicy"}});
  out.family("weavenpc_pods_isolated", "gauge", "Pods of this node that policies isolate.");
  out.value(summary.isolated_ingress, {{"direction", "ingress"}});
  out.value(summary.isolated_egress, {{"direction", "egress"}});
  out.gauge("weavenpc_pods_announced",
            "Pods on other nodes whose addresses were announced through the mesh but not yet "
            "reported by the API server.",
            summary.announced);
  out.counter("weavenpc_unsupported_total",
              "Parts of policies that were not understood, and so allow nothing.",
              summary.unsupported);
}

void write_work(Agent& agent, WallOffset wall, MetricsText& out) {
  const Enforcer::Counters& counters = agent.enforcer().counters();
  out.family("weavenpc_sync_seconds", "histogram",
             "Time from an event until the kernel's rules are updated.");
  counters.sync.write(out);
  out.gauge("weavenpc_last_sync_timestamp_seconds",
            "When the kernel's rules were last synchronized with the policies.",
            counters.last_sync ? wall.unix_seconds(*counters.last_sync) : 0);
  out.counter("weavenpc_connections_cut_total",
              "Established connections that were cut because a policy now denies them.",
              agent.cutter().cut_total());
  out.counter("weavenpc_unsure_total", "Packets dropped while a pod's rules were being replaced.",
              agent.packets(Table::inet, "unsure"));
  out.counter("weavenpc_log_lost_total",
              "Times that more packets were denied at once than could be logged.",
              agent.log_lost());
  out.counter("weavenpc_open_seconds_total",
              "Time during which pods may not have been isolated because another process deleted "
              "or changed the policy tables.",
              agent.enforcer().open_time());
}

}  // namespace

std::string metrics_text(Agent& agent, WallOffset wall) {
  MetricsText out;
  write_blocked(agent, out);
  out.counter("weavenpc_policy_enforcement_errors",
              "Times that the kernel refused a change of its rules.",
              agent.enforcer().counters().errors);
  write_sizes(agent.enforcer().policy().summary(), out);
  write_work(agent, wall, out);
  out.gauge("weavenpc_behind", "Reasons why changes of pods or policies may not be known.",
            agent.behind().size());
  out.gauge("weavenpc_problems", "Reasons why the known policies may not be in force.",
            agent.problems().size());
  return out.take();
}

}  // namespace weft::npc
