// SPDX-License-Identifier: Apache-2.0
// A client of Docker's API on its unix socket.
#pragma once

#include <string>
#include <utility>

#include "base/json/json.h"
#include "router/cli/api.h"

namespace weft::cli {

class DockerClient {
 public:
  explicit DockerClient(std::string socket) : socket_(std::move(socket)) {}

  // A Failure has Docker's own words and status.
  Result<nlohmann::json, Failure> ask(const std::string& method, const std::string& target,
                                      const std::string& body = "") const;
  const std::string& socket() const { return socket_; }

 private:
  std::string socket_;
};

}  // namespace weft::cli
