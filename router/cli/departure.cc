// SPDX-License-Identifier: Apache-2.0
#include "router/cli/departure.h"

#include <set>
#include <thread>

#include "base/json/parse.h"
#include "router/cli/api.h"
#include "router/cli/roster_client.h"

namespace weft::cli {
namespace {

constexpr unsigned kNameIsShared = 409;
// weaver delays a report by up to 50 ms, and its last one says that it leaves.
constexpr std::chrono::milliseconds kLastReportTime{200};

Failure not_handed_over(const std::string& why, const Departure& host) {
  return Failure{
      why +
      "\nThis host's IP ranges were not handed over to other hosts. To reset anyway, run "
      "weave reset --force; then, on another host: weave rmpeer " +
      host.name};
}

std::set<std::string> reported_values(const nlohmann::json& report, const char* list,
                                      const char* key) {
  const nlohmann::json::json_pointer at(list);
  if (!report.contains(at)) return {};
  std::set<std::string> out;
  for (const nlohmann::json& row : report[at]) {
    if (row.contains(key) && row[key].is_string()) out.insert(row[key].get<std::string>());
  }
  return out;
}

}  // namespace

Result<void, Failure> check_departure(const Context& context, const Departure& host) {
  if (host.copy || host.force) return {};
  const auto answer = Api(context).mesh_report();
  if (!answer) return not_handed_over(answer.error().text, host);
  const auto report = parse_json(*answer);
  if (reported_values(report, "/Conditions", "Code").contains("name-collision"))
    return Failure{"two hosts have one peer name: if this host is a clone, run weave reset --copy"};
  std::set<std::string> heirs = reported_values(report, "/Router/Peers", "Name");
  if (const auto state = roster_state(context)) {
    for (const auto& [name, entry] : state->directory.hosts())
      if (entry.ephemeral) heirs.erase(name.text());
  }
  const std::set<std::string> owners = reported_values(report, "/IPAM/Entries", "Peer");
  if (heirs != std::set{host.name} || !owners.contains(host.name) || owners.size() == 1) return {};
  return not_handed_over("no other host that can take over its addresses is reachable", host);
}

Result<void, Failure> give_addresses_away(const Context& context, const Departure& host) {
  if (host.copy) return {};
  const auto answer = Api(context).ask({.method = "DELETE", .target = "/peer"});
  if (answer) {
    context.err << "This host has given up its share of the addresses.\n";
    std::this_thread::sleep_for(kLastReportTime);
    return {};
  }
  Failure failure = answer.error();
  // Then `weave rmpeer` would take the other host's addresses, so it is not recommended.
  const bool is_shared = failure.status == kNameIsShared;
  if (host.force) {
    context.err << "weave: "
                << (is_shared
                        ? failure.text
                        : "unless it was revoked, this host still owns its IP ranges: on another "
                          "host, run weave rmpeer " +
                              host.name)
                << "\n";
    return {};
  }
  if (is_shared) return failure;
  return not_handed_over(failure.text, host);
}

void print_dependents(const Context& context, const std::string& host) {
  const auto roster = read_roster(context);
  const auto state = roster_state(context);
  if (!roster || !state) return;
  const std::vector<trust::HostEntry> found = state->directory.resolve(host);
  if (found.size() != 1) return;
  const PeerName name = found.front().name;
  std::vector<std::string> guests;
  for (const auto& [other, guest] : roster->hosts) {
    if (guest.lease.is_granted_by(name)) guests.push_back(host_label(*state, other));
  }
  if (guests.empty()) return;
  context.err << "weave: these ephemeral hosts need " << found.front().label()
              << " for their leases: " << listed(std::move(guests))
              << ". To pass that role on, run with the admin key, on a host that stays online: "
                 "weave revoke "
              << name.text() << "\n";
}

}  // namespace weft::cli
