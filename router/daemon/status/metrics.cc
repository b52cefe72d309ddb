// SPDX-License-Identifier: Apache-2.0
#include "router/daemon/status/metrics.h"

#include <algorithm>
#include <map>
#include <span>
#include <utility>

#include "base/metrics_text.h"
#include "router/daemon/status/hosts_format.h"
#include "router/daemon/status/ipam_format.h"
#include "router/daemon/status/kernel_format.h"
#include "router/daemon/status/link_format.h"
#include "router/daemon/status/link_quality.h"
#include "router/daemon/status/paths_format.h"
#include "router/daemon/status/routes_format.h"
#include "router/daemon/status/rules_format.h"
#include "router/daemon/status/worker_format.h"

namespace weft::daemon {
namespace {

// Limits the series that other peers' messages can create; the count beside them is complete.
constexpr std::size_t kSeedConflictsLabelled = 16;

// Adds a sample for each to the family begun last.
void add_counts(MetricsText& out, const char* label, const NamedCounts& counts) {
  for (const auto& [name, count] : counts)
    out.value(count, {{label, name}});
}

// Both values of "encryption" are given for every state and type that was seen, as in Weave, so
// that a series does not vanish when its last link changes.
void add_connections(const Snapshot& snapshot, MetricsText& out) {
  std::map<std::pair<std::string, std::string>, std::pair<double, double>> seen;
  for (const gossip::LinkStatus& link : snapshot.mesh.links) {
    const LinkText words = describe(snapshot, link);
    const bool no_overlay = !words.live || words.overlay == "none";
    auto& [plain, encrypted] =
        seen[{std::string(to_string(link.state)), no_overlay ? "unknown" : words.overlay}];
    (words.encrypted ? encrypted : plain) += 1;
  }
  out.family("weave_connections", "gauge", "Number of peer-to-peer connections.");
  for (const auto& [kind, counts] : seen) {
    out.value(counts.first, {{"encryption", ""}, {"state", kind.first}, {"type", kind.second}});
    out.value(counts.second, {{"encryption", "yes"}, {"state", kind.first}, {"type", kind.second}});
  }
  out.counter("weave_connection_terminations_total",
              "Number of peer-to-peer connections terminated.", snapshot.mesh.termination_count);
}

// Adds the number of conflicts, and for a limited number of them the seeds of both sides.
void add_seed_conflicts(const std::vector<ipam::SeedConflictStatus>& conflicts, MetricsText& out) {
  out.gauge("weft_ipam_seed_conflicts", "Peers whose address ring has different seeds.",
            conflicts.size());
  out.family("weft_ipam_seed_conflict", "gauge",
             "1 for each peer whose address ring has different seeds.");
  const std::size_t labelled = std::min(conflicts.size(), kSeedConflictsLabelled);
  for (const auto& conflict : std::span(conflicts).first(labelled)) {
    out.value(1, {{"holder", conflict.holder.text()},
                  {"theirs", seeds_text(conflict.theirs)},
                  {"ours", seeds_text(conflict.ours)}});
  }
}

void add_ipam(const Snapshot& snapshot, MetricsText& out) {
  if (!snapshot.ipam) return;
  const ipam::AllocatorStatus& ipam = *snapshot.ipam;
  std::uint64_t unreachable = 0;
  std::uint64_t lost = 0;
  for (const Share& share : shares(ipam, snapshot.mesh.name)) {
    if (share.known) continue;
    ++unreachable;
    lost += share.size;
  }
  const auto universe = static_cast<double>(ipam.universe_size);
  out.family("weave_ips", "gauge", "Number of IP addresses.");
  out.value(ipam.active, {{"state", "local-used"}});
  out.gauge("weave_max_ips", "Size of IP address space used by allocator.", universe);
  out.gauge("weave_ipam_unreachable_count", "Number of unreachable peers.", unreachable);
  out.gauge("weave_ipam_unreachable_percentage",
            "Percentage of IP addresses owned by unreachable peers.",
            ipam.universe_size == 0 ? 0 : 100.0 * static_cast<double>(lost) / universe);
  out.gauge("weave_ipam_pending_allocates", "Number of pending allocates.",
            ipam.pending_allocates.size());
  out.gauge("weave_ipam_pending_claims", "Number of pending claims.", ipam.pending_claims.size());
  add_seed_conflicts(seed_conflicts(ipam, snapshot.now), out);
  out.gauge("weft_ipam_strays", "Addresses in use here whose range another peer owns.",
            ipam.strays.size());
}

// A host where nobody asks for names has no queries to count.
void add_dns(const Snapshot& snapshot, MetricsText& out) {
  if (!snapshot.dns) return;
  out.gauge("weave_dns_entries", "Number of DNS entries.", snapshot.dns->living);
  if (!snapshot.dns->serves) return;
  const dns::Counters& queries = snapshot.dns->queries;
  out.family("weft_dns_queries_total", "counter", "DNS queries, by result.");
  add_counts(
      out, "result",
      {{"local", queries.local}, {"forwarded", queries.forwarded}, {"failed", queries.failed}});
}

void add_address_requests(const dataplane::Counters& c, MetricsText& out) {
  out.family("weft_address_requests_total", "counter",
             "ARP requests and neighbor solicitations from this host, by delivery.");
  add_counts(out, "delivery",
             {{"owner", c.requests.directed},
              {"flood", c.requests.flooded},
              {"fallback", c.fallback_requests}});
}

void add_data_plane(const Snapshot& snapshot, MetricsText& out) {
  const dataplane::Counters& c = snapshot.counters;
  out.family("weft_frames_total", "counter", "Ethernet frames, by action.");
  add_counts(out, "action",
             {{"captured", c.captured_frames},
              {"injected", c.injected_frames},
              {"relayed", c.relayed_frames}});
  out.family("weft_frame_bytes_total", "counter", "Bytes of Ethernet frames.");
  add_counts(out, "action", {{"captured", c.captured_bytes}, {"injected", c.injected_bytes}});
  out.family("weft_datagrams_total", "counter", "UDP datagrams of the overlays.");
  add_counts(out, "direction", {{"sent", c.sent_datagrams}, {"received", c.received_datagrams}});
  out.family("weft_dropped_total", "counter", "Frames and datagrams dropped, by reason.");
  using overlay::Drop;
  add_counts(out, "reason",
             {{"no_route", c.dropped[Drop::no_route]},
              {"unknown_sender", c.dropped_unknown_sender + c.dropped[Drop::unknown_source]},
              {"forged", c.dropped_forged},
              {"replayed", c.dropped_replayed},
              {"malformed", c.dropped_malformed + c.dropped[Drop::malformed]},
              {"too_big", c.dropped[Drop::too_big]},
              {"no_address", c.dropped_no_address},
              {"mac_conflict", c.dropped[Drop::mac_conflict]},
              {"looped", c.dropped[Drop::looped]},
              {"flood_duplicate", c.dropped[Drop::flood_duplicate]},
              {"flood_limit", c.dropped[Drop::flood_limit]},
              {"source_check", c.dropped[Drop::source_check]},
              {"foreign", c.dropped_foreign},
              {"no_keys", c.dropped_no_pair},
              {"tcp_queue", c.dropped_tcp_queue},
              {"capture_buffer", snapshot.capture.packets_dropped},
              {"capture_interface", snapshot.capture.packets_if_dropped},
              {"send_buffer", snapshot.lost.send_buffer},
              {"send_failed", snapshot.lost.send_failed},
              {"receive_buffer", snapshot.lost.receive_buffer}});
  out.counter("weft_capture_packets_total", "Packets captured on the bridge.",
              snapshot.capture.packets_received);
  out.family("weft_swift_paths_lost_total", "counter",
             "Times a link stopped using swift because its path or keys failed.");
  add_counts(out, "reason", {{"unanswered", c.swift_lost_unanswered}, {"keys", c.swift_lost_keys}});
  std::size_t readable = 0;
  for (const dataplane::RelayedPeer& relayed : snapshot.relayed)
    readable += relayed.readable ? 1 : 0;
  const std::size_t direct = direct_count(snapshot);
  out.family("weft_relayed_peers", "gauge",
             "Relayed peers, by whether relays can read the traffic.");
  add_counts(out, "readable",
             {{"yes", readable}, {"no", snapshot.relayed.size() - readable - direct}});
  out.gauge("weft_direct_paths", "Peers that this host reaches directly, without a connection.",
            direct);
  const swift::PathCounters& paths = snapshot.direct_paths;
  out.family("weft_direct_attempts_total", "counter", "NAT traversal attempts, by result.");
  add_counts(out, "result", {{"made", paths.made}, {"failed", paths.failed}});
  out.counter("weft_direct_lost_total", "Direct paths that were lost while they were in use.",
              paths.lost);
  out.counter("weft_forged_records_total",
              "Topology records ignored because their host did not sign them.",
              snapshot.mesh.forged_records);
  out.gauge("weft_mac_cache_entries", "Learned MAC addresses.", snapshot.macs.size());
  add_address_requests(c, out);
  out.counter("weft_mac_cache_full_total",
              "Times a MAC address was not learned because the cache was full.", c.unlearnt_macs);
}

void add_worker_counts(const Snapshot& snapshot, MetricsText& out, const char* label,
                       NamedCounts (*counts)(const swift::WorkerCounters&)) {
  for (std::size_t i = 0; i < snapshot.workers; ++i) {
    NamedCounts sums = counts({});
    for (std::size_t thread = i; thread < snapshot.threads.size(); thread += snapshot.workers) {
      const NamedCounts more = counts(snapshot.threads[thread]);
      for (std::size_t at = 0; at < sums.size(); ++at)
        sums[at].second += more[at].second;
    }
    for (const auto& [name, value] : sums) {
      out.value(value, {{"worker", std::to_string(i)}, {label, name}});
    }
  }
}

void add_packet_workers(const Snapshot& snapshot, MetricsText& out) {
  out.gauge("weft_workers", "Packet workers; 0: frames are captured by libpcap.", snapshot.workers);
  if (snapshot.workers == 0) return;
  out.family("weft_worker_actions_total", "counter", "Operations of each packet worker.");
  add_worker_counts(snapshot, out, "action", worker_actions);
  out.family("weft_worker_dropped_total", "counter",
             "Frames and datagrams each packet worker dropped.");
  add_worker_counts(snapshot, out, "reason", worker_drops);
  out.counter("weft_worker_orders_dropped_total",
              "Commands to packet workers dropped because a queue was full.",
              snapshot.orders_dropped);
  out.counter("weft_control_tap_failed_total",
              "Frames of other overlays that the TAP device refused.",
              snapshot.control_tap.write_failed);
}

void add_kernel_path(const Snapshot& snapshot, MetricsText& out) {
  if (!snapshot.kernel) return;
  out.gauge("weave_flows", "Number of FastDP flows.", snapshot.kernel->flows);
  out.family("weft_kernel_frames_total", "counter",
             "Frames handled by the kernel path, by action.");
  add_counts(out, "action", kernel_actions(snapshot.kernel->counters));
}

void add_kernel_tables(const KernelTables& tables, MetricsText& out) {
  out.family("weft_neighbor_table_overflows_total", "counter",
             "Neighbor entries that the kernel could not create, because its table was full.");
  if (tables.arp_overflows) out.value(*tables.arp_overflows, {{"family", "ipv4"}});
  if (tables.ndp_overflows) out.value(*tables.ndp_overflows, {{"family", "ipv6"}});
  if (!tables.conntrack_entries || !tables.conntrack_limit) return;
  out.gauge("weft_conntrack_entries", "Connections that the kernel tracks.",
            *tables.conntrack_entries);
  out.gauge("weft_conntrack_entries_limit", "The most connections that the kernel can track.",
            *tables.conntrack_limit);
}

void add_conditions(const Conditions& conditions, MetricsText& out) {
  std::map<std::pair<std::string, Severity>, std::size_t> counts;
  for (const Condition& condition : conditions)
    ++counts[{condition.code, condition.severity}];
  out.family("weft_condition", "gauge", "Current problems and advice of this host, by code.");
  for (const auto& [kind, count] : counts)
    out.value(count, {{"code", kind.first}, {"severity", std::string(to_string(kind.second))}});
}

void add_daemon(const Snapshot& snapshot, MetricsText& out) {
  out.family("weft_build_info", "gauge", "Always 1; the label holds the version.");
  out.value(1, {{"version", snapshot.version}});
  out.gauge("weft_ready", "1 when the daemon is ready.", snapshot.ready ? 1 : 0);
  out.gauge("weft_degraded", "Number of current problems; weave status lists them.",
            texts_of(snapshot.conditions, Severity::problem).size());
  add_conditions(snapshot.conditions, out);
  add_host_metrics(snapshot, out);
  out.counter("weft_stray_connections_total",
              "Inbound TCP connections that did not speak the mesh protocol.",
              snapshot.mesh.stray_connections);
  out.gauge("weft_peers", "Peers known to the mesh, this one included.",
            snapshot.mesh.peers.size());
  out.gauge("weft_bridge_mtu_bytes", "MTU of the bridge.", snapshot.bridge_mtu);
}

void add_process(const ProcessStats& process, MetricsText& out) {
  out.family("process_cpu_seconds_total", "counter",
             "Total user and system CPU time spent in seconds.");
  out.value(process.cpu_seconds);
  out.gauge("process_max_fds", "Maximum number of open file descriptors.", process.max_fds);
  out.gauge("process_open_fds", "Number of open file descriptors.", process.open_fds);
  out.gauge("process_resident_memory_bytes", "Resident memory size in bytes.",
            process.resident_bytes);
  out.gauge("process_start_time_seconds", "Start time of the process since unix epoch in seconds.",
            process.start_time_seconds);
  out.gauge("process_threads", "Number of threads.", process.threads);
  out.gauge("process_virtual_memory_bytes", "Virtual memory size in bytes.", process.virtual_bytes);
}

}  // namespace

std::string metrics_text(const Snapshot& snapshot, const ProcessStats& process) {
  MetricsText out;
  add_connections(snapshot, out);
  add_quality_metrics(snapshot, out);
  add_ipam(snapshot, out);
  add_dns(snapshot, out);
  add_data_plane(snapshot, out);
  add_packet_workers(snapshot, out);
  add_kernel_path(snapshot, out);
  add_kernel_tables(snapshot.kernel_tables, out);
  add_route_metrics(snapshot.routes, out);
  add_access_rules_metrics(snapshot.access_rules, out);
  add_daemon(snapshot, out);
  add_process(process, out);
  return out.take();
}

}  // namespace weft::daemon
