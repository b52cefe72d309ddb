// SPDX-License-Identifier: Apache-2.0
// TCP: a listener, a connector, and streams with a bounded write queue. The connector takes
// unix sockets as well.
// Callbacks come on the loop's thread, never from inside a call made here.
#pragma once

#include <functional>
#include <memory>
#include <optional>

#include "base/bytes.h"
#include "base/endpoint.h"
#include "router/io/event_loop.h"
#include "router/io/stream_address.h"

namespace weft::io {

// The bound of a stream's write queue; write() refuses more. Several whole topologies of a large
// mesh fit; a neighbour that lets this much pile up is not reading.
inline constexpr std::size_t kWriteQueueMax = 64 * 1024 * 1024;
// Time for which close() waits for the other side to read the queued bytes.
inline constexpr Duration kCloseGrace = std::chrono::seconds(2);

enum class TcpProfile : std::uint8_t {
  ordinary,
  // For connections that last for months, over paths that nobody has looked at: small segments
  // pass an MTU black hole, and a stable source address outlives IPv6's temporary ones.
  mesh_link,
};

class TcpStream {
 public:
  struct Handlers {
    std::function<void(ByteView)> on_data;
    // Called once: the other side closed (code refused, "closed by the peer") or the connection
    // broke. Not called after close().
    std::function<void(Error)> on_closed;
    // The write queue has become empty.
    std::function<void()> on_drained;
  };

  struct State;
  explicit TcpStream(std::shared_ptr<State> state);
  TcpStream(const TcpStream&) = delete;
  TcpStream& operator=(const TcpStream&) = delete;
  ~TcpStream();  // as close()

  // Begins to read. Call it once.
  void start(Handlers handlers);
  // Queues bytes; too_large, and nothing queued, if the queue is over its bound.
  Result<> write(ByteView bytes);
  std::size_t queued() const;
  // False while the kernel retransmits or probes, because the other end has not acknowledged.
  bool is_acknowledged() const;
  // The shortest that the kernel has measured in the last five minutes.
  std::optional<Duration> min_round_trip() const;
  // For a peer that is known to be alive behind a lossy path: the kernel gives up much later.
  // Afterward, a stream that is in a long back-off is closed.
  void set_patient(bool patient);
  // For a stream that carries many flows, which would share one window that each loss shrinks.
  // BBR ignores light loss. Where the kernel lacks it, nothing changes. Further calls cost nothing.
  void prefer_bbr();
  // For such a stream. TCP can take an outage for a very slow path, and then stall. So BBR is off
  // while the other end is silent, and the stream ends if its timer has measured the outage.
  void set_silent(bool silent);
  // Stops reading, sends what is queued (for at most kCloseGrace), then resets the connection, as
  // Weave does, so that no port lingers. No more callbacks.
  void close();
  // Resets at once, dropping what is queued. No more callbacks.
  void abort();

  // Zeros if the stream is not TCP.
  Endpoint local() const;
  Endpoint remote() const;

 private:
  std::shared_ptr<State> state_;
};

class SocketStore;

class TcpListener {
 public:
  using OnAccept = std::function<void(std::unique_ptr<TcpStream>)>;
  // 0.0.0.0 is every address of IPv4, :: of both families; port 0 is any (see endpoint()).
  // With `store` the socket is taken from there, or kept there.
  static Result<std::unique_ptr<TcpListener>> open(EventLoop& loop, Endpoint at, OnAccept on_accept,
                                                   TcpProfile profile = TcpProfile::ordinary,
                                                   SocketStore* store = nullptr);
  ~TcpListener();
  Endpoint endpoint() const;

  struct State;
  explicit TcpListener(std::shared_ptr<State> state);

 private:
  std::shared_ptr<State> state_;
};

// Connection attempts; destroying it drops those under way without a callback.
class TcpConnector {
 public:
  using OnDone = std::function<void(Result<std::unique_ptr<TcpStream>>)>;
  explicit TcpConnector(EventLoop& loop);
  TcpConnector(const TcpConnector&) = delete;
  TcpConnector& operator=(const TcpConnector&) = delete;
  ~TcpConnector();

  struct Attempt {
    StreamAddress to;
    Endpoint from;  // zeros: the kernel chooses
    Duration timeout = std::chrono::seconds(10);
    TcpProfile profile = TcpProfile::ordinary;
  };
  // The error contains the errno: ECONNREFUSED, ETIMEDOUT, ENETUNREACH, …
  // It is EACCES if a firewall has rejected a mesh link.
  void connect(const Attempt& attempt, const OnDone& done);

 private:
  struct State;
  std::shared_ptr<State> state_;
};

}  // namespace weft::io
