// SPDX-License-Identifier: Apache-2.0
// Commands that change the mesh: connect, forget, rmpeer, prime.
#include <memory>
#include <set>
#include <thread>

#include <CLI/CLI.hpp>

#include "base/ip_addr.h"
#include "base/json/dump.h"
#include "base/json/parse.h"
#include "base/text.h"
#include "router/cli/api.h"
#include "router/cli/command.h"
#include "router/cli/completion.h"
#include "router/cli/departure.h"
#include "router/cli/host_list.h"
#include "router/cli/shared_nickname.h"
#include "router/client/daemon_client.h"

namespace weft::cli {

namespace {

constexpr unsigned kConflict = 409;

struct ConnectOptions {
  std::vector<std::string> peers;
  bool replace = false;
};

struct RmpeerOptions {
  std::vector<std::string> peers;
  bool force = false;
};

Result<std::string, Failure> change_targets(const Context& context, const HttpCall& call,
                                            const std::vector<std::string>& peers) {
  auto answer = Api(context).send(call);
  if (answer && context.json) {
    context.out << dump_json(nlohmann::json{{"peers", peers}}, 4) << "\n";
  }
  return answer;
}

bool is_ipv6(const std::string& peer) {
  return std::ranges::count(peer, ':') > 1;
}

// "fd99::2:6783" is an address, though most likely not the one that was meant.
bool seems_to_end_in_port(const std::string& peer) {
  constexpr std::size_t kDigitsMin = 4;
  const std::size_t colon = peer.rfind(':');
  return is_ipv6(peer) && peer.size() - colon > kDigitsMin && parse_u64(peer.substr(colon + 1)) &&
         IpAddr::parse(peer.substr(0, colon));
}

// For its first IPv6 peer weaver restarts, a tenth of a second after its answer. The next
// command is to find it there.
void await_weaver(const Context& context) {
  constexpr std::chrono::milliseconds kPause{250};
  constexpr int kLooks = 60;
  // On a busy host the first answer may be the last of the weaver that ends.
  int answers = 0;
  for (int look = 0; look < kLooks && answers < 2; ++look) {
    std::this_thread::sleep_for(kPause);
    const auto answer = Api(context).ask({.target = "/status/targets"});
    answers = answer ? answers + 1 : 0;
  }
}

Action declare_connect(CLI::App& app) {
  auto options = std::make_shared<ConnectOptions>();
  app.add_option("PEER", options->peers, "HOST[:PORT], or [IPV6]:PORT");
  app.add_flag("--replace", options->replace, "Forget all previously added addresses");
  return [options](const Context& context) {
    if (options->peers.empty() && !options->replace) {
      context.err << "weave connect: missing PEER: HOST[:PORT], or [IPV6]:PORT\n";
      return ExitCode::usage;
    }
    auto answer = change_targets(context, daemon_client::connect(options->peers, options->replace),
                                 options->peers);
    if (!answer) return context.fail(answer.error());
    for (const std::string& peer : options->peers) {
      if (!seems_to_end_in_port(peer)) continue;
      context.err << "weave: all of " << peer
                  << " is used as the address, with the mesh's port (by default port 6783); to set "
                     "a port, write [ADDRESS]:PORT\n";
    }
    if (std::ranges::any_of(options->peers, is_ipv6)) await_weaver(context);
    if (options->replace) context.err << "Forgot the previous addresses.\n";
    if (!options->peers.empty()) {
      context.err << "Connecting to " << join(options->peers, ", ")
                  << "; see weave status connections.\n";
    }
    return ExitCode::done;
  };
}

// The peers that the daemon was told to connect to; nothing if it does not say.
std::optional<std::vector<std::string>> targets(const Context& context) {
  auto answer = Api(context).ask({.target = "/status/targets"});
  if (!answer) return std::nullopt;
  std::vector<std::string> out;
  for (std::string_view line : split(*answer, '\n'))
    if (!trim(line).empty()) out.emplace_back(trim(line));
  return out;
}

// Forgetting a peer that is not a target is no failure, but may be a mistyped name.
ExitCode forget(const Context& context, const std::vector<std::string>& peers) {
  const auto before = targets(context);
  auto answer = change_targets(context, daemon_client::forget(peers), peers);
  if (!answer) return context.fail(answer.error());
  const auto after = targets(context);
  if (!before || !after || before->size() >= after->size() + peers.size()) {
    return context.report("No longer connecting to " + join(peers, ", "));
  }
  context.err << "weave: "
              << (peers.size() == 1
                      ? peers.front() + " was not a configured target"
                      : "not all of " + join(peers, ", ") + " were configured targets")
              << "; targets now: " << (after->empty() ? "none" : join(*after, ", ")) << "\n";
  return ExitCode::done;
}

Action declare_forget(CLI::App& app) {
  auto peers = std::make_shared<std::vector<std::string>>();
  app.add_option("PEER", *peers,
                 "An address as passed to connect, or as shown by status connections")
      ->required();
  return [peers](const Context& context) {
    return forget(context, *peers);
  };
}

Result<nlohmann::json, Failure> read_report(const Api& api) {
  auto answer = api.mesh_report();
  if (!answer) return answer.error();
  return parse_json(*answer);
}

// The owners of addresses, "name(nickname)", from the daemon's report.
struct Owners {
  std::set<std::string> names;  // and nicknames
  std::set<std::string> labels;
};

Result<Owners, Failure> owners(const Api& api) {
  const auto report = read_report(api);
  if (!report) return report.error();
  Owners out;
  if (!report->is_object()) return out;
  const auto entries =
      report->value(nlohmann::json::json_pointer("/IPAM/Entries"), nlohmann::json::array());
  for (const auto& entry : entries) {
    const std::string name = entry.value("Peer", "");
    const std::string nickname = entry.value("Nickname", "");
    out.names.insert({name, nickname});
    out.labels.insert(std::string(name).append("(").append(nickname).append(")"));
  }
  return out;
}

// If nothing was taken over, the name may be mistyped: lists the known peers.
Result<void, Failure> check_owner(const Api& api, const std::string& peer) {
  auto known = owners(api);
  if (!known) return known.error();
  if (known->names.contains(peer)) return {};
  const std::vector<std::string> labels(known->labels.begin(), known->labels.end());
  return Failure{"no peer " + peer + " owns addresses, so there is nothing to take over; owners: " +
                 (labels.empty() ? "none" : join(labels, ", "))};
}

// Whether `weave hosts` lists exactly one such host, and it is not online. Removing it succeeds
// even if it owns no addresses.
bool is_listed_as_absent(const Api& api, const std::string& peer) {
  const auto body = api.read({.target = "/hosts", .wants_json = true});
  const auto hosts =
      hosts_called(parse_host_list(body ? *body : "").value_or(std::vector<ListedHost>()), peer);
  return hosts.size() == 1 && hosts.front().is_absent();
}

// The daemon's advice for those who speak HTTP.
std::string without_parameter(const std::string& text) {
  return text.substr(0, text.rfind(", or insist with force=true"));
}

// Tries all peers; the worst outcome counts.
ExitCode remove_peers(const Context& context, const RmpeerOptions& options) {
  const Api api(context);
  ExitCode code = ExitCode::done;
  nlohmann::json results = nlohmann::json::array();
  const auto report = read_report(api);
  for (const std::string& peer : options.peers) {
    if (auto unique = report ? check_nickname(*report, peer) : Result<void, Failure>(); !unique) {
      code = context.fail(unique.error());
      continue;
    }
    const bool listed = is_listed_as_absent(api, peer);
    auto answer = api.send(daemon_client::take_over(peer, options.force));
    if (!answer) {
      const bool can_insist = answer.error().status == kConflict && !options.force;
      code = context.fail(can_insist ? without_parameter(answer.error().text) +
                                           "\nIf you are sure: weave rmpeer --force " + peer
                                     : answer.error().text);
      continue;
    }
    if (daemon_client::parse_taken_over(*answer) == 0 && !listed) {
      if (auto known = check_owner(api, peer); !known) {
        code = context.fail(known.error());
        continue;
      }
    }
    if (context.json) {
      results.push_back({{"peer", peer}, {"result", trim(*answer)}});
    } else {
      context.out << *answer;
    }
    print_dependents(context, peer);
  }
  if (context.json) context.out << dump_json(results, 4) << "\n";
  return code;
}

Action declare_rmpeer(CLI::App& app) {
  auto options = std::make_shared<RmpeerOptions>();
  app.add_option("PEER", options->peers, "Nickname or peer name")
      ->type_name(kHostArgument)
      ->required();
  app.add_flag("--force", options->force, "Continue even if the peer seems to be alive");
  return [options](const Context& context) {
    return remove_peers(context, *options);
  };
}

Action declare_prime(CLI::App&) {
  return [](const Context& context) {
    auto answer = Api(context).await({.target = "/ring", .timeout = {}});
    if (!answer) return context.fail(answer.error());
    return ExitCode::done;
  };
}

}  // namespace

std::vector<Command> mesh_commands() {
  return {
      {"connect",
       kMeshGroup,
       "Add addresses of hosts to connect to",
       declare_connect,
       {"[OPTIONS] PEER...",
        "The addresses are remembered across restarts.",
        {"connect 192.0.2.1 host2:7000", "connect --replace host3"}}},
      {"forget",
       kRemovalGroup,
       "Stop connecting to an address; its host stays a member",
       declare_forget,
       {"PEER...", "", {"forget 192.0.2.1"}}},
      {"rmpeer",
       kRemovalGroup,
       "Reclaim the IP addresses of a dead host; this does not lock it out",
       declare_rmpeer,
       {"[OPTIONS] PEER...",
        "Run this on one host only, and only for a host that will not return.",
        {"rmpeer h3"}}},
      {"prime",
       kWeaveGroup,
       "Wait until IP addresses can be allocated",
       declare_prime,
       {"", "", {"prime"}}},
  };
}

}  // namespace weft::cli
