// SPDX-License-Identifier: Apache-2.0
#include "router/daemon/status/rules_format.h"

#include <algorithm>
#include <map>
#include <utility>

#include "base/printable.h"
#include "base/text.h"

namespace weft::daemon {
namespace {

using RulesHost = AccessRulesStatus::Host;

// Hosts in a sentence; the rest are counted.
constexpr std::size_t kRulesNamedMax = 8;

std::size_t hosts_in_force(const AccessRulesStatus& status) {
  return static_cast<std::size_t>(std::ranges::count(status.hosts, "", &RulesHost::problem));
}

std::string rules_host_label(const AccessRulesStatus& status, PeerName name) {
  const auto host = std::ranges::find(status.hosts, name, &RulesHost::name);
  return host == status.hosts.end() || host->nickname.empty() ? name.text() : host->nickname;
}

std::string some_hosts(const AccessRulesStatus& status, const std::vector<PeerName>& names) {
  std::vector<std::string> labels;
  for (std::size_t i = 0; i < std::min(names.size(), kRulesNamedMax); ++i)
    labels.push_back(rules_host_label(status, names[i]));
  std::ranges::sort(labels);
  const std::size_t rest = names.size() - labels.size();
  return join(labels, ", ") + (rest == 0 ? "" : " and " + std::to_string(rest) + " more");
}

// Its own line of `weave hosts` has its problems; see mark_older_hosts().
bool reports_health(const Snapshot& snapshot, PeerName name) {
  const auto host = std::ranges::lower_bound(snapshot.hosts, name, {}, &health::Host::name);
  if (host != snapshot.hosts.end() && host->name == name && host->health != nullptr) return true;
  const auto& hosts = snapshot.access_rules.hosts;
  const auto found = std::ranges::find(hosts, name, &RulesHost::name);
  return found != hosts.end() && found->reports;
}

void add_host_problems(const Snapshot& snapshot, Conditions& out) {
  const AccessRulesStatus& status = snapshot.access_rules;
  std::map<std::string, std::vector<PeerName>> by_problem;
  for (const RulesHost& host : status.hosts) {
    if (!host.problem.empty()) by_problem[host.problem].push_back(host.name);
  }
  Conditions found;
  for (const auto& [problem, names] : by_problem) {
    found.push_back(Condition::problem(
        "rules-not-enforced"_code,
        "the access rules are not fully in force on " + some_hosts(status, names) + ": " + problem,
        names.size() == 1 ? names.front().text() : ""));
    found.back().secondhand = std::ranges::all_of(names, [&](PeerName name) {
      return name != snapshot.mesh.name && reports_health(snapshot, name);
    });
  }
  append_some(out, std::move(found), "problems with the access rules; see weave policy show");
}

void add_report_limits(const AccessRulesStatus& status, Conditions& out) {
  if (status.dropped_reports != 0) {
    out.push_back(Condition::problem(
        "reports-dropped"_code,
        "the newest reports of " + std::to_string(status.dropped_reports) +
            " hosts were dropped, because all hosts' reports exceed " +
            std::to_string(status.report_bytes_max >> 20U) +
            " MiB, so access rules deny their new containers; remove containers or names"));
  }
  if (status.too_large_for_older) {
    out.push_back(Condition::problem(
        "reports-older-neighbor"_code,
        "a neighbor runs Weave or an older Weft, which carries only " +
            std::to_string(status.older_report_bytes_max >> 20U) +
            " MiB of the hosts' reports, so access rules may deny some containers there and "
            "behind it; upgrade it"));
  }
}

// Only end-to-end encryption proves who has sent a relayed packet.
void add_unproven_hosts(const Snapshot& snapshot, Conditions& out) {
  const AccessRulesStatus& status = snapshot.access_rules;
  std::vector<PeerName> names;
  for (const dataplane::RelayedPeer& relayed : snapshot.relayed) {
    if (!relayed.readable) continue;
    const auto host = std::ranges::find(status.hosts, relayed.peer, &RulesHost::name);
    if (host != status.hosts.end() && host->reports) names.push_back(host->name);
  }
  if (names.empty()) return;
  out.push_back(Condition::problem(
      "rules-drop-relayed"_code,
      "enforced access rules drop all traffic from " + some_hosts(status, names) +
          ", because it is relayed without end-to-end encryption; connect the hosts directly, or "
          "give both a TAP device"));
  if (status.audit) out.back().severity = Severity::advice;
}

std::string conflict_text(const AccessRulesStatus& status,
                          const AccessRulesStatus::Conflict& conflict) {
  const std::string losers = some_hosts(status, conflict.losers);
  const std::string claim = losers + (conflict.losers.size() == 1 ? " claims" : " claim");
  const std::string address = conflict.address.text();
  if (conflict.floating) {
    return claim + " the floating address " + address +
           " without being listed for it, or as a container's own; remove it there, or change the "
           "access rules";
  }
  if (!conflict.owner.known()) {
    return losers + " each report the address " + address +
           ", so the access rules grant it nothing; find it there with weave ps";
  }
  return claim + " the address " + address + ", which belongs to " +
         rules_host_label(status, conflict.owner) +
         "; remove the duplicate, declare the address as floating, or revoke the host";
}

// One condition for each set of hosts, so that a host with many conflicts does not hide another.
void add_rules_conflicts(const AccessRulesStatus& status, Conditions& out) {
  std::map<std::vector<PeerName>, std::vector<const AccessRulesStatus::Conflict*>> by_losers;
  for (const AccessRulesStatus::Conflict& conflict : status.conflicts)
    by_losers[conflict.losers].push_back(&conflict);
  Conditions found;
  for (const auto& [losers, conflicts] : by_losers) {
    const std::size_t more = conflicts.size() - 1;
    found.push_back(Condition::problem(
        "rules-address-conflict"_code,
        conflict_text(status, *conflicts.front()) +
            (more == 0 ? "" : ". Further such addresses: " + std::to_string(more)),
        conflicts.front()->address.text()));
  }
  append_some(out, std::exchange(found, {}), "address conflicts");
  for (const auto& [host, mac] : status.mac_conflicts) {
    found.push_back(Condition::problem(
        "rules-mac-conflict"_code,
        rules_host_label(status, host) + " also has the MAC address " + mac.text() +
            ", so its container cannot reach this host's; find both with weave ps, and change one",
        mac.text()));
  }
  append_some(out, std::move(found), "duplicate MAC addresses");
}

}  // namespace

std::string access_rules_summary(const AccessRulesStatus& status) {
  return std::to_string(status.count.value_or(0)) + (status.audit ? " (audited" : " (enforced") +
         " on " + std::to_string(hosts_in_force(status)) + " of " +
         std::to_string(status.hosts.size()) + " hosts)";
}

nlohmann::ordered_json access_rules_report(const AccessRulesStatus& status) {
  using Object = nlohmann::ordered_json;
  Object hosts = Object::array();
  for (const RulesHost& host : status.hosts) {
    hosts.push_back(
        {{"Name", host.name.text()}, {"NickName", host.nickname}, {"Problem", host.problem}});
  }
  return {{"Rules", status.count.value_or(0)},
          {"Mode", status.audit ? "audit" : "enforce"},
          {"Closed", status.closed},
          {"Hosts", std::move(hosts)},
          {"UnmatchedNames", status.unmatched_names}};
}

void add_access_rules_conditions(const Snapshot& snapshot, Conditions& out) {
  const AccessRulesStatus& status = snapshot.access_rules;
  if (status.missing) {
    out.push_back(Condition::problem(
        "rules-missing"_code,
        "other hosts have access rules that this host lacks, so its containers are unprotected; "
        "if that lasts, repeat weave policy apply on the host with the admin key"));
  }
  add_report_limits(status, out);
  if (!status.count) return;
  add_host_problems(snapshot, out);
  add_unproven_hosts(snapshot, out);
  add_rules_conflicts(status, out);
  if (!status.shut_out.empty()) {
    out.push_back(Condition::problem(
        "rules-host-not-exempt"_code,
        "the access rules drop all traffic from hosts that report no containers: " +
            some_hosts(status, status.shut_out) +
            "; upgrade them, or exempt them with weave policy apply --force"));
  }
  if (status.names_predecessor) {
    out.push_back(Condition::problem(
        "rules-host-replaced"_code,
        "the access rules name an earlier host called " + printable(snapshot.mesh.nickname) +
            ", so those lines do not match this one; repeat weave policy apply on the host with "
            "the admin key"));
    if (status.audit) out.back().severity = Severity::advice;
  }
  if (status.key_replaced) {
    out.push_back(Condition::advice(
        "rules-old-key"_code,
        "the access rules were signed by a previous admin key, so new hosts do not get them; "
        "repeat weave policy apply to sign them again"));
  }
}

void mark_older_hosts(Snapshot& snapshot) {
  for (const RulesHost& one : snapshot.access_rules.hosts) {
    if (!one.reports || one.problem.empty()) continue;
    const auto host = std::ranges::lower_bound(snapshot.hosts, one.name, {}, &health::Host::name);
    if (host == snapshot.hosts.end() || host->name != one.name ||
        (host->health && !host->stale_since))
      continue;
    health::HostHealth marked;
    marked.conditions.push_back(Condition::problem(
        "rules-not-enforced"_code, "the access rules are not fully in force there: " + one.problem,
        one.name.text()));
    host->health = std::make_shared<const health::HostHealth>(std::move(marked));
    host->stale_since.reset();
  }
}

void mark_address_claimants(Snapshot& snapshot) {
  std::map<PeerName, const AccessRulesStatus::Conflict*> first_of;
  for (const AccessRulesStatus::Conflict& conflict : snapshot.access_rules.conflicts) {
    for (const PeerName loser : conflict.losers)
      first_of.emplace(loser, &conflict);
  }
  for (health::Host& host : snapshot.hosts) {
    const auto found = first_of.find(host.name);
    if (found == first_of.end()) continue;
    health::HostHealth marked = host.health ? *host.health : health::HostHealth();
    marked.conditions.push_back(Condition::problem(
        "rules-address-claimant"_code, conflict_text(snapshot.access_rules, *found->second),
        found->second->address.text()));
    host.health = std::make_shared<const health::HostHealth>(std::move(marked));
  }
}

void add_access_rules_metrics(const AccessRulesStatus& status, MetricsText& out) {
  if (!status.count) return;
  out.family("weft_access_rules", "gauge", "Access rules of the mesh, by their mode.");
  out.value(*status.count, {{"mode", status.audit ? "audit" : "enforce"}});
  out.gauge("weft_access_rules_failing_hosts",
            "Online hosts on which the access rules are not fully in force.",
            status.hosts.size() - hosts_in_force(status));
}

}  // namespace weft::daemon
