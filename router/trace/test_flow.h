// SPDX-License-Identifier: Apache-2.0
// One request that the target's kernel or DNS server answers, and its repetitions. Its sockets
// belong to the network namespace in which it was opened.
#pragma once

#include <optional>
#include <set>
#include <span>

#include "base/os/unique_fd.h"
#include "base/time_point.h"
#include "router/trace/frame_socket.h"

namespace weft::trace {

struct FlowSpec {
  Probe probe;
  IpAddr source;
  int device = 0;
  MacAddr mac{};  // of that device
  std::uint16_t port = 0;
  bool full_size = false;    // as large as the path's MTU is known to be
  std::size_t size_max = 0;  // of such a request; 0: no limit
  Bytes query{};             // of a datagram
};

class TestFlow {
 public:
  static Result<TestFlow> open(FlowSpec spec);

  // Forgets the previous answer.
  void send();
  void read();
  int fd() const { return frames_ ? frames_->fd() : (raw_.valid() ? raw_ : bound_).value(); }

  bool answered() const { return answered_; }
  bool works() const { return answered_ && !refused_; }
  const FlowSpec& spec() const { return spec_; }
  const Endpoint& client() const { return client_; }
  std::size_t size() const { return size_; }  // of a full-size request
  // The largest IP packet that the answer's MSS allows; 0: it has none.
  std::size_t segment_max() const { return segment_max_; }
  const Bytes& answer() const { return answer_; }          // to a datagram
  const std::set<MacAddr>& macs() const { return macs_; }  // that answer a neighbor request

 private:
  explicit TestFlow(FlowSpec spec) : spec_(std::move(spec)), client_{spec_.source} {}
  Result<> open_sockets();
  void on_packet(ByteView bytes);

  FlowSpec spec_;
  Endpoint client_;
  std::optional<FrameSocket> frames_;
  UniqueFd bound_;  // also keeps applications off the client's port
  UniqueFd raw_;
  bool answered_ = false, refused_ = false;
  std::size_t size_ = 0, segment_max_ = 0;
  Bytes answer_;
  std::set<MacAddr> macs_;
};

// Returns when all have an answer, or the time is over.
void await_answers(std::span<TestFlow> flows, Duration limit);

}  // namespace weft::trace
