// SPDX-License-Identifier: Apache-2.0
// Commands about the names of containers: Weave's dns-add, dns-remove, dns-lookup and dns-args.
#include <memory>
#include <set>

#include <CLI/CLI.hpp>

#include "base/http/http_text.h"
#include "base/json/dump.h"
#include "base/json/parse.h"
#include "base/text.h"
#include "router/cli/addresses.h"
#include "router/cli/command.h"
#include "router/cli/lookup.h"
#include "router/cli/names.h"
#include "router/client/daemon_client.h"
#include "router/host/linux/pod_link.h"

namespace weft::cli {

namespace {

// For weaver any container, also one that has ended.
constexpr std::string_view kWhoever = "_";

struct NameOptions {
  std::vector<std::string> words;  // any number of addresses, one container at most
  std::string name;
  std::string bridge = "weave";
};

struct NameCommand {
  std::vector<IpNet> addresses;
  std::optional<PodTarget> container;
};

Result<NameCommand, ExitCode> parse_names(const Context& context, const NameOptions& options) {
  NameCommand out;
  std::vector<std::string> others;
  for (const std::string& word : options.words) {
    const auto bare = parse_bare_address(word);
    const auto address = bare ? IpNet::single(*bare) : IpNet::parse(word);
    if (address) {
      out.addresses.push_back(*address);
    } else {
      others.push_back(word);
    }
  }
  if (others.size() > 1) {
    context.err << "weave: specify one container, not " << join(others, " and ") << "\n";
    return ExitCode::usage;
  }
  if (others.empty()) {
    if (!options.name.empty()) return out;
    context.err << "weave: specify a container, or a DNS name with -h NAME\n";
    return ExitCode::usage;
  }
  auto target = find_container(context, others.front());
  if (!target) return context.fail(target.error());
  out.container = std::move(*target);
  return out;
}

// Those of all interfaces that are on the bridge.
Result<std::vector<IpNet>, Failure> addresses_of(const PodTarget& target,
                                                 const std::string& bridge) {
  const auto interfaces = linux_net::pod_interfaces(target.netns, bridge);
  if (!interfaces) return Failure{target.netns + ": " + to_string(interfaces.error())};
  std::vector<IpNet> out;
  for (const linux_net::PodInterface& interface : *interfaces)
    out.insert(out.end(), interface.addresses.begin(), interface.addresses.end());
  std::erase_if(out, [](const IpNet& address) { return !number_in(address); });
  if (out.empty()) return Failure{target.netns + " has no address on the network"};
  return out;
}

ExitCode add_names(const Context& context, const NameOptions& options) {
  auto command = parse_names(context, options);
  if (!command) return command.error();
  const Api api(context);
  const auto names = Names::open(api);
  if (!names) return context.fail(names.error());
  if (options.name.empty() && command->container->name.empty()) {
    return context.fail("the container has no known name; specify one with -h NAME");
  }
  const auto name = options.name.empty()
                        ? names->whole(names->of_container(command->container->name))
                        : names->whole(options.name);
  if (!name) return context.fail(name.error());
  if (command->addresses.empty()) {
    auto found = addresses_of(*command->container, options.bridge);
    if (!found) return context.fail(found.error());
    command->addresses = std::move(*found);
  }
  if (name->starts_with("*.")) {
    context.err << "weave: DNS in the mesh has no wildcards, so this name matches no other; "
                   "register each name by itself\n";
  }
  const std::string container =
      command->container ? command->container->ident : std::string(kExternalOwner);
  return context.finish(
      names->add(container, command->addresses, *name),
      "Registered " + std::string(name->substr(0, name->find_last_not_of('.') + 1)));
}

ExitCode remove_names(const Context& context, const NameOptions& options) {
  auto command = parse_names(context, options);
  if (!command) return command.error();
  const Api api(context);
  const auto opened = Names::open(api);
  if (!opened) return context.fail(opened.error());
  std::string name;
  if (!options.name.empty()) {
    auto whole = opened->whole(options.name);
    if (!whole) return context.fail(whole.error());
    name = std::move(*whole);
  }
  std::vector<std::string> containers{std::string(kWhoever)};
  if (command->container) containers = owners_of(*command->container);
  std::vector<std::optional<IpAddr>> addresses;
  for (const IpNet& address : command->addresses)
    addresses.emplace_back(address.addr());
  if (addresses.empty()) addresses.emplace_back();  // all
  for (const std::string& container : containers) {
    for (const auto& address : addresses) {
      auto answer = api.send(daemon_client::remove_names(container, address, name));
      if (!answer) return context.fail(answer.error());
    }
  }
  return context.report("Removed any matching names that this host had registered");
}

Action declare_names(CLI::App& app, ExitCode (*act)(const Context&, const NameOptions&)) {
  auto options = std::make_shared<NameOptions>();
  add_container_argument(app, options->words);
  app.set_help_flag("--help", "Print this help");
  app.add_option("-h", options->name, "The DNS name, such as web or web.weave.local")
      ->option_text("NAME");
  if (act == add_names) add_bridge_option(app, options->bridge);
  return [options, act](const Context& context) {
    return act(context, *options);
  };
}

Action declare_dns_add(CLI::App& app) {
  return declare_names(app, add_names);
}

Action declare_dns_remove(CLI::App& app) {
  return declare_names(app, remove_names);
}

// Weaver's own table, so that it works where no DNS server listens, too. A name that is not there
// is no failure: scripts look at what is printed.
ExitCode look_up(const Context& context, const std::string& name) {
  const Api api(context);
  const auto opened = Names::open(api);
  if (!opened) return context.fail(opened.error());
  const auto whole = opened->whole(name);
  std::set<std::string> addresses;
  const Lookup known = look_up_name(context, name);
  if (!known.matches.empty() && known.matches.front().kind == "host-name") {
    for (const IpAddr& address : known.matches.front().addresses)
      addresses.insert(address.text());
  } else if (whole) {
    auto answer = api.ask({.target = "/name?fqdn=" + percent_encode(*whole), .wants_json = true});
    if (!answer) return context.fail(answer.error());
    const auto entries = parse_json(*answer);
    if (!entries.is_array()) return context.fail("the daemon's list of names is not valid JSON");
    for (const auto& entry : entries) {
      if (!entry.is_object()) return context.fail("cannot parse the daemon's list of names");
      if (entry.value("Tombstone", 0LL) == 0) addresses.insert(entry.value("Addr", ""));
    }
  }
  if (addresses.empty() && !known.matches.empty()) context.err << "weave: " << known.text() << "\n";
  if (context.json) {
    context.out << dump_json(nlohmann::json{{"addresses", addresses}}, 4) << "\n";
    return ExitCode::done;
  }
  for (const std::string& address : addresses)
    context.out << address << "\n";
  return ExitCode::done;
}

Action declare_dns_lookup(CLI::App& app) {
  auto name = std::make_shared<std::string>();
  app.add_option("NAME", *name, "A DNS name, such as web or web.weave.local")->required();
  return [name](const Context& context) {
    return look_up(context, *name);
  };
}

// Scripts cut the line at "=" and at blanks.
ExitCode print_arguments(const Context& context) {
  const Api api(context);
  const auto opened = Names::open(api);
  if (!opened) return context.fail(opened.error());
  const std::string& domain = opened->domain();
  const auto answer = api.ask({.target = "/dns-address"});
  if (!answer) return context.fail(answer.error());
  const std::string server(trim(*answer));
  if (!IpAddr::parse(server)) return context.fail("cannot parse the daemon's reply");
  if (context.json) {
    context.out << dump_json(nlohmann::json{{"server", server}, {"search", domain}}, 4) << "\n";
  } else {
    context.out << "--dns=" << server << " --dns-search=" << domain << "\n";
  }
  return ExitCode::done;
}

Action declare_dns_args(CLI::App&) {
  return [](const Context& context) {
    return print_arguments(context);
  };
}

}  // namespace

std::vector<Command> name_commands() {
  return {
      {"dns-add",
       kDnsGroup,
       "Register a DNS name for a container or an address",
       declare_dns_add,
       {"[OPTIONS] [ADDRESS...] [CONTAINER]",
        "Without an address, uses all of the container's addresses. Without a container, needs "
        "an address and -h.",
        {"dns-add web -h shop", "dns-add 192.0.2.7 -h printer"}}},
      {"dns-remove",
       kDnsGroup,
       "Remove DNS names",
       declare_dns_remove,
       {"[OPTIONS] [ADDRESS...] [CONTAINER]",
        "Without -h, removes all of the container's names. Without a container, needs an address "
        "and -h.",
        {"dns-remove web -h shop", "dns-remove 192.0.2.7 -h printer"}}},
      {"dns-lookup",
       kDnsGroup,
       "Print the addresses of a DNS name",
       declare_dns_lookup,
       {"NAME",
        "Prints one address per line, or nothing if the name is unknown.",
        {"dns-lookup web"}}},
      {"dns-args",
       kWeaveGroup,
       "Print the DNS options for docker run and podman run",
       declare_dns_args,
       {"", "Pass them as in `docker run $(weave dns-args) IMAGE`.", {"dns-args"}}},
  };
}

}  // namespace weft::cli
