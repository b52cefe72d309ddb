// SPDX-License-Identifier: Apache-2.0
#include "router/cli/ping/path_test.h"

#include <algorithm>
#include <thread>

#include "base/private_address.h"
#include "base/text.h"
#include "router/cli/ping/name_verdict.h"
#include "router/dns/core/domain_name.h"
#include "router/host/linux/addr.h"
#include "router/host/linux/link.h"
#include "router/host/linux/next_hop.h"
#include "router/host/linux/pod_link.h"
#include "router/trace/core/name_lookup.h"

namespace weft::cli {
namespace {

using trace::Place;
using trace::ProbeKind;
using Flows = std::vector<trace::TestFlow>;

constexpr int kSendsMax = 8;  // of each flow
constexpr Duration kReplyWait = std::chrono::milliseconds(300);
constexpr Duration kDuplicateWait = std::chrono::milliseconds(200);
constexpr std::size_t kAddressesTested = 4;  // of one name
constexpr std::uint16_t kDnsServerPort = 53;
constexpr int kBackendTriesPerFlow = 8;
constexpr std::size_t kSmallPaddedSyn = 576;  // fits every path

struct Way {
  IpAddr target;
  linux_net::NextHop hop;
  linux_net::Link link;
};

// A step returns false or nothing after it has set `failed_` or `error_`.
class Steps {
 public:
  Steps(const PathTest& test, linux_net::Netlink nl) : test_(test), nl_(std::move(nl)) {}

  Result<std::optional<FailedStep>, Failure> run() {
    if (const auto own = linux_net::list_addrs(nl_)) {
      for (const linux_net::IfAddr& one : *own) {
        if (!one.address.addr().loopback()) addresses_.push_back(one.address.addr());
      }
    }
    for (const IpAddr& target : targets()) {
      if (test_address(target)) continue;
      if (is_in_mesh(target)) blame_missing_network();
      if (failed_) failed_->loss.finding.problem += namesake_;
      break;
    }
    if (error_) return *error_;
    return failed_;
  }

 private:
  bool pass(const std::string& text) const {
    test_.on_step(step_, StepState::ok, text);
    return true;
  }
  bool fail(Place place, std::string problem, const std::string& host = "") {
    failed_ = {step_, {{place, host.empty() ? test_.mesh.self().label : host, std::move(problem)}}};
    return false;
  }
  bool is_in_mesh(const IpAddr& address) { return !test_.mesh.host_with(address).name.empty(); }

  // Wherever its packets end then, that is only a consequence.
  void blame_missing_network() {
    const auto plugged = linux_net::pod_interfaces(test_.source.path, test_.mesh.bridge());
    if (!failed_ || test_.source.is_host || !plugged || !plugged->empty()) return;
    if (std::ranges::any_of(addresses_, [this](const IpAddr& own) { return is_in_mesh(own); }))
      return;
    fail(Place::source,
         "the container is not on Weft's network; start it with --network weave, or run weave "
         "attach (" +
             failed_->loss.finding.problem + ")");
  }

  std::vector<IpAddr> targets() {
    const std::string& name = test_.target.name;
    if (const auto address = IpAddr::parse(name)) return {*address};
    step_ = "name";
    if (name.find('/') != std::string::npos) {
      const auto pod = find_pod(test_.context, name);
      if (pod) return found(pod->addresses, "the cluster");
      error_ = pod.error();
      return {};
    }
    const auto resolver = resolver_of(test_.context, test_.source);
    if (!resolver) {
      error_ = resolver.error();
      return {};
    }
    auto addresses = trace::addresses_in_hosts_file(resolver->hosts, name);
    addresses = addresses.empty() ? ask_servers(*resolver) : found(addresses, "its /etc/hosts");
    // The host's programs may ask systemd-resolved directly, whatever resolv.conf says.
    if (failed_ && test_.source.path == kOwnNamespace) {
      if (auto own = resolve_on_host(name); !own.empty()) {
        failed_.reset();
        addresses = found(std::move(own), "this host's nsswitch.conf");
      }
    }
    const Lookup known = look_up_name(test_.context, name);
    if (failed_) explain_failed_name(*resolver, known);
    if (failed_) failed_->loss.finding.problem += resolver->notes;
    namesake_ = namesake_note(known, resolved_);
    return addresses;
  }

  // The next server is asked if one is silent, refuses or fails. Only the first one's failure is
  // reported.
  std::vector<IpAddr> ask_servers(const Resolver& resolver) {
    auto addresses = look_up(resolver);
    if (!addresses.empty()) return found(std::move(addresses), dns_origin() + resolver.notes);
    if (!failed_) return {};
    const FailedStep first = *failed_;
    const bool first_answers = has_dns_answer_;
    traces_ = false;
    for (const IpAddr& server : resolver.fallbacks) {
      if (!addresses.empty() || (has_dns_answer_ && !server_failed_)) break;
      addresses = look_up({.server = server, .search = resolver.search});
    }
    traces_ = true;
    if (addresses.empty()) {
      failed_ = first;
      has_dns_answer_ = first_answers;
      return {};
    }
    failed_.reset();
    const std::string why = first_answers
                                ? "; the first server refuses or fails the query"
                                : "; lookups are slow, because " + first.loss.finding.problem;
    return found(std::move(addresses), dns_origin() + why + resolver.notes);
  }

  void explain_failed_name(const Resolver& resolver, const Lookup& known) {
    trace::Finding& finding = failed_->loss.finding;
    if (!known.has_answer && !test_.mesh.has_weaver() && !finding.rule) {
      fail(Place::host,
           "weaver does not answer on this host, so Weft's DNS is down; check that weaver runs (" +
               finding.problem + ")");
      return;
    }
    const bool exists = std::ranges::any_of(known.matches, [](const Match& match) {
      return match.kind != "host" && !match.addresses.empty();
    });
    // Without an answer, a cause on the way to the server comes first.
    const bool has_reached_server = has_dns_answer_ || finding.place == Place::target;
    if (!has_reached_server || !explain_unresolved(test_, known, finding)) {
      const bool may_be_upstream = !exists && !finding.rule && (!has_dns_answer_ || server_failed_);
      if (auto upstream = may_be_upstream ? upstream_finding(resolver) : std::nullopt) {
        finding = std::move(*upstream);
        return;
      }
      compare_with_mesh_dns(resolver);
    }
    if (exists) blame_missing_network();
  }

  std::optional<trace::Finding> upstream_finding(const Resolver& resolver) {
    const auto mesh = mesh_resolver(test_.context);
    if (!mesh) return std::nullopt;
    const auto way = linux_net::find_next_hop(nl_, {.to = *mesh->server});
    return way && way->source ? blame_upstream(test_, resolver, *way->source) : std::nullopt;
  }

  std::string dns_origin() const {
    return dns_server_.text() +
           (dns_name_ == dns::with_dot(test_.target.name) ? "" : " for " + dns_name_);
  }

  // Applications fall back to IPv4, so a missing IPv6 path to the outside is no failure.
  std::vector<IpAddr> found(std::vector<IpAddr> all, const std::string& origin) {
    std::ranges::sort(all);
    all.erase(std::unique(all.begin(), all.end()), all.end());
    resolved_ = all;
    if (std::ranges::any_of(all, &IpAddr::is_ipv4))
      std::erase_if(all, [this](const IpAddr& one) { return !one.is_ipv4() && !is_in_mesh(one); });
    const std::size_t untested = all.size() - std::min(all.size(), kAddressesTested);
    all.resize(all.size() - untested);
    std::vector<std::string> texts(all.size());
    std::ranges::transform(all, texts.begin(), &IpAddr::text);
    pass(join(texts, ", ") +
         (untested == 0 ? "" : " and " + std::to_string(untested) + " more, untested") + ", from " +
         origin);
    return all;
  }

  // The container may ask the wrong server, or a stub such as Docker's, which hides where its own
  // queries end.
  void compare_with_mesh_dns(const Resolver& own) {
    const auto mesh = mesh_resolver(test_.context);
    const bool uses_stub = own.server->loopback();
    if (!mesh || (own.server == mesh->server && own.search == mesh->search) ||
        (!has_dns_answer_ && !uses_stub))
      return;
    const FailedStep first = *std::exchange(failed_, std::nullopt);
    if (!look_up(*mesh).empty()) {
      fail(Place::source, first.loss.finding.problem + ". Weft's DNS server " + dns_server_.text() +
                              " knows it, so check the container's DNS servers and search domains");
    } else if (!uses_stub || has_dns_answer_ || first.loss.finding.rule) {
      failed_ = first;
    }
  }

  std::vector<IpAddr> look_up(const Resolver& resolver) {
    dns_server_ = *resolver.server;
    has_dns_answer_ = false;
    server_failed_ = false;
    for (const std::string& name : trace::names_to_query(test_.target.name, resolver.search)) {
      dns_name_ = name;
      std::vector<IpAddr> out;
      for (const Family family : kFamilies) {
        if (family == Family::ipv6 ? !has(family) : !has(family) && has(Family::ipv6)) continue;
        const auto answer = query(name, family);
        if (!answer) return {};
        server_failed_ = server_failed_ || answer->failed;
        out.insert(out.end(), answer->addresses.begin(), answer->addresses.end());
      }
      if (!out.empty()) return out;
    }
    fail(Place::target,
         "the DNS server " + dns_server_.text() + " has no address for " + test_.target.name +
             "; check the name, and that its container runs on Weft's network" +
             (server_failed_ ? ", or for an outside name, that the upstream DNS servers work" : ""),
         test_.mesh.host_with(dns_server_).label);
    return {};
  }

  bool has(Family family) const {
    return std::ranges::count(addresses_, family, &IpAddr::family) != 0;
  }

  std::optional<trace::DnsAnswer> query(const std::string& name, Family family) {
    const auto way = route_to(dns_server_);
    if (!way || (!has_dns_answer_ && !resolve_next_hop(*way))) return std::nullopt;
    trace::FlowSpec spec = spec_for(*way, ProbeKind::datagram);
    spec.port = kDnsServerPort;
    spec.query =
        trace::write_dns_query(static_cast<std::uint16_t>(spec.probe.cookie), name, family);
    Flows flows;
    if (!open(std::move(spec), flows)) return std::nullopt;
    if (has_dns_answer_) {
      send(flows);  // silence now comes from an upstream server
    } else if (!succeed(*way, flows)) {
      return std::nullopt;
    }
    has_dns_answer_ = true;
    return trace::parse_dns_answer(flows.front().answer());
  }

  bool test_address(const IpAddr& target) {
    step_ = "route";
    const auto way = route_to(target);
    if (!way) return false;
    pass("from " + way->hop.source->text() + " on " + way->link.name +
         (way->hop.address == target ? "" : " via " + way->hop.address.text()));
    step_ = "neighbor";
    const auto neighbor = resolve_next_hop(*way);
    if (!neighbor) return false;
    neighbor->empty() ? skip("it is not needed on " + way->link.name) : pass(*neighbor);
    return reach(*way) && size(*way);
  }

  std::optional<Way> route_to(const IpAddr& target) {
    const auto hop = linux_net::find_next_hop(nl_, {.to = target});
    const auto link = hop ? linux_net::find_link(nl_, hop->link) : hop.error();
    if (link && hop->source) return Way{target, *hop, *link};
    fail(Place::source, std::string("the container has no ") + (link ? "address for its " : "") +
                            "route to " + target.text() +
                            "; see ip link, ip address and ip route there");
    return std::nullopt;
  }

  // Returns the step's text, which is empty if the interface has no neighbors.
  std::optional<std::string> resolve_next_hop(const Way& way) {
    if (way.hop.local || way.link.mac.value == 0) return "";
    const std::string hop = way.hop.address.text();
    Flows flows;
    if (!open(spec_for({way.hop.address, way.hop, way.link}, ProbeKind::neighbor), flows) ||
        !work(flows)) {
      if (failed_ && failed_->loss.finding.absent && way.hop.address != way.target) {
        fail(Place::source, "the container's gateway " + hop +
                                " does not exist; check its routes, or recreate it");
      }
      return std::nullopt;
    }
    std::this_thread::sleep_for(kDuplicateWait);
    flows.front().read();
    const std::set<MacAddr>& macs = flows.front().macs();
    const std::string mac = macs.begin()->text();
    const auto cached = linux_net::cached_neighbor(nl_, way.link.index, way.hop.address);
    if (macs.size() > 1) {
      fail(Place::target,
           hop + " is in use twice: " + holder(*macs.begin()) + " and " + holder(*macs.rbegin()) +
               " answer",
           test_.mesh.host_with(way.hop.address).label);
    } else if (cached && !macs.contains(*cached)) {
      fail(Place::source, "the container has " + cached->text() + " for " + hop + ", but " + mac +
                              " answers; delete that entry with ip neigh there");
    } else {
      return hop + " is at " + mac;
    }
    return std::nullopt;
  }

  std::string holder(MacAddr mac) {
    const TracedHost host = test_.mesh.host_with(mac);
    if (host.name == mac.text()) return "the bridge of " + host.label;
    return mac.text() + (host.label.empty() ? "" : " on " + host.label);
  }

  bool reach(const Way& way) {
    step_ = "reach";
    const bool is_tcp = test_.target.port != 0;
    Flows flows;
    for (int i = 0; i < test_.count; ++i) {
      if (!open(spec_for(way, is_tcp ? ProbeKind::syn : ProbeKind::echo), flows)) return false;
    }
    const std::string count = std::to_string(test_.count);
    if (!succeed(way, flows)) return false;
    if (auto paused = blame_paused(test_, *way.hop.source, way.target))
      return fail(paused->place, std::move(paused->problem), paused->host);
    if (retries_ != 0 && is_tcp) {
      if (auto loss = find_dropped_backend(test_.mesh, test_.source, spec_for(way, ProbeKind::syn),
                                           kBackendTriesPerFlow * test_.count)) {
        failed_ = {step_, std::move(*loss)};
        return false;
      }
    }
    segment_max_ = flows.front().segment_max();
    return pass(count + " of " + count + (is_tcp ? " TCP connections" : " pings") +
                " are answered" +
                (retries_ == 0 ? "" : "; late or lost requests: " + std::to_string(retries_)));
  }

  bool size(const Way& way) {
    step_ = "size";
    if (way.hop.local) return skip("it is not needed on " + way.link.name);
    Flows small, flows;
    if (!open(spec_for(way, ProbeKind::echo), small)) return false;
    if (test_.target.port != 0) send(small, 2);
    const auto add = [&](ProbeKind kind) {
      trace::FlowSpec spec = spec_for(way, kind);
      spec.full_size = true;
      // A router that clamps the MSS makes a smaller path work for TCP.
      if (kind == ProbeKind::syn && !is_in_mesh(way.target) && !is_private_address(way.target))
        spec.size_max = segment_max_;
      return open(std::move(spec), flows);
    };
    const bool pings = test_.target.port == 0 || small.front().works();
    // A padded SYN passes policies, and follows a Service. Outside, some firewalls drop it.
    const bool pads = test_.target.port != 0 && (is_in_mesh(way.target) || !pings);
    if ((pings && !add(ProbeKind::echo)) || (pads && !add(ProbeKind::syn))) return false;
    const bool passes = succeed(way, flows);
    const std::string mtu = std::to_string(flows.front().size());
    if (passes) return pass(mtu + " bytes");
    if (error_) return false;
    const bool is_syn = failed_->loss.probe.kind == ProbeKind::syn;
    if (is_syn && failed_->loss.finding.place == Place::outside) {
      if (!is_answered(way, kSmallPaddedSyn)) {
        return !error_ && skip(
                              "the target answers neither pings nor padded SYNs; warning: large "
                              "packets may be lost");
      }
    } else if (passes_over_tcp(way)) {
      return true;
    } else if (is_syn && !is_answered(way, 0) && test_.mesh.time_left() > Duration::zero()) {
      return !error_ && skip("new connections now fail, probably at a rate limit; use -c 1");
    }
    failed_->loss.finding.problem.insert(0, "small packets pass, but with an MTU of " + mtu + ", ");
    return false;
  }

  // Some servers outside the mesh ignore large pings.
  bool passes_over_tcp(const Way& way) {
    if (test_.target.port == 0 || failed_->loss.finding.place != Place::outside) return false;
    trace::FlowSpec spec = spec_for(way, ProbeKind::syn);
    spec.full_size = true;
    Flows flows;
    if (!open(std::move(spec), flows)) return false;
    send(flows);
    if (!flows.front().works()) return false;
    failed_.reset();
    return pass(std::to_string(flows.front().size()) + " bytes over TCP; large pings are lost");
  }

  bool skip(const std::string& why) {
    failed_.reset();
    test_.on_step(step_, StepState::skipped, "not tested, because " + why);
    return true;
  }

  // For a SYN that is padded to this size; 0: not at all.
  bool is_answered(const Way& way, std::size_t size) {
    trace::FlowSpec spec = spec_for(way, ProbeKind::syn);
    spec.full_size = size != 0;
    spec.size_max = size;
    Flows flows;
    if (!open(std::move(spec), flows)) return false;
    send(flows);
    return flows.front().works();
  }

  trace::FlowSpec spec_for(const Way& way, ProbeKind kind) {
    return {.probe = {kind, static_cast<std::uint32_t>(rng_.next()), way.target},
            .source = *way.hop.source,
            .device = way.link.index.value,
            .mac = way.link.mac,
            .port = test_.target.port};
  }

  bool open(trace::FlowSpec spec, Flows& into) {
    auto flow = linux_net::run_in(test_.source.ns,
                                  [&spec] { return trace::TestFlow::open(std::move(spec)); });
    if (flow) into.push_back(std::move(*flow));
    if (!flow) error_ = Failure::of(flow.error(), "in the container");
    return !error_;
  }

  void send(Flows& flows, int times = kSendsMax) {
    retries_ = 0;
    for (int i = 0; i < times && test_.mesh.time_left() > Duration::zero(); ++i) {
      for (trace::TestFlow& flow : flows) {
        if (flow.answered()) continue;
        flow.send();
        if (i != 0) ++retries_;
      }
      trace::await_answers(flows, kReplyWait);
    }
  }

  bool work(Flows& flows, int times = kSendsMax) {
    send(flows, times);
    const auto broken = std::ranges::find(flows, false, &trace::TestFlow::works);
    if (broken == flows.end()) return true;
    if (!traces_) return false;
    auto loss = locate_loss(test_.mesh, test_.source, *broken);
    if (loss) failed_ = {step_, std::move(*loss)};
    if (!loss) error_ = Failure::of(loss.error(), "the path is broken, but cannot be traced");
    return false;
  }

  // If the host waits for a Service's backend or a gateway, asks why that one does not answer.
  bool succeed(const Way& way, Flows& flows) {
    if (work(flows)) return true;
    const auto hop = failed_ ? failed_->loss.finding.unresolved : std::nullopt;
    Flows neighbor;
    if (hop && open(spec_for({*hop, way.hop, way.link}, ProbeKind::neighbor), neighbor))
      work(neighbor, 3);
    return false;
  }

  const PathTest& test_;
  linux_net::Netlink nl_;          // of the container
  std::vector<IpAddr> addresses_;  // likewise
  crypto::SodiumRng rng_;
  std::string step_;
  IpAddr dns_server_;
  std::string dns_name_;
  std::vector<IpAddr> resolved_;  // all addresses of the name
  std::string namesake_;
  int retries_ = 0;                                      // of the last call of send()
  bool has_dns_answer_ = false, server_failed_ = false;  // of the last call of look_up()
  bool traces_ = true;
  std::size_t segment_max_ = 0;  // see TestFlow
  std::optional<FailedStep> failed_;
  std::optional<Failure> error_;
};

}  // namespace

Result<std::optional<FailedStep>, Failure> test_path(const PathTest& test) {
  auto nl = linux_net::Netlink::open(test.source.ns);
  if (!nl) return Failure::of(nl.error(), test.source.path, "run this command as root");
  return Steps(test, std::move(*nl)).run();
}

}  // namespace weft::cli
