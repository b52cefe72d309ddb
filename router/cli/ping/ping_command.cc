// SPDX-License-Identifier: Apache-2.0
// `weave ping`: tests the path to other hosts with real frames. The daemon runs each round.
#include <chrono>
#include <memory>
#include <thread>

#include <CLI/CLI.hpp>

#include "base/http/http_text.h"
#include "base/json/dump.h"
#include "base/json/parse.h"
#include "router/cli/api.h"
#include "router/cli/command.h"
#include "router/cli/lookup.h"
#include "router/cli/ping/ping_from.h"
#include "router/cli/ping/ping_summary.h"

namespace weft::cli {
namespace {

constexpr std::chrono::milliseconds kPingInterval{200};
constexpr int kPingCountMax = 1000;
// One full-size frame may be lost by chance.
constexpr int kFullSizeTries = 4;

struct PingOptions {
  std::string host;
  std::string from;
  bool all = false;
  int count = 5;
};

Result<nlohmann::json, Failure> ping_round(const Context& context, const std::string& query) {
  const auto reply = Api(context).ask({.target = "/ping?" + query, .wants_json = true});
  if (!reply && reply.error().status == kNotFound && reply.error().text.starts_with("404")) {
    return Failure{"the running weaver is too old to ping; restart it after the upgrade"};
  }
  if (!reply) return reply.error();
  nlohmann::json round = parse_json(*reply);
  if (!round.is_array()) return Failure{"the daemon's reply is not valid JSON"};
  return Result<nlohmann::json, Failure>(boost::system::in_place_value, std::move(round));
}

ExitCode ping_hosts(const Context& context, const PingOptions& options) {
  if (options.all == !options.host.empty()) {
    context.err << "weave ping: give either TARGET or --all\n";
    return ExitCode::usage;
  }
  const std::string query = "host=" + percent_encode(options.host);
  PingSummary summary;
  for (int i = 0; i < options.count && (i == 0 || !summary.empty()); ++i) {
    if (i != 0) std::this_thread::sleep_for(kPingInterval);
    const auto round = ping_round(context, query);
    if (!round && round.error().status == kNotFound)
      return context.fail(round.error().text + look_up_name(context, options.host).offline_note());
    if (!round) return context.fail(round.error());
    summary.add_round(*round);
  }
  for (int i = 0; i < kFullSizeTries && summary.has_unconfirmed_mtu(); ++i) {
    const auto round = ping_round(context, query + "&size=full");
    if (!round) return context.fail(round.error());
    summary.add_full_size_round(*round);
  }
  context.out << (context.json ? dump_json(summary.json(), 4) + "\n" : summary.text());
  if (summary.empty()) context.err << "weave: this host knows no other hosts\n";
  if (!summary.all_work() && !options.all) {
    const Lookup known = look_up_name(context, options.host);
    if (known.only_offline() != nullptr) context.err << "weave: " << known.text() << "\n";
  }
  return summary.all_work() ? ExitCode::done : ExitCode::failed;
}

Action declare_ping(CLI::App& app) {
  auto options = std::make_shared<PingOptions>();
  app.add_option("TARGET", options->host,
                 "A host or container, by name or address; with --from, also with :PORT");
  const CLI::Option* from =
      app.add_option(
             "--from", options->from,
             "Send from this local container: its name, service, PID, address or NAMESPACE/POD")
          ->option_text("SOURCE");
  app.add_flag("--all", options->all, "Ping all other hosts");
  app.add_option("-c,--count", options->count, "Number of pings or connections (default 5)")
      ->option_text("N")
      ->check(CLI::Range(1, kPingCountMax));
  return [options, from](const Context& context) {
    if (from->count() == 0) return ping_hosts(context, *options);
    return ping_from(context, {options->from, options->all ? "" : options->host, options->count});
  };
}

}  // namespace

std::vector<Command> ping_commands() {
  return {
      {"ping",
       kStatusGroup,
       "Test the path to a host or container, and show where packets are lost",
       declare_ping,
       {"[OPTIONS] TARGET | --all",
        "With --from, it sends from inside that container, names the host and the rule that drop "
        "its packets, and exits with status 3 if the path is broken. Without, it tests only the "
        "overlay to the target's host, and exits with status 1 if that does not reply.",
        {"ping --from web db:5432", "ping h2", "ping --all -o json"}}}};
}

}  // namespace weft::cli
