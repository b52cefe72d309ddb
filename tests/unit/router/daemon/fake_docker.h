// SPDX-License-Identifier: Apache-2.0
// A daemon's part for Docker that only remembers what it is asked.
#pragma once

#include <functional>
#include <string>

#include "router/daemon/docker/docker_control.h"

namespace weft::daemon::fake {

class FakeDocker final : public DockerControl {
 public:
  DockerInfo info() const override { return at; }
  void set_up(const DockerRequest& request, Done done) override {
    requested = request;
    if (why_not.empty()) at.block = request.block ? request.block : Cidr::parse("10.40.1.0/24");
    if (request.servers) at.servers = *request.servers;
    if (request.search) at.search = *request.search;
    if (request.options) at.options = *request.options;
    done(why_not.empty() ? Result<void, Failure>() : Failure{why_not});
  }
  void take_back(std::function<void()> done) override {
    at.block.reset();
    done();
  }

  DockerInfo at{.api = "/run/docker.sock",
                .plugin = "/var/lib/weave/weaver.sock",
                .bridge = "weave",
                .mtu = 1410,
                .subnet = *Cidr::parse("10.32.0.0/12"),
                .gateway = Ipv4Addr::parse("10.40.0.1"),
                .block = {},
                .servers = {}};
  DockerRequest requested;
  std::string why_not;
};

}  // namespace weft::daemon::fake
