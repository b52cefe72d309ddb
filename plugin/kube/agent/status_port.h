// SPDX-License-Identifier: Apache-2.0
// Privilege separation for weave-kube's HTTP port. weave-kube stays root, so an unprivileged child
// process listens and parses requests. All that it can send to its parent is the number of a page.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "base/http/http.h"
#include "base/os/unique_fd.h"
#include "plugin/kube/agent/log.h"
#include "router/io/http_address.h"
#include "router/io/readable_fd.h"

namespace weft::kube {

enum class Page : std::uint8_t { healthz, readyz, status, metrics };

// The child is this program again, with the arguments kStatusChild ADDRESS DESCRIPTOR.
inline constexpr const char* kStatusChild = "--status-child";
int run_status_child(const std::string& address, std::string_view descriptor);

class StatusPort {
 public:
  // Without an address it does nothing.
  StatusPort(std::optional<io::HttpAddress> address, Log log);

  // Starts the child, once. It waits for the port if that is taken, and exits when this process
  // does.
  void open();
  // Answers the child on this loop, for as long as the result lives.
  std::unique_ptr<io::ReadableFd> answer(io::EventLoop& loop,
                                         std::function<HttpResponse(Page)> pages) const;

 private:
  std::optional<io::HttpAddress> address_;  // none once it is open
  Log log_;
  UniqueFd ours_;
  // Stays open, so that ours never reports an end. The liveness probe notices a dead child.
  UniqueFd childs_;
};

}  // namespace weft::kube
