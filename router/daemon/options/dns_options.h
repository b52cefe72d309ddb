// SPDX-License-Identifier: Apache-2.0
// The flags about names. They are Weave's, and old unit files have them: an invalid value is
// reported, and weaver still starts.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/endpoint.h"

namespace CLI {  // NOLINT(readability-identifier-naming): CLI11's
class App;
}

namespace weft::daemon {

struct DnsOptions {
  bool names = true;      // false: this host neither has names nor hears of others'
  bool serve = false;     // open port 53; `weave setup` does so, too
  bool named = false;     // also take an address, and resolve hosts' short names on this host
  bool via_exit = false;  // containers behind an exit host use its upstream servers
  std::string domain = "weave.local.";
  std::uint32_t ttl = 1;  // seconds
  std::chrono::milliseconds patience{5000};
  std::optional<Endpoint> listen;  // besides the bridge's addresses
  std::string resolv_conf = "/etc/resolv.conf";
  // Why a value is not used, a sentence each: of those that names need anywhere, and of those that
  // only the DNS server needs.
  std::vector<std::string> problems, server_problems;
};

struct GivenDns {
  bool serve = false, no_dns = false, named = false, via_exit = false;
  std::string domain, listen, ttl, patience, resolv_conf;
};

void declare_dns(CLI::App& app, GivenDns& given);
DnsOptions dns_options(const GivenDns& given);

}  // namespace weft::daemon
