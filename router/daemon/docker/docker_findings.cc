// SPDX-License-Identifier: Apache-2.0
#include "router/daemon/docker/docker_findings.h"

#include <algorithm>
#include <map>

#include "base/printable.h"
#include "base/text.h"
#include "ipam-crdt/status.h"
#include "router/client/docker_files.h"
#include "router/dns/core/marks.h"

namespace weft::daemon {
namespace {

constexpr std::size_t kContainersListedMax = 8;
// From this version of its API on, Docker drops what others route to containers.
constexpr std::uint64_t kDropsRoutedSince = 48;
// From this one on, which is Docker 28.2, it is known to drop replies too.
constexpr std::uint64_t kDropsRepliesSince = 50;
constexpr const char* kSetUpAgain = "run: weave setup docker, then restart Docker";

bool lists(const std::vector<std::string>& all, const std::string& one) {
  return std::ranges::find(all, one) != all.end();
}

void compare_routing(const DockerFacts& facts, const DockerNet& network, Conditions& out) {
  if (facts.docker.api_minor < kDropsRoutedSince || network.routable) return;
  const bool any_runs = std::ranges::any_of(facts.docker.containers, [](const auto& entry) {
    return !entry.second.running_addresses.empty();
  });
  const bool drops_all = facts.docker.api_minor >= kDropsRepliesSince && !network.direct_routing &&
                         !facts.applied.value_or(facts.settings).direct_routing;
  const bool suffers = facts.needs_routed && any_runs && drops_all;
  out.push_back(Condition::advice(
      "docker-drops-routed"_code,
      "this version of Docker drops packets that are routed to its network " +
          printable(network.name) +
          (suffers ? ", so this host's connections without masquerading fail in both directions"
                   : ", as by BGP") +
          "; see docs/docker.md, \"Routed traffic\""));
  if (suffers) out.back().severity = Severity::problem;
}

void compare_network(const DockerFacts& facts, Conditions& out) {
  if (!facts.docker.networks) {
    if (facts.block) return;
    out.push_back(Condition::problem(
        "docker-unresponsive"_code,
        "Docker was set up on this host, but weaver's state has no record of its address block, "
        "and Docker is not responding; start Docker"));
    return;
  }
  const DockerNet* network = network_on(facts.docker, facts.bridge);
  if (network == nullptr) {
    out.push_back(Condition::problem(
        "docker-network-missing"_code,
        facts.settings.default_bridge
            ? "Docker's containers do not join the mesh, because Docker has not applied its new "
              "settings; restart Docker, and with live-restore stop all containers first"
            : "Docker has no network weave, perhaps after docker system prune; run: weave setup "
              "docker (or, if you no longer need it, weave setup docker --remove)"));
    return;
  }
  const std::string name = "Docker's network " + printable(network->name);
  const std::string recreate =
      "; remove its containers, then run: weave setup docker --remove && weave setup docker";
  if (!network->block || network->block != facts.block) {
    out.push_back(
        Condition::problem("docker-address-conflict"_code,
                           name + " assigns addresses that are not reserved for it (" +
                               (network->block ? network->block->text() : "its whole subnet") +
                               "), so other containers may get the same addresses" + recreate));
  }
  const auto is_gateway = [network](const Cidr& own) {
    return own.addr() == network->gateway;
  };
  if (network->gateway && std::ranges::none_of(facts.exposed, is_gateway)) {
    out.push_back(Condition::problem(
        "docker-address-conflict"_code,
        name + " has the gateway " + network->gateway->text() +
            ", which this host cannot claim, so another container may be using it" + recreate));
  }
  for (const IpNet& subnet : network->subnets) {
    if (subnet.family() != Family::ipv6 || subnet == facts.subnet6) continue;
    out.push_back(
        Condition::problem("docker-ipv6-differs"_code, std::string(name)
                                                           .append(" has the IPv6 subnet ")
                                                           .append(subnet.text())
                                                           .append(", which is not the mesh's")
                                                           .append(recreate)));
  }
  compare_routing(facts, *network, out);
}

void compare_addresses(const DockerFacts& facts, Conditions& out) {
  std::map<Ipv4Addr, std::string_view> holders;
  for (const auto& [holder, addresses] : facts.owned) {
    for (const Cidr address : addresses)
      holders.emplace(address.addr(), holder);
  }
  if (facts.block) {
    const IpRange all = facts.block->range();
    const auto reserved = std::ranges::count_if(holders, [&](const auto& held) {
      return all.contains(held.first) && held.second == ipam::kReservedOwner;
    });
    if (const auto missing = all.size() - static_cast<std::uint32_t>(reserved); missing != 0) {
      out.push_back(Condition::problem(
          "docker-address-conflict"_code,
          "Docker assigns the addresses of " + facts.block->text() + ", but " +
              std::to_string(missing) +
              " of them are not reserved for it, so other containers may get the "
              "same addresses; if this host has lost its state, run weave rmpeer "
              "with its old name; otherwise see weave status ipam"));
    }
  }
  std::vector<std::string> listed;
  for (const auto& [id, container] : facts.docker.containers) {
    for (const Ipv4Addr address : container.addresses) {
      const auto held = holders.find(address);
      const bool own = held != holders.end() && held->second == id + std::string(dns::kOfDocker);
      if (own || (facts.block && facts.block->contains(address))) continue;
      if (listed.size() < kContainersListedMax)
        listed.push_back(printable(container.name) + " (" + address.text() + ")");
    }
  }
  if (listed.empty()) return;
  out.push_back(Condition::problem(
      "docker-address-conflict"_code,
      "these Docker containers have an address that is not reserved for them, and another "
      "container may be using it: " +
          join(listed, ", ") + "; recreate them with another --ip, or without one"));
}

void compare_search(const DockerFacts& facts, Conditions& out) {
  const DockerSettings& settings = facts.settings;
  const auto& host_options = facts.host_search.options;
  const bool ndots = sets_ndots(settings.options.empty() ? host_options : settings.options);
  if (!facts.added_options.empty() && facts.added_options == settings.options &&
      settings.options != docker_files::pinned_options(host_options)) {
    out.push_back(Condition::advice(
        "docker-dns-outdated"_code,
        std::string("Docker's containers do not have this host's current resolver options; ") +
            kSetUpAgain));
  }
  const auto& search = settings.search.empty() ? facts.host_search.domains : settings.search;
  if (ndots && !settings.default_bridge && !lists(search, facts.domain)) {
    out.push_back(Condition::problem(
        "docker-dns-outdated"_code,
        std::string("Docker's containers cannot resolve short names of containers on other hosts, "
                    "because the resolver option ndots is set; ") +
            kSetUpAgain));
  }
  std::vector<std::string> current = facts.host_search.domains;
  current.push_back(facts.domain);
  // If the list is the operator's, the host's domains do not count.
  if (!facts.added_search.empty() && facts.added_search == settings.search &&
      settings.search != current) {
    out.push_back(Condition::problem(
        "docker-dns-outdated"_code,
        std::string("Docker's containers do not have this host's current search domains; ") +
            kSetUpAgain));
  }
}

void compare_applied(const DockerFacts& facts, Conditions& out) {
  if (!facts.applied) return;
  const DockerSettings& applied = *facts.applied;
  const DockerSettings& settings = facts.settings;
  if (!lists(applied.dns, facts.server)) {
    out.push_back(Condition::problem(
        "docker-dns-outdated"_code,
        "Docker has not been restarted since weave setup docker, so its containers cannot resolve "
        "names on other hosts; run: systemctl restart docker"));
  } else if (applied.dns != settings.dns || applied.search != settings.search ||
             applied.options != settings.options) {
    out.push_back(Condition::advice(
        "docker-dns-outdated"_code,
        "Docker has not been restarted since its DNS settings changed; run: systemctl restart "
        "docker"));
  }
}

void compare_dns(const DockerFacts& facts, Conditions& out) {
  // A Docker whose start we cannot see, such as the snap, has its settings elsewhere too.
  if (facts.applied && !facts.added_servers.empty() &&
      !lists(facts.settings.dns, facts.added_servers.front())) {
    out.push_back(
        Condition::problem("docker-dns-outdated"_code,
                           std::string("daemon.json no longer lists weaver's DNS server, which "
                                       "Docker's containers need for names on other hosts; ") +
                               kSetUpAgain));
  }
  if (facts.asks_closed_server) {
    out.push_back(Condition::problem(
        "dns-server-down"_code,
        "Docker's containers cannot resolve names on other hosts, because weaver's DNS server was "
        "turned off; run: weave setup docker"));
  }
  if (facts.server.empty()) return;
  if (facts.queries_dropped) {
    out.push_back(Condition::problem("docker-dns-blocked"_code,
                                     "a firewall drops DNS queries from Docker's containers to " +
                                         facts.server +
                                         " port 53, so their lookups are slow or fail; weave setup "
                                         "docker prints the rule to add"));
  }
  compare_applied(facts, out);
  compare_search(facts, out);
  const auto is_fallback = [&](const std::string& server) {
    return lists(facts.added_servers, server);
  };
  if (facts.added_servers.size() > 1 && !facts.host_servers.empty() &&
      std::ranges::none_of(facts.host_servers, is_fallback)) {
    out.push_back(Condition::advice(
        "docker-dns-outdated"_code,
        std::string("while weaver is stopped, Docker's containers ask DNS servers "
                    "that this host no longer uses; ") +
            kSetUpAgain));
  }
  for (const DockerNet& network : facts.docker.networks.value_or(std::vector<DockerNet>())) {
    if (network.driver != "macvlan" && network.driver != "ipvlan") continue;
    out.push_back(Condition::advice(
        "docker-dns-unreachable"_code,
        "containers on Docker's network " + printable(network.name) +
            " cannot reach this host, so their DNS lookups are slow; start them with "
            "--dns, or see --keep-dns in docs/docker.md"));
    break;
  }
}

// `weave ping --from` reads these from the host's report.
void list_paused(const DockerFacts& facts, Conditions& out) {
  Conditions found;
  for (const auto& [id, container] : facts.docker.containers) {
    if (!container.is_paused || container.running_addresses.empty()) continue;
    found.push_back(Condition::advice(
        "docker-container-paused"_code,
        printable("the container " + container.name +
                  " is paused, so its connections open but then hang; to resume it, run: docker "
                  "unpause " +
                  container.name),
        container.running_addresses.front().text()));
  }
  append_some(out, std::move(found), "containers are paused");
}

// By network: a running container that also is on the mesh.
std::map<std::string, std::string> find_mesh_clients(const DockerState& docker) {
  std::map<std::string, std::string> out;
  for (const auto& [id, container] : docker.containers) {
    if (container.running_addresses.empty()) continue;
    for (const auto& [network, names] : container.network_names)
      if (is_user_defined(network)) out.try_emplace(network, container.name);
  }
  return out;
}

// Docker forwards the name of a stopped container to weaver, which may know another one by it.
void compare_private_names(const DockerFacts& facts, Conditions& out) {
  const DockerNet* mesh = network_on(facts.docker, facts.bridge);
  if (mesh == nullptr || facts.mesh_names == nullptr) return;
  const std::map<std::string, std::string> clients = find_mesh_clients(facts.docker);
  std::map<std::string, std::string> networks;  // by ambiguous name
  const auto add = [&](const NetworkNames& all, const std::set<NamedAddress>& registered) {
    const auto shared = all.find(mesh->name);
    for (const auto& [network, names] : all) {
      if (!clients.contains(network)) continue;
      for (const std::string& name : names) {
        if (shared != all.end() && shared->second.contains(name)) continue;
        const std::string whole = name + "." + facts.domain + ".";
        if (facts.mesh_names->addresses(whole) != nullptr &&
            std::ranges::count(registered, whole, &NamedAddress::name) == 0)
          networks.try_emplace(name, network);
      }
    }
  };
  for (const auto& [id, container] : facts.docker.containers)
    add(container.network_names, container.names);
  for (const auto& [id, names] : facts.docker.others)
    add(names, {});
  Conditions found;
  for (const auto& [name, network] : networks) {
    const std::string text =
        join({"both the mesh and Docker's network", network, "have the name", name + ",", "so",
              clients.at(network),
              "reaches the mesh's container while the private one is stopped; rename one of them"},
             " ");
    found.push_back(Condition::advice("dns-private-name"_code, printable(text), name));
  }
  append_some(out, std::move(found), "private names also exist on the mesh");
}

}  // namespace

const DockerNet* network_on(const DockerState& docker, const std::string& bridge) {
  if (!docker.networks) return nullptr;
  const auto found = std::ranges::find(*docker.networks, bridge, &DockerNet::bridge);
  return found == docker.networks->end() ? nullptr : &*found;
}

Conditions docker_findings(const DockerFacts& facts) {
  Conditions out;
  compare_network(facts, out);
  compare_addresses(facts, out);
  compare_dns(facts, out);
  compare_private_names(facts, out);
  list_paused(facts, out);
  return out;
}

}  // namespace weft::daemon
