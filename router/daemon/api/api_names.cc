// SPDX-License-Identifier: Apache-2.0
#include "router/daemon/api/api_names.h"

#include <array>

#include "base/json/json.h"
#include "base/text.h"
#include "router/daemon/api/service_names.h"
#include "router/daemon/status/format.h"
#include "router/daemon/status/report_json.h"
#include "router/dns/core/domain_name.h"

namespace weft::daemon {
namespace {

constexpr std::string_view kNoServer =
    "the DNS server is not enabled on this host; run: weave setup";

// The name that a request is about, whole: "web" is one of our domain. Empty: none is given.
std::string parse_name(const ApiCall& call) {
  const std::string given = call.request().parameter("fqdn").value_or("");
  if (given.empty()) return "";
  const std::string name = dns::with_dot(given);
  return dns::has_one_label(name) ? name + call.control.names()->domain() : name;
}

std::function<void()> then_done(const ApiCall& call) {
  return [call] {
    call.reply_when_saved(Saved::names, empty_reply(204));
  };
}

// Weave's parameter check-alive is accepted and ignored: names end with their addresses. A
// container runtime gives a `role`, and its names may have dots.
void add_name(const ApiCall& call) {
  const auto address = parse_client_address(call, call.path[1]);
  if (!address) return;
  const std::string& container = call.path[0];
  if (container.size() > dns::kContainerIdMax) {
    call.reply(error_reply(400, "the container's ID is longer than " +
                                    std::to_string(dns::kContainerIdMax) + " bytes"));
    return;
  }
  NameControl& service = *call.control.names();
  const auto role = call.request().parameter("role");
  if (role && *role != "own" && *role != "alias") {
    return call.reply(error_reply(400, "role must be own or alias"));
  }
  std::string name = parse_name(call);
  if (name.empty()) return call.reply(empty_reply(204));
  if (role) name = dns::registered_name(name, service.domain());
  if (dns::is_below(dns::lower_case(name), service.domain()) && !dns::is_domain_name(name)) {
    return call.reply(error_reply(
        400, printable(name) + " is not a valid DNS name: it may have 63 "
                               "characters between two dots, 253 in all, and no spaces"));
  }
  const dns::Marks marks{.alias = role == "alias",
                         .internal = call.request().parameter("internal") == "true"};
  const auto added = service.add_name(role ? dns::with_marks(container, marks) : container,
                                      *address, name, then_done(call));
  if (!added) call.reply(error_reply(400, to_string(added.error())));
}

// "_" is any container, as in requests for addresses.
void remove_names(const ApiCall& call) {
  dns::Selection which;
  if (!call.path.empty() && call.path[0] != "_") which.container = call.path[0];
  if (call.path.size() > 1) {
    const auto address = parse_client_address(call, call.path[1]);
    if (!address) return;
    which.address = address->last_32_bits();
  }
  if (const std::string name = parse_name(call); !name.empty()) which.name = name;
  call.control.names()->remove_names(which, then_done(call));
}

// All, or those of one name. Weave's form, with the times and origins that its peers exchange.
void list_names(const ApiCall& call) {
  if (call.hides_names()) return call.reply(names_hidden_reply());
  const auto& headers = call.request().headers;
  const auto accept = headers.find("accept");
  if (accept == headers.end() || !mentions(accept->second, "application/json")) {
    return call.reply(empty_reply(405));
  }
  const std::string wanted = dns::lower_case(parse_name(call));
  nlohmann::ordered_json out = nlohmann::ordered_json::array();
  for (const dns::Entry& entry : call.control.names()->entries()) {
    if (!wanted.empty() && dns::lower_case(entry.name) != wanted) continue;
    out.push_back({{"ContainerID", dns::without_marks(entry.container)},
                   {"Origin", entry.origin.value()},
                   {"Addr", entry.address.text()},
                   {"Hostname", entry.name},
                   {"Version", entry.version},
                   {"Tombstone", entry.tombstone}});
    if (dns::marks_of(entry.container).alias) out.back()["Alias"] = true;
  }
  call.reply(text_reply(200, compact_json_text(out) + "\n"));
}

void serve_domain(const ApiCall& call) {
  call.reply(text_reply(200, call.control.names()->domain()));
}

void serve_search(const ApiCall& call) {
  call.reply(text_reply(200, join(call.control.names()->search_domains(), " ") + "\n"));
}

void serve_upstream(const ApiCall& call) {
  const auto client = IpAddr::parse(call.request().parameter("client").value_or(""));
  if (!client) return call.reply(error_reply(400, "the parameter client must be an address"));
  call.reply(text_reply(200, join(call.control.names()->upstream_servers(*client), " ") + "\n"));
}

void serve_host_name(const ApiCall& call) {
  const OwnHostName own = call.control.names()->own_host_name();
  call.reply(json_reply(
      compact_json_text(nlohmann::ordered_json{{"name", own.name}, {"named", own.is_named}}) +
      "\n"));
}

void set_service_names(const ApiCall& call) {
  const auto wanted = parse_service_endpoints(call.request().parameter("endpoints").value_or(""));
  if (!wanted) return call.reply(error_reply(400, wanted.error().text));
  if (!call.control.ipam_enabled()) return call.reply(error_reply(400, "IPAM is disabled"));
  NameControl& names = *call.control.names();
  const auto plan = [&] {
    return plan_service_names(
        *wanted, {names.domain(), names.own_entries(), call.control.owned(), call.options.mapping});
  };
  for (const dns::Entry& entry : plan().remove)
    names.remove_names({entry.container, entry.address.last_32_bits(), entry.name}, [] {});
  // A removal ends the name in both families, so the additions are planned afterward.
  Result<> added;
  for (const dns::Entry& entry : plan().add) {
    if (auto one = names.add_name(entry.container, entry.address, entry.name, [] {}); !one)
      added = one;
  }
  if (!added) return call.reply(error_reply(400, to_string(added.error())));
  call.reply_when_saved(Saved::names, empty_reply(204));
}

void serve_address(const ApiCall& call) {
  const auto server = call.control.names()->server();
  call.reply(server ? text_reply(200, server->ip.text()) : error_reply(404, kNoServer));
}

void serve_address_and_port(const ApiCall& call) {
  const auto server = call.control.names()->server();
  call.reply(server ? text_reply(200, server->text()) : error_reply(404, kNoServer));
}

// It may take until the mesh has agreed on its addresses; the server opens then, if the client
// still waits or not.
void open_server(const ApiCall& call) {
  const DnsUse use = call.request().parameter("named") == "true"  ? DnsUse::named_host
                     : call.request().parameter("host") == "true" ? DnsUse::host
                                                                  : DnsUse::containers;
  call.control.names()->open_server(use, [call](const Result<Endpoint, Failure>& server) {
    if (!server) return call.reply(error_reply(409, server.error().text));
    call.reply_when_saved(Saved::name_server, text_reply(200, server->text() + "\n"));
  });
}

void close_server(const ApiCall& call) {
  NameControl& names = *call.control.names();
  call.request().parameter("named") == "true" ? names.end_short_names() : names.close_server();
  call.reply_when_saved(Saved::name_server, empty_reply(204));
}

constexpr Route about_names(std::string_view method, std::string_view pattern,
                            void (*handle)(const ApiCall&)) {
  return {.method = method,
          .pattern = pattern,
          .changes = method != "GET",
          .needs_names = true,
          .handle = handle};
}

constexpr std::array kNameRoutes{
    about_names("GET", "/name", list_names),
    about_names("PUT", "/name/{}/{}", add_name),
    about_names("DELETE", "/name/{}/{}", remove_names),
    about_names("DELETE", "/name/{}", remove_names),
    about_names("DELETE", "/name", remove_names),
    about_names("GET", "/domain", serve_domain),
    about_names("GET", "/dns-address", serve_address),
    about_names("GET", "/dns-address-port", serve_address_and_port),
    about_names("GET", "/dns-search", serve_search),
    about_names("GET", "/dns-upstream", serve_upstream),
    about_names("GET", "/host-name", serve_host_name),
    about_names("PUT", "/service-names", set_service_names),
    about_names("PUT", "/dns", open_server),
    about_names("DELETE", "/dns", close_server),
};

}  // namespace

std::span<const Route> name_routes() {
  return kNameRoutes;
}

}  // namespace weft::daemon
