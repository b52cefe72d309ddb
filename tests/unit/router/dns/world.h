// SPDX-License-Identifier: Apache-2.0
// DNS servers on loopback: those that weaver asks, with answers of the test's choice, and
// queries to send to them.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include <doctest/doctest.h>

#include "router/dns/core/message.h"
#include "router/dns/framing.h"
#include "router/io/tcp.h"
#include "router/io/udp.h"
#include "tests/unit/router/io/io_test.h"

namespace weft::dns {

inline Bytes question(const std::string& hex_name, std::uint16_t id = 7) {
  Bytes out;
  Writer(out).u16(id).u16(0x0100).u16(1).u16(0).u16(0).u16(0);
  append(out, *from_hex(hex_name));
  Writer(out).u16(dns::kTypeA).u16(dns::kClassIn);
  return out;
}
inline const std::string kExample = "076578616d706c65047465737400";  // example.test
inline const std::string kWeb = "0377656200";                        // web

// A port that the kernel finds free for UDP may be taken for TCP, as by a connection that has
// ended.
inline Endpoint free_for_udp_and_tcp(io::EventLoop& loop) {
  constexpr int kTries = 100;
  for (int tries = 1;; ++tries) {
    const Endpoint at = io::UdpSocket::open(loop, io::kAnyPort).value()->endpoint();
    if (tries == kTries || io::TcpListener::open(loop, at, [](auto) {})) return at;
  }
}

// One of a host's own DNS servers, over UDP and TCP.
class MockServer {
 public:
  // Returns the answer; an empty one is not sent.
  using Answer = std::function<Bytes(ByteView question)>;

  MockServer(io::EventLoop& loop, Answer by)
      : answer_(std::move(by)),
        udp_(io::UdpSocket::open(loop, free_for_udp_and_tcp(loop)).value()) {
    udp_->start([this](std::span<const io::ReceivedDatagram> batch) {
      for (const io::ReceivedDatagram& datagram : batch) {
        ++asked;
        const Bytes answer = answer_(datagram.bytes);
        if (answer.empty()) continue;
        const io::OutgoingDatagram out{.to = datagram.from, .from = {}, .bytes = answer};
        udp_->send({&out, 1}, nullptr);
      }
    });
    tcp_ = io::TcpListener::open(loop, udp_->endpoint(), [this](auto stream) {
             streams_.push_back(std::move(stream));
             io::TcpStream& client = *streams_.back();
             client.start({.on_data =
                               [this, &client](ByteView bytes) {
                                 reader_.feed(bytes);
                                 while (const auto message = reader_.next()) {
                                   ++asked;
                                   (void)client.write(framed(answer_(*message)));
                                 }
                               },
                           .on_closed = nullptr,
                           .on_drained = nullptr});
           }).value();
  }
  Endpoint at() const { return udp_->endpoint(); }
  int asked = 0;

 private:
  Answer answer_;
  std::unique_ptr<io::UdpSocket> udp_;
  std::unique_ptr<io::TcpListener> tcp_;
  std::vector<std::unique_ptr<io::TcpStream>> streams_;
  MessageReader reader_;
};

inline Bytes silence(ByteView) {
  return {};
}

inline MockServer::Answer addresses(std::vector<IpAddr> all) {
  return [all = std::move(all)](ByteView message) {
    Bytes out;
    dns::write_answer(dns::parse_question(message).value(),
                      {.authoritative = false, .addresses = all, .ttl = 60}, dns::kMessageMax, out);
    return out;
  };
}

inline MockServer::Answer failure(dns::Rcode rcode) {
  return [rcode](ByteView message) {
    Bytes out;
    dns::write_refusal(message, rcode, out);
    return out;
  };
}

}  // namespace weft::dns
