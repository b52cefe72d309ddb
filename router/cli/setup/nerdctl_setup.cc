// SPDX-License-Identifier: Apache-2.0
// `weave setup nerdctl`: nerdctl finds the network `weave` and our plugin, and has its containers
// ask weaver for names.
#include <algorithm>
#include <filesystem>

#include "base/os/file.h"
#include "base/text.h"
#include "router/cli/setup/nerdctl_config.h"
#include "router/cli/setup/runtime_setup.h"
#include "router/config/settings.h"
#include "router/host/process/child.h"

namespace weft::cli {

namespace {

namespace fs = std::filesystem;

constexpr std::string_view kPlugin = "weave-net";

struct NerdctlState {
  std::string version;  // as it prints it
  std::string toml;
};

Result<NerdctlState, Failure> find_nerdctl() {
  auto version = run_program("nerdctl", {"--version"});
  if (!version) return version.error();
  const auto bytes = os::read_file(kNerdctlFile, config::kSettingsFileMax);
  if (!bytes && bytes.error().code != Errc::not_found) {
    return Failure::of(bytes.error(), kNerdctlFile);
  }
  return NerdctlState{std::move(*version), bytes ? *bytes : ""};
}

std::string plugin_directory(const std::string& toml) {
  if (std::string named = toml_text(toml, "cni_path"); !named.empty()) return named;
  for (const char* directory : kCniDirectories)
    if (fs::exists(directory)) return directory;
  return kCniDirectories[0];
}

// Somebody else may have put another plugin in its place.
bool leads_to_ours(const std::string& link) {
  std::error_code error;
  const fs::path target = link.empty() ? fs::path() : fs::read_symlink(link, error);
  return std::any_of(
      std::begin(kCniDirectories), std::end(kCniDirectories),
      [&](const char* directory) { return target == fs::path(directory) / kPlugin; });
}

// Leaves in `link` what was made now or at an earlier time.
Result<void, Failure> put_plugin(SetupSteps& steps, const std::string& toml, std::string& link) {
  const std::string path = plugin_directory(toml) + "/" + std::string(kPlugin);
  link = link_in_block(toml);
  if (fs::exists(path)) return {};
  const auto ours =
      process::find_program({std::begin(kCniDirectories), std::end(kCniDirectories)}, kPlugin);
  if (!ours) return Failure{"the CNI plugin weave-net is not installed on this host"};
  link = path;
  if (steps.only_plans("link " + path + " to " + *ours)) return {};
  std::error_code error;
  fs::create_directories(fs::path(path).parent_path(), error);
  fs::remove(path, error);  // a link to what is gone
  fs::create_symlink(*ours, path, error);
  if (error) return Failure{path + ": " + error.message()};
  steps.did("linked " + path + " to " + *ours);
  return {};
}

// What containers ask. Nothing if there are no names, or the file is not the place for servers.
Result<void, Failure> choose_servers(const Context& context, const NerdctlState& state,
                                     const std::string& server, NerdctlBlock& block) {
  if (server.empty()) return {};
  if (!reads_dns_servers(state.version)) {
    context.err << "weave: " << state.version
                << " cannot read DNS servers from its configuration file; that needs 2.1.3 or "
                   "later. To resolve container names, use: "
                   "nerdctl run $(weave dns-args) …\n";
    return {};
  }
  if (toml_line(state.toml, "dns") != 0) {
    return Failure{std::string(kNerdctlFile) +
                   " has its own \"dns\": remove that line and run this again"};
  }
  block.servers = servers_behind(server);
  return {};
}

}  // namespace

ExitCode set_up_nerdctl(const Context& context, bool print) {
  const auto state = find_nerdctl();
  if (!state) return context.fail(state.error());
  const Api api(context);
  const auto server = print ? Result<std::string, Failure>(dns_server_address(api))
                            : start_dns_server(context, api);
  if (!server) return context.fail(server.error());
  const std::string networks = toml_text(state->toml, "cni_netconfpath");
  if (!networks.empty() &&
      fs::path(networks + "/x").parent_path() != fs::path(kCniNetworkFile).parent_path()) {
    return context.fail(std::string(kNerdctlFile) + " makes nerdctl look for networks in " +
                        networks + ", but Weft's is " + kCniNetworkFile +
                        ": remove \"cni_netconfpath\"");
  }
  SetupSteps steps(context, print);
  NerdctlBlock block;
  auto done = choose_servers(context, *state, *server, block);
  if (done) done = put_cni_network(steps);
  if (done) done = put_plugin(steps, state->toml, block.link);
  if (done) done = steps.put_file(kNerdctlFile, with_block(state->toml, block));
  if (done && !fs::exists(plugin_directory(state->toml) + "/portmap")) {
    context.err << "weave: containers will not start until the CNI plugin portmap is installed in "
                << plugin_directory(state->toml) << "\n";
  }
  if (done && !print) {
    steps.say("To start a container on the network: nerdctl run --net weave --hostname NAME IMAGE");
  }
  return steps.end(done);
}

ExitCode remove_nerdctl(const Context& context, bool print) {
  const std::string toml = text_of_file(kNerdctlFile);
  SetupSteps steps(context, print);
  if (!has_block(toml)) return steps.end({});
  const std::string link = link_in_block(toml);
  auto done = leads_to_ours(link) ? steps.remove_file(link) : Result<void, Failure>();
  const std::string rest = without_block(toml);
  if (done) {
    done =
        trim(rest).empty() ? steps.remove_file(kNerdctlFile) : steps.put_file(kNerdctlFile, rest);
  }
  // Podman 4 reads the same.
  const bool is_shared = text_of_file(kPodmanFile).contains("network_config_dir");
  if (done && !is_shared) done = remove_cni_network(steps);
  return steps.end(done);
}

bool nerdctl_is_set_up() {
  return has_block(text_of_file(kNerdctlFile));
}

}  // namespace weft::cli
