// SPDX-License-Identifier: Apache-2.0
// Reports this service's state to the service manager, by the datagrams of sd_notify(3): ready,
// stopping, and, if there is a watchdog, that the event loop still runs. Does nothing if no manager
// asked for it.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "router/io/event_loop.h"

namespace weft::io {

// The variables that the manager set in our environment, as text; empty: absent.
struct ServiceEnvironment {
  std::string notify_socket;  // NOTIFY_SOCKET: a path, or @name in the abstract namespace
  std::string watchdog_usec;  // WATCHDOG_USEC: it kills us after this silence
  std::string watchdog_pid;   // WATCHDOG_PID: the watched process; ignored if not us

  // Reads this process's variables and removes them: they are not meant for children.
  static ServiceEnvironment take();
};

// Reads a variable of this process and removes it; empty: absent.
std::string take_variable(const char* name);
// One datagram to the manager at `socket`, with a descriptor unless that is -1.
void notify_manager(const std::string& socket, std::string message, int passed_fd = -1);

class ServiceManager {
 public:
  ServiceManager(EventLoop& loop, ServiceEnvironment environment);

  // The service is ready. From now on the loop feeds the watchdog.
  void ready(std::string_view status);
  void stopping();

  // Half of the watchdog's timeout; none: there is no watchdog.
  std::optional<Duration> feeding_interval() const { return interval_; }

 private:
  void feed();
  void tell(std::string_view message) const;

  EventLoop& loop_;
  std::string socket_;
  std::optional<Duration> interval_;
  Timer timer_;
};

}  // namespace weft::io
