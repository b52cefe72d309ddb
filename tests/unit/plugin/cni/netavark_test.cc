// SPDX-License-Identifier: Apache-2.0
// The driver of podman's networks as far as it needs no namespace: decoding, refusals, answers.
#include "plugin/cni/core/netavark.h"

#include "netavark_calls.h"
#include "tests/unit/plugin/cni/fault_text.h"
#include "tests/unit/plugin/cni/net_admin.h"

using namespace weft;
using namespace weft::cni;

namespace {

NetavarkCall good_call(const std::string& text) {
  auto call = parse_netavark_call(text, "/run/netns/x");
  REQUIRE(call);
  REQUIRE_MESSAGE(!call->fault, (call->fault ? call->fault->msg : ""));
  return *call;
}

std::string refusal(const std::string& place, const std::string& value) {
  const auto call =
      parse_netavark_call(changed(kRecordedContainer, {{place, value}}), "/run/netns/x");
  if (!call) return call.error().msg;
  return call->fault ? call->fault->msg : "";
}

bool mentions(const std::string& text, const std::string& part) {
  return text.contains(part);
}

}  // namespace

TEST_CASE("netavark: the name `weave` alone makes the program a driver of podman's") {
  CHECK(role_of("/usr/lib/netavark/weave") == Role::netavark);
  CHECK(role_of("weave") == Role::netavark);
  CHECK(role_of("/opt/cni/bin/weave-net") == Role::network);
  CHECK(role_of("/opt/weave/weave-ipam") == Role::ipam);
  CHECK(role_of("/opt/weave/") == Role::network);
}

TEST_CASE("netavark: setup: podman's recorded call is read whole") {
  const NetavarkCall call = good_call(kRecordedContainer);
  CHECK(call.env.container_id.starts_with("342d14a134ad"));
  CHECK(call.env.ifname == "eth0");
  CHECK(call.env.netns == "/run/netns/x");
  CHECK(call.env.pod_name == "p1");
  CHECK(call.env.pod_namespace.empty());
  CHECK(call.conf.aliases == std::vector<std::string>{"al", "342d14a134ad", "foo"});
  CHECK(call.conf.name == "mesh");
  CHECK(call.conf.ipam.subnet == Cidr::parse("10.32.0.0/12"));
  CHECK(call.conf.default_route);
  CHECK(call.conf.anti_spoofing);
  CHECK(call.ports.empty());
}

TEST_CASE("netavark: setup: addresses, an internal network without names, and options") {
  const NetavarkCall call = good_call(
      changed(kRecordedContainer,
              {{"/network_options/static_ips", R"(["10.32.5.6"])"},
               {"/network_options/static_mac", R"("0e:00:00:00:00:01")"},
               {"/network_options/options", R"({"antiSpoofing": "false"})"},
               {"/network/internal", "true"},
               {"/network/dns_enabled", "false"},
               {"/network/network_interface", R"("weave2")"},
               {"/network/options", R"({"mtu": "1300", "weaveHttpAddr": "127.0.0.1:7000"})"}}));
  CHECK(call.conf.ips.at(0).addr == Ipv4Addr::parse("10.32.5.6"));
  CHECK(call.conf.mac == MacAddr::parse("0e:00:00:00:00:01"));
  CHECK_FALSE(call.conf.anti_spoofing);
  CHECK_FALSE(call.conf.default_route);
  CHECK_FALSE(call.names);
  CHECK(call.env.pod_name.empty());
  CHECK(call.conf.aliases.empty());
  CHECK(call.conf.bridge == "weave2");
  CHECK(call.conf.mtu == 1300);
  CHECK(call.conf.http_addr == "127.0.0.1:7000");
}

TEST_CASE("netavark: setup: what weaver cannot do is refused by its name") {
  struct Row {
    const char* place;
    const char* value;
    const char* named;
  };
  const Row rows[] = {
      {"/network", "null", "no network"},
      {"/network_options", "null", "no network_options"},
      {"/container_id", R"("../x")", "container_id"},
      {"/network_options/interface_name", R"("a/b")", "interface_name"},
      {"/network/name", R"("a b")", "network.name"},
      {"/network/ipv6_enabled", "true", "--ipalloc-range6"},
      {"/network/subnets", R"([{"subnet": "fd00::/64"}])", "fd00::/64"},
      {"/network/subnets/0/lease_range", R"({"start_ip": "10.32.0.9"})", "--ip-range"},
      {"/network/routes", R"([{"destination": "0.0.0.0/0"}])", "--route"},
      {"/network/network_dns_servers", R"(["192.0.2.53"])", "--dns"},
      {"/network/ipam_options/driver", R"("host-local")", "--ipam-driver"},
      {"/network/options", R"({"vlan": "7"})", "antiSpoofing, defaultRoute"},
      {"/network/options", R"({"mtu": "70000"})", "65535"},
      {"/network/options", R"({"mtu": 1300})", "must be a string"},
      {"/network_options/options", R"({"antiSpoofing": "perhaps"})", "true or false"},
      {"/network_options/static_ips", R"(["fd00:::5"])", "fd00:::5"},
      {"/network_options/static_mac", R"("ff:ff:ff:ff:ff:ff")", "unicast"},
  };
  for (const Row& row : rows) {
    CAPTURE(row.place);
    const std::string said = refusal(row.place, row.value);
    CHECK_MESSAGE(mentions(said, row.named), said);
  }
}

TEST_CASE("netavark: ports: ranges and protocols become single ports, within limits") {
  using Ports = std::vector<PublishedPort>;
  // `more` members of the recorded mapping.
  const auto with = [](const std::string& more) {
    const std::string port(kRecordedPort);
    return changed(kRecordedContainer,
                   {{"/port_mappings", port.substr(0, port.size() - 2) + ", " + more + "}]"}});
  };
  const std::string most = std::to_string(kPublishedPortsMax);
  CHECK(good_call(with(R"("range": 1)")).ports == Ports{{8080, 80, "tcp", ""}});
  CHECK(good_call(with(R"("range": 2, "protocol": "tcp,udp", "host_ip": "127.0.0.1")")).ports ==
        Ports{{8080, 80, "tcp", "127.0.0.1"},
              {8081, 81, "tcp", "127.0.0.1"},
              {8080, 80, "udp", "127.0.0.1"},
              {8081, 81, "udp", "127.0.0.1"}});
  CHECK(good_call(with(R"("host_ip": "0.0.0.0", "protocol": "", "range": 0)")).ports ==
        Ports{{8080, 80, "tcp", ""}});
  CHECK(good_call(with(R"("range": )" + most)).ports.size() == kPublishedPortsMax);
  const std::string refused[] = {R"("range": )" + most + R"(, "protocol": "tcp,udp")",
                                 R"("range": 65535)",
                                 R"("host_port": 65535, "range": 2)",
                                 R"("host_port": 0)",
                                 R"("container_port": 70000)",
                                 R"("protocol": "icmp")",
                                 R"("host_ip": ":::1")",
                                 R"("host_port": "8080")"};
  for (const std::string& more : refused) {
    CAPTURE(more);
    const auto call = parse_netavark_call(with(more), "");
    REQUIRE(call);
    CHECK(call->fault);
  }
}

TEST_CASE("netavark: status: what podman puts into resolv.conf and shows of the container") {
  const CniResult result{
      .interfaces = {{.name = "weave", .mac = "7a:00:00:00:00:01"},
                     {.name = "eth0", .mac = "0e:33:b1:54:9a:0d", .sandbox = "/run/netns/x"}},
      .ips = {{.address = "10.32.0.5/12", .gateway = "10.32.0.1", .interface = 1}},
      .routes = {},
      .dns = {
          .nameservers = {"10.32.0.1"}, .domain = "", .search = {"weave.local."}, .options = {}}};
  NetavarkCall call = good_call(kRecordedContainer);
  CHECK(status_block(call, result) ==
        nlohmann::json::parse(
            R"({"dns_search_domains":["weave.local"],"dns_server_ips":["10.32.0.1"],)"
            R"("interfaces":{"eth0":{"mac_address":"0e:33:b1:54:9a:0d","subnets":)"
            R"([{"gateway":"10.32.0.1","ipnet":"10.32.0.5/12"}]}}})"));
  call.names = false;
  const auto nameless = status_block(call, result);
  CHECK(nameless["dns_server_ips"].empty());
  CHECK(nameless["dns_search_domains"].empty());
}

TEST_CASE("netavark: info and create: as podman checks them") {
  const Bench bench;
  const auto info = parse_reply(run_driver(bench, {"info"}, ""));
  CHECK(info["api_version"] == "1.0.0");
  CHECK(info.contains("version"));
  const Reply created = run_driver(bench, {"create"}, kRecordedNetwork);
  REQUIRE_MESSAGE(created.exit_code == 0, created.out);
  auto expected = nlohmann::json::parse(kRecordedNetwork);
  expected["ipam_options"]["driver"] = "weave";
  CHECK(parse_reply(created) == expected);
  const auto refused_network = [&](const std::string& place, const std::string& value) {
    return error_of(run_driver(bench, {"create"}, changed(kRecordedNetwork, {{place, value}})));
  };
  CHECK(mentions(refused_network("/subnets/0/gateway", R"("10.32.0.9")"), "--gateway"));
  CHECK(mentions(refused_network("/ipv6_enabled", "true"), "--ipalloc-range6"));
}

TEST_CASE("netavark: create: without --subnet it is weaver's, if weaver answers") {
  const Bench bench;
  const std::string bare = changed(kRecordedNetwork, {{"/subnets", "null"}});
  CHECK(mentions(error_of(run_driver(bench, {"create"}, bare)), "weave launch"));
  FakeDaemon daemon(bench.socket());
  const auto created = parse_reply(run_driver(bench, {"create"}, bare));
  CHECK(created["subnets"][0]["subnet"] == "10.32.0.0/12");
}

TEST_CASE("netavark: errors: one object with the key `error` alone, whatever is wrong") {
  Bench bench;
  const std::string half = std::string(kRecordedContainer).substr(0, 300);
  for (const std::string& input :
       {std::string("{}"), half, std::string(), std::string(1 << 21, '[')}) {
    for (const char* command : {"setup", "teardown"})
      CHECK_FALSE(error_of(run_driver(bench, {command, "/run/netns/x"}, input)).empty());
  }
  CHECK(mentions(error_of(run_driver(bench, {"nonsense"}, "")), "setup and teardown"));
  CHECK(mentions(error_of(run_driver(bench, {"setup"}, kRecordedContainer)), "path"));
  CHECK(mentions(error_of(run_driver(bench, {"create", "x"}, kRecordedNetwork)), "no arguments"));
  bench.variables["_CONTAINERS_ROOTLESS_UID"] = "1000";
  CHECK(mentions(error_of(run_driver(bench, {"create"}, kRecordedNetwork)), "as root"));
  CHECK(mentions(error_of(run_driver(bench, {"setup", "/x"}, kRecordedContainer)), "as root"));
}

TEST_CASE("netavark: teardown: succeeds without daemon, namespace or sense in the network") {
  if (!has_net_admin()) return;
  const Bench bench;
  for (const std::string& input :
       {std::string(kRecordedContainer),
        changed(kRecordedContainer, {{"/network/options", R"({"vlan": "7"})"}})}) {
    const Reply reply = run_driver(bench, {"teardown", "/run/netns/wf-c-none"}, input);
    CHECK_MESSAGE(reply.exit_code == 0, reply.out);
    CHECK(reply.out.empty());
    CHECK(bench.files("pending").size() == 1);
  }
}

TEST_CASE("netavark: by hand: a person is told what the program is") {
  const auto by_hand = [](const std::vector<std::string>& arguments, bool terminal) {
    return is_called_by_hand({.role = Role::netavark, .arguments = arguments, .variable = {}},
                             terminal);
  };
  CHECK(by_hand({}, false));
  CHECK(by_hand({"--help"}, false));
  CHECK(by_hand({"setup", "/x"}, true));
  CHECK_FALSE(by_hand({"setup", "/x"}, false));
  CHECK_FALSE(by_hand({"nonsense"}, false));
  CHECK_FALSE(reads_stdin({.role = Role::netavark, .arguments = {"info"}, .variable = {}}));
  CHECK(mentions(explanation(Role::netavark), "podman network create"));
}
