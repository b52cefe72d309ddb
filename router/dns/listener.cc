// SPDX-License-Identifier: Apache-2.0
#include "router/dns/listener.h"

#include <algorithm>
#include <utility>

#include "router/dns/core/message.h"

namespace weft::dns {
namespace {

// A client that does not read its answers gets no more of them.
constexpr std::size_t kUnreadMax = 256UL * 1024;
// Queries that may come at once on one connection; more would keep the loop from other work.
constexpr int kAtOnceMax = 256;

}  // namespace

Result<> Listener::open(Endpoint at) {
  auto accept = [this](std::unique_ptr<io::TcpStream> stream) {
    on_connection(std::move(stream));
  };
  auto udp = io::UdpSocket::open(parts_.loop, at, parts_.sockets);
  if (!udp) return udp.error();
  auto tcp =
      io::TcpListener::open(parts_.loop, at, accept, io::TcpProfile::ordinary, parts_.sockets);
  if (!tcp) {
    if (parts_.sockets != nullptr) parts_.sockets->drop(at);
    return tcp.error();
  }
  udp_ = std::move(*udp);
  tcp_ = std::move(*tcp);
  return {};
}

void Listener::start() {
  udp_->start([this](std::span<const io::ReceivedDatagram> batch) { on_datagrams(batch); });
}

dns::Client Listener::classify(const IpAddr& client) const {
  if (!clients_) return dns::Client::mesh;
  // This host sends from the address that it sends to.
  if (clients_->contains(client)) {
    return client == udp_->endpoint().ip ? dns::Client::host : dns::Client::mesh;
  }
  return parts_.classify ? parts_.classify(client) : dns::Client::stranger;
}

void Listener::on_datagrams(std::span<const io::ReceivedDatagram> batch) {
  answers_.clear();
  places_.clear();
  for (const io::ReceivedDatagram& question : batch) {
    const std::size_t begin = answers_.size();
    Asker asker{.address = question.from.ip, .kind = classify(question.from.ip)};
    if (clients_ && asker.kind != dns::Client::stranger) asker.transport = Transport::local_udp;
    switch (parts_.zone.respond(question.bytes, asker.transport, answers_, asker.kind)) {
      case Zone::Verdict::answered:
        ++counters_.local;
        places_.push_back({.to = question.from, .begin = begin, .end = answers_.size()});
        break;
      case Zone::Verdict::dropped:
        break;
      case Zone::Verdict::elsewhere:
        pass_on(asker, question.bytes,
                [weak = weak_from_this(), to = question.from](ByteView answer) {
                  const auto living = weak.lock();
                  if (!living) return;
                  const io::OutgoingDatagram datagram{.to = to, .from = {}, .bytes = answer};
                  living->udp_->send({&datagram, 1}, nullptr);
                });
        break;
    }
  }
  outgoing_.clear();
  for (const Answer& answer : places_) {
    const ByteView bytes = ByteView(answers_).subspan(answer.begin, answer.end - answer.begin);
    outgoing_.push_back({.to = answer.to, .from = {}, .bytes = bytes});
  }
  udp_->send(outgoing_, nullptr);
}

void Listener::pass_on(const Asker& asker, ByteView message, std::function<void(ByteView)> reply) {
  using dns::Unanswered;
  // The mesh's answer in place of the other servers', or else `otherwise`.
  const auto instead = [&zone = parts_.zone, asker](ByteView question, Unanswered why,
                                                    dns::Rcode otherwise) {
    auto answer = zone.respond_instead(question, asker.transport, asker.kind, why);
    if (!answer) dns::write_refusal(question, otherwise, answer.emplace());
    return std::move(*answer);
  };
  if (asker.kind == dns::Client::stranger || parts_.zone.is_internal(asker.address)) {
    return reply(instead(message, Unanswered::no_server, dns::Rcode::refused));
  }
  Upstream* own = parts_.upstream_of ? parts_.upstream_of(asker.address, asker.kind) : nullptr;
  Upstream& upstream = own != nullptr ? *own : parts_.upstream;
  const Unanswered failure = upstream.has_servers() ? Unanswered::failure : Unanswered::no_server;
  const auto done = [weak = weak_from_this(), reply = std::move(reply), asker, instead, failure,
                     question = to_bytes(message)](std::optional<Bytes> answer) {
    const auto living = weak.lock();
    if (!living) return;
    ++(answer ? living->counters_.forwarded : living->counters_.failed);
    if (!answer) return reply(instead(question, failure, dns::Rcode::server_failure));
    const auto ours = dns::rcode_of(*answer) == dns::Rcode::no_such_name
                          ? living->parts_.zone.respond_instead(
                                question, asker.transport, asker.kind, Unanswered::no_such_name)
                          : std::nullopt;
    reply(ours ? *ours : *answer);
  };
  const Haste haste = parts_.zone.asks_for_former_name(message, asker.kind, upstream.is_silent())
                          ? Haste::hurried
                          : Haste::patient;
  if (!upstream.ask(asker.address, asker.transport == Transport::tcp, message, done, haste))
    done(std::nullopt);
}

void Listener::on_connection(std::unique_ptr<io::TcpStream> stream) {
  const IpAddr address = stream->remote().ip;
  const auto of_client = std::count_if(connections_.begin(), connections_.end(),
                                       [&](const ClientPtr& c) { return c->address == address; });
  if (static_cast<std::size_t>(of_client) >= kConnectionsOfOneClientMax) return stream->abort();
  if (connections_.size() >= kConnectionsMax) connections_.pop_front();
  const auto client = std::make_shared<Client>();
  client->stream = std::move(stream);
  client->address = address;
  client->heard = parts_.loop.now();
  connections_.push_back(client);
  const std::weak_ptr<Client> weak = client;
  client->stream->start({.on_data = [this, weak](ByteView bytes) { on_bytes(weak, bytes); },
                         .on_closed = [this, weak](const Error&) { forget(weak); },
                         .on_drained = nullptr});
  idle_.arm(connections_.front()->heard + kIdleMax);
}

void Listener::on_bytes(const std::weak_ptr<Client>& from, ByteView bytes) {
  const ClientPtr client = from.lock();
  if (!client) return;
  client->heard = parts_.loop.now();
  connections_.remove(client);
  connections_.push_back(client);
  client->reader.feed(bytes);
  const auto reply = [from](ByteView answer) {
    if (const auto living = from.lock()) (void)living->stream->write(framed(answer));
  };
  const Asker asker{
      .address = client->address, .kind = classify(client->address), .transport = Transport::tcp};
  int count = 0;
  while (const auto message = client->reader.next()) {
    Bytes answer;
    const Zone::Verdict verdict =
        parts_.zone.respond(*message, asker.transport, answer, asker.kind);
    if (verdict == Zone::Verdict::answered) {
      ++counters_.local;
      reply(answer);
    } else if (verdict == Zone::Verdict::elsewhere) {
      pass_on(asker, *message, reply);
    }
    const bool floods = ++count > kAtOnceMax || client->stream->queued() > kUnreadMax;
    if (floods || verdict == Zone::Verdict::dropped) return forget(from);
  }
}

void Listener::forget(const std::weak_ptr<Client>& client) {
  if (const auto living = client.lock()) connections_.remove(living);
}

void Listener::close_idle() {
  const TimePoint now = parts_.loop.now();
  while (!connections_.empty() && connections_.front()->heard + kIdleMax <= now)
    connections_.pop_front();
  if (!connections_.empty()) idle_.arm(connections_.front()->heard + kIdleMax);
}

}  // namespace weft::dns
