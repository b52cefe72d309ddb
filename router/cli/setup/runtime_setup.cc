// SPDX-License-Identifier: Apache-2.0
#include "router/cli/setup/runtime_setup.h"

#include <filesystem>

#include "base/json/dump.h"
#include "base/json/parse.h"
#include "base/os/file.h"
#include "base/text.h"
#include "router/cli/setup/cni_network.h"
#include "router/cli/setup/dns_probe.h"
#include "router/cli/setup/docker_info.h"
#include "router/cli/weaver_options.h"
#include "router/client/host_servers.h"
#include "router/config/settings.h"
#include "router/host/linux/sysctl.h"
#include "router/host/process/child.h"

namespace weft::cli {

namespace {

namespace fs = std::filesystem;

constexpr Duration kUntilAddresses = std::chrono::minutes(5);
constexpr Duration kProgramPatience = std::chrono::minutes(1);
constexpr unsigned kNoNames = 404;

bool has_cni_network() {
  std::error_code error;
  const fs::path directory = fs::path(kCniNetworkFile).parent_path();
  for (fs::directory_iterator at(directory, error), end; !error && at != end; at.increment(error)) {
    // Podman reads no others, and would make up a network of that name.
    if (at->path().extension() != ".conflist") continue;
    const auto parsed = parse_json(text_of_file(at->path()));
    const auto name = parsed.is_object() ? parsed.find("name") : parsed.end();
    if (name != parsed.end() && *name == "weave") return true;
  }
  return false;
}

}  // namespace

std::string text_of_file(const std::string& path) {
  auto text = os::read_file(path, config::kSettingsFileMax);
  return text ? std::move(*text) : std::string();
}

void SetupSteps::say(const std::string& what) const {
  if (!context_.json) context_.out << what << "\n";
}

bool SetupSteps::only_plans(const std::string& what) {
  if (print_) did("would " + what);
  return print_;
}

void SetupSteps::did(const std::string& what) {
  changes_.push_back(what);
  say(what);
}

Result<void, Failure> SetupSteps::put_file(const std::string& path, const std::string& text) {
  if (text_of_file(path) == text || only_plans("write " + path)) return {};
  auto done = write_file(path, text);
  if (done) did("wrote " + path);
  return done;
}

Result<void, Failure> SetupSteps::remove_file(const std::string& path) {
  std::error_code error;
  if (!fs::exists(fs::symlink_status(path, error)) || only_plans("remove " + path)) return {};
  fs::remove(path, error);
  if (error) return Failure{path + ": " + error.message()};
  did("removed " + path);
  return {};
}

ExitCode SetupSteps::end(const Result<void, Failure>& done) const {
  if (!done) return context_.fail(done.error());
  if (context_.json) context_.out << dump_json(nlohmann::json{{"changes", changes_}}, 4) << "\n";
  return ExitCode::done;
}

Result<std::string, Failure> run_program(const std::string& name,
                                         const std::vector<std::string>& arguments) {
  const auto program = process::find_program(process::path_folders(), name);
  if (!program) return Failure{name + " is not installed on this host"};
  const auto end = process::run_child({.program = *program,
                                       .arguments = arguments,
                                       .environment = {},
                                       .input = "",
                                       .timeout = kProgramPatience});
  if (!end) return Failure::of(end.error(), name);
  if (end->exit_code == 0) return std::string(trim(end->out));
  const std::string said(trim(end->err));
  return Failure{name + " " + join(arguments, " ") + ": " +
                 (said.empty() ? "exit code " + std::to_string(end->exit_code) : said)};
}

Result<std::string, Failure> start_dns_server(const Context& context, const Api& api) {
  const auto opened = api.await({.method = "PUT", .target = "/dns", .timeout = kUntilAddresses});
  if (!opened) {
    if (opened.error().status == 0) return opened.error();
    context.err << "weave: "
                << (opened.error().status == kNoNames
                        ? "containers get no DNS names, because weaver runs with --no-dns"
                        : opened.error().text)
                << "\n";
  }
  return dns_server_address(api);
}

std::string dns_server_address(const Api& api) {
  const auto answer = api.ask({.target = "/dns-address"});
  return answer && IpAddr::parse(trim(*answer)) ? std::string(trim(*answer)) : "";
}

std::vector<std::string> servers_behind(const std::string& weaver) {
  std::vector<std::string> out{weaver};
  for (const Ipv4Addr other : host_servers::read())
    if (other.text() != weaver) out.push_back(other.text());
  return out;
}

void warn_if_not_forwarding(const Context& context) {
  const auto forwards = linux_net::read_sysctl("net/ipv4/ip_forward");
  if (!forwards || *forwards != "0") return;
  context.err << "weave: net.ipv4.ip_forward is 0: containers cannot reach anything outside the "
                 "mesh, and published ports work only from this host. Run: sysctl -w "
                 "net.ipv4.ip_forward=1, and put it into /etc/sysctl.d\n";
}

void verify_host(const Context& context) {
  warn_if_not_forwarding(context);
  warn_if_ufw_lacks_port(context);
  const auto info = docker_info(Api(context));  // where the bridge is told
  if (info) verify_dns(context, info->bridge);
}

Result<void, Failure> put_cni_network(SetupSteps& steps) {
  if (has_cni_network()) return {};
  if (!text_of_file(kCniNetworkFile).empty()) {
    return Failure{std::string(kCniNetworkFile) +
                   " does not define a network named weave: rename that file, then run this again"};
  }
  return steps.put_file(kCniNetworkFile, marked_cni_network());
}

Result<void, Failure> remove_cni_network(SetupSteps& steps) {
  if (text_of_file(kCniNetworkFile) != marked_cni_network()) return {};
  return steps.remove_file(kCniNetworkFile);
}

}  // namespace weft::cli
