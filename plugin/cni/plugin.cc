// SPDX-License-Identifier: Apache-2.0
#include "plugin/cni/plugin.h"

#include <system_error>

#include "base/json/json.h"
#include "base/version.h"
#include "plugin/cni/netavark.h"
#include "plugin/cni/verbs.h"

namespace weft::cni {

namespace {

constexpr std::string_view kDefaultDaemon = "127.0.0.1:6784";

Result<io::HttpAddress, Fault> daemon_address(const Lookup& variable, const NetConf& conf) {
  auto from_environment = variable("WEAVE_HTTP_ADDR");
  const bool given = from_environment && !from_environment->empty();
  const std::string text = given                    ? *from_environment
                           : conf.http_addr.empty() ? std::string(kDefaultDaemon)
                                                    : conf.http_addr;
  auto address = io::HttpAddress::parse(text);
  if (address) return *address;
  return Fault{
      given ? FaultCode::bad_environment : FaultCode::bad_config,
      (given ? "WEAVE_HTTP_ADDR \"" : "weaveHttpAddr \"") + text + "\" is not a valid address",
      "host:port, or the path of a unix socket"};
}

std::string state_dir(const Lookup& variable) {
  auto path = variable("WEFT_CNI_STATE_DIR");
  return path && !path->empty() ? *path : std::string(kDefaultStateDir);
}

// Runs the verb; its result as JSON, or nothing for verbs that print nothing.
Result<std::string, Fault> run_verb(const Call& call) {
  auto silent = [](const Result<void, Fault>& outcome) -> Result<std::string, Fault> {
    if (!outcome) return outcome.error();
    return std::string();
  };
  switch (call.env.verb) {
    case Verb::add: {
      auto result = add(call);
      if (!result) return result.error();
      return print(to_json(*result, call.conf.version));
    }
    case Verb::del:
      return silent(del(call));
    case Verb::check:
      return silent(check(call));
    case Verb::gc:
      return silent(gc(call));
    case Verb::status:
      return silent(status(call));
    case Verb::version:
      break;  // was answered without a configuration
  }
  return std::string();
}

Result<std::string, Fault> run_configured(const Invocation& invocation, const Environment& env,
                                          std::string& log) {
  if (env.verb == Verb::version) return print(version_reply(invocation.config_text));
  if (invocation.stdin_errno != 0) {
    return Fault{FaultCode::io_failure, "cannot read the network configuration from stdin",
                 std::generic_category().message(invocation.stdin_errno)};
  }
  auto parsed = parse_config(invocation.config_text, env);
  if (!parsed) return parsed.error();
  if (parsed->fault) {
    if (env.verb != Verb::del) return *parsed->fault;
    log += "DEL continues despite this error: " + parsed->fault->msg + "\n";
  }
  auto call = make_call(invocation, env, std::move(parsed->conf), log);
  if (!call) return call.error();
  return run_verb(*call);
}

// For faults that tell no cure of their own.
std::string usual_cure(FaultCode code) {
  switch (code) {
    case FaultCode::incompatible_version:
      return "correct cniVersion in /etc/cni/net.d";
    case FaultCode::unknown_container:
      return "the container is gone: there is nothing to do";
    case FaultCode::bad_environment:
      return "the container runtime sets it; to try by hand, see weave-net --help";
    case FaultCode::io_failure:
    case FaultCode::undecodable:
      return "the runtime passes a file from /etc/cni/net.d on stdin: fix that file";
    case FaultCode::bad_config:
      return "correct it in /etc/cni/net.d; docs/cni.md lists all fields";
    case FaultCode::try_again:
    case FaultCode::not_available:
    case FaultCode::limited:
      return "the runtime retries automatically; check the daemon with weave status";
    case FaultCode::plumbing:
      return "see the kernel's log";
    case FaultCode::address:
      return "request another address; weave ps lists the addresses in use";
    case FaultCode::delegate:
      return "fix that plugin, or change ipam.type";
    case FaultCode::mismatch:
      return "delete the container's sandbox so that it is recreated";
    case FaultCode::conflict:
      return "use another CNI_IFNAME or interfaceName";
  }
  return "";  // another plugin's code, in its own words
}

// People look for "CNI", the plugin and the container in the journal of the runtime.
std::string prefix(Role role, const Environment* env) {
  std::string out = "CNI plugin " + std::string(plugin_name(role)) + ": ";
  if (env == nullptr) return out;
  out += text(env->verb);
  if (!env->container_id.empty()) {
    out += " for container " + env->container_id + " (" + env->ifname + ")";
  }
  return out + ": ";
}

}  // namespace

Result<Call, Fault> make_call(const Invocation& invocation, Environment env, NetConf conf,
                              std::string& log) {
  auto daemon = daemon_address(invocation.variable, conf);
  if (!daemon) {
    if (env.verb != Verb::del) return daemon.error();
    // If nobody answers there, the release is queued.
    log += "DEL continues with " + std::string(kDefaultDaemon) +
           " despite this error: " + daemon.error().msg + "\n";
    daemon = *io::HttpAddress::parse(kDefaultDaemon);
  }
  return Call{.role = invocation.role == Role::ipam ? Role::ipam : Role::network,
              .env = std::move(env),
              .conf = std::move(conf),
              .config_text = invocation.config_text,
              .daemon = *daemon,
              .state = StateDir(state_dir(invocation.variable)),
              .timeouts = invocation.timeouts,
              .log = log};
}

Reply run_plugin(const Invocation& invocation) {
  if (invocation.role == Role::netavark) return run_netavark(invocation);
  Reply reply;
  auto env = read_environment(invocation.variable);
  auto outcome =
      env ? run_configured(invocation, *env, reply.log) : Result<std::string, Fault>(env.error());
  if (outcome) {
    reply.out = std::move(*outcome);
    return reply;
  }
  Fault fault = outcome.error();
  fault.msg = prefix(invocation.role, env ? &*env : nullptr) + fault.msg;
  if (fault.details.empty()) fault.details = usual_cure(fault.code);
  reply.exit_code = 1;
  reply.out = print(to_json(fault, answer_version(invocation.config_text)));
  reply.log += fault.msg + (fault.details.empty() ? "" : "; " + fault.details) + "\n";
  return reply;
}

bool reads_stdin(const Invocation& invocation) {
  return invocation.role != Role::netavark || netavark_reads(invocation.arguments);
}

bool is_called_by_hand(const Invocation& invocation, bool terminal) {
  const auto& arguments = invocation.arguments;
  if (invocation.role == Role::netavark) {
    return terminal || arguments.empty() || arguments[0].starts_with("-");
  }
  return !arguments.empty() || (terminal && !invocation.variable("CNI_COMMAND"));
}

std::string explanation(Role role) {
  const std::string name(plugin_name(role));
  if (role == Role::netavark) return netavark_explanation();
  return name + " " + version() +
         " is a CNI plugin: container runtimes such as containerd and CRI-O run it.\n\n"
         "Usage: CNI_COMMAND=ADD|DEL|CHECK|GC|STATUS|VERSION " +
         name +
         " < CONFIG\n\n"
         "It takes no arguments. The runtime also sets CNI_CONTAINERID, CNI_NETNS, CNI_IFNAME\n"
         "and CNI_PATH, and passes the network configuration on stdin.\n\n"
         "Example:\n"
         "  echo '{\"cniVersion\": \"1.0.0\", \"name\": \"weave\", \"type\": \"" +
         name + "\"}' |\n    CNI_COMMAND=VERSION " + name +
         "\n\n"
         "To attach a container without a runtime: weave attach NETNS|PID|CONTAINER\n"
         "See docs/cni.md.\n";
}

}  // namespace weft::cni
