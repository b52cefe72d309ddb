// SPDX-License-Identifier: Apache-2.0
// `weave setup docker --remove`: takes back what docker_setup.cc does, in the opposite order. The
// addresses come last, for containers may have them until then.
#include <filesystem>

#include "base/http/http_text.h"
#include "base/json/dump.h"
#include "base/text.h"
#include "router/cli/setup/docker_config.h"
#include "router/cli/setup/docker_info.h"
#include "router/cli/setup/docker_setup.h"
#include "router/cli/setup/runtime_setup.h"
#include "router/cli/weaver_options.h"
#include "router/client/host_servers.h"
#include "router/host/process/child.h"

namespace weft::cli {

namespace {

namespace fs = std::filesystem;
using nlohmann::json;

constexpr unsigned kGone = 404;

// Who is on a network, as `docker network disconnect` wants it.
std::vector<std::string> containers_of(const json& network) {
  std::vector<std::string> out;
  const auto containers = network.find("Containers");
  if (containers == network.end()) return out;
  for (const json& container : *containers)
    if (container.is_object()) out.push_back(container.value("Name", "?"));
  return out;
}

// The network itself lists only running containers.
std::vector<std::string> all_containers_on_network(const DockerClient& docker) {
  const auto all = docker.ask(
      "GET", "/containers/json?all=1&filters=" +
                 percent_encode(R"({"network":[")" + std::string(kDockerNetwork) + R"("]})"));
  if (!all) return {};
  std::vector<std::string> names;
  for (const json& container : *all) {
    if (!container.is_object()) continue;
    for (const json& name : container.value("Names", json::array())) {
      const std::string path = name.is_string() ? name.get<std::string>() : "";
      if (path.rfind('/') == 0) names.push_back(path.substr(1));  // the others come from --link
    }
  }
  return names;
}

// Without a Docker that could answer, nobody has the addresses.
bool docker_is_installed() {
  std::vector<std::string> directories = process::path_folders();
  directories.insert(directories.end(), {"/usr/sbin", "/usr/bin", "/usr/local/bin", "/snap/bin"});
  return process::find_program(directories, "dockerd") ||
         process::find_program(directories, "docker.dockerd") || docker_files::dockerd_arguments();
}

class DockerRemoval {
 public:
  DockerRemoval(const Context& context, bool print, DockerInfo info, DockerFile file)
      : context_(context),
        print_(print),
        api_(context),
        info_(std::move(info)),
        docker_(info_.api),
        file_(std::move(file)) {}

  ExitCode run() {
    Result<void, Failure> done;
    for (const auto step : {&DockerRemoval::remove_network, &DockerRemoval::clean_file,
                            &DockerRemoval::remove_files, &DockerRemoval::release}) {
      if (done) done = (this->*step)();
    }
    if (!done) return context_.fail(done.error());
    if (context_.json) context_.out << dump_json(json{{"changes", changes_}}, 4) << "\n";
    return ExitCode::done;
  }

  // While the plugin's files exist, a later weaver looks for Docker's block, and claims it.
  Result<void, Failure> evict() {
    evicts_ = true;
    keeps_plugin_ = has_bridge(file_.text.values(), info_.bridge);  // until Docker restarts
    const auto removed = remove_network();
    if (info_.servers.empty()) infer_dns();
    if (auto cleaned = clean_file(); !cleaned) return cleaned;
    if (keeps_plugin_)
      out() << "If this host joins again, run weave setup docker with --default or --remove\n";
    return removed ? remove_files() : removed;
  }

 private:
  std::ostream& out() const { return evicts_ ? context_.err : context_.out; }
  // Says what is done, or would be. False: it is not to be done.
  bool begins(const std::string& plan, const std::string& deed, const std::string& what) {
    changes_.push_back((print_ ? "would " + plan : deed) + " " + what);
    if (!context_.json) out() << changes_.back() << "\n";
    return !print_;
  }
  Result<void, Failure> remove_network();
  void infer_dns();
  Result<void, Failure> clean_file();
  Result<void, Failure> remove_files();
  Result<void, Failure> release();

  const Context& context_;
  bool print_;
  bool evicts_ = false, keeps_plugin_ = false;
  Api api_;
  DockerInfo info_;
  DockerClient docker_;
  DockerFile file_;
  std::vector<std::string> changes_;
};

Result<void, Failure> DockerRemoval::remove_network() {
  // With --default there is no network of that name, and Docker may be down because of that
  // setting.
  if (has_bridge(file_.text.values(), info_.bridge)) return {};
  const std::string target = "/networks/" + std::string(kDockerNetwork);
  const auto network = docker_.ask("GET", target);
  if (!network) {
    if (network.error().status == kGone || !docker_is_installed()) return {};
    return Failure{network.error().text + "; start Docker, so that its network can be removed"};
  }
  if (bridge_of(*network) != info_.bridge) return {};  // another's
  const std::vector<std::string> containers = containers_of(*network);
  if (!containers.empty() && !evicts_) {
    return Failure{
        "containers are on Docker's network weave: " + join(containers, ", ") +
        "; remove them, or disconnect each one: docker network disconnect -f weave NAME"};
  }
  for (const std::string& name : containers) {
    const auto done = docker_.ask("POST", target + "/disconnect",
                                  dump_json(json{{"Container", name}, {"Force", true}}));
    if (!done && done.error().status != kGone) return done.error();
    out() << "disconnected " << name << " from Docker's network weave\n";
  }
  if (const auto stopped = all_containers_on_network(docker_); !stopped.empty()) {
    context_.err
        << "weave: these stopped containers cannot start once Docker's network weave is gone: "
        << join(stopped, ", ")
        << "; recreate them, or run docker network disconnect -f weave NAME, and connect them "
           "again\n";
  }
  if (info_.gateway.empty())
    info_.gateway = network->value(json::json_pointer("/IPAM/Config/0/Gateway"), "");
  if (!begins("remove", "removed", "Docker's network weave")) return {};
  return without_value(docker_.ask("DELETE", target));
}

// A stopped weaver cannot tell what setup has added, so this assumes what setup would add now.
void DockerRemoval::infer_dns() {
  const json servers = file_.text.values().value("dns", json::array());
  if (!servers.is_array() || servers.empty() || servers.front() != info_.gateway) return;
  if (auto copied = servers_behind(info_.gateway); servers == json(copied))
    info_.servers = std::move(copied);
  info_.options = docker_files::pinned_options(host_servers::search_rules().options);
}

Result<void, Failure> DockerRemoval::clean_file() {
  const std::string before = file_.text.bytes();
  std::vector<std::string> servers = info_.servers;
  servers.push_back(info_.gateway);  // weaver may have lost what it knew
  take_out(file_.text, {.servers = servers, .search = info_.search, .options = info_.options},
           info_.bridge, info_.mtu);
  if (file_.text.bytes() == before) return {};
  if (!begins("remove Weft's settings from", "removed Weft's settings from", file_.path)) return {};
  if (auto done = write_file(file_.path, file_.text.bytes()); !done) return done;
  if (!context_.json) {
    out() << "Restart Docker to apply the settings: systemctl restart docker\n";
  }
  return {};
}

Result<void, Failure> DockerRemoval::remove_files() {
  std::vector<std::string> ours{std::string(kDockerUnitFile)};
  for (const char* path : docker_files::kPluginSpecs) {
    if (keeps_plugin_) break;
    // Weaver's state may have moved since.
    const std::string text = text_of_file(path);
    if (text.starts_with("unix://") && text.ends_with("/weaver.sock\n")) ours.emplace_back(path);
  }
  for (const std::string& path : ours) {
    std::error_code error;
    if (!fs::exists(path, error) || !begins("remove", "removed", path)) continue;
    fs::remove(path, error);
    if (error) return Failure{path + ": " + error.message()};
  }
  return {};
}

Result<void, Failure> DockerRemoval::release() {
  const auto own = docker_.ask("GET", "/networks/bridge");
  if (!own && own.error().status != kGone && !info_.block.empty() && docker_is_installed()) {
    return Failure{own.error().text +
                   "; start it, then run this again: it may have containers with addresses in " +
                   info_.block};
  }
  if (own && bridge_of(*own) == info_.bridge) {
    return Failure{"Docker's containers use addresses in " + info_.block +
                   " until it restarts: run systemctl restart docker, then run this again"};
  }
  const std::string what = "the addresses in " + info_.block;
  // Without a block weaver may still be waiting to learn it from Docker.
  if (info_.block.empty() ? print_ : !begins("release", "released", what)) return {};
  const auto released = api_.ask({.method = "DELETE", .target = "/docker"});
  if (!released) return released.error();
  const auto server = api_.ask({.target = "/dns-address"});
  if (server && !info_.block.empty() && !context_.json) {
    context_.out
        << "This host still serves DNS to other containers; weave setup --remove disables that\n";
  }
  return {};
}

}  // namespace

ExitCode remove_docker(const Context& context, const DockerOptions& options) {
  auto info = docker_info(Api(context));
  if (!info) return context.fail(info.error());
  auto file = read_docker_file();
  if (!file) return context.fail(file.error());
  return DockerRemoval(context, options.print, std::move(*info), std::move(*file)).run();
}

Result<void, Failure> evict_docker(const Context& context, const DockerPlace& known) {
  auto info = docker_info(Api(context));
  if (!info) {
    info = DockerInfo();
    constexpr std::string_view kScheme = "unix://";
    info->api = known.api.substr(known.api.starts_with(kScheme) ? kScheme.size() : 0);
    info->bridge = known.bridge;
  }
  auto file = read_docker_file();
  if (!file) return file.error();
  return DockerRemoval(context, false, std::move(*info), std::move(*file)).evict();
}

std::string docker_block(const Api& api) {
  const auto info = docker_info(api);
  return info ? info->block : "";
}

std::string dockers_addresses(const Api& api) {
  if (const std::string block = docker_block(api); !block.empty())
    return "the addresses in " + block;
  // The file goes when the setting is taken back.
  std::error_code error;
  return fs::exists(docker_files::kPluginSpecs[0], error) ? "addresses of this host" : "";
}

}  // namespace weft::cli
