// SPDX-License-Identifier: Apache-2.0
#include "router/daemon/options/dns_options.h"

#include <cmath>
#include <cstdlib>

#include <CLI/CLI.hpp>

#include "base/text.h"
#include "router/dns/core/domain_name.h"

namespace weft::daemon {
namespace {

using std::chrono::milliseconds;

constexpr std::uint64_t kTtlMax = 86'400;  // a day
constexpr milliseconds kPatienceMin{100}, kPatienceMax{60'000};

std::string not_used(std::string_view flag, const std::string& value, std::string_view why) {
  return std::string(flag) + " " + value + " is not used: " + std::string(why);
}

// As Go writes durations: "5s", "500ms", "1m30s"; a number alone is seconds.
std::optional<milliseconds> parse_duration(const std::string& text) {
  double total = 0;
  const char* at = text.c_str();
  while (*at != '\0') {
    char* end = nullptr;
    const double number = std::strtod(at, &end);
    if (end == at || !std::isfinite(number) || number < 0) return std::nullopt;
    const std::string rest = end;
    const std::string unit = rest.substr(0, rest.find_first_of("0123456789."));
    const double ms = unit == "ms"                  ? 1
                      : unit == "s" || unit.empty() ? 1000
                      : unit == "m"                 ? 60'000
                                                    : 0;
    if (ms == 0) return std::nullopt;
    total += number * ms;
    at = end + unit.size();
  }
  if (text.empty() || total > 1e9) return std::nullopt;
  return milliseconds(static_cast<std::int64_t>(total));
}

void take_domain(const std::string& text, DnsOptions& out) {
  const std::string domain = dns::lower_case(dns::with_dot(text));
  if (dns::is_domain_name(domain)) {
    out.domain = domain;
  } else {
    out.problems.push_back(
        not_used("--dns-domain", text, "it is not a valid domain; using " + out.domain));
  }
}

void take_listen_address(const std::string& text, DnsOptions& out) {
  // Weave's form without a port means 53.
  const auto at = Endpoint::parse(text.contains(':') ? text : text + ":53");
  const bool anywhere = text.starts_with(":") || (at && at->ip.any());
  if (at && at->ip.is_ipv4() && !anywhere && at->port != 0) {
    out.listen = at;
    return;
  }
  out.server_problems.push_back(not_used("--dns-listen-address", text,
                                         anywhere
                                             ? "it would serve anybody who can reach this host; "
                                               "the bridge's addresses are served already"
                                             : "expected address:port"));
}

void take_times(const GivenDns& given, DnsOptions& out) {
  if (!given.ttl.empty()) {
    const auto ttl = parse_u64(given.ttl);
    if (ttl && *ttl <= kTtlMax) {
      out.ttl = static_cast<std::uint32_t>(*ttl);
    } else {
      out.server_problems.push_back(
          not_used("--dns-ttl", given.ttl, "expected a number of seconds up to 86400"));
    }
  }
  if (given.patience.empty()) return;
  const auto patience = parse_duration(given.patience);
  if (patience && *patience >= kPatienceMin && *patience <= kPatienceMax) {
    out.patience = *patience;
  } else {
    out.server_problems.push_back(not_used("--dns-fallback-timeout", given.patience,
                                           "expected a duration from 100ms to 60s"));
  }
}

}  // namespace

void declare_dns(CLI::App& app, GivenDns& given) {
  app.add_flag("--dns", given.serve, "Serve DNS for containers on port 53 of the bridge");
  app.add_flag("--no-dns", given.no_dns, "Disable DNS: neither register nor replicate names");
  app.add_flag("--named", given.named,
               "Make this host reachable by name, and let it resolve other hosts' names");
  app.add_flag("--dns-via-exit", given.via_exit,
               "Resolve containers' outside names on their exit host");
  app.add_option("--dns-domain", given.domain, "Domain of container names (default: weave.local.)")
      ->type_name("DOMAIN");
  app.add_option("--dns-listen-address", given.listen,
                 "Serve DNS on this address as well as the bridge's")
      ->type_name("ADDRESS:PORT");
  app.add_option("--dns-ttl", given.ttl, "TTL of DNS answers (default: 1)")->type_name("SECONDS");
  app.add_option("--dns-fallback-timeout", given.patience,
                 "Timeout for upstream DNS servers (default: 5s)")
      ->type_name("DURATION");
  app.add_option("--resolv-conf", given.resolv_conf,
                 "File that lists the upstream DNS servers (default: /etc/resolv.conf)")
      ->type_name("FILE");
}

DnsOptions dns_options(const GivenDns& given) {
  DnsOptions out;
  out.names = !given.no_dns;
  // Weave has no --dns: its command lines name only the address.
  out.serve = (given.serve || given.named || !given.listen.empty()) && out.names;
  out.named = given.named && out.names;
  out.via_exit = given.via_exit;
  if (!given.domain.empty()) take_domain(given.domain, out);
  if (!given.listen.empty()) take_listen_address(given.listen, out);
  take_times(given, out);
  if (!given.resolv_conf.empty()) out.resolv_conf = given.resolv_conf;
  return out;
}

}  // namespace weft::daemon
