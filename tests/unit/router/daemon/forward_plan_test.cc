// SPDX-License-Identifier: Apache-2.0
#include "router/daemon/routes/plan/forward_plan.h"

#include <doctest/doctest.h>

#include "router/host/linux/nft_language.h"
#include "router/routes/prefixes.h"

namespace weft::daemon::forward_plan_test {
namespace {

IpNet net_of(std::string_view text) {
  return IpNet::parse(text).value_or(IpNet());
}

struct Router {
  void serve(std::string_view prefix) {
    decisions.push_back({.wanted = {.prefix = net_of(prefix)}, .state = routes::State::gateway});
  }
  linux_net::ForwardRules rules() const {
    auto out = plan_routes(decisions, settings, around).filters.at(Family::ipv4);
    const auto text = linux_net::render_inbound_filter(out) +
                      linux_net::render_inbound_additions(out) +
                      linux_net::render_invalid_filter(out);
    CHECK(linux_net::compile_nft(text, 1).has_value());
    return out;
  }
  bool admits(const std::string& device, const std::string& source) const {
    auto admitted = rules().admitted;
    const IpAddr from = net_of(source + "/32").addr();
    return routes::any_contains(admitted[device], from) || routes::any_contains(admitted[""], from);
  }

  std::vector<routes::Decision> decisions;
  RouteSettings settings{
      .bridge = "weave",
      .subnets = {{Family::ipv4, {{.address = Cidr::parse("10.32.0.1/12").value_or(Cidr())}}}}};
  RouteSurroundings around{
      .own_routes = {{net_of("0.0.0.0/0"), "wan"}, {net_of("192.168.2.0/24"), "lan"}}};
};

TEST_CASE("forward plan: a gateway admits each part of its prefix where its route leads") {
  Router host;
  host.serve("0.0.0.0/0");
  CHECK_FALSE(host.admits("lan", "192.168.2.9"));
  host.serve("192.168.0.0/16");
  CHECK(host.admits("lan", "192.168.2.9"));
  CHECK(host.admits("wan", "192.168.3.9"));
  CHECK_FALSE(host.admits("wan", "192.168.2.9"));
  CHECK_FALSE(host.admits("lan", "192.168.3.9"));
  CHECK_FALSE(host.admits("wan", "203.0.113.9"));
  host.around.own_routes.push_back({.to = net_of("192.168.0.0/16"), .rejects = true});
  CHECK_FALSE(host.admits("wan", "192.168.3.9"));
  host.around.policy_routes = {net_of("0.0.0.0/0"), net_of("192.168.4.0/24")};
  CHECK(host.admits("vpn", "192.168.4.9"));
  CHECK_FALSE(host.admits("vpn", "192.168.5.9"));
}

TEST_CASE("forward plan: another host admits only an unmasqueraded network that it is on") {
  Router host;
  host.decisions = {{.wanted = {.prefix = net_of("192.168.2.0/24")}, .state = routes::State::local},
                    {.wanted = {.prefix = net_of("192.168.3.0/24"), .masquerade = false},
                     .state = routes::State::active,
                     .pieces = {net_of("192.168.3.0/24")}}};
  CHECK_FALSE(host.admits("lan", "192.168.2.9"));
  host.decisions.front().wanted.masquerade = false;
  CHECK(host.admits("lan", "192.168.2.9"));
  CHECK_FALSE(host.admits("wan", "192.168.3.9"));
}

TEST_CASE("forward plan: any lifts the inbound filter, but not that of late packets") {
  Router host;
  host.settings.forward_from = {IpNet::all(Family::ipv6)};
  CHECK_FALSE(linux_net::render_inbound_filter(host.rules()).empty());
  host.settings.forward_from = {IpNet::all(Family::ipv4)};
  CHECK(linux_net::render_inbound_filter(host.rules()).empty());
  CHECK(host.rules().masqueraded_from == std::vector{net_of("10.32.0.0/12")});
}

TEST_CASE("forward plan: only forward-from admits Docker's networks, and only by a subnet") {
  using Names = std::vector<std::string>;
  Router host;
  host.settings.bridges = {.local = {"docker0", "virbr0"}, .uplinked = {"br0"}};
  host.settings.docker_bridges = {"br0", "docker0", "weave"};
  CHECK(host.rules().docker_bridges.empty());
  host.settings.docker_block = Cidr::parse("10.32.1.0/24");
  host.settings.no_masquerade = {net_of("172.16.0.0/12")};
  CHECK(host.rules().docker_bridges == Names{"docker0"});
  CHECK(host.rules().admitted_devices == Names{"virbr0"});
  CHECK(host.rules().listed.empty());
  host.settings.forward_from = {IpNet::all(Family::ipv4), net_of("172.17.0.0/16")};
  CHECK(host.rules().listed == std::vector{net_of("172.17.0.0/16")});
  CHECK(is_named_like_dockers("br-0123456789ab"));
  CHECK_FALSE(is_named_like_dockers("br-lan"));
}

TEST_CASE("forward plan: ClusterIPs include those of IPVS, but not the host's own network") {
  Router host;
  host.settings.service_ranges = {net_of("10.96.0.0/12"), net_of("fd96::/112")};
  const auto is_closed = [&](const std::string& own, const std::string& address) {
    host.settings.bridges = classify_interfaces(
        {{.index = {1}, .name = "eth0"}, {.index = {2}, .name = "kube-ipvs0", .kind = "dummy"}},
        {{{1}, net_of(own)}, {{2}, net_of("10.96.0.1/32")}}, "weave");
    return routes::any_contains(host.rules().cluster_ips, net_of(address + "/32").addr());
  };
  CHECK(is_closed("10.99.0.1/24", "10.96.0.1"));
  CHECK_FALSE(is_closed("10.99.0.1/24", "10.99.0.7"));
  CHECK(is_closed("10.99.0.1/8", "10.96.0.1"));
  CHECK_FALSE(is_closed("10.99.0.1/8", "10.99.0.1"));
}

TEST_CASE("forward plan: the filter can do without the modules for counters and rejections") {
  auto rules = Router().rules();
  rules.counts_drops = false;
  const auto text = linux_net::render_inbound_filter(rules) +
                    linux_net::render_inbound_additions(rules) +
                    linux_net::render_invalid_filter(rules);
  CHECK(linux_net::compile_nft(text, 1).has_value());
  for (const char* statement : {"counter", "reject"})
    CHECK(text.find(statement) == std::string::npos);
}

TEST_CASE("forward plan: a bridge needs no connection tracking until it has an address") {
  Router host;
  host.settings.subnets[Family::ipv4].clear();
  CHECK(linux_net::render_inbound_filter(host.rules()).empty());
  host.settings.bridges.own_addresses = {net_of("10.2.1.1/24"), net_of("fe80::1/64")};
  CHECK(host.rules().addresses == std::vector{net_of("10.2.1.1/24")});
  CHECK(linux_net::render_invalid_filter(host.rules()).empty());
}

TEST_CASE("forward plan: a bridge is local only if all its ports lead to guests") {
  const auto is_local = [](linux_net::Link port) {
    port.master = {2};
    return find_local_bridges({{.index = {1}, .name = "weave", .kind = "bridge"},
                               {.index = {2}, .name = "br0", .kind = "bridge"},
                               {.index = {3}, .name = "veth3", .kind = "veth", .master = {9}},
                               port},
                              "weave") == std::vector<std::string>{"br0"};
  };
  CHECK(is_local({.name = "veth1", .kind = "veth", .peer = {3}, .peer_is_elsewhere = true}));
  CHECK(is_local({.name = "weftdns7", .kind = "veth", .peer_is_elsewhere = true}));
  CHECK(is_local({.name = "vnet0", .kind = "tun"}));
  CHECK_FALSE(is_local({.name = "veth1", .kind = "veth", .peer = {3}}));
  CHECK_FALSE(is_local({.name = "eth0", .kind = "veth", .peer_is_elsewhere = true}));
  for (const char* kind : {"", "bond", "vlan", "vxlan", "tun"})
    CHECK_FALSE(is_local({.name = "up0", .kind = kind}));
}

}  // namespace
}  // namespace weft::daemon::forward_plan_test
