// SPDX-License-Identifier: Apache-2.0
#include "router/daemon/edges/bridge_drift.h"

#include <doctest/doctest.h>

namespace bridge_drift_test {

using namespace weft;
using namespace weft::daemon;
using linux_net::Link;

namespace {

const MacAddr kMac{0x7a9febb60c6e};
const Cidr kGateway = *Cidr::parse("10.32.0.1/12");
const IpNet kGateway6 = *IpNet::parse("fd10:32::a20:1/108");
const IpNet kLinkLocal = *IpNet::parse("fe80::789f:ebff:feb6:c6e/64");

// A host on which all is as it ought to be: bridge, TAP device, one container's end.
struct Host {
  std::vector<Link> links{
      {.index = {1}, .name = "lo", .up = true, .loopback = true},
      {.index = {4}, .name = "weave", .kind = "bridge", .mac = kMac, .mtu = 1410, .up = true},
      {.index = {5}, .name = "vethwe-tap", .kind = "tun", .mtu = 1410, .up = true, .master = {4}},
      {.index = {7},
       .name = "vethweplabc",
       .kind = "veth",
       .up = true,
       .master = {4},
       .peer = {2},
       .peer_is_elsewhere = true}};
  std::vector<linux_net::IfAddr> addresses{{.link = {4}, .address = kGateway}};
  linux_net::CapturePort capture = linux_net::CapturePort::tap;
  std::vector<IpNet> desired{kGateway};

  BridgeDrift drift() const {
    return compare_bridge(
        {.name = "weave", .mac = kMac, .mtu = 1410, .capture = capture, .addresses = desired},
        links, addresses);
  }
  std::vector<IpNet> unrouted(const std::vector<linux_net::Route>& routes = {}) const {
    return addresses_without_route(desired, links[1], addresses, routes);
  }
  void add(const IpNet& address) { addresses.push_back({.link = {4}, .address = address}); }
  void expose(const IpNet& address) {
    add(address);
    desired.push_back(address);
  }
};

}  // namespace

TEST_CASE("bridge drift: a host as we set it up has none, whatever else is on it") {
  Host host;
  host.links.push_back({.index = {9}, .name = "docker0", .kind = "bridge"});
  host.links.push_back({.index = {10},
                        .name = "veth1234",
                        .kind = "veth",
                        .up = true,
                        .peer = {2},
                        .peer_is_elsewhere = true});
  host.addresses.push_back({.link = {4}, .address = *Cidr::parse("192.0.2.1/24")});
  CHECK(host.drift().texts.empty());
}

TEST_CASE("bridge drift: settings of the bridge and its port to the overlay") {
  Host host;
  std::string expected;
  SUBCASE("down") {
    host.links[1].up = false, expected = "up state";
  }
  SUBCASE("MTU") {
    host.links[1].mtu = 1500, expected = "MTU 1410";
  }
  SUBCASE("MAC") {
    host.links[1].mac = {2}, expected = "MAC 7a:9f:eb:b6:0c:6e";
  }
  SUBCASE("port down") {
    host.links[2].up = false, expected = "vethwe-tap's up state";
  }
  SUBCASE("port's MTU") {
    host.links[2].mtu = 1409, expected = "vethwe-tap's MTU";
  }
  SUBCASE("port unplugged") {
    host.links[2].master = {}, expected = "vethwe-tap as a port";
  }
  const BridgeDrift drift = host.drift();
  CHECK(drift.plumbing);
  CHECK(drift.texts == std::vector{expected});
}

TEST_CASE("bridge drift: the devices behind the kernel path's port") {
  Host host;
  host.capture = linux_net::CapturePort::kernel;
  host.links[2].name = "vethwe-bridge";
  host.links[2].mtu = 65521;
  host.links.push_back({.index = {8}, .name = "vethwe-user", .mtu = 1410, .up = true});
  host.links.push_back({.index = {9}, .name = "vethwe-relay", .mtu = 1410, .up = true});
  CHECK(host.drift().texts.empty());
  host.links[4].up = false;
  host.links[5].mtu = 1000;
  CHECK(host.drift().plumbing);
  CHECK(host.drift().texts ==
        std::vector<std::string>{"vethwe-user's up state", "vethwe-relay's MTU"});
}

TEST_CASE("bridge drift: addresses and containers' ends that were taken are named one by one") {
  Host host;
  host.addresses = {{.link = {1}, .address = kGateway}};
  host.links[3].master = {};
  const BridgeDrift drift = host.drift();
  CHECK_FALSE(drift.plumbing);
  CHECK(drift.addresses == std::vector<IpNet>{kGateway});
  REQUIRE(drift.pod_ends.size() == 1);
  CHECK(drift.texts == std::vector<std::string>{"address 10.32.0.1/12", "port vethweplabc"});
}

TEST_CASE("bridge drift: a container's end that is only being made is left alone") {
  Host host;
  host.links[3].master = {};
  host.links[3].up = false;
  CHECK(host.drift().texts.empty());
}

TEST_CASE("bridge drift: a deleted bridge gets all back") {
  Host host;
  host.links.erase(host.links.begin() + 1);
  for (Link& link : host.links)
    link.master = {};
  host.addresses.clear();
  const BridgeDrift drift = host.drift();
  CHECK(drift.plumbing);
  CHECK(drift.addresses.size() == 1);
  CHECK(drift.pod_ends.size() == 1);
}

TEST_CASE("bridge drift: a running bridge with IPv6 needs some link-local address") {
  Host host;
  host.links[1].running = true;
  CHECK(host.drift().texts.empty());
  host.expose(kGateway6);
  CHECK(host.drift().addresses == std::vector{kLinkLocal});
  SUBCASE("the kernel will create it") {
    host.links[1].running = false;
  }
  SUBCASE("it has another one") {
    host.add(*IpNet::parse("fe80::1/64"));
  }
  CHECK(host.drift().texts.empty());
}

TEST_CASE("bridge drift: each of our subnets needs one route, of its primary address") {
  Host host;
  host.links[1].running = true;
  host.expose(*IpNet::parse("10.32.0.2/12"));
  host.expose(*IpNet::parse("10.77.0.1/32"));
  host.add(*IpNet::parse("192.0.2.1/24"));
  host.add(kLinkLocal);
  CHECK(host.unrouted() == std::vector<IpNet>{kGateway});
  host.expose(kGateway6);
  CHECK(host.unrouted({{.to = IpNet(kGateway).subnet(), .link = {4}, .metric = 500}}) ==
        std::vector{kLinkLocal, kGateway6});
}

TEST_CASE("bridge drift: a bridge that is down or in a VRF needs no route in the main table") {
  Host host;
  CHECK(host.unrouted().empty());
  host.links[1].running = true;
  host.links[1].master = {9};
  CHECK(host.unrouted().empty());
}

}  // namespace bridge_drift_test
