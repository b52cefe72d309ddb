// SPDX-License-Identifier: Apache-2.0
#include "router/daemon/api/api.h"

#include <algorithm>
#include <array>

#include "base/http/http_text.h"
#include "base/text.h"
#include "router/daemon/api/api_docker.h"
#include "router/daemon/api/api_ipam.h"
#include "router/daemon/api/api_lookup.h"
#include "router/daemon/api/api_names.h"
#include "router/daemon/api/api_ping.h"
#include "router/daemon/api/api_status.h"
#include "router/daemon/api/map_routes.h"

namespace weft::daemon {
namespace {

// A request with more targets than any mesh has hosts is refused.
constexpr std::size_t kTargetsMax = 10'000;

// Returns the values of `peer`, or nothing after an answer was sent.
std::optional<std::vector<std::string>> parse_targets(const ApiCall& call) {
  std::vector<std::string> targets;
  for (const auto& [name, value] : call.request().parameters) {
    if (name == "peer") targets.push_back(value);
  }
  if (targets.size() <= kTargetsMax) return targets;
  call.reply(error_reply(400, "more than " + std::to_string(kTargetsMax) + " peers"));
  return std::nullopt;
}

void connect(const ApiCall& call) {
  const auto targets = parse_targets(call);
  if (!targets) return;
  const bool replace = call.request().parameter("replace") == "true";
  const auto done = call.control.connect(*targets, replace);
  call.reply_when_saved(Saved::targets,
                        done ? empty_reply(200) : error_reply(400, done.error().text));
}

void forget(const ApiCall& call) {
  const auto targets = parse_targets(call);
  if (!targets) return;
  call.control.forget(*targets);
  call.reply_when_saved(Saved::targets, empty_reply(200));
}

void take_notices(const ApiCall& call) {
  auto notices = parse_notices(call.request().parameters);
  if (!notices) return call.reply(error_reply(400, notices.error().text));
  call.control.set_notices(std::move(*notices));
  call.reply(empty_reply(204));
}

// The bridge address in the path, or nothing after an answer was sent.
std::optional<Cidr> parse_address(const ApiCall& call) {
  return parse_number(call, call.path[0] + "/" + call.path[1],
                      "unable to parse ip addr: invalid CIDR address: ");
}

// A boolean parameter, or nothing after an answer was sent.
std::optional<bool> parse_switch(const ApiCall& call, const std::string& name, bool otherwise) {
  const std::string text = call.request().parameter(name).value_or("");
  const auto value = text.empty() ? std::optional(otherwise) : parse_bool(text);
  if (!value) {
    call.reply(error_reply(400, "unable to parse " + name +
                                    " option: strconv.ParseBool: parsing \"" + text +
                                    "\": invalid syntax"));
  }
  return value;
}

void expose(const ApiCall& call) {
  const auto address = parse_address(call);
  if (!address) return;
  const auto skip_nat = parse_switch(call, "skipNAT", false);
  if (!skip_nat) return;
  const auto forward = parse_switch(call, "forward", true);
  if (!forward) return;
  auto done = call.control.expose(*address, *skip_nat);
  if (done && *forward) done = call.control.become_gateway();
  call.reply_when_saved(Saved::exposed,
                        done ? empty_reply(204) : error_reply(500, done.error().text));
}

void hide(const ApiCall& call) {
  const auto address = parse_address(call);
  if (!address) return;
  const auto done = call.control.hide(*address);
  call.reply_when_saved(Saved::exposed,
                        done ? empty_reply(204) : error_reply(500, done.error().text));
}

void take_attached(const ApiCall& call) {
  call.control.on_attached(call.path[0]);
  call.reply(empty_reply(204));
}

constexpr Route change(std::string_view method, std::string_view pattern,
                       void (*handle)(const ApiCall&)) {
  return {.method = method, .pattern = pattern, .changes = true, .handle = handle};
}

constexpr std::array kHostRoutes{
    change("POST", "/connect", connect),      change("POST", "/forget", forget),
    change("POST", "/notices", take_notices), change("POST", "/expose/{}/{}", expose),
    change("DELETE", "/expose/{}/{}", hide),  change("PUT", "/attached/{}", take_attached),
};

// Returns the segments that match {} in the pattern, or nothing if the path does not match it.
std::optional<std::vector<std::string>> match(std::string_view pattern,
                                              const std::vector<std::string>& segments) {
  const std::vector<std::string_view> parts = split(pattern.substr(1), '/');
  if (parts.size() != segments.size()) return std::nullopt;
  std::vector<std::string> values;
  for (std::size_t i = 0; i < parts.size(); ++i) {
    if (parts[i] == "{}" && !segments[i].empty()) {
      values.push_back(segments[i]);
    } else if (parts[i] != segments[i]) {
      return std::nullopt;
    }
  }
  return values;
}

// Whether a request may change something. A browser on this
// host is local too, but says which page sent the request, and no page has business here.
Result<void, Failure> check_access(const ApiCall& call) {
  const HttpRequest& request = call.request();
  if (!request.local) {
    return Failure{
        "changes are accepted over loopback and the unix socket only: run weave on this host"};
  }
  if (request.headers.contains("origin") || request.headers.contains("sec-fetch-site")) {
    return Failure{"changes are not accepted from web pages"};
  }
  if (call.options.may_change && !call.options.may_change(*call.exchange)) {
    return Failure{
        "only root may make changes on this host (api-access = root): run the command as root"};
  }
  return {};
}

// Whether a request was meant for another host. Whoever owns a name can let it lead to 127.0.0.1
// while a browser here shows his page, which may then read what answers (DNS rebinding).
bool is_misled(const ApiCall& call) {
  const auto found = call.request().headers.find("host");
  if (!call.request().local || found == call.request().headers.end()) return false;
  const std::string host = lower_case(found->second);
  const std::string name = host.substr(0, host.rfind(':'));
  const bool known = name.empty() || host.starts_with('[') || name == "localhost" ||
                     name == lower_case(call.options.host_name) || Ipv4Addr::parse(name);
  return !known;
}

void run(const Route& route, const ApiCall& call) {
  if (!route.changes) return route.handle(call);
  const auto allowed = check_access(call);
  if (!allowed) return call.reply(error_reply(403, allowed.error().text));
  route.handle(call);
}

bool has_part(const Route& route, Control& control) {
  if (route.needs_names && control.names() == nullptr) return false;
  return !route.needs_ipam || control.ipam_enabled();
}

// Runs the matching route; answers 405 if only the method is wrong, 404 if no route matches.
void dispatch(ApiCall call, RouteGroup most) {
  call.misled = is_misled(call);
  if (most == RouteGroup::control && call.misled && !call.options.any_host) {
    call.reply(error_reply(
        403, "the Host header does not match this host: use its IP address or localhost"));
    return;
  }
  if (const auto& segments = call.request().segments; !segments.empty() && segments[0] == "trust") {
    call.reply(error_reply(403, "secrets are served only on trust.sock: run weave secret as root"));
    return;
  }
  const std::array<std::span<const Route>, 8> tables{
      status_routes(), map_routes(),  ipam_routes(),   name_routes(),
      docker_routes(), ping_routes(), lookup_routes(), kHostRoutes};
  std::vector<std::string> allowed;
  for (std::span<const Route> table : tables) {
    for (const Route& route : table) {
      if (route.group > most || !has_part(route, call.control)) continue;
      auto values = match(route.pattern, call.request().segments);
      if (!values) continue;
      if (route.method == call.request().method) {
        call.path = std::move(*values);
        run(route, call);
        return;
      }
      allowed.emplace_back(route.method);
    }
  }
  if (allowed.empty()) {
    call.reply(not_found_reply());
    return;
  }
  HttpResponse response = empty_reply(405);
  response.headers.emplace("Allow", join(allowed, ", "));
  call.reply(std::move(response));
}

}  // namespace

Api::Api(Control& control, ApiOptions options) : control_(control), options_(std::move(options)) {}

io::HttpHandler Api::control_handler() const {
  return handler(RouteGroup::control);
}
io::HttpHandler Api::status_handler() const {
  return handler(RouteGroup::status);
}
io::HttpHandler Api::metrics_handler() const {
  return handler(RouteGroup::metrics);
}

io::HttpHandler Api::handler(RouteGroup most) const {
  return [this, most](std::shared_ptr<io::HttpExchange> exchange) {
    dispatch({.control = control_, .options = options_, .exchange = std::move(exchange)}, most);
  };
}

}  // namespace weft::daemon
