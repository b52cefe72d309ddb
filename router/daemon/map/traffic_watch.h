// SPDX-License-Identifier: Apache-2.0
// Decides when the containers' sockets are read: while somebody requests container connections, at
// most every other second, and so rarely that it takes a fiftieth of a core. Nobody asks: nothing
// is read or remembered.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <vector>

#include "router/daemon/map/traffic_reader.h"
#include "router/io/event_loop.h"
#include "router/io/helper_thread.h"

namespace weft::daemon {

class TrafficWatch {
 public:
  using Answer = std::function<void(const Traffic&)>;

  // `loop` outlives this.
  TrafficWatch(io::EventLoop& loop, TrafficReader::Sources sources);
  TrafficWatch(const TrafficWatch&) = delete;
  TrafficWatch& operator=(const TrafficWatch&) = delete;

  // Answers at once if a reading is fresh, else when there is one: after a second at first, since
  // it takes two to know a speed.
  void ask(Answer answer);

 private:
  void on_timer();
  void read();
  void on_read(Duration took, Traffic traffic, bool compared);

  io::EventLoop& loop_;
  TrafficReader::Sources sources_;
  std::shared_ptr<TrafficReader> reader_;  // used by the helper thread alone; none: nobody asks
  std::optional<Traffic> latest_;
  TimePoint fresh_until_, asked_at_;
  bool reading_ = false;
  std::vector<Answer> waiting_;
  io::HelperThread helper_;
  io::Timer timer_;
};

}  // namespace weft::daemon
