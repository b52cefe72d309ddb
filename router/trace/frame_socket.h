// SPDX-License-Identifier: Apache-2.0
// A packet socket that sees a probe's frames on all devices of a namespace, and nothing else.
#pragma once

#include <vector>

#include "base/os/unique_fd.h"
#include "base/result.h"
#include "router/trace/core/sightings.h"

namespace weft::trace {

// Lets only the probe's packets into a packet socket or a raw socket.
Result<> filter_socket(int fd, const Probe& probe);

class FrameSocket {
 public:
  // In the calling thread's namespace.
  static Result<FrameSocket> open(const Probe& probe);

  int fd() const { return socket_.value(); }
  void send(int device, ByteView frame);
  // Appends the waiting frames. False: some were lost.
  bool read(std::vector<FrameSeen>& out);

 private:
  FrameSocket(const Probe& probe, UniqueFd socket) : probe_(probe), socket_(std::move(socket)) {}

  Probe probe_;
  UniqueFd socket_;
};

}  // namespace weft::trace
