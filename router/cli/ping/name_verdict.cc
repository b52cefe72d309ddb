// SPDX-License-Identifier: Apache-2.0
#include "router/cli/ping/name_verdict.h"

#include <algorithm>

#include "base/printable.h"
#include "base/text.h"
#include "router/cli/api.h"
#include "router/cli/host_list.h"
#include "router/dns/core/domain_name.h"
#include "router/trace/core/name_lookup.h"

namespace weft::cli {
namespace {

using trace::Finding;
using trace::Place;

constexpr std::chrono::seconds kVerdictTimeout{1};

bool has_addresses(const Match& match) {
  return !match.addresses.empty();
}

// Whether the server gives any answer other than a failure.
bool server_answers(const PathTest& test, const IpAddr& client, const IpAddr& server,
                    const std::string& name) {
  constexpr int kSends = 4;
  constexpr std::uint16_t kDnsPort = 53;
  const auto id = static_cast<std::uint16_t>(crypto::SodiumRng().next());
  auto flow = linux_net::run_in(test.source.ns, [&] {
    return trace::TestFlow::open({.probe = {trace::ProbeKind::datagram, id, server},
                                  .source = client,
                                  .port = kDnsPort,
                                  .query = trace::write_dns_query(id, name, Family::ipv4)});
  });
  if (!flow) return false;
  for (int i = 0; i < kSends && !flow->answered(); ++i) {
    flow->send();
    trace::await_answers(std::span(&*flow, 1), std::chrono::milliseconds(300));
  }
  return !trace::parse_dns_answer(flow->answer()).failed;
}

// For a name that the mesh's DNS has.
std::string why_host_cannot_resolve(const PathTest& test, const Lookup& known,
                                    const std::optional<Resolver>& mesh) {
  const std::string& name = test.target.name;
  if (!known.matches.front().is_host() && !name.contains('.')) {
    return known.text() + ", but a host resolves only the full names of containers" +
           (mesh && !mesh->search.domains.empty()
                ? "; use " + name + "." + mesh->search.domains.front()
                : ", after weave setup");
  }
  return "this host's resolver does not find that name, although " + known.text() +
         "; run weave setup --named here, and follow what it prints about /etc/resolv.conf";
}

}  // namespace

bool explain_unresolved(const PathTest& test, const Lookup& known, Finding& finding) {
  if (known.matches.empty()) {
    finding.problem += known.offline_note();
    return false;
  }
  const std::string& self = test.mesh.self().label;
  const Match& first = known.matches.front();
  if (known.only_offline() != nullptr) {
    finding = {Place::overlay, first.host,
               known.text() + "; weave ping " + first.host + " shows why"};
    return true;
  }
  if (std::ranges::none_of(known.matches, has_addresses)) {
    finding = {Place::target, first.host, "that name has no address: " + known.text()};
    return true;
  }
  // A pod asks the cluster's DNS server.
  if (test.context.variable("KUBERNETES_SERVICE_HOST")) return false;
  const auto mesh = mesh_resolver(test.context);
  if (test.source.is_host) {
    finding = {Place::source, self, why_host_cannot_resolve(test, known, mesh)};
  } else if (std::ranges::count(known.matches, "host", &Match::kind) == std::ssize(known.matches)) {
    finding = {Place::source, self, "in containers, a host needs its DNS name: " + known.text()};
  } else if (!mesh) {
    finding = {Place::host, self,
               known.text() + ", but Weft serves no DNS on " + self +
                   "; run the weave setup command for your runtime here"};
  } else {
    return false;
  }
  return true;
}

std::string unknown_name_hint(const PathTest& test) {
  const std::string& name = test.target.name;
  const std::string full = dns::with_dot(dns::lower_case(name));
  if (full == "host.docker.internal.") {
    return "; on Linux, a container has that name only with --add-host "
           "host.docker.internal:host-gateway";
  }
  if (test.context.variable("KUBERNETES_SERVICE_HOST")) return "; check the name and its namespace";
  const auto mesh = mesh_resolver(test.context);
  const std::string domain =
      mesh && !mesh->search.domains.empty() ? dns::with_dot(mesh->search.domains.front()) : "";
  if (!dns::has_one_label(full) && (domain.empty() || !dns::is_below(full, domain)))
    return "; the mesh has no such name either, so check the name, and its record in your DNS";
  const std::string own = name.substr(0, name.find('.'));
  if (find_target(own, kVerdictTimeout) || !compose_containers(own, kVerdictTimeout).empty()) {
    return "; the container " + own +
           " runs on this host, but has no name in the mesh; connect it to Weft's network";
  }
  return "; no container on Weft's network has that name or alias (weave status dns lists them), "
         "so "
         "check the name, and that its container runs, is on the network weave, and has the alias "
         "there";
}

std::string client_warnings(const PathTest& test, const Lookup& known) {
  std::string out;
  if (!known.former_address.empty()) {
    out += "; warning: " + known.former_address +
           ", so reload any program that looks it up only once, such as nginx";
  }
  const std::string proxy =
      trace::proxy_variable_for(environment_of(test.source), test.target.name);
  if (test.target.port != 0 && !proxy.empty()) {
    out +=
        "; warning: this test connects directly, but the source's HTTP clients use the proxy in " +
        proxy + ", unless you add " + test.target.name + " to no_proxy";
  }
  return out;
}

std::optional<Finding> blame_upstream(const PathTest& test, const Resolver& own,
                                      const IpAddr& client) {
  const auto mesh = mesh_resolver(test.context);
  if (!mesh || !mesh->server || mesh->search.domains.empty() ||
      (own.server != mesh->server && !own.server.value_or(IpAddr()).loopback()))
    return std::nullopt;
  const IpAddr server = *mesh->server;
  const std::string domain = dns::with_dot(mesh->search.domains.front());
  // Resolvers such as systemd-resolved fail every query for a single label, also while they work.
  const auto names = trace::names_to_query(test.target.name, own.search);
  const auto outside = std::ranges::find_if(names, [&domain](const std::string& name) {
    return !dns::has_one_label(name) && !dns::is_below(dns::lower_case(name), domain);
  });
  if (outside == names.end() || !server_answers(test, client, server, domain) ||
      server_answers(test, client, server, *outside))
    return std::nullopt;
  const auto servers =
      Api(test.context)
          .ask({.target = "/dns-upstream?client=" + client.text(), .timeout = kVerdictTimeout});
  if (!servers || trim(*servers).empty()) return std::nullopt;
  const std::string& host = test.mesh.self().label;
  return Finding{Place::outside, host,
                 "Weft's DNS server on " + host + " works, but its upstream server (" +
                     printable(trim(*servers)) + ") does not answer for " + *outside +
                     ", or fails; " +
                     (servers->starts_with("127.0.0.53")
                          ? "that is systemd-resolved, so check the servers in resolvectl status"
                          : "check that server, and the path to it from " + host)};
}

std::string address_note(const PathTest& test, const Lookup& known,
                         const std::vector<IpAddr>& addresses) {
  const auto is_in_mesh = [&test](const IpAddr& one) {
    return !test.mesh.host_with(one).name.empty();
  };
  // In a cluster, its own DNS server has the pods' names.
  if (known.has_answer && known.matches.empty() &&
      !test.context.variable("KUBERNETES_SERVICE_HOST") &&
      std::ranges::any_of(addresses, is_in_mesh)) {
    return ". The mesh has no such name, but that address lies in Weft's range, so either the "
           "record is "
           "stale, or the range overlaps the target's network";
  }
  const auto is_used = [&addresses](const Match& match) {
    return std::ranges::find_first_of(match.addresses, addresses) != match.addresses.end();
  };
  if (addresses.empty() || std::ranges::none_of(known.matches, has_addresses) ||
      std::ranges::any_of(known.matches, is_used))
    return "";
  return ". The mesh has that name at another address, so its full name may be meant: " +
         known.text();
}

std::optional<Finding> blame_paused(const PathTest& test, const IpAddr& source,
                                    const IpAddr& target) {
  const auto body =
      Api(test.context).ask({.target = "/hosts", .wants_json = true, .timeout = kVerdictTimeout});
  for (const ListedHost& host :
       parse_host_list(body ? *body : "").value_or(std::vector<ListedHost>())) {
    for (const Condition& one : host.conditions) {
      if (host.is_absent() || one.code != "docker-container-paused") continue;
      if (one.subject == source.text()) return Finding{Place::source, host.label(), one.text};
      if (one.subject == target.text())
        return Finding{Place::target, host.label(), "on " + host.label() + ", " + one.text};
    }
  }
  return std::nullopt;
}

}  // namespace weft::cli
