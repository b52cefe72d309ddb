// SPDX-License-Identifier: Apache-2.0
// Keeps bound sockets open while weaver restarts, so that what arrives meanwhile waits in them. It
// holds them for a restart within the process, and hands them to systemd's file descriptor store
// (sd_notify(3), sd_listen_fds(3)) for the next process.
#pragma once

#include <map>
#include <string>
#include <utility>
#include <vector>

#include "base/endpoint.h"

namespace weft::io {

class SocketStore {
 public:
  // Takes the sockets that the service manager has passed, and removes its variables.
  // `notify_socket`: where it listens; empty: there is none.
  explicit SocketStore(std::string notify_socket);
  SocketStore(const SocketStore&) = delete;
  SocketStore& operator=(const SocketStore&) = delete;
  ~SocketStore();

  // A new descriptor for the socket of this type (SOCK_DGRAM, SOCK_STREAM); -1: none is kept.
  int duplicate(int type, Endpoint at) const;
  void keep(int type, Endpoint at, int fd);
  // Of both types.
  void drop(Endpoint at);
  void drop_all_but(const std::vector<Endpoint>& wanted);
  // Whether the sockets may outlive this process.
  bool managed() const { return !notify_socket_.empty(); }

 private:
  std::string notify_socket_;
  std::map<std::pair<Endpoint, int>, int> kept_;  // by address and type
};

}  // namespace weft::io
