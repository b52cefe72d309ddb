// SPDX-License-Identifier: Apache-2.0
// weave setup: prepares this host once. Each part says what it does, and changes nothing if that is
// done.
#include <memory>

#include <CLI/CLI.hpp>

#include "base/json/dump.h"
#include "base/json/json.h"
#include "base/text.h"
#include "router/cli/api.h"
#include "router/cli/command.h"
#include "router/cli/names.h"
#include "router/cli/setup/docker_setup.h"
#include "router/cli/setup/runtime_setup.h"
#include "router/host/process/child.h"

namespace weft::cli {

namespace {

constexpr std::string_view kSetupGroup = "This host on the network";
// Until the mesh has agreed on its addresses.
constexpr Duration kSetupPatience = std::chrono::minutes(5);

struct SetupOptions {
  std::string part;
  DockerOptions docker;
  bool remove = false;
};

void say(const Context& context, const std::string& what) {
  if (!context.json) context.out << what << "\n";
}

// Where containers find names now; a Failure: nowhere.
Result<std::string, Failure> server_of(const Api& api) {
  auto answer = api.ask({.method = "GET", .target = "/dns-address", .form = {}});
  if (auto* body = std::get_if<std::string>(&answer)) *body = trim(*body);
  return answer;
}

ExitCode remove_names_of_host(const Context& context, const Api& api) {
  const auto answer = api.ask({.method = "DELETE", .target = "/dns", .form = {}});
  if (!answer) return context.fail(answer.error());
  const auto server = server_of(api);
  if (const auto* still = std::get_if<std::string>(&server)) {
    context.err << "weave: names are still answered at " << *still
                << ", for weaver was started with --dns: see /etc/weave/weaver.conf\n";
    return ExitCode::done;
  }
  say(context, "No names are answered on this host any more.");
  return ExitCode::done;
}

ExitCode set_up_names(const Context& context, const Api& api, const std::string& domain) {
  const auto answer = api.await(
      {.method = "PUT", .target = "/dns", .form = {{"host", "true"}}, .timeout = kSetupPatience});
  const auto* complaint = std::get_if<Failure>(&answer);
  const auto server = server_of(api);
  if (!server) {
    return context.fail(complaint != nullptr ? complaint->text : server.error().text);
  }
  const std::string& at = *server;
  if (context.json) {
    context.out << dump_json(nlohmann::json{{"server", at}, {"host", complaint == nullptr}}, 4)
                << "\n";
  }
  say(context, "Containers find names of " + domain + " at " + at + ", port 53.");
  if (complaint == nullptr) {
    say(context, "This host finds them, too: its resolver asks there.");
  } else {
    context.err << "weave: " << complaint->text << "\nHave this host's resolver ask " << at
                << " for " << domain << " yourself; dnsmasq: server=/"
                << domain.substr(0, domain.size() - 1) << "/" << at << "\n";
  }
  return ExitCode::done;
}

struct Runtime {
  std::string_view name;
  ExitCode (*set_up)(const Context& context, bool print);
  ExitCode (*remove)(const Context& context, bool print);
  bool (*is_set_up)();
};

constexpr Runtime kRuntimes[] = {{"podman", set_up_podman, remove_podman, podman_is_set_up},
                                 {"nerdctl", set_up_nerdctl, remove_nerdctl, nerdctl_is_set_up}};

// None is touched unless it is named.
void tell_of_runtimes(const Context& context, const Api& api) {
  const auto is_installed = [](std::string_view program) {
    return process::find_program(process::path_folders(), program).has_value();
  };
  if (is_installed("dockerd") && docker_block(api).empty()) {
    context.err << "weave: Docker's containers join by: weave setup docker\n";
  }
  for (const Runtime& runtime : kRuntimes) {
    if (!is_installed(runtime.name) || runtime.is_set_up()) continue;
    context.err << "weave: containers of " << runtime.name << " join by: weave setup "
                << runtime.name << "\n";
  }
}

bool has_docker_options(const DockerOptions& options) {
  return options.as_default || options.size != 0 || options.keep_dns ||
         !options.fallback_dns.empty();
}

ExitCode set_up(const Context& context, const SetupOptions& options) {
  const bool about_docker = options.part == "docker";
  if ((!about_docker || options.remove) && has_docker_options(options.docker)) {
    context.err << "weave setup: --default, --size, --keep-dns and --fallback-dns are for weave "
                   "setup docker, without --remove\n";
    return ExitCode::usage;
  }
  if (about_docker) {
    return options.remove ? remove_docker(context, options.docker)
                          : set_up_docker(context, options.docker);
  }
  for (const Runtime& runtime : kRuntimes) {
    if (runtime.name != options.part) continue;
    if (options.remove) return runtime.remove(context, options.docker.print);
    const ExitCode code = runtime.set_up(context, options.docker.print);
    if (code == ExitCode::done && !options.docker.print) verify_host(context);
    return code;
  }
  const Api api(context);
  const auto opened = Names::open(api);
  if (!opened) return context.fail(opened.error());
  const std::string& domain = opened->domain();
  if (options.docker.print) {
    const bool is_open = std::holds_alternative<std::string>(server_of(api));
    if (options.remove) {
      say(context, "would close port 53 of the bridge, and run: resolvectl revert");
    } else {
      say(context, std::string(is_open ? "port 53 of the bridge is open"
                                       : "would open port 53 of the bridge to containers") +
                       "; would have this host's resolver ask there for " + domain +
                       ", by resolvectl domain, dnssec and dns");
    }
    return ExitCode::done;
  }
  if (options.remove) return remove_names_of_host(context, api);
  const ExitCode code = set_up_names(context, api, domain);
  if (options.part.empty()) tell_of_runtimes(context, api);
  if (code == ExitCode::done) verify_host(context);
  return code;
}

Action declare_setup(CLI::App& app) {
  auto options = std::make_shared<SetupOptions>();
  app.add_option("part", options->part,
                 "host: names for containers and for this host, as without a word; docker, podman, "
                 "nerdctl: its containers on the network")
      ->check(CLI::IsMember({"host", "docker", "podman", "nerdctl"}));
  app.add_flag("--default", options->docker.as_default,
               "docker: all containers, and not only those with --network weave");
  app.add_option("--size", options->docker.size,
                 "docker: prefix length of its block of addresses, 22 to 28 (24)")
      ->check(CLI::Range(22, 28));
  CLI::Option* keep =
      app.add_flag("--keep-dns", options->docker.keep_dns,
                   "docker: leave its DNS settings alone; containers then need $(weave dns-args)");
  app.add_option(
         "--fallback-dns", options->docker.fallback_dns,
         "docker: DNS server for while weaver is stopped, if this host's are all on loopback")
      ->check(CLI::ValidIPV4)
      ->excludes(keep);
  app.add_flag("--print", options->docker.print, "say what it would do, and do nothing");
  app.add_flag("--remove", options->remove, "undo it");
  return [options](const Context& context) {
    return set_up(context, *options);
  };
}

}  // namespace

std::vector<Command> setup_commands() {
  return {
      {"setup", kSetupGroup, "Have containers and this host find names; have Docker or podman join",
       declare_setup},
  };
}

}  // namespace weft::cli
