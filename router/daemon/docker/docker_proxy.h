// SPDX-License-Identifier: Apache-2.0
// A read-only proxy for Docker's API, which runs in the root helper. Access to Docker's socket
// equals root, so the daemon gets four fixed queries, and answers without containers' secrets.
#pragma once

#include <atomic>
#include <memory>
#include <optional>
#include <string>

#include "base/os/unique_fd.h"

namespace weft::daemon {

// The target of an HTTP request that is one of those queries. Nothing else of it is passed on.
std::optional<std::string> allowed_docker_target(std::string_view request);

class DockerProxy {
 public:
  explicit DockerProxy(std::string socket) : socket_(std::move(socket)) {}

  // A connection for one request, served by a thread of its own. Sets errno if Docker is not
  // reachable, or if too many are open.
  UniqueFd connect() const;

 private:
  std::string socket_;
  std::shared_ptr<std::atomic<int>> open_ = std::make_shared<std::atomic<int>>(0);
};

}  // namespace weft::daemon
