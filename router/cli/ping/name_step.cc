// SPDX-License-Identifier: Apache-2.0
#include "router/cli/ping/name_step.h"

#include <algorithm>
#include <utility>

#include "base/text.h"
#include "router/cli/ping/name_verdict.h"
#include "router/dns/core/domain_name.h"
#include "router/trace/core/name_lookup.h"

namespace weft::cli {
namespace {

using trace::Place;
using trace::ProbeKind;

constexpr std::size_t kAddressesTested = 4;  // of one name
constexpr std::uint16_t kDnsServerPort = 53;

class NameStep {
 public:
  NameStep(const PathTest& test, PathProber& path, PathResult& result)
      : test_(test), path_(path), result_(result) {}

  ResolvedTarget run() {
    std::vector<IpAddr> addresses = targets();
    return {std::move(addresses), note_};
  }

 private:
  std::vector<IpAddr> targets() {
    const std::string& name = test_.target.name;
    if (const auto address = IpAddr::parse(name)) return {*address};
    result_.step = "name";
    if (name.contains('/')) {
      const auto pod = find_pod(test_.context, name);
      if (pod) return found(pod->addresses, "the cluster");
      result_.error = pod.error();
      return {};
    }
    const auto resolver = resolver_of(test_.context, test_.source);
    if (!resolver) {
      result_.error = resolver.error();
      return {};
    }
    const Lookup known = look_up_name(test_.context, name);
    warnings_ = client_warnings(test_, known);
    // The host's programs may ask systemd-resolved or Avahi, whatever resolv.conf says.
    const auto own = test_.source.path == kOwnNamespace ? resolve_on_host(name) : std::nullopt;
    auto addresses = trace::addresses_in_hosts_file(resolver->hosts, name);
    addresses = !addresses.empty()     ? found(addresses, "its /etc/hosts")
                : own && !own->empty() ? found(*own, "this host's nsswitch.conf")
                                       : ask_servers(*resolver);
    if (result_.failed) {
      explain_failed_name(*resolver, known);
      if (result_.failed) result_.failed->loss.finding.problem += resolver->notes;
    } else if (own && own->empty()) {
      path_.fail(Place::source,
                 "this host's programs do not find that name, as getent hosts shows; "
                 "check the line hosts: in /etc/nsswitch.conf");
      return {};
    }
    if (!addresses.empty() && std::ranges::all_of(addresses, &IpAddr::any)) {
      path_.fail(Place::outside,
                 "that address leads nowhere; a blocklist in the upstream DNS server or in "
                 "/etc/hosts answers in this way");
      return {};
    }
    note_ = address_note(test_, known, resolved_);
    return addresses;
  }

  // The next server is asked if one is silent, refuses or fails. Only the first one's failure is
  // reported.
  std::vector<IpAddr> ask_servers(const Resolver& resolver) {
    auto addresses = look_up(resolver);
    if (!addresses.empty()) return found(std::move(addresses), dns_origin() + resolver.notes);
    if (!result_.failed) return {};
    const FailedStep first = *result_.failed;
    const bool first_answers = has_dns_answer_;
    path_.set_tracing(false);
    for (const IpAddr& server : resolver.fallbacks) {
      if (!addresses.empty() || (has_dns_answer_ && !server_failed_)) break;
      addresses = look_up({.server = server, .search = resolver.search});
    }
    path_.set_tracing(true);
    if (addresses.empty()) {
      result_.failed = first;
      has_dns_answer_ = first_answers;
      return {};
    }
    result_.failed.reset();
    const std::string why = first_answers
                                ? "; the first server refuses or fails the query"
                                : "; lookups are slow, because " + first.loss.finding.problem;
    return found(std::move(addresses), dns_origin() + why + resolver.notes);
  }

  void explain_failed_name(const Resolver& resolver, const Lookup& known) {
    trace::Finding& finding = result_.failed->loss.finding;
    if (!known.has_answer && !test_.mesh.has_weaver() && !finding.rule) {
      path_.fail(
          Place::host,
          "weaver does not answer on this host, so Weft's DNS is down; check that weaver runs (" +
              finding.problem + ")");
      return;
    }
    const bool exists = std::ranges::any_of(known.matches, [](const Match& match) {
      return match.kind != "host" && !match.addresses.empty();
    });
    // Even without upstream servers, systemd-resolved answers for the mesh's names.
    if (!known.matches.empty() && !has_dns_answer_ &&
        resolver.server == IpAddr::parse("127.0.0.53") && !finding.rule) {
      path_.fail(
          Place::source,
          "its DNS server 127.0.0.53 does not answer; that is systemd-resolved, which " +
              std::string(test_.source.is_host
                              ? "must run: see systemctl status systemd-resolved"
                              : "only its host can reach; check the container's resolv.conf"));
      return;
    }
    if (has_dns_answer_ && known.matches.empty()) finding.problem += unknown_name_hint(test_);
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
    if (exists) path_.blame_missing_network();
  }

  std::optional<trace::Finding> upstream_finding(const Resolver& resolver) {
    const auto mesh = mesh_resolver(test_.context);
    if (!mesh) return std::nullopt;
    const auto way = linux_net::find_next_hop(path_.netlink(), {.to = *mesh->server});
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
    if (std::ranges::any_of(all, &IpAddr::is_ipv4)) {
      std::erase_if(all,
                    [this](const IpAddr& one) { return !one.is_ipv4() && !path_.is_in_mesh(one); });
    }
    all.resize(std::min(all.size(), kAddressesTested));
    const std::size_t untested = resolved_.size() - all.size();
    std::vector<std::string> texts(all.size());
    std::ranges::transform(all, texts.begin(), &IpAddr::text);
    path_.pass(join(texts, ", ") +
               (untested == 0 ? "" : " and " + std::to_string(untested) + " more, untested") +
               ", from " + origin + warnings_);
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
    const FailedStep first = *std::exchange(result_.failed, std::nullopt);
    if (!look_up(*mesh).empty()) {
      path_.fail(Place::source,
                 first.loss.finding.problem + ". Weft's DNS server " + dns_server_.text() +
                     " knows it, so check the container's DNS servers and search domains");
    } else if (!uses_stub || has_dns_answer_ || first.loss.finding.rule) {
      result_.failed = first;
    } else if (result_.failed) {
      result_.failed->loss.finding.problem.insert(
          0, "its lookup fails, and so does one at Weft's DNS server: ");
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
        if (family == Family::ipv6 ? !path_.has(family)
                                   : !path_.has(family) && path_.has(Family::ipv6))
          continue;
        const auto answer = query(name, family);
        if (!answer) return {};
        server_failed_ = server_failed_ || answer->failed;
        out.insert(out.end(), answer->addresses.begin(), answer->addresses.end());
      }
      if (!out.empty()) return out;
    }
    path_.fail(
        Place::target,
        "the DNS server " + dns_server_.text() + " has no address for " + test_.target.name +
            (server_failed_ ? "; it refuses or fails the query, so check the upstream DNS servers"
                            : ""),
        test_.mesh.host_with(dns_server_).label);
    return {};
  }

  std::optional<trace::DnsAnswer> query(const std::string& name, Family family) {
    const auto way = path_.route_to(dns_server_);
    if (!way || (!has_dns_answer_ && !path_.resolve_next_hop(*way))) return std::nullopt;
    trace::FlowSpec spec = path_.spec_for(*way, ProbeKind::datagram);
    spec.port = kDnsServerPort;
    spec.query =
        trace::write_dns_query(static_cast<std::uint16_t>(spec.probe.cookie), name, family);
    Flows flows;
    if (!path_.open(std::move(spec), flows)) return std::nullopt;
    if (has_dns_answer_) {
      path_.send(flows);  // silence now comes from an upstream server
    } else if (!path_.succeed(*way, flows)) {
      return std::nullopt;
    }
    has_dns_answer_ = true;
    return trace::parse_dns_answer(flows.front().answer());
  }

  const PathTest& test_;
  PathProber& path_;
  PathResult& result_;
  IpAddr dns_server_;
  std::string dns_name_;
  std::vector<IpAddr> resolved_;  // all addresses of the name
  std::string note_, warnings_;
  bool has_dns_answer_ = false, server_failed_ = false;  // of the last call of look_up()
};

}  // namespace

ResolvedTarget resolve_target(const PathTest& test, PathProber& path, PathResult& result) {
  return NameStep(test, path, result).run();
}

}  // namespace weft::cli
