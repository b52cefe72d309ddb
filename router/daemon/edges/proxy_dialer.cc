// SPDX-License-Identifier: Apache-2.0
#include "router/daemon/edges/proxy_dialer.h"

#include <utility>

namespace weft::daemon {

ProxyDialer::ProxyDialer(io::EventLoop& loop, HttpProxy proxy, Endpoint from, Handlers handlers)
    : loop_(loop),
      proxy_(std::move(proxy)),
      from_(from),
      handlers_(std::move(handlers)),
      resolver_(loop),
      connector_(loop),
      timer_(loop, [this] { expire(); }) {}

void ProxyDialer::dial(gossip::LinkId link, const std::string& target) {
  attempts_[link] = {.target = target};
  if (loop_.now() < paused_until_) return fail(link, rejection_);
  resolver_.resolve(
      proxy_.host, SocketFamilies{.ipv4 = true, .ipv6 = true},
      [this, link](const Result<std::vector<Endpoint>>& found) { on_resolved(link, found); });
}

void ProxyDialer::on_resolved(gossip::LinkId link, const Result<std::vector<Endpoint>>& found) {
  if (!awaits(link)) return;
  if (!found || found->empty()) return fail(link, "cannot resolve its name");
  attempts_.at(link).untried.assign(found->rbegin(), found->rend());
  connect_next(link);
}

void ProxyDialer::connect_next(gossip::LinkId link) {
  std::vector<Endpoint>& untried = attempts_.at(link).untried;
  const Endpoint to = untried.back().with_port(proxy_.port);
  untried.pop_back();
  // A local proxy often serves only clients on the loopback address.
  const bool bound = to.ip.family() == from_.ip.family() && !to.ip.loopback();
  connector_.connect(
      {.to = to, .from = bound ? from_ : Endpoint{}, .profile = io::TcpProfile::mesh_link},
      [this, link](Result<std::unique_ptr<io::TcpStream>> stream) {
        on_connected(link, std::move(stream));
      });
}

void ProxyDialer::on_connected(gossip::LinkId link, Result<std::unique_ptr<io::TcpStream>> stream) {
  if (!awaits(link)) return;
  Attempt& attempt = attempts_.at(link);
  if (!stream && !attempt.untried.empty()) return connect_next(link);
  if (!stream) return fail(link, to_string(stream.error()));
  attempt.deadline = loop_.now() + kReplyWithin;
  (void)(*stream)->write(as_bytes(proxy_.request(attempt.target)));  // the queue is empty
  handlers_.on_stream(link, std::move(*stream));
  expire();
}

void ProxyDialer::on_data(gossip::LinkId link, ByteView bytes) {
  std::string& reply = attempts_.at(link).reply;
  reply += as_text(bytes);
  const auto size = proxy_.read_reply(reply);
  if (!size && !proxy_.credentials.empty() &&
      (size.error().status == 407 || size.error().status == 401)) {
    paused_until_ = loop_.now() + kRejectedPause;
    rejection_ = size.error().text + "; it is asked again after " +
                 std::to_string(kRejectedPause.count()) + " minutes, or after weave connect";
    return fail(link, rejection_);
  }
  if (!size) return fail(link, size.error().text);
  if (!*size) return;
  const std::string early = reply.substr(**size);
  attempts_.erase(link);
  handlers_.on_open(link, as_bytes(early));
}

// Also arms the timer for the remaining attempts.
void ProxyDialer::expire() {
  std::vector<gossip::LinkId> late;
  std::optional<TimePoint> next;
  for (const auto& [link, attempt] : attempts_) {
    if (attempt.deadline && *attempt.deadline <= loop_.now()) {
      late.push_back(link);
    } else {
      next = earliest(next, attempt.deadline);
    }
  }
  timer_.arm(next);
  for (const gossip::LinkId link : late) {
    fail(link, "no complete reply within " + std::to_string(kReplyWithin.count()) +
                   " s; it may be unable to reach the peer");
  }
}

void ProxyDialer::fail(gossip::LinkId link, const std::string& why) {
  if (attempts_.erase(link) != 0) handlers_.on_failed(link, "proxy " + proxy_.text() + ": " + why);
}

}  // namespace weft::daemon
