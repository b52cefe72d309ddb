// SPDX-License-Identifier: Apache-2.0
#include "plugin/cni/netavark.h"

#include <algorithm>
#include <system_error>

#include "base/json/json.h"
#include "base/text.h"
#include "base/version.h"
#include "plugin/cni/core/netavark.h"
#include "plugin/cni/delegate.h"
#include "plugin/cni/verbs.h"
#include "router/host/linux/addr.h"
#include "router/host/linux/link.h"
#include "router/host/linux/sysctl.h"
#include "router/host/process/child.h"

namespace weft::cni {

namespace {

constexpr std::string_view kNetavarkApi = "1.0.0";
constexpr std::string_view kPortmap = "portmap";
// Where podman looks for CNI plugins, too. Netavark names no directory.
constexpr const char* kPluginDirectories[] = {"/opt/cni/bin", "/usr/lib/cni", "/usr/libexec/cni",
                                              "/usr/local/lib/cni", "/usr/local/libexec/cni"};

// One run with the container's options decoded.
struct ContainerRun {
  NetavarkCall wanted;
  Call call;
};

std::vector<std::string> plugin_directories(const Lookup& variable) {
  std::vector<std::string> out;
  const std::string path = variable("CNI_PATH").value_or("");
  for (const std::string_view directory : split(path, ':'))
    if (!directory.empty()) out.emplace_back(directory);
  out.push_back(process::own_folder());
  out.insert(out.end(), std::begin(kPluginDirectories), std::end(kPluginDirectories));
  return out;
}

// Rootless podman works in namespaces of its own, where there is no bridge of weaver's.
Result<void, Fault> check_root(const Invocation& invocation) {
  const std::string user = invocation.variable("_CONTAINERS_ROOTLESS_UID").value_or("0");
  if (user.empty() || user == "0") return {};
  return Fault{FaultCode::bad_environment, "Weft requires podman to run as root: sudo podman …",
               ""};
}

// The address by which containers of that subnet leave it.
std::optional<Ipv4Addr> bridge_address_in(Cidr subnet, const std::string& bridge) {
  auto nl = linux_net::Netlink::open();
  if (!nl) return std::nullopt;
  const auto link = linux_net::find_link(*nl, bridge);
  if (!link) return std::nullopt;
  const auto addresses = linux_net::link_addrs(*nl, link->index);
  if (!addresses) return std::nullopt;
  for (const Cidr& address : numbers_in(*addresses))
    if (subnet.contains(address.addr())) return address.addr();
  return std::nullopt;
}

// If weaver is away, that is the reason, whatever step has failed.
Fault explain_fault(const Fault& fault, const Call& call) {
  if (fault.code != FaultCode::try_again) return fault;
  const Deadline deadline(call.timeouts.probe);
  const auto ready = call.client(deadline).ready();
  if (ready || ready.error().code != FaultCode::limited) return fault;
  return {fault.code,
          "weaver does not answer at " + call.daemon.text() + ": start it with \"weave launch\"",
          ""};
}

Result<std::string, Fault> create_network(const Invocation& invocation, std::string& log) {
  if (auto ok = check_root(invocation); !ok) return ok.error();
  const auto network = parse_json_object(invocation.config_text, kJsonLimits);
  if (!network) return undecodable("the network", network.error());
  auto conf = parse_new_network(*network);
  if (!conf) return conf.error();
  const auto call = make_call(invocation, {.verb = Verb::add}, *conf, log);
  if (!call) return call.error();
  std::optional<Cidr> subnet = conf->ipam.subnet;
  if (!subnet) {
    const Deadline deadline(invocation.timeouts.call);
    const auto usual = call->client(deadline).default_subnet();
    if (!usual) return explain_fault(usual.error(), *call);
    subnet = usual->number;
  }
  const auto gateway =
      conf->default_route ? bridge_address_in(*subnet, conf->bridge) : std::nullopt;
  return print(kept_network(*network, *subnet, gateway));
}

Result<ContainerRun, Fault> read_run(const Invocation& invocation, Verb verb, std::string& log) {
  auto wanted = parse_netavark_call(invocation.config_text, invocation.arguments[1]);
  if (!wanted) return wanted.error();
  if (wanted->fault) {
    if (verb != Verb::del) return *wanted->fault;
    log += "teardown continues despite this error: " + wanted->fault->msg + "\n";
  }
  wanted->env.verb = verb;
  wanted->env.path = plugin_directories(invocation.variable);
  auto call = make_call(invocation, wanted->env, wanted->conf, log);
  if (!call) return call.error();
  // A CNI network may have the same name, and its runtime's GC does not list podman's containers.
  call->conf.name = "podman:" + call->conf.name;
  return ContainerRun{std::move(*wanted), std::move(*call)};
}

Result<void, Fault> publish_ports(const ContainerRun& run, const CniResult& result) {
  if (run.wanted.ports.empty()) return {};
  for (const PublishedPort& port : run.wanted.ports) {
    const auto at = IpAddr::parse(port.host_ip);
    const auto fits = [&](const ResultIp& ip) {
      return IpNet::parse(ip.address).value_or(IpNet()).family() == at->family();
    };
    if (!at || std::ranges::any_of(result.ips, fits)) continue;
    return Fault{FaultCode::bad_config,
                 "no port can be published on " + port.host_ip + ": the container has no " +
                     std::string(to_string(at->family())) + " address",
                 ""};
  }
  if (!process::find_program(run.call.env.path, kPortmap)) {
    return Fault{FaultCode::delegate,
                 "ports are published by the CNI plugin portmap, which is not installed",
                 "on Debian, install the package containernetworking-plugins"};
  }
  const std::string config = portmap_config(run.wanted, &result);
  const Delegate portmap(run.call.env, std::string(kPortmap), config, "CNI plugin");
  const auto published = portmap.add(run.call.timeouts.delegate);
  if (!published) return published.error();
  return {};
}

// Without portmap nobody has published any.
Result<void, Fault> close_ports(const ContainerRun& run) {
  if (run.wanted.ports.empty() || !process::find_program(run.call.env.path, kPortmap)) return {};
  const std::string config = portmap_config(run.wanted, nullptr);
  return Delegate(run.call.env, std::string(kPortmap), config, "CNI plugin")
      .call(Verb::del, run.call.timeouts.delegate);
}

Result<std::string, Fault> disconnect(const ContainerRun& run) {
  const auto closed = close_ports(run);
  if (auto ok = del(run.call); !ok) return ok.error();
  if (!closed) return closed.error();
  return std::string();
}

// After a crash podman forgets the containers of before without a word to us. Their interfaces are
// gone, too. Podman holds the network's lock meanwhile.
void drop_dead(const ContainerRun& run) {
  auto nl = linux_net::Netlink::open();
  if (!nl) return;
  Call call = run.call;
  call.env.verb = Verb::gc;
  auto& living = call.conf.valid_attachments.emplace();
  for (const AttachmentRecord& record : call.state.attachments()) {
    const auto link = linux_net::find_link(*nl, record.host_link);
    if (link || link.error().code != Errc::not_found) living.insert(record.attachment);
  }
  if (auto ok = gc(call); !ok) run.call.note(ok.error().msg);
}

Result<std::string, Fault> setup_container(const Invocation& invocation, std::string& log) {
  if (auto ok = check_root(invocation); !ok) return ok.error();
  auto run = read_run(invocation, Verb::add, log);
  if (!run) return run.error();
  drop_dead(*run);
  const auto result = add(run->call);
  if (!result) return explain_fault(result.error(), run->call);
  if (auto ok = publish_ports(*run, *result); !ok) {
    run->call.env.verb = Verb::del;
    if (auto undone = disconnect(*run); !undone) run->call.note(undone.error().msg);
    return ok.error();
  }
  // As podman's own driver does: without it, published ports answer only on this host.
  if (run->call.conf.default_route) (void)linux_net::write_sysctl("net/ipv4/ip_forward", "1");
  return print(status_block(run->wanted, *result));
}

Result<std::string, Fault> teardown_container(const Invocation& invocation, std::string& log) {
  const auto run = read_run(invocation, Verb::del, log);
  if (!run) return run.error();
  return disconnect(*run);
}

Result<std::string, Fault> print_info(const Invocation&, std::string&) {
  return print(Json{{"version", version()}, {"api_version", kNetavarkApi}});
}

struct NetavarkCommand {
  std::string_view name;
  bool needs_netns;
  bool reads;
  Result<std::string, Fault> (*run)(const Invocation& invocation, std::string& log);
};

constexpr NetavarkCommand kCommands[] = {{"info", false, false, print_info},
                                         {"create", false, true, create_network},
                                         {"setup", true, true, setup_container},
                                         {"teardown", true, true, teardown_container}};

const NetavarkCommand* find_command(const std::vector<std::string>& arguments) {
  if (arguments.empty()) return nullptr;
  const auto* row = std::find_if(std::begin(kCommands), std::end(kCommands),
                                 [&](const auto& r) { return r.name == arguments[0]; });
  return row == std::end(kCommands) ? nullptr : row;
}

Result<std::string, Fault> run_command(const Invocation& invocation, std::string& log) {
  const NetavarkCommand* command = find_command(invocation.arguments);
  if (command == nullptr) {
    return Fault{
        FaultCode::bad_environment,
        "unknown netavark plugin command; the commands are info, create, setup and teardown",
        "the weave command-line tool is a different program: /usr/bin/weave"};
  }
  if (invocation.arguments.size() != (command->needs_netns ? 2U : 1U)) {
    return Fault{FaultCode::bad_environment,
                 std::string(command->name) + (command->needs_netns
                                                   ? " requires the path of a network namespace"
                                                   : " takes no arguments"),
                 ""};
  }
  if (command->reads && invocation.stdin_errno != 0) {
    return Fault{FaultCode::io_failure, "cannot read stdin",
                 std::generic_category().message(invocation.stdin_errno)};
  }
  return command->run(invocation, log);
}

}  // namespace

Reply run_netavark(const Invocation& invocation) {
  Reply reply;
  auto outcome = run_command(invocation, reply.log);
  if (outcome) {
    reply.out = std::move(*outcome);
    return reply;
  }
  const Fault& fault = outcome.error();
  Json error;  // netavark refuses any other key
  error["error"] = fault.msg + (fault.details.empty() ? "" : "; " + fault.details);
  reply.exit_code = 1;
  reply.out = print(error);
  return reply;
}

bool netavark_reads(const std::vector<std::string>& arguments) {
  const NetavarkCommand* command = find_command(arguments);
  return command != nullptr && command->reads;
}

std::string netavark_explanation() {
  return "weave " + version() +
         " in this directory is a Podman network driver, which Podman runs through netavark.\nThe "
         "weave command-line tool is a different program. To connect a container:\n\n  podman "
         "network create -d weave weave\n  podman run --network weave …\n\nSee docs/podman.md.\n";
}

}  // namespace weft::cni
