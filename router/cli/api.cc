// SPDX-License-Identifier: Apache-2.0
#include "router/cli/api.h"

#include <cerrno>
#include <cstring>
#include <filesystem>

#include <unistd.h>

#include "base/json/parse.h"
#include "base/text.h"
#include "router/cli/state_directory.h"
#include "router/cli/wait_notice.h"
#include "router/client/daemon_client.h"
#include "router/host/linux/sysctl.h"

namespace weft::cli {

namespace {

constexpr unsigned kOk = 200;
constexpr unsigned kSuccessEnd = 300;
constexpr unsigned kUnavailable = 503;
// Allocations wait for a ring and for space; Weave's script waited for ever.
constexpr Duration kAllocationTimeout = std::chrono::minutes(5);
// After which somebody who sees nothing happen is told what is awaited.
constexpr Duration kPatience = std::chrono::seconds(2);
constexpr Duration kReportTimeout = std::chrono::seconds(5);
// The whole report is the largest answer. It has about 400 bytes for each DNS entry.
constexpr std::uint64_t kAnswerBytesMax = std::uint64_t{1} << 30U;

// The kernel then drops new connections, even over loopback, so the daemon cannot say it.
bool is_conntrack_full() {
  const auto read = [](std::string_view name) {
    const auto text = linux_net::read_sysctl(name);
    return text ? parse_u64(*text).value_or(0) : 0;
  };
  const std::uint64_t limit = read("net/netfilter/nf_conntrack_max");
  return limit != 0 && read("net/netfilter/nf_conntrack_count") * 10 >= limit * 9;
}

std::string unreachable(const std::string& where, const Error& error) {
  if (error.sys_errno == EACCES) {
    return "cannot connect to the daemon at " + where + ": permission denied. Try as root.";
  }
  if (error.code == Errc::too_large)
    return "the answer of the daemon at " + where + " is too large";
  if (error.sys_errno == ETIMEDOUT && is_conntrack_full()) {
    return "the daemon at " + where +
           " did not answer in time, probably because the kernel's connection tracking table is "
           "full. Raise the sysctl net.netfilter.nf_conntrack_max.";
  }
  if (error.sys_errno == ETIMEDOUT) {
    return "the daemon at " + where + " did not answer in time. See weave status and its log.";
  }
  return "the daemon (weaver) does not answer at " + where + ": " + to_string(error) +
         ".\nOn a new host, run `weave init` to create a mesh, or `weave join` to join one. If "
         "this host is already set up, run `weave launch`. If weaver listens elsewhere, set "
         "WEAVE_HTTP_ADDR or pass --http-addr.";
}

Result<HttpResponse, Failure> fetch(const std::string& where, const Api::Request& request) {
  auto address = io::HttpAddress::parse(where);
  if (!address) {
    return Failure{"\"" + where +
                   "\" is not a valid daemon address: use host:port, or the path of a Unix socket"};
  }
  HttpCall call{.method = request.method,
                .target = request.target,
                .headers = {},
                .form = request.form,
                .body = {},
                .timeout = request.timeout};
  call.body_max = kAnswerBytesMax;
  if (request.wants_json) call.headers["Accept"] = "application/json";
  if (!request.token.empty()) call.headers["Authorization"] = "Bearer " + request.token;
  auto reply = io::fetch(*address, call);
  if (!reply) {
    return Failure{.text = unreachable(address->text(), reply.error()), .cause = reply.error()};
  }
  return std::move(*reply);
}

Result<std::string, Failure> body_of(Result<HttpResponse, Failure> answer,
                                     const Api::Request& request) {
  if (!answer) return answer.error();
  if (answer->status >= kOk && answer->status < kSuccessEnd) return std::move(answer->body);
  std::string why(trim(answer->body));
  if (answer->status == kNotFound && request.target.starts_with("/ip")) {
    why = "the daemon runs without address allocation (weaver --ipalloc-range)";
  }
  if (why.empty()) why = "the daemon answered " + std::to_string(answer->status);
  return Failure{why, answer->status};
}

// True if the daemon allocates no addresses (--ipalloc-range=): none is held, and fixed ones need
// no claim.
bool without_ipam(const Result<std::string, Failure>& answer) {
  return !answer && answer.error().status == kNotFound;
}

Failure unparsable(const std::string& body) {
  return Failure{"cannot parse the daemon's reply: " + body.substr(0, 100)};
}

}  // namespace

ExitCode Context::fail(const std::string& why) const {
  const bool needs_root = ::geteuid() != 0 && why.find("root") == std::string::npos &&
                          (why.find(std::strerror(EACCES)) != std::string::npos ||
                           why.find(std::strerror(EPERM)) != std::string::npos);
  err << "weave: " << why
      << (needs_root ? "\nRun this command as root, for example with sudo.\n" : "\n");
  return ExitCode::failed;
}

std::string Context::variable_or(std::string_view name, std::string_view otherwise) const {
  auto value = variable(name);
  return value && !value->empty() ? *value : std::string(otherwise);
}

Result<std::string, Failure> Api::ask(const Request& request) const {
  return body_of(fetch(context_.http_addr, request), request);
}

Result<std::string, Failure> Api::read(const Request& request, bool* ready) const {
  auto answer = fetch(context_.http_addr, request);
  if (!answer && !context_.status_addr.empty()) {
    auto second = fetch(context_.status_addr, request);
    if (second) answer = std::move(second);
  }
  if (answer && answer->status == kUnavailable && ready != nullptr) {
    *ready = false;
    return std::move(answer->body);
  }
  return body_of(std::move(answer), request);
}

Result<std::string, Failure> Api::mesh_report() const {
  // An older weaver ignores the parameter, and sends the whole report.
  return read({.target = "/report?only=mesh", .wants_json = true});
}

Result<std::string, Failure> Api::send(const HttpCall& call) const {
  return ask(
      {.method = call.method, .target = call.target, .form = call.form, .timeout = call.timeout});
}

std::string Api::what_is_awaited() const {
  auto report = ask({.method = "GET",
                     .target = "/report?only=health",
                     .form = {},
                     .wants_json = true,
                     .timeout = kReportTimeout});
  return report ? awaited(*report) : "";
}

Result<std::string, Failure> Api::await(const Request& request) const {
  const WaitNotice notice(kPatience, [this] {
    const std::string why = what_is_awaited();
    context_.err << "weave: waiting for weaver"
                 << (why.empty() ? "; see weave status for the reason" : ": " + why) << std::endl;
  });
  auto answer = ask(request);
  if (answer || answer.error().cause.sys_errno != ETIMEDOUT) return answer;
  const std::string why = what_is_awaited();
  if (why.empty()) return answer;
  return Failure{.text = "timed out while weaver was still waiting: " + why,
                 .cause = answer.error().cause};
}

Result<std::vector<Cidr>, Failure> Api::lookup(const std::string& ident,
                                               std::optional<Cidr> subnet) const {
  auto answer = send(daemon_client::lookup(ident, subnet));
  if (without_ipam(answer)) return std::vector<Cidr>();
  if (!answer) return answer.error();
  auto addresses = daemon_client::parse_addresses(*answer);
  if (!addresses) return unparsable(*answer);
  return std::move(*addresses);
}

Result<AddressMapping, Failure> Api::mapping() const {
  auto answer = send(daemon_client::default_subnet());
  if (without_ipam(answer)) return AddressMapping();
  if (!answer) return answer.error();
  const auto mapping = daemon_client::parse_mapping(*answer);
  if (!mapping) return unparsable(*answer);
  return *mapping;
}

Result<void, Failure> Api::await_ring() const {
  auto answer = await({.target = "/ring"});
  if (without_ipam(answer)) return {};
  return without_value(answer);
}

Result<Cidr, Failure> Api::allocate(const std::string& ident, std::optional<Cidr> subnet) const {
  const HttpCall call = daemon_client::allocate(ident, subnet);
  auto answer = await({.method = call.method,
                       .target = call.target,
                       .form = call.form,
                       .timeout = kAllocationTimeout});
  if (!answer) return answer.error();
  const auto cidr = daemon_client::parse_address(*answer);
  if (!cidr) return unparsable(*answer);
  return *cidr;
}

Result<void, Failure> Api::claim(const std::string& ident, Cidr address) const {
  const HttpCall call = daemon_client::claim(ident, address);
  auto answer = await({.method = call.method,
                       .target = call.target,
                       .form = call.form,
                       .timeout = kAllocationTimeout});
  if (without_ipam(answer)) return {};  // no allocator: the caller may use any address
  if (answer && daemon_client::is_cancelled(*answer)) return unparsable(*answer);
  return without_value(answer);
}

Result<void, Failure> Api::release(const std::string& ident, Ipv4Addr address) const {
  auto answer = send(daemon_client::release(ident, address));
  if (without_ipam(answer)) return {};
  return without_value(answer);
}

Result<std::vector<Api::Owned>, Failure> Api::owned() const {
  auto answer = ask({.method = "GET", .target = "/ip", .form = {}});
  if (without_ipam(answer)) return std::vector<Owned>();
  if (!answer) return answer.error();
  const auto json = parse_json(*answer);
  if (!json.is_object() || !json.contains("owned")) return unparsable(*answer);
  std::vector<Owned> out;
  for (const auto& entry : json["owned"]) {
    if (!entry.is_object() || !entry.contains("containerid") || !entry.contains("addrs") ||
        !entry["containerid"].is_string()) {
      return unparsable(*answer);
    }
    Owned owner{.ident = entry["containerid"].get<std::string>(), .addresses = {}};
    for (const auto& text : entry["addrs"]) {
      auto cidr = daemon_client::parse_address(text.is_string() ? text.get<std::string>() : "");
      if (cidr) owner.addresses.push_back(*cidr);
    }
    out.push_back(std::move(owner));
  }
  return out;
}

io::HttpAddress local_socket(const Context& context) {
  const auto given = context.variable("WEFT_LOCAL_SOCKET");
  return {io::UnixPath{given ? *given : state_directory(context) + "weaver.sock"}};
}

io::HttpAddress policy_socket(const Context& context) {
  if (const auto given = context.variable("WEFT_NPC_DIR"); given && !given->empty()) {
    return {io::UnixPath{*given + "/npc.sock"}};
  }
  // For access rules, weaver runs it in its own directory.
  const std::string beside_weaver = state_directory(context) + "npc.sock";
  std::error_code error;
  return {io::UnixPath{std::filesystem::exists(beside_weaver, error) ? beside_weaver
                                                                     : "/var/lib/weave/npc.sock"}};
}

std::string weaver_log_file(const Context& context) {
  return context.variable_or("WEFT_LOG_DIR", "/var/log") + "/weaver.log";
}

}  // namespace weft::cli
