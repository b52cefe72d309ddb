// SPDX-License-Identifier: Apache-2.0
// One address of the DNS server. Inner header of server.cc.
#pragma once

#include <list>

#include "base/endpoint.h"
#include "router/dns/server.h"
#include "router/io/udp.h"

namespace weft::dns {

class Listener : public std::enable_shared_from_this<Listener> {
 public:
  Listener(const Server::Parts& parts, Counters& counters, std::optional<IpNet> clients)
      : parts_(parts),
        counters_(counters),
        clients_(clients),
        idle_(parts.loop, [this] { close_idle(); }) {}

  Result<> open(Endpoint at);
  void start();  // to read datagrams

 private:
  struct Client {
    std::unique_ptr<io::TcpStream> stream;
    MessageReader reader;
    IpAddr address;
    TimePoint heard;
  };
  using ClientPtr = std::shared_ptr<Client>;

  void on_datagrams(std::span<const io::ReceivedDatagram> batch);
  void on_connection(std::unique_ptr<io::TcpStream> stream);
  void on_bytes(const std::weak_ptr<Client>& from, ByteView bytes);
  void forget(const std::weak_ptr<Client>& client);
  void close_idle();

  struct Asker {
    IpAddr address;
    dns::Client kind = dns::Client::stranger;
    Transport transport = Transport::udp;
  };
  dns::Client classify(const IpAddr& client) const;
  // Answers later by `reply`, or at once that nobody does.
  void pass_on(const Asker& asker, ByteView message, std::function<void(ByteView)> reply);

  const Server::Parts& parts_;
  Counters& counters_;
  std::optional<IpNet> clients_;
  std::unique_ptr<io::UdpSocket> udp_;
  std::unique_ptr<io::TcpListener> tcp_;
  std::list<ClientPtr> connections_;  // silent longest first
  io::Timer idle_;
  // Reused between batches.
  Bytes answers_;
  struct Answer {
    Endpoint to;
    std::size_t begin = 0, end = 0;  // of its bytes
  };
  std::vector<Answer> places_;
  std::vector<io::OutgoingDatagram> outgoing_;
};

}  // namespace weft::dns
