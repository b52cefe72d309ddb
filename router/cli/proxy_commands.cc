// SPDX-License-Identifier: Apache-2.0
// What scripts written for Weave's Docker proxy call in passing: `eval $(weave env)`, and
// `docker $(weave config) run …`. There is no proxy, so the client is to talk to Docker itself.
// Only what a shell may run goes to stdout.
#include <memory>

#include <CLI/CLI.hpp>

#include "router/cli/command.h"

namespace weft::cli {

namespace {

constexpr std::string_view kUnlisted;

void warn_no_proxy(const Context& context) {
  context.err << "weave: there is no proxy: use \"docker run --network weave\", or run \"weave "
                 "setup docker --default\" to attach all containers\n";
}

// Weave's proxy listened there.
bool names_proxy(const std::string& docker_host) {
  return docker_host.ends_with("/weave.sock") || docker_host.ends_with(":12375");
}

ExitCode print_environment(const Context& context) {
  if (names_proxy(context.variable_or("DOCKER_HOST", ""))) context.out << "unset DOCKER_HOST\n";
  warn_no_proxy(context);
  return ExitCode::done;
}

Action declare_env(CLI::App& app) {
  auto restore = std::make_shared<bool>(false);
  app.add_flag("--restore", *restore, "Ignored; accepted for Weave scripts");
  return [restore](const Context& context) {
    return print_environment(context);
  };
}

Action declare_config(CLI::App&) {
  return [](const Context& context) {
    warn_no_proxy(context);
    return ExitCode::done;
  };
}

}  // namespace

std::vector<Command> proxy_commands() {
  return {
      {"env",
       kUnlisted,
       "Print shell commands that point the docker client at Docker, not Weave's proxy",
       declare_env,
       {"[OPTIONS]", "Use it as `eval $(weave env)`.", {"env"}}},
      {"config",
       kUnlisted,
       "Print nothing: the docker client needs no options, since there is no proxy",
       declare_config,
       {"", "", {"config"}}},
  };
}

}  // namespace weft::cli
