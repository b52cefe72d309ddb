// SPDX-License-Identifier: Apache-2.0
// Commands about the daemon itself on a standalone host: launch, stop, reset, version.
#include <filesystem>
#include <map>
#include <memory>
#include <set>

#include <CLI/CLI.hpp>

#include "base/json/dump.h"
#include "base/json/parse.h"
#include "base/state_names.h"
#include "base/text.h"
#include "base/version.h"
#include "router/cli/api.h"
#include "router/cli/command.h"
#include "router/cli/completion.h"
#include "router/cli/departure.h"
#include "router/cli/launch.h"
#include "router/cli/ps.h"
#include "router/cli/setup/docker_setup.h"
#include "router/cli/systemd_unit.h"
#include "router/cli/target.h"
#include "router/cli/weaver_options.h"
#include "router/config/joined_marker.h"
#include "router/host/linux/bridge_plumbing.h"
#include "router/host/linux/masquerade.h"
#include "router/host/linux/mesh_routing.h"
#include "router/host/linux/nft_trace.h"
#include "router/host/linux/overlay_fence.h"
#include "router/host/linux/pod_guard.h"
#include "router/host/linux/policy_tables.h"
#include "router/host/netfilter/host_firewall.h"
#include "router/host/process/child.h"

namespace weft::cli {

namespace {

namespace fs = std::filesystem;
namespace net = linux_net;

Action declare_launch(CLI::App& app) {
  // All words after the command are weaver's arguments.
  app.prefix_command();
  app.fallthrough(false);
  app.set_help_flag();
  return [&app](const Context& context) {
    const std::vector<std::string> given = app.remaining();
    return launch(context, {.arguments = given});
  };
}

Action declare_stop(CLI::App&) {
  return [](const Context& context) {
    return stop(context);
  };
}

struct ResetOptions {
  bool force = false;
  bool copy = false;
  std::string db_prefix;
  std::string bridge;
  std::string joined_marker;
  std::string docker_api;
};

// Chooses the state's location: the given one, else the running weaver's, else that of the next
// launch.
ResetOptions settle(const Context& context, const std::optional<RunningWeaver>& weaver,
                    ResetOptions options) {
  const auto arguments = weaver ? weaver->arguments : std::vector<std::string>();
  const WeaverOptions file =
      weaver ? WeaverOptions::of_arguments(arguments) : WeaverOptions::usual(context);
  auto pick = [&](std::string& into, const std::string& flag, std::string_view otherwise) {
    if (!into.empty()) return;
    auto value = flag_value(arguments, flag);
    if (!value) value = file.value(flag);
    into = value ? *value : std::string(otherwise);
  };
  pick(options.db_prefix, "--db-prefix", kDefaultDbPrefix);
  pick(options.bridge, "--weave-bridge", "weave");
  pick(options.docker_api, "--docker-api", "/var/run/docker.sock");
  options.joined_marker = config::joined_marker(file.path());
  return options;
}

Result<void, Failure> remove_files(const Context& context, const ResetOptions& options) {
  const std::string& db_prefix = options.db_prefix;
  std::error_code error;
  for (const char* suffix : {"", "-wal", "-shm", ".lock"}) {
    fs::remove(db_prefix + "weft.db" + suffix, error);
    if (error) return Failure{db_prefix + "weft.db" + suffix + ": " + error.message()};
  }
  const fs::path prefix = fs::absolute(db_prefix);
  for (const auto& entry : fs::directory_iterator(prefix.parent_path(), error)) {
    const fs::path& file = entry.path();
    if (!is_state_put_aside(file.filename().string(), prefix.filename().string())) continue;
    fs::remove(file, error);
    if (error) return Failure{file.string() + ": " + error.message()};
  }
  for (const std::string& marker :
       {db_prefix + "weft.joined", db_prefix + net::kBootGuardFile, options.joined_marker}) {
    // A read-only file system refuses to remove even a file that it does not have.
    if (fs::exists(marker, error)) fs::remove(marker, error);
    if (error) return Failure{marker + ": " + error.message()};
  }
  const std::string cni = context.variable_or("WEFT_CNI_STATE_DIR", "/var/lib/weave/cni");
  for (const char* folder : {"/attached", "/pending", "/pending.lock"}) {
    fs::remove_all(cni + folder, error);
    if (error) return Failure{cni + folder + ": " + error.message()};
  }
  return {};
}

Result<void, Failure> remove_plumbing(const std::string& bridge) {
  if (auto gone = net::remove_bridge(bridge); !gone) {
    return Failure{"bridge " + bridge + ": " + to_string(gone.error())};
  }
  auto nft = net::Nft::open();
  if (!nft) return Failure::of(nft.error(), "nftables");
  net::remove_trace_tables(*nft, net::TraceTables::all);
  if (auto gone = net::remove_host_rules(*nft); !gone) return Failure::of(gone.error(), "nftables");
  if (auto gone = net::remove_mesh_routing(*nft, bridge); !gone) {
    return Failure::of(gone.error(), "subnet routes");
  }
  // A kernel without the bridge family holds no such table.
  if (auto gone = net::remove_guards(*nft); !gone && gone.error().sys_errno != EOPNOTSUPP) {
    return Failure::of(gone.error(), "nftables");
  }
  if (auto gone = net::OwnedTable(net::NftFamily::bridge, net::kFenceTable).keep(""); !gone)
    return gone.error();
  if (auto gone = net::remove_policy_tables(*nft); !gone) {
    return Failure::of(gone.error(), "nftables");
  }
  std::vector<std::string> problems = netfilter::withdraw_forwarding();
  const auto weave = netfilter::remove_weave(bridge);
  problems.insert(problems.end(), weave.problems.begin(), weave.problems.end());
  if (problems.empty()) return {};
  return Failure{join(problems, "\n")};
}

// The containers that are on the bridge: "web (0123456789ab)", or what their namespace is called.
std::set<std::string> containers_on(const Context& context, const std::string& bridge) {
  constexpr std::size_t kEngineIdSize = 64;
  constexpr std::size_t kShortIdSize = 12;
  std::set<std::string> out;
  std::optional<std::map<std::string, std::string>> names;
  for (const PodRow& pod : living_pods(context, bridge)) {
    const std::string id = pod.ident.substr(0, pod.ident.find(':'));
    if (id.size() != kEngineIdSize) {
      out.insert(id == "net" ? pod.netns : id);  // of /proc/7/ns/net, if no owner is known
      continue;
    }
    if (!names) names = container_names();
    const std::string short_id = id.substr(0, kShortIdSize);
    const auto name = names->find(id);
    out.insert(name == names->end() ? short_id : name->second + " (" + short_id + ")");
  }
  return out;
}

// The name by which others know this host: the bridge has it as its MAC address.
std::string name_from(const std::string& bridge) {
  auto nl = net::Netlink::open();
  if (!nl) return "";
  auto link = net::find_link(*nl, bridge);
  return link ? link->mac.text() : "";
}

// Before the addresses are given away, which cannot be undone.
Result<void, Failure> check_reset(const Context& context,
                                  const std::optional<RunningWeaver>& weaver, const Departure& host,
                                  const std::string& dockers) {
  std::vector<std::string> reasons;
  if (const auto can = check_stoppable(context, weaver); !can) {
    reasons.push_back(can.error().text);
  } else if (weaver && !may_signal(weaver->pid)) {
    reasons.push_back(may_not_stop(weaver->pid));
  }
  if (!dockers.empty() && !host.force) {
    reasons.push_back("Docker allocates " + dockers +
                      ", which other hosts would then allocate too: run weave setup docker "
                      "--remove first, or add --force");
  }
  if (reasons.empty()) return {};
  if (const auto can = check_departure(context, host); !can) reasons.push_back(can.error().text);
  return Failure{join(reasons, "\n")};
}

ExitCode reset(const Context& context, const ResetOptions& given) {
  const auto weaver = find_weaver(context);
  const ResetOptions options = settle(context, weaver, given);
  std::string name = name_from(options.bridge);
  if (name.empty()) name = "with this host's name";
  const Departure host{.name = name, .copy = options.copy, .force = options.force};
  const std::string dockers = dockers_addresses(Api(context));
  if (auto can = check_reset(context, weaver, host, dockers); !can)
    return context.fail(can.error());
  const std::set<std::string> cut_off = containers_on(context, options.bridge);
  if (!dockers.empty()) {
    if (auto gone = evict_docker(context, {options.docker_api, options.bridge}); !gone) {
      context.err << "weave: " << gone.error().text << "\nweave: Docker was set up to allocate "
                  << dockers
                  << ", which other hosts will now allocate; if its network still exists, run: "
                     "docker network rm weave\n";
    }
  }
  if (auto left = give_addresses_away(context, host); !left) return context.fail(left.error());
  if (weaver && !host.copy) print_dependents(context, host.name);
  if (!cut_off.empty()) {
    context.err << "weave: these containers lose their network: "
                << join({cut_off.begin(), cut_off.end()}, ", ") << "\n";
  }
  if (auto code = stop(context); code != ExitCode::done) return code;
  for (const auto& removed : {remove_files(context, options), remove_plumbing(options.bridge)}) {
    if (!removed) return context.fail(removed.error());
  }
  forget_boot(context);
  return context.report(
      std::string("Removed this host's state, bridge and rules") +
      (options.copy ? ". To add it as a new host, run weave invite on a member, and weave join here"
                    : ""));
}

Action declare_reset(CLI::App& app) {
  auto options = std::make_shared<ResetOptions>();
  app.add_flag("--force", options->force,
               "Continue even if the IP ranges cannot be handed over, and remove Docker's network");
  app.add_flag("--copy", options->copy,
               "This host is a clone; leave the IP ranges with the original");
  app.add_option("--db-prefix", options->db_prefix, "weaver's --db-prefix (default: detected)")
      ->option_text("PREFIX");
  app.add_option("--weave-bridge", options->bridge, "weaver's --weave-bridge (default: detected)")
      ->option_text("NAME");
  return [options](const Context& context) {
    return reset(context, *options);
  };
}

// The running daemon's version, else that of the program we would launch.
std::string daemon_version(const Context& context) {
  auto answer = Api(context).read(
      {.target = "/report?only=mesh", .wants_json = true, .timeout = std::chrono::seconds(5)});
  if (answer) {
    const auto report = parse_json(*answer);
    if (report.is_object() && report.contains("Version") && report["Version"].is_string()) {
      return report["Version"].get<std::string>();
    }
  }
  auto folders = process::path_folders();
  folders.insert(folders.begin(), process::own_folder());
  auto program = process::find_program(folders, "weaver");
  if (!program) return "";
  auto end = process::run_child(
      {.program = *program, .arguments = {"--version"}, .environment = {}, .input = {}});
  if (!end || end->exit_code != 0) return "";
  const std::string line(trim(end->out));
  return line.substr(line.rfind(' ') + 1);
}

// The two lines of Weave's script; the first is about this program.
ExitCode print_version(const Context& context) {
  const std::string daemon = daemon_version(context);
  if (context.json) {
    context.out << dump_json(nlohmann::json{{"cli", version()}, {"daemon", daemon}}, 4) << "\n";
    return ExitCode::done;
  }
  context.out << "weave script " << version() << "\n";
  if (daemon.empty()) return context.fail("weaver is not running and not installed");
  context.out << "weave " << daemon << "\n";
  return ExitCode::done;
}

Action declare_version(CLI::App&) {
  return [](const Context& context) {
    return print_version(context);
  };
}

Action declare_completion(CLI::App& app) {
  auto shell = std::make_shared<std::string>();
  auto hosts = std::make_shared<bool>();
  CLI::Option* which = app.add_option("SHELL", *shell, "bash, zsh or fish")
                           ->check(CLI::IsMember({"bash", "zsh", "fish"}));
  app.add_flag("--hosts", *hosts, "List the mesh's hosts instead; used by the completion scripts")
      ->excludes(which);
  return [shell, hosts, &app](const Context& context) {
    if (*hosts) {
      const auto report = Api(context).mesh_report();
      if (!report) return context.fail(report.error());
      context.out << completion_hosts(*report);
      return ExitCode::done;
    }
    if (shell->empty()) {
      context.err << "weave completion: missing SHELL: bash, zsh or fish\n";
      return ExitCode::usage;
    }
    // The parent knows all commands when one of them runs.
    context.out << completion_script(completion_nodes(*app.get_parent()), *shell).value_or("");
    return ExitCode::done;
  };
}

// Help is answered before the command line is parsed; this only adds it to the list.
Action declare_help(CLI::App& app) {
  app.prefix_command();
  return [](const Context&) {
    return ExitCode::done;
  };
}

}  // namespace

std::vector<Command> host_commands() {
  return {
      {"launch",
       kWeaveGroup,
       "Start weaver on this host, now and at boot",
       declare_launch,
       {"[OPTIONS] [PEER...]",
        "PEER is a host to connect to, as HOST[:PORT]; one reachable host is enough. The options "
        "are weaver's, and `weave launch --help` lists them. With systemd, put options and peers "
        "in /etc/weave/weaver.conf instead.",
        {"launch", "launch --password-file /etc/weave/password 192.0.2.1"}}},
      {"stop",
       kWeaveGroup,
       "Stop weaver; containers keep their addresses",
       declare_stop,
       {"", "", {"stop"}}},
      {"reset",
       kRemovalGroup,
       "Remove this host from the mesh, and delete its state",
       declare_reset,
       {"[OPTIONS]",
        "Hands this host's IP ranges to other hosts, stops weaver, and removes its state, bridge "
        "and "
        "rules. Attached containers lose their network.",
        {"reset", "reset --copy"}}},
      {"version",
       kOtherGroup,
       "Print the versions of weave and weaver",
       declare_version,
       {"", "", {"version"}}},
      {"completion",
       kOtherGroup,
       "Print the completion script for bash, zsh or fish",
       declare_completion,
       {"SHELL", "", {"completion bash > /etc/bash_completion.d/weave"}}},
      {"help",
       kOtherGroup,
       "Show help for a command",
       declare_help,
       {"[COMMAND]", "", {"help attach", "help secret change"}}},
  };
}

}  // namespace weft::cli
