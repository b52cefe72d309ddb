// SPDX-License-Identifier: Apache-2.0
// Commands about containers: attach, detach, ps.
#include <algorithm>
#include <memory>

#include <CLI/CLI.hpp>
#include <unistd.h>

#include "base/json/json.h"
#include "base/text.h"
#include "router/cli/addresses.h"
#include "router/cli/command.h"
#include "router/cli/lookup.h"
#include "router/cli/names.h"
#include "router/cli/ps.h"
#include "router/cli/target.h"
#include "router/client/daemon_client.h"
#include "router/host/linux/attached_port.h"
#include "router/host/linux/nft.h"
#include "router/host/linux/pod_guard.h"
#include "router/host/linux/pod_link.h"

namespace weft::cli {

namespace {

namespace net = linux_net;

// Weave's name for the interface that attach makes.
constexpr std::string_view kInterface = "ethwe";

struct PodOptions {
  std::vector<std::string> words;  // one container, any number of addresses, in any order
  std::string bridge = "weave";
  bool no_multicast_route = false;
  std::string dns_name;
  bool without_dns = false;
  bool names = false;
  // Weave's; they have no effect.
  bool rewrite_hosts = false;
  std::vector<std::string> added_hosts;
};

struct PodCommand {
  PodTarget target;
  std::vector<AddressRequest> requests;
  std::vector<IpAddr> bare;  // without prefix length
};

// Separates the container from the addresses. Weave's script took the container last, ours takes it
// anywhere: no container's name reads as an address.
Result<PodCommand, ExitCode> parse(const Context& context, const PodOptions& options) {
  PodCommand out;
  std::vector<std::string> names;
  for (const std::string& word : options.words) {
    if (auto request = parse_request(word)) {
      out.requests.push_back(*request);
    } else if (auto address = parse_bare_address(word)) {
      out.bare.push_back(*address);
    } else {
      names.push_back(word);
    }
  }
  if (names.size() != 1) {
    context.err << "weave: specify one container (name, process ID or network namespace)"
                << (names.empty() ? "" : ", not " + join(names, " and ")) << "\n";
    return ExitCode::usage;
  }
  auto target = find_container(context, names.front());
  if (!target) return context.fail(target.error());
  out.target = *target;
  return out;
}

std::string plumbing_failed(const PodTarget& target, const Error& error,
                            const std::string& bridge) {
  const bool absent = error.code == Errc::not_found;
  return target.netns + ": " + to_string(error) +
         (absent ? " (does the bridge " + bridge + " exist? weaver creates it)" : "");
}

// The container's interfaces that a CNI plugin made.
std::vector<net::PodInterface> others_of(const PodTarget& target, const std::string& bridge) {
  auto interfaces = net::pod_interfaces(target.netns, bridge);
  if (!interfaces) return {};
  std::erase_if(*interfaces, [](const auto& i) { return i.name == kInterface; });
  return std::move(*interfaces);
}

// Linux answers by the first interface in a subnet. If that is guarded against spoofing, it may use
// its own addresses alone. Returns its name; empty: there is no such one.
std::string conflicting_interface(const std::vector<net::PodInterface>& others,
                                  const std::vector<IpNet>& addresses) {
  auto nft = net::Nft::open();
  const auto guards = nft ? net::list_guards(*nft) : Result<net::GuardTable>(nft.error());
  if (!guards) return "";
  for (const net::PodInterface& other : others) {
    const bool guarded =
        std::any_of(guards->guards.begin(), guards->guards.end(),
                    [&](const net::PodGuard& guard) { return guard.mac == other.mac; });
    for (const IpNet& theirs : other.addresses) {
      const bool same_subnet =
          std::any_of(addresses.begin(), addresses.end(),
                      [&](const IpNet& ours) { return theirs.contains(ours.addr()); });
      if (guarded && same_subnet) return other.name;
    }
  }
  return "";
}

// Access rules believe only these addresses, not those that the container adds itself.
Result<> record_addresses(const net::PodLinkSpec& spec, const net::PodLink& link) {
  auto nl = net::Netlink::open();
  if (!nl) return nl.error();
  const auto port = net::find_link(*nl, link.host_name);
  if (!port) return port.error();
  const auto recorded = net::attached_addresses(*port);
  // An older version has made the port, and weaver knows all its addresses.
  if (!recorded && !link.created) return {};
  std::set<IpAddr> addresses = recorded.value_or(std::set<IpAddr>());
  for (const IpNet& address : spec.addresses)
    addresses.insert(address.addr());
  return net::record_attached_addresses(*nl, port->index, addresses);
}

Result<> forget_addresses(net::IfIndex host_end, const std::vector<IpNet>& removed) {
  auto nl = net::Netlink::open();
  if (!nl) return nl.error();
  const auto port = net::find_link(*nl, host_end);  // it ends with its last address
  auto addresses = port ? net::attached_addresses(*port) : std::nullopt;
  if (!addresses) return {};
  for (const IpNet& address : removed)
    addresses->erase(address.addr());
  return net::record_attached_addresses(*nl, host_end, *addresses);
}

ExitCode attach(const Context& context, const PodOptions& options) {
  auto command = parse(context, options);
  if (!command) return command.error();
  if (options.rewrite_hosts || !options.added_hosts.empty()) {
    context.err << "weave: the container's /etc/hosts is not changed: --rewrite-hosts and "
                   "--add-host have no effect\n";
  }
  const Api api(context);
  if (!command->bare.empty()) {
    context.err << "weave: " << lacks_length(api, command->bare.front()) << "\n";
    return ExitCode::usage;
  }
  const auto others = others_of(command->target, options.bridge);
  // A CNI plugin's address is held under the container's ID, so ours needs another owner.
  const auto owners = owners_of(command->target);
  const std::string& owner = others.empty() ? owners.front() : owners.back();
  auto held = Acquired::acquire(api, owner, command->requests);
  if (!held) return context.fail(held.error());
  net::PodLinkSpec spec{.netns = command->target.netns,
                        .ifname = std::string(kInterface),
                        .host_name = net::attached_link_name(owner),
                        .bridge = options.bridge,
                        .addresses = held->addresses(),
                        .routes = {}};
  // IPv6 has such a route on every interface.
  if (!options.no_multicast_route && spec.addresses.front().family() == Family::ipv4) {
    spec.routes.push_back({.to = *Cidr::parse("224.0.0.0/4"), .gateway = {}});
  }
  spec.witness.before_traffic = [&](const net::PodLink& made) {
    auto done = record_addresses(spec, made);
    if (done || done.error().code != Errc::too_large) return done;
    context.err << "weave: " << done.error().what << ", so some do not work under access rules\n";
    return Result<>();
  };
  auto link = net::attach_pod(spec);
  if (!link) {
    held->undo(api);
    return context.fail(plumbing_failed(command->target, link.error(), options.bridge));
  }
  if (const std::string by = conflicting_interface(others, held->addresses()); !by.empty()) {
    context.err
        << "weave: the new address will be unreachable, because the container replies through "
        << by
        << ", which is in the same subnet and has anti-spoofing rules. Use an address in another "
           "subnet, or see antiSpoofing in docs/cni.md\n";
  }
  // An older weaver does not know the request, nor does it notice when containers end.
  (void)api.send(daemon_client::attached(owner));
  if (!options.without_dns) {
    name_container(context, api, owner, held->addresses(), options.dns_name, command->target.name);
  }
  print_addresses(context, held->addresses());
  return ExitCode::done;
}

Action declare_attach(CLI::App& app) {
  auto options = std::make_shared<PodOptions>();
  add_container_argument(app, options->words);
  add_bridge_option(app, options->bridge);
  app.add_flag("--no-multicast-route", options->no_multicast_route,
               "Do not route multicast through ethwe");
  app.set_help_flag("--help", "Print this help");
  app.add_option("-h", options->dns_name, "DNS name to register (default: the container's own)")
      ->option_text("NAME");
  app.add_flag("--without-dns", options->without_dns, "Do not register a DNS name");
  app.add_flag("--rewrite-hosts", options->rewrite_hosts, "Ignored; accepted for Weave scripts");
  app.add_option("--add-host", options->added_hosts, "Ignored; accepted for Weave scripts")
      ->option_text("NAME:ADDRESS")
      ->allow_extra_args(false);
  return [options](const Context& context) {
    return attach(context, *options);
  };
}

// The interface's addresses to detach: all of them, or those that match a request.
// The IPv4 and IPv6 forms of an address are removed together.
std::vector<IpNet> chosen(const std::vector<IpNet>& present, const PodCommand& command) {
  const std::vector<AddressRequest>& requests = command.requests;
  if (requests.empty() && command.bare.empty()) return present;
  std::vector<IpNet> named;
  // IPv4 is the number itself, so it names an address of either family.
  std::vector<IpNet> mappings = present;
  for (const Cidr number : numbers_in(present))
    mappings.emplace_back(number);
  for (const IpNet& address : mappings) {
    const auto matches = [&](const AddressRequest& request) {
      if (const auto* fixed = std::get_if<FixedAddress>(&request)) return fixed->cidr == address;
      const auto& subnet = std::get<AnyAddress>(request).subnet;
      return !subnet || subnet->contains(address.addr());
    };
    const bool bare = std::ranges::count(command.bare, address.addr()) != 0;
    if (bare || std::ranges::any_of(requests, matches)) named.push_back(address);
  }
  const std::vector<Cidr> numbers = numbers_in(named);
  std::vector<IpNet> out;
  for (const IpNet& address : present) {
    const bool twin = std::ranges::count(numbers, number_in(address)) != 0;
    if (twin || std::ranges::count(named, address) != 0) out.push_back(address);
  }
  return out;
}

Result<void, Failure> release_all(const Api& api, const std::vector<Api::Owned>& owned,
                                  const std::vector<Cidr>& addresses) {
  for (const auto& owner : owned) {
    for (const Cidr& address : owner.addresses) {
      if (std::find(addresses.begin(), addresses.end(), address) == addresses.end()) continue;
      auto answer = api.release(owner.ident, address.addr());
      if (!answer && answer.error().status != kBadRequest) return answer;
    }
  }
  return {};
}

// Names end with their addresses, but for those of addresses that nobody allocated.
void end_names(const Api& api, const PodTarget& target, const std::vector<Cidr>& addresses) {
  for (const std::string& owner : owners_of(target)) {
    for (const Cidr& address : addresses)
      (void)api.send(daemon_client::remove_names(owner, address.addr()));
  }
}

ExitCode detach(const Context& context, const PodOptions& options) {
  auto command = parse(context, options);
  if (!command) return command.error();
  const PodTarget& target = command->target;
  auto interfaces = net::pod_interfaces(target.netns, options.bridge);
  if (!interfaces) return context.fail(plumbing_failed(target, interfaces.error(), options.bridge));
  auto at = std::find_if(interfaces->begin(), interfaces->end(),
                         [](const auto& i) { return i.name == kInterface; });
  if (at == interfaces->end()) return context.fail(target.netns + " is not attached");
  const std::vector<IpNet> addresses = chosen(at->addresses, *command);
  const bool all = command->requests.empty() && command->bare.empty();
  if (addresses.empty() && !all) {
    return context.fail(target.netns + " does not have that address");
  }
  // Asked first: without weaver nobody could release the addresses once the interface is gone.
  const Api api(context);
  const auto owned = api.owned();
  if (!owned) return context.fail(owned.error());
  // Links are removed first: an address must not be free while a container still uses it.
  Result<bool> gone = true;
  if (all) gone = net::detach_pod(target.netns, kInterface);
  for (const IpNet& address : addresses) {
    if (gone && !all) {
      gone = net::detach_pod_address(target.netns, kInterface, address);
    }
  }
  const Result<> forgotten = gone ? forget_addresses(at->host_end, addresses) : gone.error();
  if (!forgotten) return context.fail(plumbing_failed(target, forgotten.error(), options.bridge));
  const std::vector<Cidr> numbers = numbers_in(addresses);
  if (auto done = release_all(api, *owned, numbers); !done) return context.fail(done.error());
  end_names(api, target, numbers);
  print_addresses(context, addresses);
  return context.report(all ? "Detached the container" : "Removed these addresses");
}

Action declare_detach(CLI::App& app) {
  auto options = std::make_shared<PodOptions>();
  add_container_argument(app, options->words);
  add_bridge_option(app, options->bridge);
  return [options](const Context& context) {
    return detach(context, *options);
  };
}

ExitCode list(const Context& context, const PodOptions& options) {
  auto rows = list_pods(context, options.bridge);
  if (!rows) return context.fail(rows.error());
  if (::geteuid() != 0)
    context.err << "weave: this list is incomplete; only root sees all containers\n";
  auto chosen_rows = filter_pods(*rows, options.words);
  if (options.names) add_dns_names(context, chosen_rows);
  context.out << (context.json ? pods_json(chosen_rows) : pods_text(chosen_rows));
  if (chosen_rows.empty() && !context.json) {
    context.err << "weave: "
                << (options.words.empty()
                        ? "nothing is attached"
                        : "no ID starts with " + join(options.words, " or ") + "; see weave ps")
                << "\n";
  }
  return ExitCode::done;
}

Action declare_ps(CLI::App& app) {
  auto options = std::make_shared<PodOptions>();
  app.add_option("ID", options->words, "Show only containers whose ID starts with this");
  app.add_flag("--names", options->names, "Add each container's DNS names after its ID");
  add_bridge_option(app, options->bridge);
  return [options](const Context& context) {
    return list(context, *options);
  };
}

}  // namespace

std::vector<Command> pod_commands() {
  return {
      {"attach",
       kWeaveGroup,
       "Connect a container or network namespace to the network",
       declare_attach,
       {"[OPTIONS] CONTAINER [ADDRESS...]",
        "Adds the interface ethwe and prints its addresses (by default one from net:default).\n" +
            std::string(kAddressHelp),
        {"attach web", "attach /run/netns/blue 10.2.1.1/24"}}},
      {"detach",
       kWeaveGroup,
       "Disconnect a container, or remove some of its addresses",
       declare_detach,
       {"[OPTIONS] CONTAINER [ADDRESS...]",
        "Without an address, removes the interface. You can omit the prefix length.\n" +
            std::string(kAddressHelp),
        {"detach web", "detach web 10.2.1.1"}}},
      {"ps",
       kContainerGroup,
       "List attached containers with their MAC and IP addresses",
       declare_ps,
       {"[OPTIONS] [ID...]", "", {"ps", "ps --names"}}},
  };
}

}  // namespace weft::cli
