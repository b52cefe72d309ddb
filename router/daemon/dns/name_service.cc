// SPDX-License-Identifier: Apache-2.0
#include "router/daemon/dns/name_service.h"

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <utility>

#include "base/ident.h"
#include "base/text.h"
#include "gossip/trust/join_state.h"
#include "router/client/guard_records.h"
#include "router/client/host_servers.h"
#include "router/daemon/control/log.h"
#include "router/daemon/dns/host_resolver.h"
#include "router/daemon/edges/engine.h"
#include "router/daemon/edges/host_network.h"
#include "router/daemon/state/state_writer.h"
#include "router/daemon/status/format.h"
#include "router/dns/core/domain_name.h"
#include "router/host/linux/link.h"
#include "router/host/linux/pod_link.h"
#include "router/host/linux/port_holder.h"
#include "router/peer/peer.h"

namespace weft::daemon {
namespace {

namespace net = linux_net;

constexpr std::uint16_t kPort = 53;
// Containers' ends are looked at on changes, and at this interval.
constexpr Duration kContainersInterval = std::chrono::seconds(60);
constexpr Duration kContainersPause = std::chrono::seconds(1);
constexpr Duration kResolverInterval = std::chrono::seconds(60);
// Less than the 2.5 s after which musl asks again.
constexpr Duration kNamesAwaitedFor = std::chrono::seconds(2);
constexpr Duration kNamesFollowWithin = std::chrono::milliseconds(300);
constexpr Duration kAdmissionLookInterval = std::chrono::milliseconds(250);
constexpr Duration kNamesLookInterval = std::chrono::milliseconds(50);

}  // namespace

NameService::NameService(const Parts& parts)
    : all_options_(parts.options),
      options_(parts.options.dns),
      loop_(parts.loop),
      engine_(parts.engine),
      peer_(parts.peer),
      network_(parts.network),
      state_(parts.state),
      control_(parts.control),
      rng_(parts.rng),
      store_(parts.sockets),
      routes_(parts.routes),
      hosts_({parts.options, parts.hosts, parts.peer.node(), parts.network}),
      mapping_(mapping_of(parts.options)),
      bridge_(parts.options.bridge),
      switch_(parts.stored.name_server),
      containers_(net::attached_link_name, parts.stored.attached),
      containers_stored_(parts.stored.attached),
      cni_state_dir_(parts.options.cni_state_dir),
      hold_(parts.loop, [this] { await_names(); }),
      admission_(parts.loop, [this] { open_when_admitted(); }),
      helper_(parts.loop) {
  if (!options_.names || !serves()) {
    store_.drop_all_but({});
    return;
  }
  if (!parts.stored.address_book.empty()) {
    hold_until_ = loop_.now() + kNamesAwaitedFor;
    hold_.arm(loop_.now() + kNamesLookInterval);
  }
  open_when_admitted();
}

// Asking for an address starts an election. If the join then failed, this host would be left with
// a ring of its own, and could join no mesh.
void NameService::open_when_admitted() {
  const auto state = trust::join_state(all_options_.passwords, peer_.node().members());
  awaits_address_ = all_options_.awaits_invitation || state == trust::JoinState::invited ||
                    state == trust::JoinState::applying;
  if (awaits_address_) return admission_.arm(loop_.now() + kAdmissionLookInterval);
  open_server(DnsUse::containers, [](const auto&) {});
}

// Other hosts' names are not stored, and without them the server would say that they do not exist.
// They follow a connection at once, if there are any.
void NameService::await_names() {
  const TimePoint now = loop_.now();
  if (peer_.node().routes().unicast().size() > 1) {
    hold_until_ = std::min(*hold_until_, now + kNamesFollowWithin);
  }
  if (now < *hold_until_) return hold_.arm(now + kNamesLookInterval);
  hold_until_.reset();
  (void)control_.snapshot(gossip::Detail::brief);  // reads the hosts' reports
  if (sockets_) sockets_->server().release();
}

std::vector<std::string> NameService::search_domains() const {
  if (!sockets_) return {};
  (void)sockets_->host_servers();  // reads the file
  return sockets_->resolv_conf().search().domains;
}

NameService::~NameService() = default;

void NameService::watch(host_watch::HostWatcher& watcher) {
  watcher.keep({.name = "containers", .interval = kContainersInterval, .pause = kContainersPause},
               {.links = true}, [this] { return look_at_containers(); });
}

void NameService::on_upkeep() {
  if (!options_.names) return;
  log_skew();
  if (!serves()) return;
  follow_addresses();
  tend_host_resolver();
}

void NameService::on_attached(const std::string& holder) {
  containers_.add(holder);
  (void)look_at_containers();
}

void NameService::on_hidden(Ipv4Addr address) {
  if (options_.names) {
    remove_names({.container = std::string(kExposeIdent), .address = address, .name = {}}, [] {});
  }
  on_upkeep();
}

void NameService::store_switch() {
  state_.set(StateWriter::Setting::name_server,
             [wanted = switch_](Store& store) { return store.set_name_server(wanted); });
}

void NameService::open_server(DnsUse use, Opened done) {
  const bool for_host = use != DnsUse::containers;
  if (use == DnsUse::named_host) {
    (void)control_.snapshot(gossip::Detail::brief);  // updates the table of hosts
    if (std::string why = hosts_.obstacle(); !why.empty()) return done(Failure{std::move(why)});
  }
  if (!options_.serve || for_host) {
    const NameServerSwitch wanted{.on = true,
                                  .for_host = for_host || switch_.for_host,
                                  .named = use == DnsUse::named_host || switch_.named};
    if (std::exchange(switch_, wanted) != wanted) store_switch();
  }
  resolver_at_ = {};
  const auto finish = [this, for_host, done = std::move(done)] {
    on_upkeep();
    const auto tell = [this, for_host, done] {
      const auto opened = working_server(for_host);
      if (for_host && !resolver_problem_.empty()) give_up_on_host();
      done(opened);
    };
    if (for_host && resolver_asked_) {
      when_resolver_told_.emplace_back(tell);
    } else {
      tell();
    }
  };
  need_address(finish);
}

// As for the first container that needs a gateway.
void NameService::need_address(std::function<void()> then) {
  if (!network_.exposed().empty() || !control_.ipam_enabled()) return then();
  awaits_address_ = true;
  const ipam::Allocate wanted{.owner = std::string(kExposeIdent),
                              .subnet = control_.ipam_config().default_subnet};
  (void)control_.ask(wanted, [this, then = std::move(then)](const ipam::Outcome& outcome) {
    awaits_address_ = false;
    if (const auto* given = std::get_if<ipam::effect::Allocated>(&outcome)) {
      if (const auto exposed = network_.expose(given->address, false); !exposed) {
        log(LogLevel::warning, "dns", exposed.error().text);
      }
    }
    then();
  });
}

// A host without a resolver that can be told is as its owner wants it, and not degraded.
void NameService::give_up_on_host() {
  resolver_problem_.clear();
  switch_.for_host = false;
  store_switch();
}

void NameService::end_short_names() {
  if (!std::exchange(switch_.named, false)) return;
  store_switch();
  resolver_at_ = {};
  tend_host_resolver();
}

void NameService::close_server() {
  const bool for_host = (switch_.for_host || switch_.named) && !options_.named;
  if (std::exchange(switch_, {}) != NameServerSwitch()) store_switch();
  if (for_host) {
    helper_.run([bridge = bridge_]() -> io::HelperThread::Then {
      release_host_resolver(bridge);
      return [] {
      };
    });
  }
  resolver_problem_.clear();
  if (serves()) return;
  sockets_.reset();
  store_.drop_all_but({});
  closed_.clear();
}

dns::ZoneConfig NameService::zone_config() {
  return {.domain = options_.domain,
          .ttl = options_.ttl,
          .range = all_options_.ipam ? std::optional(all_options_.ipam->range) : std::nullopt,
          .mapping = mapping_,
          .owned = &owned_,
          .hosts = [this]() -> const dns::HostNames& { return hosts_.names(); },
          .is_named = [this] { return is_named(); },
          .self = hosts_.self(),
          .had_recently =
              [this](const std::string& name) {
                return peer_.names()->had_recently(loop_.now(), name);
              }};
}

void NameService::follow_addresses() {
  if (!sockets_) {
    sockets_ =
        std::make_unique<DnsSockets>(DnsSockets::Parts{.options = all_options_,
                                                       .loop = loop_,
                                                       .rng = rng_,
                                                       .directory = peer_.names()->table().living(),
                                                       .docker = docker_,
                                                       .store = store_,
                                                       .routes = routes_,
                                                       .zone = zone_config()});
    if (hold_until_) sockets_->server().hold();
  }
  std::map<Endpoint, std::optional<IpNet>> wanted;
  for (const Exposed& e : network_.exposed()) {
    const IpNet own = mapping_.first_of(e.address);
    wanted.emplace(Endpoint{.ip = own.addr(), .port = kPort}, own);
    if (!network_.has_as_ipv4(e.address)) continue;
    wanted.emplace(Endpoint{.ip = e.address.addr(), .port = kPort}, e.address);
  }
  if (options_.listen) wanted.emplace(*options_.listen, std::nullopt);
  const std::vector<Endpoint> open = sockets_->server().endpoints();
  for (const Endpoint at : open)
    if (!wanted.contains(at)) sockets_->server().close(at);
  std::erase_if(closed_, [&](const auto& closed) { return !wanted.contains(closed.first); });
  for (const auto& [at, clients] : wanted)
    if (std::ranges::find(open, at) == open.end()) try_open(at, clients);
  store_.drop_all_but(sockets_->server().endpoints());
}

void NameService::try_open(Endpoint at, std::optional<IpNet> clients) {
  const auto opened = sockets_->server().open(at, clients);
  if (opened) {
    closed_.erase(at);
    log(LogLevel::info, "dns", "serving DNS for " + options_.domain + " on " + at.text());
    return;
  }
  // Who has the port is looked for once, in all processes.
  if (opened.error().sys_errno == EADDRINUSE && closed_.contains(at)) return;
  std::string why = why_not_open(at, opened.error());
  std::string& told = closed_[at];
  if (told != why) log(LogLevel::warning, "dns", why);
  told = std::move(why);
}

std::string NameService::why_not_open(Endpoint at, const Error& error) const {
  const std::string what = "cannot serve DNS on " + at.text() + ": ";
  if (error.sys_errno == EACCES) {
    return what + "weaver may not open a port below 1024; it needs CAP_NET_BIND_SERVICE";
  }
  if (error.sys_errno != EADDRINUSE) return what + to_string(error);
  const std::string holder = net::port_holder(at);
  return what + (holder.empty() ? "another program" : holder) +
         " is using that port; configure it to listen only on its own addresses (dnsmasq: "
         "bind-interfaces)";
}

Result<Endpoint, Failure> NameService::working_server(bool for_host) const {
  const auto at = server();
  if (!at) return Failure{join(texts_of(server_problems(), Severity::problem), "; ")};
  if (for_host && !resolver_problem_.empty()) return Failure{resolver_problem_};
  return *at;
}

std::optional<Endpoint> NameService::server() const {
  if (!sockets_) return std::nullopt;
  const std::vector<Endpoint> open = sockets_->server().endpoints();
  if (open.empty()) return std::nullopt;
  // That of the subnet in which most containers are.
  const auto usual = [&](Endpoint at) {
    return control_.ipam_enabled() &&
           mapping_.first_of(control_.ipam_config().default_subnet).contains(at.ip);
  };
  const auto found = std::ranges::find_if(open, usual);
  return found == open.end() ? open.front() : *found;
}

std::vector<dns::Entry> NameService::entries() const {
  std::vector<dns::Entry> out = peer_.names()->entries();
  // This host's own stay, because callers remove them by this list.
  std::erase_if(out, [this](const dns::Entry& entry) {
    return entry.origin != peer_.node().name() &&
           !owned_.allows(dns::lower_case(entry.name), entry.address);
  });
  return out;
}

std::vector<dns::Entry> NameService::own_entries() const {
  return peer_.names()->table().entries_of(peer_.node().name());
}

KnownName NameService::find(const std::string& name) const {
  KnownName out{.departed = peer_.names()->departed().hosts_with(name)};
  for (dns::Entry& entry : peer_.names()->table().entries_named(name)) {
    if (!entry.alive()) {
      out.ended.push_back(std::move(entry));
    } else if (owned_.allows(name, entry.address)) {
      out.entries.push_back(std::move(entry));
    }
  }
  return out;
}

std::vector<std::string> NameService::names_outside_mesh(const std::string& name,
                                                         const std::vector<Endpoint>& found) const {
  const bool is_in_mesh =
      std::ranges::any_of(found, [this](const Endpoint& at) { return hosts_.is_in_range(at.ip); });
  if (!is_named() || !is_in_mesh || name.find_first_of(".:") != std::string::npos) return {};
  std::vector<std::string> out;
  for (const std::string& domain : host_servers::search_rules().domains) {
    const std::string full = name + "." + dns::lower_case(dns::with_dot(domain));
    if (!dns::is_below(full, options_.domain)) out.push_back(full);
  }
  out.push_back(name + ".");
  return out;
}

Result<> NameService::add_name(const std::string& container, const IpAddr& address,
                               const std::string& name, std::function<void()> done) {
  Result<> added;
  if (dns::is_domain_name(name) && dns::is_below(dns::lower_case(name), options_.domain)) {
    engine_.with_peer([&](TimePoint now, auto& out) {
      added = peer_.add_name(now, container, address, name, out);
    });
    if (!added && refused_ == 0) {
      log(LogLevel::warning, "dns",
          printable(name) + " is not registered: " + to_string(added.error()));
    }
    refused_ = added ? 0 : refused_ + 1;
  } else {
    log(LogLevel::info, "dns",
        printable(name) + " is not registered: it is outside the domain " + options_.domain);
  }
  if (added) engine_.after_commit(std::move(done));
  return added;
}

void NameService::remove_names(const dns::Selection& which, std::function<void()> done) {
  engine_.with_peer([&](TimePoint now, auto& out) { peer_.remove_names(now, which, out); });
  engine_.after_commit(std::move(done));
}

host_watch::Finding NameService::look_at_containers() {
  std::set<std::string> holders;
  if (control_.ipam_enabled()) {
    for (const auto& [holder, addresses] : control_.owned())
      holders.insert(holder);
  }
  // Addresses outside the range are held by nobody, but may have names.
  if (options_.names) holders.merge(peer_.names()->table().containers_here());
  auto nl = net::Netlink::open();
  const auto links = nl ? net::list_links(*nl) : Result<std::vector<net::Link>>(nl.error());
  if (!links) return {};
  std::set<std::string> interfaces;
  for (const net::Link& link : *links)
    interfaces.insert(link.name);
  if (!std::exchange(looked_, true) && options_.names) remove_names_of_lost_containers(interfaces);
  // Whom a CNI plugin has joined since: its DEL releases the address.
  std::erase_if(holders, [&](const std::string& holder) {
    return !interfaces.contains(net::attached_link_name(holder)) &&
           interfaces.contains(net::host_link_name(holder));
  });
  const auto ended = containers_.on_look(loop_.now(), holders, interfaces);
  for (const std::string& holder : ended.now)
    on_ended(holder);
  for (const std::string& holder : ended.long_ago) {
    if (!control_.ipam_enabled()) continue;
    log(LogLevel::info, "ipam",
        printable(holder) + " stopped some minutes ago: releasing its address");
    (void)control_.ask(ipam::Release{.owner = holder}, [](const ipam::Outcome&) {});
  }
  if (auto known = containers_.known(); known != containers_stored_) {
    state_.set(StateWriter::Setting::attached,
               [known](Store& store) { return store.set_attached(known); });
    containers_stored_ = std::move(known);
  }
  return {};
}

// After a power cut a runtime may never call DEL. The addresses stay held for it or for GC.
void NameService::remove_names_of_lost_containers(const std::set<std::string>& interfaces) {
  std::map<std::string, bool> alive;
  for (const attachments::GuardRecord& record : attachments::read_guard_records(cni_state_dir_))
    alive[record.container] |= interfaces.contains(record.host_name);
  for (const std::string& container : peer_.names()->table().containers_here()) {
    const auto found = alive.find(container);
    if (found == alive.end() || found->second) continue;
    log(LogLevel::info, "dns",
        "removed the names of " + printable(container) + ", which stopped while weaver was down");
    remove_names({.container = container, .address = {}, .name = {}}, [] {});
  }
}

void NameService::on_ended(const std::string& holder) {
  log(LogLevel::info, "ipam",
      printable(holder) + " has stopped; its address stays reserved for five minutes");
  if (!options_.names) return;
  // Somebody may have given its address a name under another ID.
  std::vector<dns::Selection> ended{{.container = holder, .address = {}, .name = {}}};
  if (control_.ipam_enabled()) {
    const auto held = control_.owned().find(holder);
    if (held != control_.owned().end()) {
      for (const Cidr address : held->second)
        ended.push_back({.container = {}, .address = address.addr(), .name = {}});
    }
  }
  engine_.with_peer([&](TimePoint now, auto& out) {
    for (const dns::Selection& which : ended)
      peer_.remove_names(now, which, out);
  });
}

void NameService::tend_host_resolver() {
  const auto at = server();
  // A named host may get its resolver later, so it keeps trying without reporting a problem.
  const bool is_wanted = switch_.for_host || is_named();
  if (!is_wanted || !at || resolver_asked_ || loop_.now() < resolver_at_) return;
  resolver_at_ = loop_.now() + kResolverInterval;
  const HostResolver desired{
      .bridge = bridge_, .server = at->ip, .domain = options_.domain, .short_names = is_named()};
  resolver_asked_ = helper_.run([this, desired]() -> io::HelperThread::Then {
    return [this, kept = keep_host_resolver(desired)] {
      resolver_asked_ = false;
      resolver_problem_ = kept || !switch_.for_host
                              ? ""
                              : "this host cannot resolve container names: " + kept.error().text;
      for (const auto& tell : std::exchange(when_resolver_told_, {}))
        tell();
    };
  });
}

}  // namespace weft::daemon
