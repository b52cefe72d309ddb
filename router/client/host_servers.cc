// SPDX-License-Identifier: Apache-2.0
#include "router/client/host_servers.h"

#include <string>

#include "base/os/file.h"

namespace weft::host_servers {
namespace {

// systemd-resolved has the real ones in the second file; in the first it names itself.
constexpr const char* kFiles[]{"/etc/resolv.conf", "/run/systemd/resolve/resolv.conf"};
constexpr std::uint32_t kLoopback = 127;  // the first octet

}  // namespace

std::vector<Ipv4Addr> parse(std::string_view resolv_conf) {
  std::vector<Ipv4Addr> out;
  for (const std::string_view server : name_servers_in(resolv_conf)) {
    const auto address = Ipv4Addr::parse(server);
    const bool is_useful = address && address->value >> 24 != kLoopback;
    if (is_useful && out.size() < kServersMax) out.push_back(*address);
  }
  return out;
}

std::vector<Ipv4Addr> read() {
  for (const char* path : kFiles)
    if (auto servers = parse(os::text_or_empty(path)); !servers.empty()) return servers;
  return {};
}

SearchRules search_rules() {
  return search_rules_in(os::text_or_empty(kFiles[0]));
}

}  // namespace weft::host_servers
