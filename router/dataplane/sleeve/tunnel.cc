// SPDX-License-Identifier: Apache-2.0
#include "router/dataplane/sleeve/tunnel.h"

#include <algorithm>
#include <array>
#include <utility>

#include "base/ensure.h"

namespace weft::sleeve {

static_assert(overlay::Tunnel<Tunnel>);

namespace {

// Payload of a probe: no heartbeat has this size, and no MTU search tries it.
constexpr std::size_t kProbeSize = 32;
static_assert(kProbeSize < PathMtu::kWitnessMin && kEthernetSize + kProbeSize != kHeartbeatSize);

std::optional<crypto::FrameBox> make_box(const TunnelConfig& config) {
  if (!config.key) return std::nullopt;
  return crypto::FrameBox(*config.key, config.outbound);
}

bool all_zero(ByteView bytes) {
  return std::ranges::all_of(bytes, [](Byte b) { return b == Byte{0}; });
}

}  // namespace

Tunnel::Tunnel(TunnelConfig config)
    : config_(std::move(config)),
      outbox_(config_.us, make_box(config_)),
      path_mtu_(outbox_.overhead(), config_.tcp_remote.ip.family()) {
  if (auto box = make_box(config_))
    opener_.emplace(std::move(*box), config_.key_renewal.has_value());
  config_.key.reset();
}

void Tunnel::confirm(TimePoint now, Effects& out) {
  confirmed_ = true;
  send_key_since_ = receive_key_since_ = now;
  timers_.arm(Timer::timeout, now + kHeartbeatTimeout);
  if (config_.may_be_forgotten) timers_.arm(Timer::forgotten, now + kForgottenAfter);
  if (!config_.outbound) return;
  outbox_.set_remote(config_.tcp_remote, out);
  send_heartbeat(now, out);
}

std::optional<TimePoint> Tunnel::keys_since() const {
  if (!opener_ || !config_.key_renewal) return std::nullopt;
  return std::min(send_key_since_, receive_key_since_);
}

// Just before a heartbeat, so that the far end of an idle tunnel erases the old key too.
void Tunnel::renew_key_if_due(TimePoint now) {
  if (!opener_ || !config_.key_renewal || !acknowledged_) return;
  if (now + kHeartbeatSlow <= send_key_since_ + *config_.key_renewal) return;
  outbox_.renew_key();
  send_key_since_ = now;
}

void Tunnel::send_heartbeat(TimePoint now, Effects& out) {
  renew_key_if_due(now);
  timers_.arm(Timer::heartbeat,
              now + (acknowledged_ ? Duration(kHeartbeatSlow) : Duration(kHeartbeatFast)));
  std::array<Byte, 8> uid{};
  store_u64(uid, config_.conn_uid);
  send_special(Path::df, kHeartbeatSize, uid, out);
}

void Tunnel::probe(Effects& out) {
  if (alive_ && outbox_.remote()) send_special(Path::df, kEthernetSize + kProbeSize, {}, out);
}

bool Tunnel::answers_probe(std::uint8_t tag, ByteView body) {
  return tag == kControlMtuVerified && body.size() == 2 && load_u16(body) == kProbeSize;
}

void Tunnel::send_special(Path path, std::size_t size, ByteView body, Effects& out) {
  const auto room = outbox_.add_alone(path, {config_.us, config_.them}, size, out);
  if (!room) return;
  std::ranges::fill(*room, Byte{0});
  std::ranges::copy(body, room->subspan(kEthernetSize).begin());
  outbox_.close(path, out);
}

void Tunnel::on_control(TimePoint now, std::uint8_t tag, ByteView body, Effects& out) {
  if (!alive_ || !confirmed_) return;
  if (tag == kControlHeartbeatSeen) {
    joins_pieces_ =
        config_.offers_pieces && body.size() >= 2 && (load_u16(body) & kFlagJoinsPieces) != 0;
    on_acknowledged(now, out);
  } else if (tag == kControlFragmentsArrive) {
    stack_fragments_ = true;
  } else if (tag == kControlMtuVerified && body.size() == 2) {
    if (path_mtu_.on_verified(now, load_u16(body))) on_mtu_settled(out);
    after_mtu_step(out);
  } else if (const auto count = control_log_.admit(now)) {
    log(out, LogLevel::warning,
        "ignored a control message with tag " + std::to_string(tag) + " and " +
            std::to_string(body.size()) + " bytes; " + std::to_string(*count) +
            " since the last report");
  }
}

// Only the first acknowledgement counts: a repeated one must not make us send 120 KB each time.
void Tunnel::on_acknowledged(TimePoint now, Effects& out) {
  if (acknowledged_) return;
  acknowledged_ = true;
  timers_.cancel(Timer::forgotten);
  if (outbox_.remote()) start_tests(now, out);
}

// The probe is larger than any path's MTU: the kernel refuses it and reports that MTU.
void Tunnel::start_tests(TimePoint now, Effects& out) {
  if (!config_.standby) {
    timers_.arm(Timer::path_tests, now + kPathTestInterval);
    send_fragmentation_test(out);
  }
  send_special(Path::df, kPathMtuProbeSize, {}, out);
}

void Tunnel::on_needed(TimePoint now, Effects& out) {
  if (!std::exchange(config_.standby, false)) return;
  if (alive_ && acknowledged_ && outbox_.remote()) start_tests(now, out);
}

void Tunnel::send_fragmentation_test(Effects& out) {
  stack_fragments_ = false;
  send_special(Path::non_df, kFragmentationTestSize, {}, out);
}

void Tunnel::on_path_mtu(TimePoint now, int path_mtu, Effects& out) {
  if (!alive_) return;
  path_mtu_.on_path_mtu(now, path_mtu);
  after_mtu_step(out);
}

void Tunnel::on_mtu_settled(Effects& out) {
  const auto before = std::exchange(settled_mtu_, path_mtu_.mtu());
  if (before == settled_mtu_) return;
  log(out, LogLevel::info,
      "effective MTU verified at " + std::to_string(path_mtu_.mtu()) +
          (before ? "; it was " + std::to_string(*before) : ""));
  // The kernel's fragments are as large as its path MTU, so a black hole drops them too.
  if (before && !config_.standby && outbox_.remote()) send_fragmentation_test(out);
}

void Tunnel::after_mtu_step(Effects& out) {
  outbox_.set_max_payload(path_mtu_.max_payload(), out);
  while (const auto size = path_mtu_.take_test()) {
    if (!outbox_.remote()) continue;
    send_special(Path::df, static_cast<std::size_t>(*size) + kEthernetSize, {}, out);
  }
}

void Tunnel::on_deadline(TimePoint now, Effects& out) {
  if (!alive_) return;
  timers_.run_expired(now, [&](Timer timer) {
    if (alive_) on_timer(now, timer, out);
  });
  if (!alive_) return;
  path_mtu_.on_deadline(now);
  after_mtu_step(out);
}

void Tunnel::on_timer(TimePoint now, Timer timer, Effects& out) {
  switch (timer) {
    case Timer::timeout:
    case Timer::forgotten:
      return fail();
    case Timer::heartbeat:
      return send_heartbeat(now, out);
    case Timer::path_tests:
      return start_tests(now, out);
    case Timer::count:
      return;
  }
}

std::optional<TimePoint> Tunnel::next_deadline() const {
  return alive_ ? earliest(timers_.next(), path_mtu_.next_deadline()) : std::nullopt;
}

void Tunnel::fail() {
  outbox_.discard();
  alive_ = false;
}

overlay::Condition Tunnel::condition() const {
  if (!alive_) return overlay::Condition::failed;
  return acknowledged_ ? overlay::Condition::established : overlay::Condition::trying;
}

Opened Tunnel::open(ByteSpan datagram, ByteView& plain) {
  if (!opener_) {
    if (datagram.size() < kPlainOverhead) return Opened::malformed;
    plain = datagram.subspan(kPlainOverhead);
    return Opened::ok;
  }
  const Opened opened = opener_->open(datagram);
  if (opened == Opened::ok) plain = datagram.subspan(kSealedOverhead);
  return opened;
}

bool Tunnel::on_special(TimePoint now, Endpoint from, const Frame& frame, Effects& out) {
  if (!alive_ || !confirmed_) return true;
  if (frame.source != config_.them || frame.destination != config_.us) return false;
  const ByteView body = frame.bytes.subspan(kEthernetSize);
  if (frame.bytes.size() == kHeartbeatSize) {
    if (load_u64(body) != config_.conn_uid) return false;
    on_heartbeat(now, from, out);
    return true;
  }
  if (frame.bytes.size() == kFragmentationTestSize) {
    if (!all_zero(body)) return false;
    if (may_answer_test(now)) out.controls.push_back({.tag = kControlFragmentsArrive, .body = {}});
    return true;
  }
  if (may_answer_test(now)) {
    out.controls.push_back(
        {.tag = kControlMtuVerified, .body = static_cast<std::uint16_t>(body.size())});
  }
  return true;
}

bool Tunnel::may_answer_test(TimePoint now) {
  if (now - answers_since_ >= std::chrono::seconds(1)) {
    answers_since_ = now;
    answers_ = 0;
  }
  return ++answers_ <= kTestAnswersMax;
}

void Tunnel::on_heartbeat(TimePoint now, Endpoint from, Effects& out) {
  timers_.arm(Timer::timeout, now + kHeartbeatTimeout);
  heard_at_ = now;
  if (opener_ && opener_->on_heartbeat()) receive_key_since_ = now;
  learn_remote(now, from, out);
  if (std::exchange(heard_, true)) return;
  out.controls.push_back({.tag = kControlHeartbeatSeen, .body = {}});
  if (config_.offers_pieces) out.controls.back().body = kFlagJoinsPieces;
}

void Tunnel::learn_remote(TimePoint now, Endpoint from, Effects& out) {
  const auto known = outbox_.remote();
  if (known == from) return;
  outbox_.set_remote(from, out);
  if (known) {
    if (const auto count = address_log_.admit(now)) {
      log(out, LogLevel::info,
          "remote address changed from " + known->text() + "; " + std::to_string(*count) +
              " changes since the last report");
    }
    return;
  }
  send_heartbeat(now, out);
  if (acknowledged_) start_tests(now, out);
}

void Tunnel::log(Effects& out, LogLevel level, std::string text) const {
  const auto remote = outbox_.remote();
  out.log.push_back({.level = level,
                     .component = "sleeve",
                     .peer = config_.peer_text,
                     .address = remote ? remote->text() : host(),
                     .text = std::move(text)});
}

std::string Tunnel::waiting_for() const {
  // Firewalls have rules of their own for IPv6.
  const std::string family = config_.tcp_remote.ip.is_ipv4() ? "" : " over IPv6";
  const std::string ours = std::to_string(config_.port) + family;
  const std::string theirs = std::to_string(remote().value_or(config_.tcp_remote).port) + family;
  const std::string them = host();
  if (config_.may_be_forgotten && confirmed_ && !acknowledged_) {
    return them + " has not answered on UDP " + theirs + (alive_ ? " yet" : "") +
           ": Weave may have lost track of this connection, having had two with us at once; " +
           (alive_ ? "if so, it reconnects within seconds" : "reconnecting");
  }
  if (!alive_) {
    const std::string what = "timed out waiting for UDP heartbeat of " + them + ": ";
    if (heard_) return what + "it went silent, or UDP " + ours + " from it to us is now blocked";
    if (acknowledged_ || !config_.outbound) {
      return what + "UDP " + ours + " from it to us is blocked";
    }
    return what + "UDP " + theirs + " from us to it, or from it to us, is blocked";
  }
  if (heard_ && acknowledged_) return {};
  if (heard_) {
    return "heartbeats of " + them + " arrive, but ours are not acknowledged: UDP " + theirs +
           " from us to it is blocked, or its weaver has stopped responding";
  }
  if (acknowledged_) {
    return "no heartbeat from " + them + ", which hears ours: UDP " + ours +
           " from it to us is blocked";
  }
  if (!config_.outbound) {
    return "no heartbeat from " + them + ": UDP " + ours + " from it to us is blocked";
  }
  return "no heartbeat from " + them + ": UDP " + theirs +
         " from us to it, or from it to us, is blocked";
}

}  // namespace weft::sleeve
