// SPDX-License-Identifier: Apache-2.0
#include "router/name_server/listener.h"

#include <algorithm>
#include <utility>

#include "router/names/message.h"

namespace weft::name_server {
namespace {

using names::Zone;

// A client that does not read its answers gets no more of them.
constexpr std::size_t kUnreadMax = 256UL * 1024;
// Questions that may come at once on one connection; more would keep the loop from other work.
constexpr int kAtOnceMax = 256;

}  // namespace

Result<> Listener::open(Endpoint at) {
  auto udp = io::UdpSocket::open(parts_.loop, at);
  if (!udp) return udp.error();
  auto tcp = io::TcpListener::open(parts_.loop, at, [this](std::unique_ptr<io::TcpStream> stream) {
    on_connection(std::move(stream));
  });
  if (!tcp) return tcp.error();
  udp_ = std::move(*udp);
  tcp_ = std::move(*tcp);
  udp_->start([this](std::span<const io::ReceivedDatagram> batch) { on_datagrams(batch); });
  return {};
}

void Listener::on_datagrams(std::span<const io::ReceivedDatagram> batch) {
  answers_.clear();
  places_.clear();
  for (const io::ReceivedDatagram& question : batch) {
    const std::size_t begin = answers_.size();
    switch (parts_.zone.respond(question.bytes, false, answers_)) {
      case Zone::Verdict::answered:
        ++counters_.local;
        places_.push_back({.to = question.from, .begin = begin, .end = answers_.size()});
        break;
      case Zone::Verdict::dropped:
        break;
      case Zone::Verdict::elsewhere:
        pass_on(question.from.ip, false, question.bytes,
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

void Listener::pass_on(IpAddr client, bool stream, ByteView message,
                       std::function<void(ByteView)> reply) {
  const auto refuse = [](ByteView question, names::Rcode why) {
    Bytes out;
    names::write_refusal(question, why, out);
    return out;
  };
  if (clients_ && !clients_->contains(client)) {
    return reply(refuse(message, names::Rcode::refused));
  }
  const Bytes failure = refuse(message, names::Rcode::server_failure);
  const auto done = [weak = weak_from_this(), reply = std::move(reply),
                     failure](std::optional<Bytes> answer) {
    const auto living = weak.lock();
    if (!living) return;
    ++(answer ? living->counters_.forwarded : living->counters_.failed);
    reply(answer ? *answer : failure);
  };
  if (!parts_.upstream.ask(client, stream, message, done)) done(std::nullopt);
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
  int count = 0;
  while (const auto message = client->reader.next()) {
    Bytes answer;
    const Zone::Verdict verdict = parts_.zone.respond(*message, true, answer);
    if (verdict == Zone::Verdict::answered) {
      ++counters_.local;
      reply(answer);
    } else if (verdict == Zone::Verdict::elsewhere) {
      pass_on(client->address, true, *message, reply);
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

}  // namespace weft::name_server
