// SPDX-License-Identifier: Apache-2.0
#include "plugin/cni/daemon_client.h"

#include <cerrno>

#include "base/text.h"
#include "router/client/daemon_client.h"

namespace weft::cni {

namespace {

constexpr unsigned kOk = 200;
constexpr unsigned kNoContent = 204;
constexpr unsigned kNotFound = 404;
constexpr unsigned kServerErrors = 500;
constexpr std::string_view kUnknown = "the daemon does not serve ";
constexpr std::string_view kHung = "it is overloaded or hung: see weave status and weaver's log";
constexpr std::string_view kNoAddressYet =
    "IPAM is not initialized yet, no address is free, or the disk has stalled: see weave status "
    "ipam";
// Addresses are short, and the plugin never requests a listing of all of a host's.
constexpr std::uint64_t kReplyMax = 1024 * 1024;

Fault odd_reply(const std::string& target, const std::string& body) {
  return {FaultCode::try_again,
          "the daemon's reply to " + target + " is invalid: \"" + body.substr(0, 100) + "\"",
          "check that the program listening at that address is weaver"};
}

Result<Allocation, Fault> parse_cidr(const std::string& target, const std::string& body) {
  if (daemon_client::is_cancelled(body)) {
    return Fault{FaultCode::try_again, "the daemon cancelled the allocation",
                 "it is shutting down or restarting"};
  }
  auto cidr = daemon_client::parse_address(body);
  if (!cidr) return odd_reply(target, body);
  return Allocation{.number = *cidr, .mapping = *daemon_client::parse_mapping(body)};
}

}  // namespace

Fault DaemonClient::unreachable(const Error& error, std::string_view if_slow) const {
  const std::string where = address_.text();
  if (error.sys_errno == ETIMEDOUT) {
    return {FaultCode::try_again, "the daemon weaver at " + where + " did not answer in time",
            std::string(if_slow.empty() ? kHung : if_slow)};
  }
  return {FaultCode::try_again,
          "cannot reach the daemon weaver at " + where + ": " + to_string(error),
          "is weaver running? Start it, or set WEAVE_HTTP_ADDR or weaveHttpAddr to where it "
          "listens"};
}

Result<std::string, Fault> DaemonClient::ask(HttpCall call, Duration cap,
                                             std::string_view if_slow) const {
  call.timeout = deadline_.left(cap);
  call.body_max = kReplyMax;
  auto reply = io::fetch(address_, call);
  if (!reply) return unreachable(reply.error(), if_slow);
  if (reply->status == kOk || reply->status == kNoContent) return std::move(reply->body);
  std::string why(trim(reply->body));
  if (reply->status >= kServerErrors) {
    return Fault{FaultCode::try_again,
                 "the daemon failed at " + call.method + " " + call.target + ": " + why,
                 "see weaver's log and weave status"};
  }
  if (reply->status == kNotFound) {
    return Fault{FaultCode::address, std::string(kUnknown) + call.target,
                 "weaver runs without address allocation: start it with --ipalloc-range, or "
                 "configure another ipam.type"};
  }
  return Fault{FaultCode::address,
               "the daemon refused " + call.method + " " + call.target + ": " +
                   std::to_string(reply->status) + ": " + why,
               why.starts_with("no free address")
                   ? "remove containers, or look for leaked addresses with weave ipam check"
                   : ""};
}

Result<Allocation, Fault> DaemonClient::allocate(const std::string& ident,
                                                 std::optional<Cidr> subnet) const {
  const HttpCall call = daemon_client::allocate(ident, subnet);
  auto body = ask(call, timeouts_.allocate, kNoAddressYet);
  if (!body) return body.error();
  return parse_cidr(call.target, *body);
}

Result<void, Fault> DaemonClient::claim(const std::string& ident, Cidr address) const {
  auto body = ask(daemon_client::claim(ident, address), timeouts_.allocate, kNoAddressYet);
  if (!body) return body.error();
  if (daemon_client::is_cancelled(*body)) return parse_cidr("", *body).error();
  return {};
}

Result<std::vector<Cidr>, Fault> DaemonClient::lookup(const std::string& ident,
                                                      std::optional<Cidr> subnet) const {
  const HttpCall call = daemon_client::lookup(ident, subnet);
  auto body = ask(call, timeouts_.call);
  if (!body) return body.error();
  auto addresses = daemon_client::parse_addresses(*body);
  if (!addresses) return odd_reply(call.target, *body);
  return std::move(*addresses);
}

Result<bool, Fault> DaemonClient::release(const std::string& ident) const {
  auto body = ask(daemon_client::release(ident, std::nullopt), timeouts_.call);
  if (body) return true;
  // Without address allocation there is nothing to release.
  const std::string& why = body.error().msg;
  if (daemon_client::had_no_address(why) || why.starts_with(kUnknown)) return false;
  return body.error();
}

// The holder's name is then the address itself. If the daemon does not hear of it, it finds by
// itself that the interface is gone.
void DaemonClient::release_unnamed(Ipv4Addr address) const {
  (void)ask(daemon_client::release(address.text(), address), timeouts_.call);
}

Result<Allocation, Fault> DaemonClient::default_subnet() const {
  const HttpCall call = daemon_client::default_subnet();
  auto body = ask(call, timeouts_.call);
  if (!body) return body.error();
  return parse_cidr(call.target, *body);
}

// The daemon installs its firewall rules before it answers, which takes long on a busy host.
Result<void, Fault> DaemonClient::expose(Cidr address) const {
  auto body = ask(daemon_client::expose(address), timeouts_.allocate);
  if (!body) return body.error();
  return {};
}

Result<void, Fault> DaemonClient::add_name(const std::string& container, const IpAddr& address,
                                           const std::string& name,
                                           daemon_client::NameRole role) const {
  const auto body = ask(daemon_client::add_name(container, address, name, role), timeouts_.name);
  // Without names there is none to give.
  if (body || body.error().msg.starts_with(kUnknown)) return {};
  return body.error();
}

void DaemonClient::remove_names(const std::string& container,
                                std::optional<Ipv4Addr> address) const {
  (void)ask(daemon_client::remove_names(container, address), timeouts_.name);
}

std::optional<DaemonClient::NameServer> DaemonClient::name_server() const {
  const auto address = ask(daemon_client::name_server(), timeouts_.name);
  if (!address) return std::nullopt;
  const auto domain = ask(daemon_client::name_domain(), timeouts_.name);
  if (!domain) return std::nullopt;
  NameServer out{.address = std::string(trim(*address)), .search = {std::string(trim(*domain))}};
  // An older weaver does not know this request.
  const auto others = ask(daemon_client::search_domains(), timeouts_.name);
  for (const std::string_view other : split(others ? trim(*others) : "", ' '))
    if (!other.empty()) out.search.emplace_back(other);
  return out;
}

Result<void, Fault> DaemonClient::ready() const {
  auto reply = io::fetch(address_, {.method = "GET",
                                    .target = "/readyz",
                                    .headers = {},
                                    .form = {},
                                    .body = {},
                                    .timeout = deadline_.left(timeouts_.call),
                                    .body_max = kReplyMax});
  if (!reply) {
    // Frames between hosts pass through the daemon, so without it containers are cut off, too.
    Fault fault = unreachable(reply.error());
    fault.code = FaultCode::limited;
    return fault;
  }
  if (reply->status == kOk) return {};
  return Fault{FaultCode::not_available,
               "the daemon weaver at " + address_.text() +
                   " is not ready: " + std::string(trim(reply->body)),
               "see weave status"};
}

}  // namespace weft::cni
