// SPDX-License-Identifier: Apache-2.0
// Connects traces to the mesh: carries the requests of `weave ping --from` to other hosts, and
// passes theirs to the TraceServer. docs/wire/trace.md.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>

#include "router/daemon/diagnosis/trace_server.h"
#include "router/dataplane/forwarding/ping_frame.h"
#include "router/io/http_server.h"

namespace weft::dataplane {
class Dataplane;
}

namespace weft::daemon {

class Control;
class Engine;

class TraceRelay {
 public:
  struct Parts {  // all of them outlive this
    io::EventLoop& loop;
    Engine& engine;
    dataplane::Dataplane& dataplane;
    Control& control;
    const std::string& bridge;
  };
  explicit TraceRelay(const Parts& parts);

  // For root's socket. It serves /trace, and leaves other paths to `rest`.
  io::HttpHandler handler(io::HttpHandler rest);

 private:
  struct Question {
    PeerName host;
    Bytes message;
    std::shared_ptr<io::HttpExchange> exchange;
  };

  HttpResponse find_host(const HttpRequest& request);
  void ask(const std::shared_ptr<io::HttpExchange>& exchange);
  void send_questions();
  void send(overlay::PathMessage kind, PeerName host, ByteView message);
  void on_message(overlay::PathMessage kind, PeerName host, ByteView message);
  void reply(PeerName asker, trace::TraceReply reply);
  std::set<MacAddr> macs_of(PeerName host) const;

  Parts parts_;
  TraceServer server_;
  std::map<std::uint64_t, Question> questions_;  // by ID, until their clients leave
  io::Timer timer_;
};

}  // namespace weft::daemon
