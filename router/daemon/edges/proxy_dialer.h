// SPDX-License-Identifier: Apache-2.0
// Opens the mesh's TCP connections through an HTTP proxy: resolves and dials the proxy, sends
// CONNECT, and reads the reply.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "base/http/proxy.h"
#include "gossip/link_id.h"
#include "router/io/resolver.h"
#include "router/io/tcp.h"

namespace weft::daemon {

class ProxyDialer {
 public:
  static constexpr std::chrono::seconds kReplyWithin{10};
  // Directories lock an account after a few wrong passwords.
  static constexpr std::chrono::minutes kRejectedPause{15};

  struct Handlers {
    // The proxy is connected. The owner starts the stream, and calls on_data() and on_closed()
    // while awaits() is true.
    std::function<void(gossip::LinkId, std::unique_ptr<io::TcpStream>)> on_stream;
    // `early`: the peer's first bytes, which came with the reply.
    std::function<void(gossip::LinkId, ByteView early)> on_open;
    std::function<void(gossip::LinkId, const std::string& reason)> on_failed;
  };
  // Dials from `from`, if the proxy has an address of that family.
  ProxyDialer(io::EventLoop& loop, HttpProxy proxy, Endpoint from, Handlers handlers);

  void dial(gossip::LinkId link, const std::string& target);
  void cancel(gossip::LinkId link) { attempts_.erase(link); }
  // Ends the pause after a rejected password.
  void resume() { paused_until_ = {}; }
  void cancel_all() { attempts_.clear(); }

  bool awaits(gossip::LinkId link) const { return attempts_.contains(link); }
  void on_data(gossip::LinkId link, ByteView bytes);
  void on_closed(gossip::LinkId link) { fail(link, "it closed the connection without a reply"); }

 private:
  struct Attempt {
    std::string target;
    std::vector<Endpoint> untried{};
    std::optional<TimePoint> deadline{};  // of the reply
    std::string reply{};
  };

  void on_resolved(gossip::LinkId link, const Result<std::vector<Endpoint>>& found);
  void connect_next(gossip::LinkId link);
  void on_connected(gossip::LinkId link, Result<std::unique_ptr<io::TcpStream>> stream);
  void expire();
  void fail(gossip::LinkId link, const std::string& why);

  io::EventLoop& loop_;
  HttpProxy proxy_;
  Endpoint from_;
  Handlers handlers_;
  std::map<gossip::LinkId, Attempt> attempts_;
  TimePoint paused_until_{};
  std::string rejection_;
  io::Resolver resolver_;
  io::TcpConnector connector_;
  io::Timer timer_;
};

}  // namespace weft::daemon
