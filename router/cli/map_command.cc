// SPDX-License-Identifier: Apache-2.0
// The command `map`: the map in the terminal, and the address of the page that draws it.
#include <variant>

#include <CLI/CLI.hpp>

#include "base/text.h"
#include "router/cli/api.h"
#include "router/cli/command.h"
#include "router/cli/map_text.h"
#include "router/io/http_client.h"

namespace weft::cli {

namespace {

constexpr unsigned kTokenOk = 200;
constexpr Duration kTokenTimeout = std::chrono::seconds(2);
// Two readings of all containers' sockets, and the second between them.
constexpr Duration kMapTimeout = std::chrono::seconds(30);

// The port of a daemon on this host; none: it is elsewhere, or a socket.
std::optional<std::uint16_t> local_port(const Context& context) {
  const auto address = io::HttpAddress::parse(context.http_addr);
  const auto* at = address ? std::get_if<Endpoint>(&address->where) : nullptr;
  const bool here = at != nullptr && (at->ip.any() || at->ip.loopback());
  return here ? std::optional(at->port) : std::nullopt;
}

// Only root may ask for it; empty for others.
std::string map_token(const Context& context) {
  const auto reply =
      io::fetch(local_socket(context), {.target = "/map-token", .timeout = kTokenTimeout});
  return reply && reply->status == kTokenOk ? std::string(trim(reply->body)) : "";
}

ExitCode show_map(const Context& context) {
  const auto address = io::HttpAddress::parse(context.http_addr);
  const auto port = local_port(context);
  // Another host's weaver has another token, and is not told ours.
  const bool here = port || (address && address->is_unix());
  const Api api(context);
  Api::Request request{.method = "GET", .target = "/map.json", .timeout = kMapTimeout};
  if (here) request.token = map_token(context);
  auto body = request.token.empty() ? api.read(request) : api.ask(request);
  if (!body) return context.fail(body.error());
  if (context.json) {
    context.out << *body << "\n";
    return ExitCode::done;
  }
  const auto text = map_text(*body);
  if (!text) {
    return context.fail(
        "cannot parse weaver's map; check that weave and weaver are the same version");
  }
  context.out << *text;
  const std::string token = request.token.empty() ? "" : "#" + request.token;
  if (port) {
    context.out << "\npage: http://127.0.0.1:" << *port << "/map" << token << "\n";
  }
  if (token.empty()) {
    context.err << "weave: only root on the daemon's host sees container connections\n";
  }
  return ExitCode::done;
}

Action declare_map(CLI::App& /*app*/) {
  return show_map;
}

}  // namespace

std::vector<Command> map_commands() {
  return {{"map",
           kStatusGroup,
           "Show hosts, links and container connections (also as a web page)",
           declare_map,
           {"",
            "The last line is the URL of the web page. Only root sees container connections.",
            {"map", "map -o json"}}}};
}

}  // namespace weft::cli
