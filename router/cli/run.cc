// SPDX-License-Identifier: Apache-2.0
#include "router/cli/run.h"

#include <algorithm>
#include <map>
#include <sstream>

#include <CLI/CLI.hpp>

#include "base/version.h"
#include "router/cli/command.h"
#include "router/cli/usage_errors.h"
#include "router/cli/yaml.h"
#include "router/config/command_line.h"

namespace weft::cli {

namespace {

constexpr std::string_view kFooter =
    "\nEnvironment: WEAVE_HTTP_ADDR (127.0.0.1:6784, or the path of a Unix socket), "
    "WEAVE_STATUS_ADDR.\n"
    "Exit codes: 0 success, 1 failure, 2 usage error, 3 a check has failed (--check, ipam check)\n"
    "or a change is not in force on all hosts (route add, policy apply).\n"
    "Run `weave help COMMAND` for the options and examples of a command.\n";

// In the order of the help.
std::vector<Command> all_commands() {
  std::vector<Command> out;
  for (auto group :
       {status_commands, hosts_commands, ping_commands, map_commands, support_commands,
        ipam_commands, init_commands, member_commands, tag_commands, mesh_commands, secret_commands,
        route_commands, setup_commands, pod_commands, address_commands, name_commands,
        proxy_commands, policy_commands, host_commands}) {
    const std::vector<Command> more = group();
    out.insert(out.end(), more.begin(), more.end());
  }
  std::ranges::stable_sort(out, {}, [](const Command& command) {
    return std::ranges::find(kGroupOrder, command.group);
  });
  return out;
}

struct Globals {
  std::string http_addr;
  std::string output = "text";
  bool local = false;
  bool version = false;
};

// Options that may stand before or after the command.
void declare_globals(CLI::App& app, Globals& globals) {
  app.set_help_flag("-h,--help", "Print this help");
  app.fallthrough();
  app.require_subcommand(0, 1);
  app.add_option("--http-addr", globals.http_addr,
                 "Address of the daemon's API: HOST:PORT, or a socket path")
      ->option_text("ADDR");
  app.add_option("-o,--output", globals.output, "Output format: text, json or yaml")
      ->option_text("FORMAT")
      ->check(CLI::IsMember({"text", "json", "yaml"}));
  app.add_flag("--local", globals.local, "Ignored; accepted for Weave scripts");
  app.add_flag("--version", globals.version, "Print the version of this program");
  app.footer(std::string(kFooter));
  set_help(app, {.usage = "[OPTIONS] COMMAND", .about = "", .examples = {}});
}

bool was_removed(const std::string& name, std::ostream& err) {
  for (const RemovedCommand& removed : removed_commands()) {
    if (removed.name != name) continue;
    err << "weave " << name << " is not part of Weft: " << removed.advice << "\n";
    return true;
  }
  return false;
}

// The command: the first word that is not an option.
std::string command_word(const std::vector<std::string>& arguments) {
  for (std::size_t i = 0; i < arguments.size(); ++i) {
    const std::string& word = arguments[i];
    if (word == "--http-addr" || word == "-o" || word == "--output") {
      ++i;
    } else if (!word.starts_with("-")) {
      return word;
    }
  }
  return "";
}

const CLI::App* find_command(const CLI::App& app, const std::string& name) {
  const auto found =
      app.get_subcommands([&](const CLI::App* sub) { return sub->check_name(name); });
  return found.empty() ? nullptr : found.front();
}

bool wants_help(const std::vector<std::string>& arguments) {
  return std::any_of(arguments.begin(), arguments.end(),
                     [](const std::string& word) { return word == "--help" || word == "-h"; });
}

ExitCode help(const CLI::App& app, const std::vector<std::string>& arguments, std::ostream& out,
              std::ostream& err) {
  const auto at = std::find(arguments.begin(), arguments.end(), "help");
  if (at + 1 == arguments.end()) {
    out << app.help();
    return ExitCode::done;
  }
  if (was_removed(*(at + 1), err)) return ExitCode::failed;
  const CLI::App* command = find_command(app, *(at + 1));
  if (command == nullptr) {
    err << "weave: " << no_such_command(app, *(at + 1)) << "\n";
    return ExitCode::usage;
  }
  for (auto word = at + 2; word != arguments.end(); ++word)
    if (const CLI::App* sub = find_command(*command, *word)) command = sub;
  out << command->help();
  return ExitCode::done;
}

// As everywhere, "--name=" has an empty value. Words after `launch` are for weaver to parse.
std::vector<std::string> with_empty_values(const CLI::App& app,
                                           const std::vector<std::string>& arguments) {
  const auto launch = std::find(arguments.begin(), arguments.end(), "launch");
  auto out = config::with_empty_values({arguments.begin(), launch}, [&](const std::string& flag) {
    const auto knows = [&flag](const CLI::App* any) {
      const CLI::Option* option = any->get_option_no_throw(flag);
      return option != nullptr && option->get_items_expected_max() > 0;
    };
    const auto commands = app.get_subcommands([](const CLI::App*) { return true; });
    return knows(&app) || std::any_of(commands.begin(), commands.end(), knows);
  });
  out.insert(out.end(), launch, arguments.end());
  return out;
}

ExitCode act(const Action& action, const Globals& globals, Context context) {
  context.http_addr = globals.http_addr;
  if (context.http_addr.empty()) {
    context.http_addr = context.variable_or("WEAVE_HTTP_ADDR", kDefaultDaemon);
  }
  context.status_addr = context.variable_or("WEAVE_STATUS_ADDR", "");
  context.json = globals.output != "text";  // YAML is converted from it
  return action(context);
}

}  // namespace

ExitCode run(const std::vector<std::string>& given, const Variables& variable, std::ostream& out,
             std::ostream& err, std::istream* terminal) {
  CLI::App app("Manage the Weft network on this host", "weave");
  Globals globals;
  declare_globals(app, globals);
  std::map<const CLI::App*, Action> actions;
  for (const Command& command : all_commands()) {
    CLI::App* sub = add_subcommand(app, command.name, command.summary, command.help);
    sub->group(std::string(command.group));
    actions[sub] = command.declare(*sub);
  }
  std::vector<std::string> arguments = with_empty_values(app, given);
  const std::string word = command_word(arguments);
  // With a name after it, it is the name of a container.
  if (word != "launch" && !arguments.empty() && arguments.back() == "-h") {
    arguments.back() = "--help";
  }
  if (was_removed(word, err)) return ExitCode::failed;
  if (word == "help") return help(app, arguments, out, err);
  if (!word.empty() && find_command(app, word) == nullptr && !wants_help(arguments)) {
    err << "weave: " << no_such_command(app, word) << "\n";
    return ExitCode::usage;
  }
  try {
    std::vector<std::string> reversed(arguments.rbegin(), arguments.rend());
    app.parse(reversed);
  } catch (const CLI::ParseError& e) {
    if (e.get_exit_code() == 0) {
      app.exit(e, out, err);
      return ExitCode::done;
    }
    err << usage_error(app, e, arguments) << "\n";
    return ExitCode::usage;
  }
  if (globals.version) {
    out << "weave " << version() << "\n";
    return ExitCode::done;
  }
  const auto chosen = app.get_subcommands();
  if (chosen.empty()) {
    err << app.help();
    return ExitCode::usage;
  }
  const Action& action = actions.at(chosen.front());
  if (globals.output != "yaml")
    return act(action, globals, {out, err, variable, "", "", false, terminal});
  std::ostringstream json;
  const ExitCode code = act(action, globals, {json, err, variable, "", "", false, terminal});
  out << as_yaml(json.str());
  return code;
}

}  // namespace weft::cli
