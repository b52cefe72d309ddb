// SPDX-License-Identifier: Apache-2.0
#include "plugin/npc/agent/options.h"

#include <array>
#include <sstream>
#include <utility>

#include <CLI/CLI.hpp>

#include "base/text.h"
#include "base/version.h"
#include "plugin/kube/core/argument_list.h"

namespace weft::npc {
namespace {

constexpr int kUsageError = 2;
constexpr const char* kDirectory = "/var/lib/weave";
constexpr const char* kAbout =
    "weave-npc enforces the cluster's NetworkPolicy and ClusterNetworkPolicy objects on this node.";
constexpr const char* kVariables = R"(
Environment:
  HOSTNAME              Name of this node, as with --node-name
  EXTRA_ARGS            Additional options; the command line overrides them
  EXPECT_NPC=0          Remove the policy rules and enforce nothing
  WEFT_NPC_MODE         enforce (default), or audit: log and count denied traffic, but allow it
  WEFT_NPC_ESTABLISHED  cut (default) or keep connections that a policy change denies
  WEFT_NPC_OWN_NODE     allow (default) egress from isolated pods to their own node, or enforce
  WEFT_NPC_DIR          Directory of the socket, lock and state (default: /var/lib/weave)
  WEFT_USER             Run as this user after startup (default: weft)
  KUBERNETES_SERVICE_HOST, KUBERNETES_SERVICE_PORT  API server, unless --server is given

Example:
  WEFT_NPC_MODE=audit weave-npc --node-name node1 --log-level debug)";

struct Given {
  std::string metrics = ":6781", log_level = "info", node_name, max_list_size, bridge_port;
  bool multicast = true, version = false, mesh = false;
  kube::ClusterOptions cluster;
};

void declare(CLI::App& app, Given& given) {
  app.option_defaults()->take_last();  // the command line overrides EXTRA_ARGS
  app.add_option("--metrics-addr", given.metrics, "Address to serve metrics on")
      ->type_name("ADDR")
      ->capture_default_str();
  app.add_option("--log-level", given.log_level, "Log level: debug, info, warning or error")
      ->type_name("LEVEL")
      ->capture_default_str();
  app.add_option("--node-name", given.node_name,
                 "Name of this node in the cluster (default: HOSTNAME)")
      ->type_name("NAME");
  app.add_flag("--allow-mcast", given.multicast,
               "Allow multicast to and from isolated pods (default: true)");
  app.add_option("--server", given.cluster.server, "API server, as https://HOST[:PORT]")
      ->type_name("URL");
  app.add_option("--token-file", given.cluster.token_file, "Bearer token, read for each request")
      ->type_name("FILE");
  app.add_option("--ca-file", given.cluster.ca_file, "CA certificates that verify the API server")
      ->type_name("FILE");
  app.add_option("--max-list-size", given.max_list_size,
                 "Ignored; accepted for compatibility with Weave")
      ->type_name("N");
  app.add_option("--bridge-port-name", given.bridge_port,
                 "Ignored; accepted for compatibility with Weave")
      ->type_name("NAME");
  app.add_flag("--mesh", given.mesh, "Enforce access rules instead; weaver starts it this way");
  app.add_flag("--version", given.version, "Print the version");
  app.footer(kVariables);
}

EarlyExit usage_error(const std::string& text) {
  return {.code = kUsageError, .text = "weave-npc: " + text + "\n"};
}

// The variable must hold one of two words. Returns whether it is the second; unset means the first.
Result<bool, Failure> second_word(const kube::Environ& environ, const char* name, const char* first,
                                  const char* second) {
  const std::string value = environ(name);
  if (value.empty() || value == first) return false;
  if (value == second) return true;
  return Failure{std::string(name) + " '" + value + "' is neither " + first + " nor " + second};
}

Result<void, EarlyExit> read_variables(const kube::Environ& environ, Options& out) {
  const auto audit = second_word(environ, "WEFT_NPC_MODE", "enforce", "audit");
  const auto keep = second_word(environ, "WEFT_NPC_ESTABLISHED", "cut", "keep");
  const auto closed = second_word(environ, "WEFT_NPC_OWN_NODE", "allow", "enforce");
  for (const auto* word : {&audit, &keep, &closed}) {
    if (!*word) return usage_error(word->error().text);
  }
  out.policy.mode = *audit ? Mode::audit : Mode::enforce;
  out.cut_connections = !*keep;
  out.policy.own_node_open = !*closed;
  const std::string expected = environ("EXPECT_NPC");
  out.expected = expected.empty() || parse_bool(expected).value_or(true);
  out.directory = environ("WEFT_NPC_DIR");
  if (out.directory.empty()) out.directory = kDirectory;
  out.pod_name = environ("POD_NAME");
  if (!environ("IPTABLES_BACKEND").empty()) {
    out.warnings.emplace_back(
        "IPTABLES_BACKEND has no effect: policies are enforced with nftables");
  }
  return {};
}

// Weave's took what logrus knows.
std::optional<LogLevel> parse_level(std::string_view text) {
  constexpr std::array<std::pair<std::string_view, LogLevel>, 8> kLevels{
      {{"trace", LogLevel::debug},
       {"debug", LogLevel::debug},
       {"info", LogLevel::info},
       {"warn", LogLevel::warning},
       {"warning", LogLevel::warning},
       {"error", LogLevel::error},
       {"fatal", LogLevel::error},
       {"panic", LogLevel::error}}};
  for (const auto& [name, level] : kLevels) {
    if (name == text) return level;
  }
  return std::nullopt;
}

Result<void, EarlyExit> read_flags(const Given& given, const kube::Environ& environ, Options& out) {
  const auto level = parse_level(given.log_level);
  if (!level) return usage_error("--log-level '" + given.log_level + "' is not a level");
  out.log_level = *level;
  auto metrics = io::HttpAddress::parse(given.metrics);
  if (!metrics) {
    return usage_error("--metrics-addr '" + given.metrics + "': " + to_string(metrics.error()));
  }
  out.metrics = *metrics;
  out.policy.multicast = given.multicast;
  out.policy.node_name = given.node_name.empty() ? environ("HOSTNAME") : given.node_name;
  if (out.policy.node_name.empty() && !given.mesh) {
    return usage_error(
        "the node's name is unknown: set HOSTNAME or --node-name to its name in the cluster");
  }
  for (const auto& [name, value] : {std::pair("--max-list-size", given.max_list_size),
                                    std::pair("--bridge-port-name", given.bridge_port)}) {
    if (!value.empty()) out.warnings.push_back(std::string(name) + " has no effect any more");
  }
  return {};
}

}  // namespace

Result<Options, EarlyExit> parse_options(const std::vector<std::string>& arguments,
                                         const kube::Environ& environ) {
  Given given;
  CLI::App app(kAbout, "weave-npc");
  declare(app, given);
  std::vector<std::string> words = kube::words_of(environ("EXTRA_ARGS"));
  words.insert(words.end(), arguments.begin(), arguments.end());
  try {
    app.parse(std::vector<std::string>(words.rbegin(), words.rend()));
  } catch (const CLI::ParseError& e) {
    std::ostringstream said;
    const bool asked = app.exit(e, said, said) == 0;
    return EarlyExit{.code = asked ? 0 : kUsageError, .text = said.str()};
  }
  if (given.version) return EarlyExit{.code = 0, .text = "weave-npc " + version() + "\n"};
  Options out;
  if (const auto read = read_variables(environ, out); !read) return read.error();
  out.policy.mesh = given.mesh;
  // These metrics name containers, and a standalone host's port may be open to the internet.
  if (given.mesh && app.count("--metrics-addr") == 0) given.metrics = "127.0.0.1:6781";
  if (!out.expected) return out;  // whatever else is said or missing
  if (const auto read = read_flags(given, environ, out); !read) return read.error();
  if (given.mesh) return out;
  auto cluster = kube::find_cluster(given.cluster, environ);
  if (!cluster) return usage_error(cluster.error().text);
  out.cluster = *cluster;
  return out;
}

}  // namespace weft::npc
