// SPDX-License-Identifier: Apache-2.0
// Holds in the allocator what Docker assigns by itself: its block of addresses, and the addresses
// outside it that containers were given by --ip.
#pragma once

#include <functional>
#include <set>
#include <string>

#include "base/result.h"
#include "router/daemon/control/control.h"
#include "router/daemon/docker/docker_objects.h"

namespace weft::peer {
class Peer;
}

namespace weft::daemon {

class DockerLeases {
 public:
  // Fails if an address was refused. A claim that waits for another host goes on.
  using Done = std::function<void(const Result<void, Failure>&)>;

  // Whether Docker assigns the addresses already, so that denied ones must be fenced.
  enum class Use : bool { wanted, assigned };

  // Both outlive this.
  DockerLeases(Control& control, const peer::Peer& peer) : control_(control), peer_(peer) {}

  std::optional<Cidr> free_one(unsigned prefix_len) const;
  // Asks other hosts for addresses until free_one() finds a block, or none is to be expected.
  void make_room(unsigned prefix_len, std::function<void()> then);
  // Who else has an address of the block; empty: nobody.
  std::string other_holder(Cidr block) const;
  // Claims what is missing of it. Also fails while a claim waits.
  void reserve(Cidr block, Use use, Done done);
  void release(Cidr block, const std::function<void()>& done);

  void hold_gateway(Cidr gateway, Done done);

  // The container is to hold these addresses and no others. `done` comes only if any are claimed.
  void set_fixed(const std::string& id, const std::set<Ipv4Addr>& addresses, Done done);
  std::set<std::string> containers() const;  // that hold any
  std::set<Ipv4Addr> fixed(const std::string& id) const;

 private:
  void claim(const std::string& holder, const std::vector<Cidr>& addresses, Use use, Done done);

  Control& control_;
  const peer::Peer& peer_;
};

}  // namespace weft::daemon
