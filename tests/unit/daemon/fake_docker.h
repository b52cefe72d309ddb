// SPDX-License-Identifier: Apache-2.0
// A daemon's part for Docker that only remembers what it is asked.
#pragma once

#include <functional>
#include <string>

#include "router/daemon/docker/docker_control.h"

namespace weft::daemon::fake {

class FakeDocker final : public DockerControl {
 public:
  DockerPlace place() const override { return at; }
  void set_up(const DockerWish& wish, Done done) override {
    wished = wish;
    if (why_not.empty()) at.block = wish.block ? wish.block : Cidr::parse("10.40.1.0/24");
    if (wish.servers) at.servers = *wish.servers;
    if (wish.search) at.search = *wish.search;
    if (wish.options) at.options = *wish.options;
    done(why_not);
  }
  void take_back(std::function<void()> done) override {
    at.block.reset();
    done();
  }

  DockerPlace at{.api = "/run/docker.sock",
                 .plugin = "/var/lib/weave/weaver.sock",
                 .bridge = "weave",
                 .mtu = 1410,
                 .subnet = *Cidr::parse("10.32.0.0/12"),
                 .gateway = Ipv4Addr::parse("10.40.0.1"),
                 .block = {},
                 .servers = {}};
  DockerWish wished;
  std::string why_not;
};

}  // namespace weft::daemon::fake
