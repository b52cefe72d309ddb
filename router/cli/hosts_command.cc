// SPDX-License-Identifier: Apache-2.0
// The command `hosts`: all hosts of the mesh, and what each reports of its own health.
#include <algorithm>
#include <memory>

#include <CLI/CLI.hpp>

#include "base/json/dump.h"
#include "base/json/parse.h"
#include "base/printable.h"
#include "router/cli/api.h"
#include "router/cli/command.h"
#include "router/cli/completion.h"
#include "router/cli/host_list.h"
#include "router/cli/lookup.h"

namespace weft::cli {
namespace {

struct HostsOptions {
  std::string host;
  CheckOptions check;
};

// All hosts, or those called `wanted`.
Result<std::vector<ListedHost>, Failure> read_host_list(const Context& context,
                                                        const std::string& wanted) {
  const auto body = Api(context).read({.target = "/hosts", .wants_json = true});
  if (!body && body.error().status == kNotFound) {
    return Failure{"the running weaver is older than this command: restart it"};
  }
  if (!body) return body.error();
  auto hosts = parse_host_list(*body);
  if (!hosts) {
    return Failure{"cannot parse weaver's reply; check that weave and weaver are the same version"};
  }
  if (wanted.empty()) return std::move(*hosts);
  if (auto named = hosts_called(*hosts, wanted); !named.empty()) return named;
  const Lookup known = look_up_name(context, wanted);
  std::erase_if(*hosts, [&](const ListedHost& host) {
    const auto is_this = [&host](const Match& match) {
      return match.is_host() && (match.host == host.nickname || match.host == host.name);
    };
    return host.address != wanted && std::ranges::count(host.mesh_addresses, wanted) == 0 &&
           std::ranges::none_of(known.matches, is_this);
  });
  if (!hosts->empty()) return std::move(*hosts);
  return Failure{"no host " + printable(wanted) + " belongs to this mesh; " +
                 (known.matches.empty() ? "weave hosts lists them" : known.text())};
}

void print_hosts(const Context& context, const std::vector<ListedHost>& hosts, bool details) {
  if (context.json) {
    nlohmann::json list = nlohmann::json::array();
    for (const ListedHost& host : hosts)
      list.push_back(parse_json(host.json));
    context.out << dump_json(list, 4) << "\n";
  } else if (details) {
    for (const ListedHost& host : hosts)
      context.out << (&host == &hosts.front() ? "" : "\n") << host_details(host);
  } else {
    context.out << hosts_table(hosts);
  }
}

ExitCode show_hosts(const Context& context, const HostsOptions& options) {
  std::vector<ListedHost> hosts;
  const auto look = [&]() -> Result<Verdict, Failure> {
    auto read = read_host_list(context, options.host);
    if (!read) return read.error();
    hosts = std::move(*read);
    return options.check.check ? judge_hosts(hosts, options.check) : Verdict{};
  };
  const auto verdict = await_health(options.check, look);
  if (!verdict) return context.fail(verdict.error());
  print_hosts(context, hosts, !options.host.empty());
  return report_verdict(context, *verdict);
}

Action declare_hosts(CLI::App& app) {
  auto options = std::make_shared<HostsOptions>();
  // A script with an unset variable would otherwise check all hosts instead of one.
  const auto is_given = [](const std::string& text) -> std::string {
    return text.empty() ? "the name is empty" : "";
  };
  app.add_option("HOST", options->host, "Show only this host: a nickname, peer name or address")
      ->check(is_given)
      ->type_name(kHostArgument);
  add_check_options(app, options->check);
  return [options](const Context& context) {
    return show_hosts(context, *options);
  };
}

}  // namespace

std::vector<Command> hosts_commands() {
  return {{"hosts",
           kStatusGroup,
           "List all hosts of the mesh, with their versions and problems",
           declare_hosts,
           {"[OPTIONS] [HOST]",
            "--check fails if any host has a problem or is offline. Hosts that run Weave or an "
            "older Weft are shown as unknown, which does not fail the check.",
            {"hosts", "hosts h2", "hosts --check --wait 30s"}}}};
}

}  // namespace weft::cli
