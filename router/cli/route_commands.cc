// SPDX-License-Identifier: Apache-2.0
// `weave route`: subnet routes and exit hosts.
#include <algorithm>
#include <map>
#include <memory>
#include <utility>

#include <CLI/CLI.hpp>

#include "base/json/dump.h"
#include "base/json/parse.h"
#include "base/text.h"
#include "router/cli/command.h"
#include "router/cli/config_client.h"
#include "router/cli/roster_client.h"
#include "router/cli/route_guard.h"
#include "router/routes/decision.h"
#include "router/routes/route_list.h"

namespace weft::cli {
namespace {

using routes::RouteLine;
using RouteLines = std::vector<RouteLine>;
using HostNames = std::vector<std::string>;

// How long a change may take to be in force on all hosts, before those that lack it are named.
constexpr std::chrono::seconds kRouteSpreadTime{5};

struct RouteOptions {
  std::string key_file{kAdminKeyFile};
  std::string destination, via_word, via, clients;
  bool no_masquerade = false;
  bool remove_guard = false;
};

// What a host has reported about one line of the document.
struct RouteUse {
  routes::State state = routes::State::unused;
  std::size_t gateway = 0;
};

RouteUse use_of(const HostProgress& host, std::size_t line) {
  Reader reader(host.applied.detail);
  reader.skip(2 * line);
  return {.state = static_cast<routes::State>(reader.u8()), .gateway = reader.u8()};
}

ExitCode list_routes(const Context& context) {
  const auto answer =
      Api(context).read({.target = context.json ? "/status/routes?format=json" : "/status/routes"});
  if (!answer) return context.fail(answer.error());
  context.out << *answer;
  if (answer->empty()) context.err << "No routes. Add one with: weave route add PREFIX via HOST\n";
  return ExitCode::done;
}

Result<ConfigState, Failure> routes_state(const Context& context, const ConfigClient& client) {
  if (context.variable("KUBERNETES_SERVICE_HOST")) {
    return Failure{
        "on Kubernetes, routes are set by the chart's value `routes`; see docs/routes.md"};
  }
  auto state = client.reported_state();
  if (!state) return state;
  // Hosts do not pass on what a previous admin key has signed.
  const std::string holders =
      state->labels([](const HostProgress& host) { return !host.applied.detail.empty(); });
  if (state->document.number == 0 && !holders.empty()) {
    return Failure{
        "this host lacks the mesh's routes, so a change here would delete them; if the admin key "
        "was replaced, run this command with the new key on one of: " +
        holders};
  }
  const auto errors = routes::parse_route_list(state->document.text).errors;
  if (errors.empty()) return state;
  return Failure{"a newer Weft has written the routes, so change them there: " + errors.front()};
}

Result<void, Failure> check_against_range(const Context& context, const IpNet& prefix) {
  const auto mapping = Api(context).mapping();
  if (!mapping) return mapping.error();
  if (!mapping->has(prefix.family())) {
    return Failure{prefix.text() + " cannot be routed, because the mesh has no " +
                   std::string(to_string(prefix.family())) + " addresses; see docs/ipv6.md"};
  }
  const auto answer = Api(context).read({.target = "/status?format=json"});
  if (!answer) return answer.error();
  const nlohmann::json status = parse_json(*answer);
  const std::string range =
      status.is_object() ? status.value(nlohmann::json::json_pointer("/IPAM/Range"), "") : "";
  const auto own = Cidr::parse(range);
  if (!own) return Failure{"routes need addresses for the bridges: set ipalloc-range"};
  const IpNet mapped = mapping->in(prefix.family(), *own);
  if (!mapped.contains(prefix.addr()) || prefix.prefix_len() < mapped.prefix_len()) return {};
  return Failure{prefix.text() + " is within the containers' range " + mapped.text() +
                 ", which needs no route; give a network outside it"};
}

// Peer names for "a,b". A route may name a host that has left the mesh since.
Result<HostNames, Failure> peer_names(const ConfigState& state, const std::string& list,
                                      bool must_serve) {
  HostNames names;
  for (const std::string_view word : split(list, ',')) {
    if (!tag_in(trim(word)).empty()) {
      names.emplace_back(trim(word));
      continue;
    }
    const auto host = state.find_host(std::string(trim(word)), !must_serve);
    const auto literal = must_serve ? std::nullopt : PeerName::parse(trim(word));
    if (!host && !literal) return host.error();
    if (must_serve && state.directory.hosts().at(host->name).is_former())
      return Failure{host->label + " has left the mesh; see weave hosts"};
    if (must_serve && host->online && !host->supported) {
      return Failure{host->label + " runs Weave or an older Weft, which has no routes: upgrade it"};
    }
    const std::string name = literal ? literal->text() : host->name.text();
    if (std::ranges::count(names, name) == 0) names.push_back(name);
  }
  return names;
}

// Removes the route to the prefix. Of default routes, removes the given hosts, or all.
void erase_route(RouteLines& lines, const std::optional<IpNet>& prefix, const HostNames& clients) {
  for (RouteLine& line : lines) {
    if (prefix) break;
    std::erase_if(line.clients, [&](const std::string& name) {
      return clients.empty() || std::ranges::count(clients, name) != 0;
    });
  }
  std::erase_if(
      lines, [&](const RouteLine& line) { return line.prefix == prefix && line.clients.empty(); });
}

Result<RouteLine, Failure> new_route(const Context& context, const RouteOptions& options,
                                     const ConfigState& state) {
  const auto prefix = routes::parse_destination(options.destination);
  if (!prefix) return prefix.error();
  RouteLine line{.prefix = *prefix, .masquerade = !options.no_masquerade};
  if (!line.prefix && options.clients.empty()) {
    return Failure{
        "a default route needs --for HOST, the hosts whose containers use the exit host"};
  }
  if (line.prefix && !options.clients.empty()) {
    return Failure{"--for is for the default route only"};
  }
  if (!line.prefix && !line.masquerade) return Failure{"a default route is always masqueraded"};
  const auto fits =
      line.prefix ? check_against_range(context, *line.prefix) : Result<void, Failure>();
  if (!fits) return fits.error();
  auto via = peer_names(state, options.via, true);
  if (!via) return via.error();
  line.via = std::move(*via);
  if (line.prefix) return line;
  auto clients = peer_names(state, options.clients, true);
  if (!clients) return clients.error();
  line.clients = std::move(*clients);
  return line;
}

// Routes have only peer names, so the directory tells what a nickname meant before.
Result<void, Failure> confirm_hosts(const Context& context, const RouteOptions& options,
                                    const ConfigState& state) {
  const std::string words = options.via + "," + options.clients;
  for (const std::string_view word : split(words, ',')) {
    const auto host = state.find_host(std::string(trim(word)));
    if (!host) continue;
    warn_if_ephemeral(context, state, host->name);
    for (const auto& [name, other] : state.directory.hosts()) {
      if (name == host->name || other.label() != trim(word) ||
          !state.document.text.contains(name.text())) {
        continue;
      }
      if (auto done = confirm(context, {host->label, name, host->name}); !done) return done;
    }
  }
  return {};
}

Result<void, Failure> check_routes(const RouteLines& lines) {
  const auto errors = routes::parse_route_list(routes::write_route_list(lines)).errors;
  if (!errors.empty()) return Failure{errors.front()};
  for (const RouteLine& exit : lines) {
    for (const RouteLine& other : lines) {
      if (exit.prefix || std::ranges::find_first_of(exit.via, other.clients) == exit.via.end()) {
        continue;
      }
      return Failure{"an exit host cannot use an exit host itself, because packets could loop"};
    }
  }
  return {};
}

// As the hosts will read it.
Result<RouteLine, Failure> expand_last_route(const Context& context, const ConfigState& state,
                                             RouteLines lines) {
  Tags tags;
  for (const HostNames* words : {&lines.back().via, &lines.back().clients}) {
    for (const std::string& word : *words)
      tags.emplace(tag_in(word));
  }
  tags.erase("");
  if (tags.empty()) return lines.back();
  const std::string older = state.labels(
      [](const HostProgress& host) { return host.online && host.supported && !host.reads_tags; });
  if (!older.empty()) {
    return Failure{"these hosts run an older Weft, which has no tags: " + older +
                   ". Upgrade them first"};
  }
  const auto roster = read_roster(context);
  if (!roster) return roster.error();
  print_unused_tags(context, tags);
  routes::expand_tags(lines, trust::hosts_by_tag(roster->hosts));
  return lines.back();
}

// A new exit host would silently lose the exit host that it has by a tag.
Result<void, Failure> check_tagged_exits(const Context& context, RouteLines lines) {
  const RouteLine added = lines.back();
  lines.pop_back();
  if (added.prefix || !routes::write_route_list(lines).contains(kTagPrefix)) return {};
  const auto roster = read_roster(context);
  if (!roster) return roster.error();
  routes::expand_tags(lines, trust::hosts_by_tag(roster->hosts));
  lines.push_back(added);
  return check_routes(lines);
}

void print_hosts_json(const Context& context, const ConfigState& state,
                      std::optional<std::size_t> line) {
  const auto word = [line](const HostProgress& host) -> std::string {
    if (!line) return "removed";
    const routes::State use = use_of(host, *line).state;
    return std::string(to_string(use > routes::State::local ? routes::State::unused : use));
  };
  context.out << dump_json(nlohmann::ordered_json{{"Hosts", hosts_json(state, word)}}, 4) << "\n";
}

void print_added(const Context& context, const ConfigState& state, const RouteLine& route,
                 std::size_t line) {
  const auto in_state = [&](routes::State wanted) {
    return [&state, line, wanted](const HostProgress& host) {
      return state.has_answered(host) && use_of(host, line).state == wanted;
    };
  };
  std::map<std::size_t, std::size_t> users;
  for (const HostProgress& host : state.hosts) {
    if (in_state(routes::State::active)(host)) ++users[use_of(host, line).gateway];
  }
  std::vector<std::string> ways;
  for (const auto& [index, count] : users) {
    if (index >= route.via.size()) continue;
    const auto gateway = state.find_host(route.via[index]);
    ways.push_back(std::to_string(count) + (count == 1 ? " host goes via " : " hosts go via ") +
                   (gateway ? gateway->label : route.via[index]));
  }
  context.out << "Added " << route.destination() << ".";
  if (!ways.empty()) context.out << " " << join(ways, ", ") << ".";
  for (const auto& [what, use] : {std::pair(" Gateways: ", routes::State::gateway),
                                  std::pair(" On that network already: ", routes::State::local)}) {
    const std::string labels = state.labels(in_state(use));
    if (!labels.empty()) context.out << what << labels << ".";
  }
  context.out << "\n";
}

ExitCode add_route(const Context& context, const RouteOptions& options) {
  const ConfigClient client(context, trust::ConfigKind::routes);
  const auto before = routes_state(context, client);
  if (!before) return context.fail(before.error());
  const auto route = new_route(context, options, *before);
  if (!route) return context.fail(route.error());
  RouteLines lines = routes::parse_route_list(before->document.text).lines;
  const RouteLines old = lines;
  erase_route(lines, route->prefix, route->clients);
  const bool replaces = lines != old;
  lines.push_back(*route);
  if (const auto fits = check_routes(lines); !fits) return context.fail(fits.error());
  if (const auto fits = check_tagged_exits(context, lines); !fits)
    return context.fail(fits.error());
  const auto expanded = expand_last_route(context, *before, lines);
  if (!expanded) return context.fail(expanded.error());
  if (const auto meant = confirm_hosts(context, options, *before); !meant)
    return context.fail(meant.error());
  // Of two exit routes for a host's tags, the earlier one applies, so a route keeps its place.
  const auto previous = std::ranges::find_if(old, [&](const RouteLine& one) {
    return std::ranges::find_first_of(one.clients, route->clients) != one.clients.end();
  });
  std::size_t line = std::min(static_cast<std::size_t>(previous - old.begin()), lines.size() - 1);
  std::rotate(lines.begin() + static_cast<std::ptrdiff_t>(line), lines.end() - 1, lines.end());
  const auto document = client.publish(*before, routes::write_route_list(lines), options.key_file);
  if (!document) return context.fail(document.error());
  const auto is_done = [&line](const HostProgress& host) {
    const RouteUse use = use_of(host, line);
    return use.state == routes::State::active ? use.gateway == 0
                                              : use.state != routes::State::unreachable;
  };
  const auto after =
      client.await(*document, kRouteSpreadTime, is_done, [&](const std::string& text) {
        const RouteLines newer = routes::parse_route_list(text).lines;
        line = static_cast<std::size_t>(std::ranges::find(newer, *route) - newer.begin());
        return line < newer.size();
      });
  if (!after) return context.fail(after.error());
  context.json ? print_hosts_json(context, *after, line)
               : print_added(context, *after, *expanded, line);
  if (replaces) context.err << "It replaces the previous route.\n";
  if (route->prefix && !context.json) {
    context.err << "Machines on that network can now reach containers, even with "
                   "forward-from = \"none\". Access rules can restrict that.\n";
  }
  print_stragglers(context, *after, "routes");
  const std::string failing = after->labels([&](const HostProgress& host) {
    return after->has_answered(host) && use_of(host, line).state == routes::State::unreachable;
  });
  if (failing.empty()) return ExitCode::done;
  context.err << "No gateway works yet for: " << failing << ". Run weave route there to see why.\n";
  return ExitCode::degraded;
}

ExitCode remove_route(const Context& context, const RouteOptions& options) {
  const ConfigClient client(context, trust::ConfigKind::routes);
  const auto before = routes_state(context, client);
  if (!before) return context.fail(before.error());
  const auto prefix = routes::parse_destination(options.destination);
  if (!prefix) return context.fail(prefix.error());
  Result<HostNames, Failure> clients = HostNames();
  if (!options.clients.empty()) {
    if (prefix->has_value()) return context.fail("--for is for the default route only");
    clients = peer_names(*before, options.clients, false);
  }
  if (!clients) return context.fail(clients.error());
  const RouteLines old = routes::parse_route_list(before->document.text).lines;
  RouteLines lines = old;
  erase_route(lines, *prefix, *clients);
  if (lines == old) {
    return context.fail("the mesh has no such route to " + options.destination +
                        "; see weave route");
  }
  const auto document = client.publish(*before, routes::write_route_list(lines), options.key_file);
  if (!document) return context.fail(document.error());
  const auto after = client.await(*document, kRouteSpreadTime, {}, [&](const std::string& text) {
    const RouteLines newer = routes::parse_route_list(text).lines;
    RouteLines without = newer;
    erase_route(without, *prefix, *clients);
    return without == newer;
  });
  if (!after) return context.fail(after.error());
  if (context.json) {
    print_hosts_json(context, *after, std::nullopt);
  } else {
    const auto count = std::ranges::count_if(
        after->hosts, [&](const HostProgress& host) { return after->has_answered(host); });
    context.out << "Removed " << options.destination << " on " << count << " of "
                << after->hosts.size() << " hosts.\n";
  }
  print_stragglers(context, *after, "routes");
  return ExitCode::done;
}

Action declare_route(CLI::App& app) {
  auto options = std::make_shared<RouteOptions>();
  add_admin_key_option(app, options->key_file);
  CLI::App* add =
      add_subcommand(app, "add", "Route a network through gateway hosts",
                     {"[OPTIONS] PREFIX via HOSTS",
                      "Replaces an existing route to the same prefix. Needs the admin key.",
                      {"route add 192.168.2.0/24 via office1,office2",
                       "route add default via cloud1 --for home1"}});
  CLI::App* remove =
      add_subcommand(app, "remove", "Remove a route from all hosts",
                     {"[OPTIONS] PREFIX", "Needs the admin key.", {"route remove 192.168.2.0/24"}});
  for (CLI::App* command : {add, remove}) {
    command->add_option("PREFIX", options->destination, "The network, or default for an exit host")
        ->required();
    command
        ->add_option("--for", options->clients,
                     "With default: comma-separated hosts whose containers use the exit host")
        ->option_text("HOSTS");
  }
  add->add_option("via", options->via_word, "The word via")
      ->required()
      ->check(CLI::IsMember({"via"}));
  add->add_option("HOSTS", options->via, "Comma-separated gateways, the preferred one first")
      ->required();
  add->add_flag("--no-masquerade", options->no_masquerade,
                "Keep source addresses; the network needs a route back to the containers");
  CLI::App* guard = add_subcommand(
      app, "guard", "Load or remove the guard against leaks while weaver is stopped",
      {"[OPTIONS]",
       "The guard rejects containers' packets that would bypass a route or an exit host.\n"
       "weaver.service loads it at boot.",
       {"route guard --remove"}});
  guard->add_flag("--remove", options->remove_guard,
                  "Let containers use this host's own routes until weaver starts");
  app.require_subcommand(0, 1);
  return [options, add, remove, guard](const Context& context) {
    if (guard->parsed()) {
      if (!options->remove_guard) return context.finish(load_route_guard(context));
      return context.finish(remove_route_guard(context), "Removed the guard until weaver starts");
    }
    if (add->parsed()) return add_route(context, *options);
    if (remove->parsed()) return remove_route(context, *options);
    return list_routes(context);
  };
}

}  // namespace

std::vector<Command> route_commands() {
  return {
      {"route",
       kMeshGroup,
       "List, add or remove subnet routes and exit hosts",
       declare_route,
       {"[OPTIONS] [COMMAND]",
        "Without a command, lists the mesh's routes and how this host uses them.",
        {"route", "route add 192.168.2.0/24 via office1,office2"}}},
  };
}

}  // namespace weft::cli
