// SPDX-License-Identifier: Apache-2.0
#include "router/cli/setup/host_setup.h"

#include <algorithm>
#include <thread>

#include <CLI/CLI.hpp>

#include "base/json/dump.h"
#include "base/json/parse.h"
#include "base/os/file.h"
#include "base/printable.h"
#include "base/resolv_conf.h"
#include "base/text.h"
#include "router/cli/launch.h"
#include "router/cli/lookup.h"
#include "router/cli/names.h"
#include "router/cli/setup/dns_probe.h"
#include "router/cli/setup/docker_info.h"
#include "router/cli/setup/docker_setup.h"
#include "router/cli/setup/runtime_setup.h"
#include "router/cli/weaver_options.h"
#include "router/dns/core/host_names.h"

namespace weft::cli {
namespace {

// Until the mesh has agreed on its addresses.
constexpr Duration kHostSetupPatience = std::chrono::minutes(5);

struct OwnName {
  std::string name{};  // empty: it has none
  bool is_named = false;
};

OwnName own_name(const Api& api) {
  const auto body = api.ask({.target = "/host-name"});
  const nlohmann::json answer = parse_json(body ? *body : "");
  if (!answer.is_object()) return {};
  return {printable(answer.value("name", "")), answer.value("named", false)};
}

Result<std::string, Failure> open_server(const Api& api, const std::string& use) {
  return api.await(
      {.method = "PUT", .target = "/dns", .form = {{use, "true"}}, .timeout = kHostSetupPatience});
}

// systemd-resolved may take a moment to use a new interface.
bool resolves_soon(const std::string& name) {
  const auto end = std::chrono::steady_clock::now() + std::chrono::seconds(3);
  while (resolve_on_host(name).value_or(std::vector<IpAddr>()).empty()) {
    if (std::chrono::steady_clock::now() > end) return false;
    std::this_thread::sleep_for(std::chrono::milliseconds(200));
  }
  return true;
}

void mention_access_rules(const Context& context) {
  const auto body = Api(context).mesh_report();
  const nlohmann::json report = parse_json(body ? *body : "");
  const auto text_at = [&report](const char* path) {
    return report.is_object() ? report.value(nlohmann::json::json_pointer(path), "") : "";
  };
  if (text_at("/AccessRules/Mode") != "enforce") return;
  context.err << "weave: the mesh's access rules decide who may connect. For SSH, they need a line "
                 "such as: @HOST -> @"
              << printable(text_at("/Router/NickName")) << " tcp/22\n";
}

}  // namespace

ExitCode set_up_host(const Context& context, const std::string& domain) {
  const Api api(context);
  const SetupSteps steps(context, false);
  const auto answer = open_server(api, "host");
  const std::string at = dns_server_address(api);
  if (at.empty()) return context.fail(answer ? Failure{"DNS is not served"} : answer.error());
  if (context.json) {
    context.out << dump_json(nlohmann::json{{"server", at}, {"host", answer.has_value()}}, 4)
                << "\n";
  }
  steps.say("Containers can resolve names in " + domain + " at " + at + ", port 53.");
  if (answer) {
    steps.say("This host's resolver uses it too.");
  } else {
    context.err << "weave: " << answer.error().text
                << "\nConfigure this host's resolver to forward " << domain << " to " << at
                << "; for dnsmasq: server=/" << domain.substr(0, domain.size() - 1) << "/" << at
                << "\n";
  }
  return ExitCode::done;
}

ExitCode remove_host_setup(const Context& context) {
  const Api api(context);
  const bool was_named = own_name(api).is_named;
  const std::string server = dns_server_address(api);
  const auto answer = api.ask({.method = "DELETE", .target = "/dns"});
  if (!answer) return context.fail(answer.error());
  if (const std::string still = dns_server_address(api); !still.empty()) {
    context.err << "weave: DNS is still served at " << still << ", because weaver was started with "
                << (own_name(api).is_named ? "--named" : "--dns")
                << ": see /etc/weave/weaver.conf\n";
    return ExitCode::done;
  }
  SetupSteps(context, false).say("This host no longer serves DNS.");
  const std::string resolv_conf = os::text_or_empty("/etc/resolv.conf");
  if (std::ranges::count(name_servers_in(resolv_conf), server) != 0) {
    context.err << "weave: /etc/resolv.conf still has the line \"nameserver " << server
                << "\". Remove it and Weft's search domain, or this host's lookups will be slow\n";
  }
  if (was_named) {
    context.err << "weave: this host no longer resolves other hosts' names. To restore that, run: "
                   "weave setup --named\n";
  }
  if (!docker_block(api).empty()) {
    context.err << "weave: Docker's containers here no longer resolve names on other hosts. To "
                   "restore that, run: weave setup docker\n";
  }
  return ExitCode::done;
}

Context with_local_weaver(Context context) {
  if (const auto weaver = find_weaver(context)) {
    const WeaverOptions file(configuration_path(context));
    context.http_addr = flag_value(weaver->arguments, "--http-addr")
                            .value_or(file.value("--http-addr").value_or(context.http_addr));
  }
  return context;
}

void add_named_option(CLI::App& app, bool& named) {
  app.add_flag("--named", named,
               "Let the mesh reach this host's services by name, and resolve other hosts' names");
}

ExitCode name_host(const Context& context) {
  const Api api(context);
  const auto fail = [&context](const std::string& why) {
    return context.fail("this host has no name yet: " + why + ". Then run: weave setup --named");
  };
  const auto names = Names::open(api);
  if (!names) return fail(names.error().text);
  const auto answer = open_server(api, "named");
  const OwnName own = own_name(api);
  const std::string server = dns_server_address(api);
  if (!own.is_named || own.name.empty() || server.empty()) {
    if (!answer) return fail(answer.error().text);
    return fail(own.is_named ? "it has no address within the mesh's range; see weave status"
                             : "the running weaver is older than this command; restart it");
  }
  if (context.json) {
    const nlohmann::json out{{"server", server}, {"host", answer.has_value()}, {"name", own.name}};
    context.out << dump_json(out, 4) << "\n";
  }
  SetupSteps(context, false).say(reachability_notice(context));
  if (!resolves_soon(own.name)) {
    const std::string& domain = names->domain();
    context.err << "weave: "
                << (answer ? "this host's programs do not use systemd-resolved"
                           : answer.error().text)
                << "\nTo resolve other hosts' names here, "
                << (answer ? "make /etc/resolv.conf a link to /run/systemd/resolve/stub-resolv.conf"
                           : "install and start systemd-resolved")
                << ", or add these "
                   "lines at the top of /etc/resolv.conf (if it has a search line, extend that):\n"
                << "  nameserver " << server << "\n  search " << dns::kShortZone
                << domain.substr(0, domain.size() - 1) << "\n";
  }
  if (const auto info = docker_info(api)) warn_if_ssh_is_dropped(context, info->bridge);
  mention_access_rules(context);
  return ExitCode::done;
}

ExitCode end_short_names(const Context& context) {
  const Api api(context);
  // An older weaver would ignore the parameter, and stop serving DNS.
  if (own_name(api).is_named) {
    const auto answer = api.ask({.method = "DELETE", .target = "/dns?named=true"});
    if (!answer) return context.fail(answer.error());
  }
  if (own_name(api).is_named)
    return context.fail("weaver was started with --named: see /etc/weave/weaver.conf");
  return context.report(
      "This host does not resolve short names of hosts. The mesh reaches it for as long as it has "
      "a mesh address; see docs/host-services.md");
}

bool is_named_host(const Context& context) {
  return own_name(Api(context)).is_named;
}

std::string reachability_notice(const Context& context) {
  const std::string name = own_name(Api(context)).name;
  return "All hosts and containers of the mesh can now reach this host's services" +
         (name.empty() ? " at its mesh address." : ", as " + name + ".");
}

}  // namespace weft::cli
