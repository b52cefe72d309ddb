// SPDX-License-Identifier: Apache-2.0
// What the HTTP API may ask about Docker, whose own bridge driver serves its containers on our
// bridge; beside control.h. Nothing of Docker is read before set_up(). Everything runs on the
// control thread.
#pragma once

#include <functional>
#include <optional>
#include <string>

#include "base/ip.h"
#include "base/result.h"

namespace weft::daemon {

// All by which `weave setup docker` makes Docker's network.
struct DockerInfo {
  std::string api;     // path of Docker's socket
  std::string plugin;  // path of ours, which answers for Weave's plugin
  std::string bridge;
  int mtu = 0;
  Cidr subnet;
  std::optional<Ipv4Addr> gateway;  // the bridge's address in the subnet
  std::optional<Cidr> block;        // whose addresses Docker gives out; none: nothing is set up
  std::string servers;              // that we have added to its "dns", between blanks
  std::string search{};             // likewise, to its "dns-search"
  std::string options{};            // and to its "dns-opts"
};

struct DockerRequest {
  std::optional<Cidr> block;  // of a network that is there; none: a free one
  unsigned prefix_len = 24;   // of a free one
  // As in DockerInfo; none: those that are known already.
  std::optional<std::string> servers, search, options;
  // Whether the client has gone away. A block is then no longer reserved for it.
  std::function<bool()> is_abandoned{};
};

class DockerControl {
 public:
  DockerControl() = default;
  DockerControl(const DockerControl&) = delete;
  DockerControl& operator=(const DockerControl&) = delete;
  virtual ~DockerControl() = default;

  using Done = std::function<void(const Result<void, Failure>&)>;

  virtual DockerInfo info() const = 0;
  // Reserves a block, and gives Docker's containers names from now on, also after a restart. It may
  // take until there are addresses.
  virtual void set_up(const DockerRequest& request, Done done) = 0;
  // Takes both back.
  virtual void take_back(std::function<void()> done) = 0;
};

}  // namespace weft::daemon
