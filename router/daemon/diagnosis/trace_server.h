// SPDX-License-Identifier: Apache-2.0
// Traces another host's test packets on this one, at that host's request.
#pragma once

#include <array>
#include <functional>
#include <memory>
#include <set>
#include <string>

#include "router/io/event_loop.h"
#include "router/io/helper_thread.h"
#include "router/trace/core/trace_slots.h"

namespace weft::trace {
class PacketTrace;
}

namespace weft::daemon {

class TraceServer {
 public:
  struct Parts {
    io::EventLoop& loop;  // outlives this
    std::string bridge;
    std::function<std::set<MacAddr>(PeerName)> macs_of;  // from which that host's frames come
    std::function<void(PeerName, trace::TraceReply)> reply;
  };
  explicit TraceServer(Parts parts);

  // Replies in a later turn of the loop, if at all.
  void on_request(PeerName asker, const trace::TraceRequest& request);

 private:
  using Traces = std::array<std::unique_ptr<trace::PacketTrace>, trace::TraceSlots::kCount>;

  void stop(std::size_t slot);
  void on_deadline();

  Parts parts_;
  trace::TraceSlots slots_;
  std::shared_ptr<Traces> traces_;  // only the helper thread uses them
  std::size_t unanswered_ = 0;
  io::Timer timer_;
  io::HelperThread helper_;
};

}  // namespace weft::daemon
