// SPDX-License-Identifier: Apache-2.0
#include "router/daemon/docker/docker_service.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "base/ident.h"
#include "base/os/root_helper.h"
#include "base/text.h"
#include "router/client/host_servers.h"
#include "router/daemon/control/log.h"
#include "router/daemon/dns/name_service.h"
#include "router/daemon/docker/container_routes.h"
#include "router/daemon/docker/free_block.h"
#include "router/daemon/edges/host_network.h"
#include "router/daemon/state/state_writer.h"
#include "router/host/linux/addresses_in_use.h"
#include "router/peer/peer.h"

namespace weft::daemon {
namespace {

// How often addresses that were refused are claimed again: at each upkeep, but not at each request.
constexpr Duration kClaimInterval = std::chrono::seconds(9);
constexpr std::uint16_t kDnsPort = 53;

std::vector<std::string> setup_words(const std::string& text) {
  std::vector<std::string> out;
  for (const std::string_view word : split(text, ' '))
    if (!word.empty()) out.emplace_back(word);
  return out;
}

std::string bare_domain(const Options& options) {
  return options.dns.domain.substr(0, options.dns.domain.size() - 1);
}

// Packets from another host's gateway arrive on the bridge, where Docker admits them. Only IPv4
// counts, because Docker's default network has no IPv6.
bool needs_routed(const Options& options, const std::vector<routes::Decision>& decisions) {
  const auto enters_here = [](const routes::Decision& route) {
    return !route.wanted.masquerade && route.wanted.prefix.family() == Family::ipv4 &&
           (route.state == routes::State::gateway || route.state == routes::State::local);
  };
  return options.route_table != 0 ||
         std::ranges::count(options.no_masquerade, Family::ipv4, &IpNet::family) != 0 ||
         std::ranges::any_of(decisions, enters_here);
}

// Such a network, as with macvlan, has clients that the container answers without the host.
bool is_on_lan(const DockerContainer& container, const DockerState& docker) {
  return docker.networks && std::ranges::any_of(*docker.networks, [&](const DockerNet& network) {
           return (network.driver == "macvlan" || network.driver == "ipvlan") &&
                  container.network_names.contains(network.name);
         });
}

}  // namespace

DockerService::DockerService(const Parts& parts)
    : options_(parts.options),
      peer_(parts.peer),
      loop_(parts.loop),
      control_(parts.control),
      network_(parts.network),
      names_(parts.names),
      state_(parts.state),
      setup_(parts.stored.docker),
      leases_(parts.control, parts.peer),
      process_(parts.options.docker_api),
      helper_(parts.loop) {
  if (setup_.block && setup_.mtu != network_.mtu()) change_setup(setup_);
  // Docker goes on assigning addresses when the state file is lost.
  if (setup_.block || docker_is_set_up(local_socket_path(options_.db_prefix))) follow();
}

void DockerService::follow() {
  if (!options_.ipam || watch_) return;
  if (options_.dns.names) container_names_.emplace(names_, peer_.node().name());
  const auto recall = [this] {
    std::set<std::string> ids = leases_.containers();
    if (container_names_) ids.merge(container_names_->containers());
    for (const auto& [sidecar, owner] : routing_sidecars_)
      ids.insert(sidecar);
    return ids;
  };
  watch_ = std::make_unique<DockerWatch>(DockerWatch::Parts{
      .loop = loop_,
      .api = options_.docker_api,
      .scope = {.range = options_.ipam->range.range(), .domain = options_.dns.domain},
      .recall = recall,
      .on_container = [this](const std::string& id,
                             const DockerContainer& one) { on_container(id, one); },
      .on_networks = [this] { on_networks(); },
      .is_stopped =
          [this] {
            return process_.is_stopped();
          }});
}

void DockerService::watch(host_watch::HostWatcher& watcher) {
  watcher.keep({.name = "Docker's containers",
                .interval = std::chrono::seconds(5),
                .pause = std::chrono::seconds(1)},
               {.links = true}, [this] {
                 look_for_ended();
                 return host_watch::Finding{};
               });
}

void DockerService::on_upkeep() {
  steer_queries();
  if (watch_ && !changing_ && loop_.now() >= claim_at_) claim_all();
}

void DockerService::on_networks() {
  if (const auto& all = watch_->state().networks; all && networks_changed_) networks_changed_(*all);
  steer_queries();
  const DockerNet* network = network_on(watch_->state(), options_.bridge);
  if (setup_.block || changing_ || network == nullptr || !network->block) return;
  const Cidr block = *network->block;
  if (!block.is_subnet() || block.prefix_len() < kBlockLenMin ||
      !options_.ipam->range.contains(block.addr()))
    return;
  log(LogLevel::warning, "docker",
      "Docker assigns the addresses of " + block.text() +
          ", which the state file has no record of: reserving them again");
  DockerSetup found{.block = block, .servers = {}, .search = {}};
  const std::string gateway = network->gateway ? network->gateway->text() : "";
  if (std::ranges::count(settings_.dns, gateway) != 0) found.servers = gateway;
  // Servers that are the host's own were most likely copied by `weave setup docker`.
  for (const std::string& server : host_servers_) {
    if (!found.servers.empty() && std::ranges::count(settings_.dns, server) != 0)
      found.servers += " " + server;
  }
  change_setup(found);
  if (!found.servers.empty() && options_.dns.names)
    names_.open_server(DnsUse::containers, [](const auto&) {});
  steer_queries();
  claim_all();
}

void DockerService::claim_all() {
  claim_at_ = loop_.now() + kClaimInterval;
  for (const auto& [id, container] : watch_->state().containers)
    if (!watch_->is_behind()) on_container(id, container);
  if (!setup_.block) return;
  claim_gateway();
  leases_.reserve(*setup_.block, DockerLeases::Use::assigned, [this](const auto&) {
    if (!watch_) return;
    for (const auto& [id, container] : watch_->state().containers)
      give_names(id);
  });
}

void DockerService::claim_gateway() {
  const DockerNet* network = network_on(watch_->state(), options_.bridge);
  if (network == nullptr || !network->gateway) return;
  const Cidr gateway =
      *Cidr::make(*network->gateway, control_.ipam_config().default_subnet.prefix_len());
  if (std::ranges::count(network_.exposed(), gateway, &Exposed::address) != 0) return;
  leases_.hold_gateway(gateway, [this, gateway](const auto&) {
    if (peer_.allocator()->holder(gateway.addr()) == kExposeIdent)
      (void)control_.expose(gateway, false);
  });
}

void DockerService::on_container(const std::string& id, const DockerContainer& container) {
  std::set<Ipv4Addr> fixed = container.addresses;
  if (setup_.block)
    std::erase_if(fixed, [this](Ipv4Addr one) { return setup_.block->contains(one); });
  leases_.set_fixed(id, fixed, [this, id](const auto&) { give_names(id); });
  const std::vector<Ipv4Addr> before = static_addresses();
  note_static(id, container, std::move(fixed));
  if (static_addresses() != before) {
    for (const auto& handler : block_handlers_)
      handler();
  }
  if (container_names_) container_names_->set(id, container.names);
  if (changed_) changed_();
}

// A stopped container keeps its entry, which is then in force for its first client.
void DockerService::note_static(const std::string& id, const DockerContainer& container,
                                std::set<Ipv4Addr> addresses) {
  // A VPN client would send its replies to an unmasqueraded address into its tunnel.
  routing_sidecars_.erase(id);
  if (container.may_change_routes && !container.uses_network_of.empty())
    routing_sidecars_[id] = container.uses_network_of;
  if (container.may_change_routes || (watch_ && is_on_lan(container, watch_->state())))
    addresses.clear();
  if (!addresses.empty() && container.network_count > 1) {
    const std::vector<linux_net::Route> inside = routes_inside(container);
    if (inside.empty()) return;
    const bool replies_by_bridge = std::ranges::any_of(inside, [this](const auto& route) {
      return route.is_default() && route.gateway && route.gateway->is_ipv4() &&
             has_gateway(route.gateway->last_32_bits());
    });
    if (!replies_by_bridge) addresses.clear();
  }
  static_addresses_.erase(id);
  if (!addresses.empty()) static_addresses_[id] = std::move(addresses);
}

std::vector<Ipv4Addr> DockerService::static_addresses() const {
  std::set<std::string_view> with_sidecar;
  for (const auto& [sidecar, owner] : routing_sidecars_)
    with_sidecar.insert(owner);
  std::vector<Ipv4Addr> out;
  for (const auto& [id, addresses] : static_addresses_)
    if (!with_sidecar.contains(id)) out.insert(out.end(), addresses.begin(), addresses.end());
  return out;
}

void DockerService::resume_static_addresses(const std::set<Ipv4Addr>& of_last_run) {
  if (!watch_) return;
  for (const std::string& id : leases_.containers()) {
    for (const Ipv4Addr address : leases_.fixed(id))
      if (of_last_run.contains(address)) static_addresses_[id].insert(address);
  }
}

// A name ends when its address gets another holder, as it does when it is claimed for Docker.
void DockerService::give_names(const std::string& id) {
  if (!watch_ || watch_->is_behind() || !container_names_) return;
  const auto found = watch_->state().containers.find(id);
  if (found != watch_->state().containers.end()) container_names_->set(id, found->second.names);
}

// With live-restore, containers outlive Docker; without it they end before it can tell.
void DockerService::look_for_ended() {
  if (looking_ || !watch_ || !watch_->is_behind()) return;
  const bool any_runs = std::ranges::any_of(watch_->state().containers, [](const auto& entry) {
    return !entry.second.running_addresses.empty();
  });
  if (!any_runs && (!container_names_ || container_names_->containers().empty())) return;
  looking_ = helper_.run([this, bridge = options_.bridge]() -> io::HelperThread::Then {
    return [this, found = linux_net::find_addresses_in_use(bridge)] {
      looking_ = false;
      if (!found || found->ports_unseen != 0 || !watch_ || !watch_->is_behind()) return;
      std::set<Ipv4Addr> in_use;
      for (const linux_net::AddressInUse& one : found->addresses)
        if (one.plugged) in_use.insert(one.address.addr());
      if (container_names_) container_names_->keep_only(in_use);
      if (watch_->keep_running_only(in_use) && changed_) changed_();
    };
  });
}

// Empty: Docker's containers are not told to ask weaver.
std::string DockerService::own_server() const {
  for (const Exposed& own : network_.exposed()) {
    std::string address = own.address.addr().text();
    if (std::ranges::count(settings_.dns, address) != 0) return address;
  }
  return "";
}

void DockerService::steer_queries() {
  DockerSettings read = watch_ ? read_docker_settings(options_.bridge) : DockerSettings();
  std::vector<std::string> servers;
  for (const Ipv4Addr server : watch_ ? host_servers::read() : std::vector<Ipv4Addr>())
    servers.push_back(server.text());
  if (!watch_ || !os::root_helper_stalls()) {
    settings_ = std::move(read);
    host_servers_ = std::move(servers);
  }
  if (watch_) process_.note(settings_);
  const auto server = Ipv4Addr::parse(own_server());
  if (!server || !setup_.block || !names_.server()) {
    names_.set_docker_clients({});
    return queries_.keep(loop_.now(), std::nullopt);
  }
  const std::vector<std::string> added = setup_words(setup_.servers);
  DockerClients clients{
      .on_mesh = {*setup_.block},
      .internal = {},
      .servers = {},
      .search_mesh = std::ranges::count(settings_.search, bare_domain(options_)) != 0};
  linux_net::DnsRules rules{.server = *server,
                            .bridges = {options_.bridge},
                            .redirected_clients = *setup_.block,
                            .redirected_servers = {}};
  for (const std::string& other : settings_.dns) {
    const auto address = io::StreamAddress::literal(other, kDnsPort);
    if (!address || other == server->text()) continue;
    if (std::ranges::count(added, other) == 0) clients.servers.push_back(*address);
    // On its other networks Docker itself asks the servers in order.
    const auto ipv4 = Ipv4Addr::parse(other);
    if (ipv4 && settings_.default_bridge) rules.redirected_servers.push_back(*ipv4);
  }
  for (const DockerNet& network : watch_->state().networks.value_or(std::vector<DockerNet>())) {
    if (network.internal) {
      clients.internal.insert(clients.internal.end(), network.subnets.begin(),
                              network.subnets.end());
    } else if (network.bridge != options_.bridge && linux_net::is_plain_name(network.bridge)) {
      rules.bridges.push_back(network.bridge);
    }
  }
  std::ranges::sort(rules.bridges);
  names_.set_docker_clients(std::move(clients));
  queries_.keep(loop_.now(), rules);
}

bool DockerService::has_gateway(Ipv4Addr address) const {
  if (!setup_.block || !watch_) return false;
  const DockerNet* network = network_on(watch_->state(), options_.bridge);
  return address == (network != nullptr && network->gateway ? network->gateway : info().gateway);
}

std::optional<DockerStatus> DockerService::status(
    const std::vector<routes::Decision>& decisions) const {
  if (!setup_.block && !watch_) return std::nullopt;
  DockerStatus out{.api = options_.docker_api, .block = setup_.block, .follows = follows()};
  if (!watch_ || changing_) return out;
  DockerFacts facts{
      .bridge = options_.bridge,
      .block = setup_.block,
      .owned = control_.owned(),
      .exposed = {},
      .subnet6 = {},
      .docker = watch_->state(),
      .settings = settings_,
      .server = names_.server() ? own_server() : "",
      .added_servers = setup_words(setup_.servers),
      .added_search = setup_words(setup_.search),
      .added_options = setup_words(setup_.options),
      .host_servers = host_servers_,
      .host_search = host_servers::search_rules(),
      .domain = bare_domain(options_),
      .queries_dropped = queries_.dropped(),
      .asks_closed_server = options_.dns.names && !names_.serves() && !own_server().empty(),
      .applied = process_.applied_settings()};
  for (const Exposed& own : network_.exposed())
    facts.exposed.push_back(own.address);
  if (names_.server() && peer_.names() != nullptr)
    facts.mesh_names = &peer_.names()->table().living();
  facts.needs_routed = needs_routed(options_, decisions);
  const IpamOptions& ipam = *options_.ipam;
  if (ipam.mapping.prefix()) facts.subnet6 = ipam.mapping.in(Family::ipv6, ipam.default_subnet);
  out.conditions = docker_findings(facts);
  return out;
}

DockerInfo DockerService::info() const {
  const Cidr subnet = control_.ipam_config().default_subnet;
  DockerInfo out{.api = options_.docker_api,
                 .plugin = local_socket_path(options_.db_prefix),
                 .bridge = options_.bridge,
                 .mtu = network_.mtu(),
                 .subnet = subnet,
                 .gateway = {},
                 .block = setup_.block,
                 .servers = setup_.servers,
                 .search = setup_.search,
                 .options = setup_.options};
  for (const Exposed& e : network_.exposed())
    if (!out.gateway && subnet.contains(e.address.addr())) out.gateway = e.address.addr();
  return out;
}

void DockerService::set_up(const DockerRequest& request, Done done) {
  if (changing_) return done(Failure{"another run of weave setup docker is in progress"});
  DockerSetup wanted = setup_;
  if (request.servers) wanted.servers = *request.servers;
  if (request.search) wanted.search = *request.search;
  if (request.options) wanted.options = *request.options;
  if (setup_.block && (!request.block || request.block == setup_.block))
    return reserve(wanted, done);
  if (setup_.block) {
    return done(
        Failure{"Docker's containers already use the address block " + setup_.block->text()});
  }
  const std::function<void()> choose = [this, request, wanted, done = std::move(done)]() mutable {
    if (request.is_abandoned && request.is_abandoned()) return done(Failure{"it was canceled"});
    if (setup_.block || changing_) return set_up(request, done);  // by another request, meanwhile
    wanted.block = request.block ? request.block : leases_.free_one(request.prefix_len);
    if (!wanted.block) {
      if (const auto writable = state_.writable(); !writable) return done(writable);
      return done(
          Failure{"found no free block of that size here or on the hosts that answered: see "
                  "weave status ipam, and ask for a smaller one, such as --size 26"});
    }
    if (const std::string other = leases_.other_holder(*wanted.block); !other.empty()) {
      return done(Failure{"cannot reserve for Docker the addresses of " + wanted.block->text() +
                          ": the block contains " + other});
    }
    log(LogLevel::info, "docker", "Docker assigns the addresses of " + wanted.block->text());
    reserve(wanted, done);
  };
  if (request.block) return names_.need_address(choose);
  names_.need_address([this, request, choose] { leases_.make_room(request.prefix_len, choose); });
}

// The block reaches the disk before its addresses do, and leaves it after them. So after a crash
// there are no reserved addresses that nobody knows the purpose of.
void DockerService::reserve(const DockerSetup& wanted, const Done& done) {
  changing_ = true;
  const DockerSetup before = setup_;
  if (wanted != before) change_setup(wanted);
  leases_.reserve(*wanted.block, DockerLeases::Use::wanted,
                  [this, before, done](const Result<void, Failure>& reserved) {
                    state_.when_settled([this, before, done, reserved](bool stored) {
                      changing_ = false;
                      const bool lost = !stored && setup_ != before;
                      const Result<void, Failure> result = lost ? state_.writable() : reserved;
                      if (!result && !before.block)
                        return take_back([done, result] { done(result); });
                      if (lost) change_setup(before);
                      follow();
                      on_upkeep();
                      done(result);
                    });
                  });
}

void DockerService::change_setup(const DockerSetup& setup) {
  setup_ = setup;
  if (setup_.block) setup_.mtu = network_.mtu();
  for (const auto& handler : block_handlers_)
    handler();
  state_.set(StateWriter::Setting::docker,
             [stored = setup_](Store& store) { return store.set_docker(stored); });
}

void DockerService::take_back(std::function<void()> done) {
  if (container_names_) container_names_->keep_only({});
  container_names_.reset();
  watch_.reset();
  static_addresses_.clear();
  routing_sidecars_.clear();
  steer_queries();
  for (const std::string& id : leases_.containers())
    leases_.set_fixed(id, {}, {});
  if (!setup_.block) return done();
  changing_ = true;
  leases_.release(*setup_.block, [this, done = std::move(done)] {
    changing_ = false;
    change_setup({});
    done();
  });
}

}  // namespace weft::daemon
