// SPDX-License-Identifier: Apache-2.0
// weave setup: prepares this host once. Each part says what it does, and changes nothing if that is
// done.
#include <memory>
#include <sstream>

#include <CLI/CLI.hpp>

#include "router/cli/api.h"
#include "router/cli/command.h"
#include "router/cli/names.h"
#include "router/cli/setup/docker_setup.h"
#include "router/cli/setup/host_setup.h"
#include "router/cli/setup/runtime_setup.h"
#include "router/host/process/child.h"

namespace weft::cli {

namespace {

struct SetupOptions {
  std::string part;
  DockerOptions docker;
  bool remove = false;
  bool named = false;
};

void say(const Context& context, const std::string& what) {
  if (!context.json) context.out << what << "\n";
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
void suggest_runtimes(const Context& context, const Api& api) {
  const auto is_installed = [](std::string_view program) {
    return process::find_program(process::path_folders(), program).has_value();
  };
  if (is_installed("dockerd") && docker_block(api).empty()) {
    context.err << "weave: to connect Docker containers, run: weave setup docker\n";
  }
  for (const Runtime& runtime : kRuntimes) {
    if (!is_installed(runtime.name) || runtime.is_set_up()) continue;
    context.err << "weave: to connect " << runtime.name << " containers, run: weave setup "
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
    const bool is_open = !dns_server_address(api).empty();
    if (options.remove) {
      say(context, "would close port 53 of the bridge, and run: resolvectl revert");
    } else {
      say(context, std::string(is_open ? "port 53 of the bridge is open"
                                       : "would open port 53 of the bridge to containers") +
                       "; would point this host's resolver at it for " + domain +
                       ", with resolvectl domain, dnssec and dns");
    }
    return ExitCode::done;
  }
  if (options.remove) return remove_host_setup(context);
  const ExitCode code = set_up_host(context, domain);
  if (options.part.empty()) suggest_runtimes(context, api);
  if (code == ExitCode::done) verify_host(context);
  return code;
}

// --named includes all of `weave setup host`, but not its warnings about containers.
ExitCode set_up_named(const Context& context, const SetupOptions& options) {
  const bool is_host_only = options.part.empty() || options.part == "host";
  if (options.remove) {
    if (!is_host_only || has_docker_options(options.docker)) {
      context.err << "weave setup: --named --remove takes no runtime or other options\n";
      return ExitCode::usage;
    }
    if (!options.docker.print) return end_short_names(context);
    say(context, "would remove the search domain for hosts' names");
    return ExitCode::done;
  }
  if (is_host_only && !options.docker.print && !has_docker_options(options.docker))
    return name_host(context);
  if (const ExitCode code = set_up(context, options); code != ExitCode::done) return code;
  if (options.docker.print) {
    say(context, "would give this host a DNS name, and a search domain for other hosts' names");
    return ExitCode::done;
  }
  // The runtime's result is the command's one JSON document.
  std::ostringstream unused;
  return name_host({.out = context.json ? unused : context.out,
                    .err = context.err,
                    .variable = context.variable,
                    .http_addr = context.http_addr,
                    .status_addr = context.status_addr,
                    .json = context.json});
}

Action declare_setup(CLI::App& app) {
  auto options = std::make_shared<SetupOptions>();
  app.add_option("TARGET", options->part,
                 "host (default): enable DNS for containers and this host; docker, podman or "
                 "nerdctl: put that runtime's containers on the network")
      ->check(CLI::IsMember({"host", "docker", "podman", "nerdctl"}));
  app.add_flag("--default", options->docker.as_default, "docker: make Weft the default network");
  app.add_option("--size", options->docker.size,
                 "docker: prefix length of its address block, 22 to 28 (default 24)")
      ->option_text("LENGTH")
      ->check(CLI::Range(22, 28));
  CLI::Option* keep = app.add_flag(
      "--keep-dns", options->docker.keep_dns,
      "docker: leave its DNS settings unchanged; containers then need $(weave dns-args)");
  app.add_option(
         "--fallback-dns", options->docker.fallback_dns,
         "docker: DNS server to use while weaver is stopped, if the host's are all on loopback")
      ->option_text("ADDRESS")
      ->check(CLI::ValidIPV4)
      ->excludes(keep);
  app.add_flag("--print", options->docker.print,
               "Show what would change, without changing anything");
  add_named_option(app, options->named);
  app.add_flag("--remove", options->remove, "Undo the setup");
  return [options](const Context& context) {
    options->docker.says_reachable = !options->named;
    return options->named ? set_up_named(context, *options) : set_up(context, *options);
  };
}

}  // namespace

std::vector<Command> setup_commands() {
  return {
      {"setup",
       kContainerGroup,
       "Enable DNS on this host, or connect Docker, Podman or nerdctl",
       declare_setup,
       {"[OPTIONS] [TARGET]",
        "Run it once per host. It prints each change, and is safe to repeat.",
        {"setup", "setup --named", "setup docker --default", "setup podman --remove"}}},
  };
}

}  // namespace weft::cli
