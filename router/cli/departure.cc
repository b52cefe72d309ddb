// SPDX-License-Identifier: Apache-2.0
#include "router/cli/departure.h"

#include <thread>

#include "router/cli/api.h"
#include "router/cli/roster_client.h"

namespace weft::cli {
namespace {

constexpr unsigned kNameIsShared = 409;
// weaver delays a report by up to 50 ms, and its last one says that it leaves.
constexpr std::chrono::milliseconds kLastReportTime{200};

}  // namespace

Result<void, Failure> give_addresses_away(const Context& context, const Departure& host) {
  if (host.copy) return {};
  const auto answer = Api(context).ask({.method = "DELETE", .target = "/peer"});
  if (answer) {
    context.err << "This host has given up its share of the addresses.\n";
    std::this_thread::sleep_for(kLastReportTime);
    return {};
  }
  const Failure failure = answer.error();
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
  return Failure{
      failure.text +
      "\nThis host's IP ranges were not handed over to other hosts. To reset anyway, run "
      "weave reset --force; then, on another host: weave rmpeer " +
      host.name};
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
