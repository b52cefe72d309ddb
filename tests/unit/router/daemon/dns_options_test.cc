// SPDX-License-Identifier: Apache-2.0
#include "router/daemon/options/dns_options.h"

#include <doctest/doctest.h>

#include "router/daemon/options/options.h"

namespace dns_options_test {

using namespace weft;
using namespace weft::daemon;
using namespace std::chrono_literals;

namespace {

DnsOptions parsed(const std::vector<std::string>& arguments) {
  auto options = parse_options(arguments, {.host_name = "h"});
  REQUIRE(options.has_value());
  return options->dns;
}

}  // namespace

TEST_CASE("dns options: names travel, and no port opens, unless told otherwise") {
  CHECK(parsed({}).names);
  CHECK_FALSE(parsed({}).serve);
  CHECK(parsed({"--dns"}).serve);
  CHECK(parsed({"--dns-listen-address=127.0.0.1:53"}).serve);
  CHECK_FALSE(parsed({"--no-dns"}).names);
  CHECK_FALSE(parsed({"--no-dns", "--dns"}).serve);
}

TEST_CASE("dns options: an old unit file's values count") {
  const DnsOptions dns =
      parsed({"--dns-domain=Example.Lan", "--dns-listen-address=127.0.0.1:5353", "--dns-ttl=30",
              "--dns-fallback-timeout=30s500ms", "--resolv-conf=/run/resolv.conf"});
  CHECK(dns.domain == "example.lan.");
  CHECK(dns.listen == Endpoint::parse("127.0.0.1:5353"));
  CHECK(dns.ttl == 30);
  CHECK(dns.patience == 30'500ms);
  CHECK(dns.resolv_conf == "/run/resolv.conf");
  CHECK(dns.problems.empty());
  CHECK(dns.server_problems.empty());
  CHECK(parsed({"--dns-listen-address=10.1.2.3"}).listen == Endpoint::parse("10.1.2.3:53"));
  CHECK(parsed({"--dns-fallback-timeout=2.5s"}).patience == 2500ms);
}

TEST_CASE("dns options: a value that cannot be used is told, and no reason not to start") {
  const auto problem = [](const std::string& argument) {
    const DnsOptions dns = parsed({argument});
    const std::size_t problems = dns.problems.size() + dns.server_problems.size();
    REQUIRE_MESSAGE(problems == 1, argument);
    CHECK(dns.domain == "weave.local.");
    CHECK(dns.ttl == 1);
    CHECK(dns.patience == 5s);
    CHECK_FALSE(dns.listen.has_value());
    return dns.problems.empty() ? dns.server_problems.front() : dns.problems.front();
  };
  CHECK(problem("--dns-domain=a..b") ==
        "--dns-domain a..b is not used: it is not a valid domain; using weave.local.");
  for (const char* everybody : {":53", "0.0.0.0:53", "0.0.0.0"}) {
    CHECK(problem("--dns-listen-address=" + std::string(everybody)).find("anybody") !=
          std::string::npos);
  }
  for (const char* bad :
       {"--dns-listen-address=host:53", "--dns-listen-address=127.0.0.1:0", "--dns-ttl=-1",
        "--dns-ttl=1s", "--dns-ttl=100000", "--dns-fallback-timeout=soon",
        "--dns-fallback-timeout=1ms", "--dns-fallback-timeout=1h", "--dns-fallback-timeout=-5s",
        "--dns-fallback-timeout=1e400s"}) {
    CAPTURE(bad);
    CHECK(problem(bad).find("is not used") != std::string::npos);
  }
}

}  // namespace dns_options_test
