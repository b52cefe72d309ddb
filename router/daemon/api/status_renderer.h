// SPDX-License-Identifier: Apache-2.0
// Formats status, report, metrics and map on a helper thread: in a large mesh that takes long
// enough to delay DNS and heartbeats. All waiting requests share one snapshot, taken after they
// came, and equal requests share one response.
#pragma once

#include <cstddef>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "router/daemon/control/control.h"
#include "router/io/helper_thread.h"
#include "router/io/http.h"

namespace weft::daemon {

// Runs on the helper thread, so it owns all else that it reads.
using Render = std::function<HttpResponse(const Snapshot&)>;
// Runs on the control thread, together with the snapshot.
using PrepareRender = std::function<Render()>;

class StatusRenderer {
 public:
  // Different requests that may wait for the next snapshot.
  static constexpr std::size_t kKindsMax = 32;
  // Of responses that clients have not read yet. A small response is always sent.
  static constexpr std::size_t kUnsentBytesMax = std::size_t{32} << 20;
  static constexpr std::size_t kSmallBytes = std::size_t{64} << 10;

  // Both outlive this.
  StatusRenderer(io::EventLoop& loop, Control& control) : control_(control), helper_(loop) {}

  // Requests with the same `kind` get the same response. Past a limit it is 503.
  void submit(std::shared_ptr<io::HttpExchange> exchange, const std::string& kind,
              PrepareRender prepare, gossip::Detail detail = gossip::Detail::full);

 private:
  struct Group {
    PrepareRender prepare;
    std::vector<std::shared_ptr<io::HttpExchange>> exchanges;
  };
  using Groups = std::map<std::string, Group>;

  void start();
  void deliver(const std::string& kind, std::shared_ptr<const HttpResponse> response);
  std::size_t unsent_bytes();

  Control& control_;
  Groups waiting_;
  gossip::Detail detail_ = gossip::Detail::brief;  // that those need
  Groups rendering_;
  std::vector<std::weak_ptr<const HttpResponse>> unsent_;
  io::HelperThread helper_;
};

}  // namespace weft::daemon
