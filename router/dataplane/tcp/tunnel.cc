// SPDX-License-Identifier: Apache-2.0
#include "router/dataplane/tcp/tunnel.h"

#include <algorithm>
#include <utility>

#include "base/mix.h"

namespace weft::tcp {

static_assert(overlay::Tunnel<Tunnel>);

namespace {

constexpr std::chrono::seconds kReviewInterval{1};
// Two tunnels may be each other's alternative, and must not close together.
constexpr std::chrono::seconds kCloseSpread{8};
constexpr std::chrono::milliseconds kRequestAgainMin{200};
constexpr std::chrono::milliseconds kRequestAgainSpread{600};
// Longer than the round trip of any usable path.
constexpr std::chrono::seconds kAnswerValidFor{2};

}  // namespace

void Tunnel::on_situation(const Situation& situation, Effects& out) {
  situation_ = situation;
  const bool spare = !granted_ && !situation.udp_works && situation.route_is_tcp;
  if (std::exchange(told_spare_, spare) != spare) out.controls.push_back({Tag::spare, spare});
}

void Tunnel::on_control(TimePoint now, std::uint8_t tag, ByteView body, Effects& out) {
  const bool flag = !body.empty() && body.front() == Byte{1};
  switch (static_cast<Tag>(tag)) {
    case Tag::request:
      return on_request(now, flag, out);
    case Tag::grant:
      if (!std::exchange(requested_, false)) return;
      granted_ = true;
      turns_->on_grant(now);
      needed_at_ = now;
      review_at_ = now + kReviewInterval;
      return;
    case Tag::decline:
      return on_decline(now);
    case Tag::ping:
      return out.controls.push_back({Tag::answer});
    case Tag::answer:
      if (std::exchange(pinged_, false)) answered_at_ = now;
      return;
    case Tag::spare:
      heard_spare_ = flag;
      return;
    case Tag::frames:
      return;
  }
}

void Tunnel::on_request(TimePoint now, bool peer_is_alone, Effects& out) {
  if (config_.outbound || granted_) return;
  granted_ = needed() && turns_->may_grant(now, peer_is_alone);
  if (granted_) turns_->on_grant(now);
  out.controls.push_back({granted_ ? Tag::grant : Tag::decline});
}

void Tunnel::on_decline(TimePoint now) {
  if (!std::exchange(requested_, false)) return;
  turns_->on_declined();
  ++declines_;
  config_.request_at = now + kRequestAgainMin + jitter(kRequestAgainSpread);
}

void Tunnel::on_deadline(TimePoint now, Effects& out) {
  const auto due = next_deadline();
  if (!due || now < *due) return;
  if (!granted_) {
    review_at_ = now + kProxiedAnswerWait;
    out.stalled = std::exchange(requested_, true);
    if (out.stalled) return;
    turns_->on_request(now);
    return out.controls.push_back({Tag::request, situation_.alone});
  }
  review_at_ = now + kReviewInterval;
  if (!situation_.replaceable) needed_at_ = now;
  out.close = now - needed_at_ > kUnneededMax + jitter(kCloseSpread);
}

std::optional<TimePoint> Tunnel::next_deadline() const {
  if (!config_.outbound) return std::nullopt;
  if (granted_ || (requested_ && config_.proxied)) return review_at_;
  // A peer that owes us an answer may be dead, and a request to it would waste our turn.
  if (requested_ || pinged_ || !needed()) return std::nullopt;
  return std::max(config_.request_at, turns_->next_request());
}

void Tunnel::ping(Effects& out) {
  if (!std::exchange(pinged_, true)) out.controls.push_back({Tag::ping});
}

bool Tunnel::answers(TimePoint now) const {
  return answered_at_ && now - *answered_at_ <= kAnswerValidFor;
}

std::string Tunnel::waiting_for() const {
  if (granted_) return "";
  return situation_.has_route ? "the TCP fallback is unused, because another host relays"
                              : "waiting for the TCP fallback";
}

Duration Tunnel::jitter(std::chrono::milliseconds max) const {
  const auto steps = static_cast<std::uint64_t>(max.count());
  return std::chrono::milliseconds(mix(config_.conn_uid + declines_) % steps);
}

}  // namespace weft::tcp
