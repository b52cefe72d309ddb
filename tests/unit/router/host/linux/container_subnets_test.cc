// SPDX-License-Identifier: Apache-2.0
#include "router/host/linux/container_subnets.h"

#include <doctest/doctest.h>

namespace weft::linux_net {

TEST_CASE("container subnets: a bridge with a network card is a LAN, not a container network") {
  std::vector<Link> links;
  const auto add = [&links](const char* name, const char* kind, IfIndex master = {}) {
    Link link;
    link.index = IfIndex{static_cast<int>(links.size()) + 1};
    link.name = name;
    link.kind = kind;
    link.master = master;
    return links.emplace_back(link).index;
  };
  const IfIndex docker = add("docker0", "bridge"), lan = add("br0", "bridge");
  const IfIndex ours = add("weave", "bridge");
  add("veth1", "veth", docker);
  add("veth2", "veth", lan);
  add("eth0", "", lan);
  const auto net = [](const char* text) {
    return IpNet(Cidr::parse(text).value());
  };
  const std::vector<IfAddr> addresses{{.link = docker, .address = net("172.17.0.1/16")},
                                      {.link = lan, .address = net("192.168.1.2/24")},
                                      {.link = ours, .address = net("10.32.0.1/12")}};
  CHECK(container_subnets(links, addresses, "weave") == std::vector{net("172.17.0.0/16")});
}

}  // namespace weft::linux_net
