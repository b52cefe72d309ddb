// SPDX-License-Identifier: Apache-2.0
// `weave setup podman`: a network that podman's containers join without an option. Its driver is
// ours where podman knows drivers of others; podman 4 reads the CNI network instead.
#include <algorithm>
#include <filesystem>

#include <unistd.h>

#include "base/text.h"
#include "router/cli/setup/docker_info.h"
#include "router/cli/setup/runtime_setup.h"

namespace weft::cli {

namespace {

constexpr const char* kNetwork = "weave";
constexpr const char* kDriver = "weave";
constexpr const char* kDefaultNetwork =
    "# Made by `weave setup podman`; `weave setup podman --remove` takes it away.\n"
    "[network]\n"
    "default_network = \"weave\"\n";
// Podman keeps its own default network in memory alone, and only while that is the default.
constexpr const char* kOwnNetworkFile = "/etc/containers/networks/podman.json";
constexpr const char* kOwnNetworkMade =
    "# So is /etc/containers/networks/podman.json, for containers of before.\n";

// Quadlet applies a drop-in in TYPE.d to all units of that type. These types use networks.
constexpr const char* kQuadletTypes[] = {"build", "container", "kube", "network", "pod"};
constexpr const char* kQuadletOrder =
    "# Written by `weave setup podman`, so that containers start after weaver and stop before it.\n"
    "[Unit]\n"
    "After=weaver.service\n";

struct PodmanKind {
  std::string version;
  bool by_cni = false;
};

Result<PodmanKind, Failure> find_podman() {
  if (::geteuid() != 0) return Failure{"rootless Podman is not supported: run this as root"};
  const auto answer = run_program(
      "podman", {"info", "--format",
                 "{{.Host.NetworkBackend}} {{.Version.Version}}{{range .Plugins.Network}} {{.}}"
                 "{{end}}"});
  if (!answer) return answer.error();
  const auto words = split(*answer, ' ');
  if (words.size() < 2) return Failure{"cannot parse the output of podman info"};
  PodmanKind kind{.version = std::string(words[1]), .by_cni = words[0] == "cni"};
  if (kind.by_cni || std::find(words.begin() + 2, words.end(), kDriver) != words.end()) return kind;
  return Failure{"podman " + kind.version +
                 " does not find Weft's network driver. Podman 5 looks for "
                 "/usr/lib/netavark/weave. Podman 4 must use CNI: see docs/podman.md"};
}

// Empty: podman has no network of that name.
std::string driver_of_network() {
  const auto answer =
      run_program("podman", {"network", "inspect", "--format", "{{.Driver}}", kNetwork});
  return answer ? *answer : "";
}

Result<void, Failure> make_podman_network(const Context& context, SetupSteps& steps) {
  std::string driver = driver_of_network();
  if (driver != kDriver && !driver.empty() && podman_is_set_up()) {
    // The network is gone, and podman makes one up, since it is the default. It makes none beside.
    if (auto done = steps.remove_file(kPodmanFile); !done) return done;
    driver = podman_is_set_up() ? "" : driver_of_network();  // it still is with --print
  }
  if (driver == kDriver) return {};
  if (!driver.empty()) {
    return Failure{"podman already has a network weave, with the driver " + driver +
                   ": run podman network rm weave or, if containers.conf has default_network = "
                   "\"weave\", remove that line; then run this again"};
  }
  if (steps.only_plans("create podman's network weave")) return {};
  const auto info = docker_info(Api(context));  // where bridge and subnet are told
  if (!info) return info.error();
  std::vector<std::string> arguments{
      "network",           "create",           "--driver",  kDriver, "--subnet",
      info->subnet.text(), "--interface-name", info->bridge};
  if (context.http_addr != kDefaultDaemon) {
    arguments.insert(arguments.end(), {"--opt", "weaveHttpAddr=" + context.http_addr});
  }
  arguments.emplace_back(kNetwork);
  if (auto made = run_program("podman", arguments); !made) return made.error();
  steps.did("created podman's network weave");
  return {};
}

// Returns what the file that makes ours the default says of it.
Result<std::string, Failure> keep_own_network(SetupSteps& steps) {
  if (std::filesystem::exists(kOwnNetworkFile)) return {};
  const auto known =
      run_program("podman", {"network", "inspect", "--format", "{{json .}}", "podman"});
  if (!known) {
    // Another network is the default, so there is none of podman's own to keep.
    if (known.error().text.contains("network not found")) return {};
    return known.error();
  }
  if (auto done = steps.put_file(kOwnNetworkFile, *known + "\n"); !done) return done.error();
  return kOwnNetworkMade;
}

Result<void, Failure> remove_podman_network(SetupSteps& steps) {
  if (steps.only_plans("remove podman's network weave")) return {};
  const auto removed = run_program("podman", {"network", "rm", kNetwork});
  if (!removed) return removed.error();
  steps.did("removed podman's network weave");
  return {};
}

std::string quadlet_drop_in(const std::string& type) {
  return "/etc/containers/systemd/" + type + ".d/50-weave.conf";
}

// Units that run already get their new order only when systemd runs Quadlet again.
void regenerate_quadlet_units(const Context& context, SetupSteps& steps) {
  if (!std::filesystem::exists("/run/systemd/system") || steps.only_plans("reload systemd")) return;
  const auto reloaded = run_program("systemctl", {"daemon-reload"});
  if (reloaded) return steps.did("reloaded systemd");
  context.err << "weave: Quadlet's units keep their order until the next boot: "
              << reloaded.error().text << "\n";
}

Result<void, Failure> order_quadlet_units(const Context& context, SetupSteps& steps) {
  bool changed = false;
  for (const char* type : kQuadletTypes) {
    changed = changed || text_of_file(quadlet_drop_in(type)) != kQuadletOrder;
    if (auto done = steps.put_file(quadlet_drop_in(type), kQuadletOrder); !done) return done;
  }
  if (changed) regenerate_quadlet_units(context, steps);
  return {};
}

// An order without a dependency does no harm until the next boot, so systemd is not reloaded.
Result<void, Failure> remove_quadlet_order(SetupSteps& steps) {
  for (const char* type : kQuadletTypes)
    if (auto done = steps.remove_file(quadlet_drop_in(type)); !done) return done;
  return {};
}

// Quadlet came with Podman 4.4, but reads the drop-ins for all units of a type only since 5.2.
void warn_of_older_quadlet(const Context& context, const std::string& version) {
  const auto parts = split(version, '.');
  if (parts.size() < 2) return;
  const std::uint64_t number =
      parse_u64(parts[0]).value_or(0) * 100 + parse_u64(parts[1]).value_or(0);
  if (number < 404 || number >= 502) return;
  context.err
      << "weave: Podman " << version
      << " ignores Weft's Quadlet drop-ins; add After=weaver.service to each Quadlet unit\n";
}

// Ports are published by another program than ours.
void look_for_portmap(const Context& context) {
  const bool found = std::any_of(
      std::begin(kCniDirectories), std::end(kCniDirectories),
      [](const std::string& directory) { return std::filesystem::exists(directory + "/portmap"); });
  if (found) return;
  context.err << "weave: to publish ports, install the CNI plugin portmap. Debian has it in "
                 "containernetworking-plugins\n";
}

}  // namespace

ExitCode set_up_podman(const Context& context, bool print) {
  const auto found = find_podman();
  if (!found) return context.fail(found.error());
  const bool by_cni = found->by_cni;
  SetupSteps steps(context, print);
  const bool made_own = text_of_file(kPodmanFile).contains(kOwnNetworkMade);
  if (!print) {
    const auto server = start_dns_server(context, Api(context));
    if (!server) return context.fail(server.error());
  }
  // The network comes first: podman would make up one of the default's name, of its own driver.
  auto done = by_cni ? put_cni_network(steps) : make_podman_network(context, steps);
  // Every user's podman reads this file, so it sets nothing but the default network.
  std::string more;
  if (done && !by_cni) {
    const auto own =
        made_own ? Result<std::string, Failure>(kOwnNetworkMade) : keep_own_network(steps);
    if (!own) return context.fail(own.error());
    more = *own;
  }
  if (done) done = steps.put_file(kPodmanFile, kDefaultNetwork + more);
  if (done) done = order_quadlet_units(context, steps);
  if (done && !print) {
    steps.say("Podman containers now join the network by default: podman run --name NAME IMAGE");
    look_for_portmap(context);
    warn_of_older_quadlet(context, found->version);
  }
  return steps.end(done);
}

ExitCode remove_podman(const Context& context, bool print) {
  const auto found = find_podman();
  if (!found) return context.fail(found.error());
  const bool by_cni = found->by_cni;
  SetupSteps steps(context, print);
  const bool is_ours = by_cni || driver_of_network() == kDriver;
  const auto users =
      run_program("podman", {"ps", "--all", "--filter", "network=weave", "--format", "{{.Names}}"});
  if (!users) return context.fail(users.error());
  std::string names = *users;
  std::replace(names.begin(), names.end(), '\n', ' ');
  if (is_ours && !names.empty()) {
    return context.fail("containers are on podman's network weave: " + names +
                        "; remove them first: podman rm -f NAME");
  }
  const bool made_own = text_of_file(kPodmanFile).contains(kOwnNetworkMade);
  // Podman does not remove its default network.
  auto done = steps.remove_file(kPodmanFile);
  if (done && made_own) done = steps.remove_file(kOwnNetworkFile);
  if (done) done = remove_quadlet_order(steps);
  const bool is_shared = nerdctl_is_set_up();
  if (done && by_cni && !is_shared) done = remove_cni_network(steps);
  if (done && !by_cni && is_ours) done = remove_podman_network(steps);
  return steps.end(done);
}

bool podman_is_set_up() {
  return !text_of_file(kPodmanFile).empty();
}

}  // namespace weft::cli
