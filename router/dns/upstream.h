// SPDX-License-Identifier: Apache-2.0
// Forwards queries to other DNS servers, over UDP or TCP as they came, and hands back what they
// answer. dns::Forwarding decides whom to ask and when to give up.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <vector>

#include "base/rng.h"
#include "router/dns/core/forwarding.h"
#include "router/dns/framing.h"
#include "router/io/event_loop.h"
#include "router/io/tcp.h"
#include "router/io/udp_question.h"

namespace weft::dns {

// Of a query that is forwarded. Real ones have a tenth of it; it bounds the memory of the queue.
inline constexpr std::size_t kQuerySizeMax = 4096;

class Upstream {
 public:
  using Servers = std::vector<io::StreamAddress>;
  // The answer with the client's id; nothing: nobody has given one.
  using Done = std::function<void(std::optional<Bytes> answer)>;
  struct Parts {
    io::EventLoop& loop;
    Rng& rng;                          // for ids that nobody can guess
    std::function<Servers()> servers;  // to be asked now
    Duration patience;
  };

  explicit Upstream(Parts parts);
  Upstream(const Upstream&) = delete;
  Upstream& operator=(const Upstream&) = delete;

  // `message` has a whole header. False: the client has too many queries waiting, the message is
  // too long, or there is no server, and `done` is never called. Else it is called once, maybe from
  // inside this call.
  bool ask(IpAddr client, bool stream, ByteView message, const Done& done,
           Haste haste = Haste::patient);
  Servers servers() const { return parts_.servers(); }
  bool has_servers() const { return !servers().empty(); }
  // Whether the last few queries, one of them within a minute, have got no reply at all.
  bool is_silent() const;
  std::size_t open() const { return forwarding_.open(); }

 private:
  struct Connection {
    std::unique_ptr<io::TcpStream> stream;
    MessageReader reader;
  };
  struct Pending {
    Bytes message;  // with an id of our own
    std::uint16_t client_id = 0;
    bool stream = false;
    bool is_late = false;  // for its client
    Servers servers;
    Done done;
    std::vector<std::unique_ptr<io::UdpQuestion>> datagrams;
    std::vector<std::unique_ptr<Connection>> connections;
  };

  // A server that was sent a query.
  struct Asked {
    dns::OpenQuestion question;
    std::size_t server = 0;
  };

  void carry_out(dns::Forwarding::Steps steps);
  bool ask_one(Asked asked, Pending& pending);
  void on_connected(Asked asked, std::unique_ptr<io::TcpStream> stream);
  void on_answer(Asked asked, ByteView answer);
  void on_failure(Asked asked);
  void finish(dns::OpenQuestion question, std::optional<Bytes> answer);

  Parts parts_;
  dns::Forwarding forwarding_;
  std::size_t unanswered_ = 0;
  TimePoint unanswered_at_;
  // A hurried query has got no reply, so until then, further ones do not wait for theirs.
  TimePoint impatient_until_;
  // The servers know a former name, but were too slow for it, so no query is hurried until then.
  TimePoint patient_until_;
  Servers servers_;  // of the latest query
  std::map<dns::OpenQuestion, Pending> pending_;
  io::TcpConnector connector_;
  io::Timer timer_;
};

}  // namespace weft::dns
