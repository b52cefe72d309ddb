// SPDX-License-Identifier: Apache-2.0
// Docker as `weave setup docker` sees it: its API over a unix socket, and files that it reads.
#pragma once

#include <optional>
#include <string>
#include <vector>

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

// Replaces a file at once, and keeps its owner and mode; a link stays one. Makes its folder.
// Returns why it cannot; empty: it is done.
std::string write_file(const std::string& path, const std::string& text);

}  // namespace weft::cli
