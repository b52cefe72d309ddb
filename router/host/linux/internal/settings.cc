// SPDX-License-Identifier: Apache-2.0
#include "router/host/linux/internal/settings.h"

#include <array>
#include <string>
#include <utility>

#include "router/host/linux/sysctl.h"

namespace weft::linux_net {
namespace {

using Setting = std::pair<std::string_view, std::string_view>;

// Seconds, seconds, probes: Weave's values.
constexpr std::array kQuickNeighbours{Setting{"base_reachable_time", "5"},
                                      Setting{"delay_first_probe_time", "2"},
                                      Setting{"ucast_solicit", "1"}};

template <std::size_t N>
Result<> write_all(const std::string& folder, const std::array<Setting, N>& settings) {
  for (const Setting& setting : settings) {
    const auto done = write_sysctl(folder + std::string(setting.first), setting.second);
    if (!done) return done.error();
  }
  return {};
}

}  // namespace

Result<> refuse_router_advertisements(std::string_view link) {
  constexpr std::array kSettings{Setting{"accept_ra", "0"}, Setting{"accept_redirects", "0"}};
  return write_all("net/ipv6/conf/" + std::string(link) + "/", kSettings);
}

Result<> quicken_arp(std::string_view link) {
  return write_all("net/ipv4/neigh/" + std::string(link) + "/", kQuickNeighbours);
}

bool derives_link_local_from_mac(std::string_view link) {
  const auto mode = read_sysctl("net/ipv6/conf/" + std::string(link) + "/addr_gen_mode");
  return mode && *mode == "0";
}

Result<> enable_ipv6(std::string_view link) {
  // Switching it on makes the link-local address, so that comes last.
  constexpr std::array kSettings{Setting{"accept_dad", "0"}, Setting{"autoconf", "0"},
                                 Setting{"addr_gen_mode", "0"}, Setting{"keep_addr_on_down", "1"},
                                 Setting{"disable_ipv6", "0"}};
  const std::string name(link);
  if (auto done = write_all("net/ipv6/conf/" + name + "/", kSettings); !done) return done;
  return write_all("net/ipv6/neigh/" + name + "/", kQuickNeighbours);
}

Result<> keep_other_addresses(std::string_view link) {
  constexpr std::array kSettings{Setting{"promote_secondaries", "1"}};
  return write_all("net/ipv4/conf/" + std::string(link) + "/", kSettings);
}

}  // namespace weft::linux_net
