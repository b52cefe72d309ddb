// SPDX-License-Identifier: Apache-2.0
// Docker in the running weaver: reserves the block of addresses that Docker gives out by itself,
// and has its containers named. Idle, and without a look at Docker, until `weave setup docker`.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>

#include "router/daemon/control.h"
#include "router/daemon/docker/docker_control.h"
#include "router/daemon/docker/docker_names.h"
#include "router/daemon/edges/host_network.h"
#include "router/daemon/names/name_service.h"
#include "router/daemon/options/options.h"

namespace weft::daemon {

class DockerService final : public DockerControl {
 public:
  // All outlive this; `stored` only the constructor.
  struct Parts {
    const Options& options;
    const StoredState& stored;
    PeerName self;
    io::EventLoop& loop;
    Control& control;
    HostNetwork& network;
    NameService& names;
    StateWriter& state;
  };
  explicit DockerService(const Parts& parts);

  // Nothing while nothing is set up.
  std::optional<DockerStatus> status() const;

  DockerPlace place() const override;
  void set_up(const DockerWish& wish, Done done) override;
  void take_back(std::function<void()> done) override;

 private:
  struct Claims;

  std::optional<Cidr> free_one(unsigned prefix_len) const;
  std::set<Ipv4Addr> reserved() const;
  // Who else has an address of the block; empty: nobody.
  std::string other_holder(Cidr block) const;
  void claim(Cidr block, Done done);
  void keep(const DockerSetup& setup, const Done& done);
  void change_setup(const DockerSetup& setup);
  void follow();

  const Options& options_;
  PeerName self_;
  io::EventLoop& loop_;
  Control& control_;
  HostNetwork& network_;
  NameService& names_;
  StateWriter& state_;
  DockerSetup setup_;
  bool claiming_ = false;
  std::unique_ptr<DockerNames> following_;
};

}  // namespace weft::daemon
