// SPDX-License-Identifier: Apache-2.0
// Which changes of interfaces and addresses are a reason to dial again, or to close connections.
#include "router/daemon/edges/uplink_watch.h"

#include <doctest/doctest.h>

namespace uplink_watch_test {

using namespace weft;
using namespace weft::daemon;

TEST_CASE("uplink watch: a new address or carrier counts, and the bridge and its ports do not") {
  std::vector<linux_net::Link> links{{.index = {2}, .name = "eth0", .running = true},
                                     {.index = {3}, .name = "weave", .running = true}};
  std::vector<linux_net::IfAddr> addresses{{{2}, *IpNet::parse("192.0.2.1/24")}};
  UplinkWatch watch;
  const auto look = [&] {
    return watch.on_look(links, addresses, "weave");
  };
  CHECK_FALSE(look().gained);
  links.push_back({.index = {4}, .name = "vethwepl1", .running = true});
  addresses.push_back({{3}, *IpNet::parse("10.32.0.1/12")});
  CHECK_FALSE(look().gained);
  links[0].running = false;
  CHECK(look().gone.empty());
  links[0].running = true;
  CHECK(look().gained);
  addresses[0].address = *IpNet::parse("192.0.2.2/24");
  const UplinkWatch::Change moved = look();
  CHECK(moved.gained);
  CHECK(moved.gone == std::set{*IpAddr::parse("192.0.2.1")});
}

TEST_CASE("uplink watch: a LAN is a private subnet, but not that of a VPN or of containers") {
  const std::vector<linux_net::Link> links{{.index = {2}, .name = "eth0"},
                                           {.index = {3}, .name = "docker0", .kind = "bridge"},
                                           {.index = {4}, .name = "wg0", .kind = "wireguard"},
                                           {.index = {5}, .name = "vmbr0", .kind = "bridge"},
                                           {.index = {6}, .name = "eth1", .master = {5}}};
  const auto net = [](std::string_view text) {
    return *IpNet::parse(text);
  };
  const std::vector<linux_net::IfAddr> addresses{{{2}, net("192.0.2.1/24")},
                                                 {{2}, net("10.128.0.2/32")},
                                                 {{3}, net("172.17.0.1/16")},
                                                 {{4}, net("10.8.0.1/24")},
                                                 {{5}, net("192.168.1.2/24")}};
  CHECK(lan_subnets(links, addresses, "weave") ==
        std::vector{net("10.128.0.2/20"), net("192.168.1.2/24")});
}

}  // namespace uplink_watch_test
