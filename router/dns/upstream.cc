// SPDX-License-Identifier: Apache-2.0
#include "router/dns/upstream.h"

#include <utility>

#include "router/dns/core/message.h"

namespace weft::dns {
namespace {

constexpr Duration kImpatientFor = std::chrono::seconds(2);
constexpr Duration kPatientFor = std::chrono::minutes(30);

void tell_nobody(const std::optional<Bytes>& /*answer*/) {}

}  // namespace

Upstream::Upstream(Parts parts)
    : parts_(std::move(parts)),
      forwarding_(parts_.patience),
      connector_(parts_.loop),
      timer_(parts_.loop, [this] {
        dns::Forwarding::Steps steps;
        forwarding_.on_deadline(parts_.loop.now(), steps);
        carry_out(std::move(steps));
      }) {}

bool Upstream::ask(IpAddr client, bool stream, ByteView message, const Done& done, Haste haste) {
  if (message.size() > kQuerySizeMax) return false;
  Servers servers = parts_.servers();
  if (servers != servers_) {
    servers_ = servers;
    forwarding_.on_new_servers();
    unanswered_ = 0;
  }
  if (parts_.loop.now() < patient_until_) haste = Haste::patient;
  dns::Forwarding::Steps steps;
  const auto question = forwarding_.on_question(parts_.loop.now(), client.last_32_bits(),
                                                servers.size(), steps, haste);
  if (!question) return false;
  Pending& pending = pending_[*question];
  pending.message = to_bytes(message);
  pending.client_id = load_u16(message);
  pending.stream = stream;
  pending.servers = std::move(servers);
  // The query is sent all the same, because a reply to it ends the impatience.
  const bool fails_at_once = haste == Haste::hurried && parts_.loop.now() < impatient_until_;
  pending.done = fails_at_once ? tell_nobody : done;
  store_u16(pending.message, static_cast<std::uint16_t>(parts_.rng.next()));
  carry_out(std::move(steps));
  if (fails_at_once) done(std::nullopt);
  return true;
}

bool Upstream::is_silent() const {
  constexpr std::size_t kUnansweredMin = 3;
  return unanswered_ >= kUnansweredMin &&
         parts_.loop.now() < unanswered_at_ + kSilenceRememberedFor;
}

void Upstream::carry_out(dns::Forwarding::Steps steps) {
  // `steps` grows during the loop: a server that cannot be reached makes way for the next.
  for (std::size_t i = 0; i < steps.size(); ++i) {
    const auto [question, server, stays_open] = steps[i];
    const auto found = pending_.find(question);
    if (found == pending_.end()) continue;
    if (stays_open) {
      impatient_until_ = parts_.loop.now() + kImpatientFor;
      found->second.is_late = true;
      std::exchange(found->second.done, tell_nobody)(std::nullopt);
    } else if (!server) {
      ++unanswered_;
      unanswered_at_ = parts_.loop.now();
      finish(question, std::nullopt);
    } else if (!ask_one({question, *server}, found->second)) {
      forwarding_.on_failure(parts_.loop.now(), question, *server, steps);
    }
  }
  timer_.arm(forwarding_.next_deadline());
}

bool Upstream::ask_one(Asked asked, Pending& pending) {
  const io::StreamAddress& server = pending.servers[asked.server];
  if (pending.stream) {
    connector_.connect({.to = server, .from = {}, .timeout = parts_.patience},
                       [this, asked](Result<std::unique_ptr<io::TcpStream>> done) {
                         done ? on_connected(asked, std::move(*done)) : on_failure(asked);
                       });
    return true;
  }
  auto datagram = io::UdpQuestion::ask(parts_.loop, server, pending.message,
                                       [this, asked](const Result<ByteView>& answer) {
                                         answer ? on_answer(asked, *answer) : on_failure(asked);
                                       });
  if (!datagram) return false;
  pending.datagrams.push_back(std::move(*datagram));
  return true;
}

void Upstream::on_connected(Asked asked, std::unique_ptr<io::TcpStream> stream) {
  const auto found = pending_.find(asked.question);
  if (found == pending_.end()) return;
  auto& connections = found->second.connections;
  Connection& made = *connections.emplace_back(std::make_unique<Connection>());
  made.stream = std::move(stream);
  made.stream->start({.on_data =
                          [this, asked, &made](ByteView bytes) {
                            made.reader.feed(bytes);
                            if (const auto answer = made.reader.next()) on_answer(asked, *answer);
                          },
                      .on_closed = [this, asked](const Error&) { on_failure(asked); },
                      .on_drained = nullptr});
  if (!made.stream->write(framed(found->second.message))) on_failure(asked);
}

void Upstream::on_answer(Asked asked, ByteView answer) {
  const auto found = pending_.find(asked.question);
  if (found == pending_.end() || !dns::answers(found->second.message, answer)) return;
  unanswered_ = 0;
  impatient_until_ = {};
  const dns::Rcode rcode = dns::rcode_of(answer);
  if (rcode == dns::Rcode::server_failure || rcode == dns::Rcode::refused) {
    return on_failure(asked);
  }
  if (found->second.is_late && rcode == dns::Rcode::ok)
    patient_until_ = parts_.loop.now() + kPatientFor;
  Bytes out = to_bytes(answer);
  store_u16(out, found->second.client_id);
  dns::Forwarding::Steps steps;
  forwarding_.on_answer(parts_.loop.now(), asked.question, asked.server, steps);
  finish(asked.question, std::move(out));
  carry_out(std::move(steps));
}

void Upstream::on_failure(Asked asked) {
  dns::Forwarding::Steps steps;
  forwarding_.on_failure(parts_.loop.now(), asked.question, asked.server, steps);
  carry_out(std::move(steps));
}

// Its sockets end with this, also the one whose callback has brought us here.
void Upstream::finish(dns::OpenQuestion question, std::optional<Bytes> answer) {
  const auto pending = pending_.extract(question);
  pending.mapped().done(std::move(answer));
}

}  // namespace weft::dns
