// SPDX-License-Identifier: Apache-2.0
#include "router/dataplane/fastdp/core/tunnel.h"

#include <algorithm>
#include <utility>

#include "base/ensure.h"
#include "router/dataplane/forwarding/heartbeat.h"

namespace weft::fastdp {

static_assert(overlay::Tunnel<Tunnel>);

namespace {

// Tags of control messages. Weave knows the first; the others are only for Weft.
constexpr std::uint8_t kHeard = 0;
constexpr std::uint8_t kSilent = 2;
constexpr std::uint8_t kHeardAgain = 3;

constexpr std::size_t kVxlanSize = 8;
constexpr std::size_t kEthernetSize = 14;
constexpr std::uint8_t kVniValid = 0x08;

}  // namespace

std::size_t Heartbeat::size() const {
  return kVxlanSize + kEthernetSize + static_cast<std::size_t>(mtu);
}

void Heartbeat::write(ByteSpan out) const {
  ensure(out.size() == size(), "fastdp: no room for a heartbeat");
  std::ranges::fill(out, Byte{0});
  out[0] = Byte{kVniValid};
  const std::uint32_t vni = std::uint32_t{to.value()} << 12 | from.value();
  store_u32(out.subspan(4), vni << 8);
  const ByteSpan body = out.subspan(kVxlanSize + kEthernetSize);
  store_u64(body, conn_uid);
  store_u16(body.subspan(8),
            static_cast<std::uint16_t>(kEthernetSize + static_cast<unsigned>(mtu)));
}

std::optional<std::string> refusal(const gossip::LinkReady& link, std::uint16_t port) {
  if (link.overlay_key) return "the kernel does not encrypt";
  if (!link.remote.ip.is_ipv4()) return "it needs a link over IPv4";
  if (link.outbound && link.remote.port != port) {
    return "its port is " + std::to_string(link.remote.port) + " and ours " + std::to_string(port);
  }
  return std::nullopt;
}

Tunnel::Tunnel(TimePoint now, TunnelConfig config) : config_(config), beat_at_(now) {}

void Tunnel::on_ids(std::optional<ShortId> ours, std::optional<ShortId> theirs) {
  if (ours == ours_ && theirs == theirs_) return;
  ours_ = ours;
  theirs_ = theirs;
  count_.reset();
  one_way_.reset();
}

void Tunnel::on_beats(TimePoint now, const Beats& beats, Effects& out) {
  const std::uint16_t before = count_.value_or(beats.count);
  count_ = beats.count;
  if (beats.count == before) return;
  // A truncated heartbeat shows that frames would be truncated, too.
  if (beats.length != beats.stated || beats.length < kEthernetSize) return;
  their_mtu_ = beats.length - static_cast<int>(kEthernetSize);
  heard_at_ = now - beats.age;
  streak_ += static_cast<std::uint16_t>(beats.count - before);
  if (!hearing_ && streak_ >= wanted_) set_hearing(true, out);
}

void Tunnel::set_hearing(bool hearing, Effects& out) {
  hearing_ = hearing;
  streak_ = 0;
  if (hearing) hearing_since_ = heard_at_;
  if (!hearing) {
    const bool flaps = config_.weft && wanted_ > 1 && heard_at_ - hearing_since_ < kSettled;
    wanted_ = flaps ? static_cast<std::uint32_t>(kSettled / kBeatFirst) : kBeatsToReturn;
    if (config_.weft) out.controls.push_back(kSilent);
  } else if (!std::exchange(told_, true)) {
    out.controls.push_back(kHeard);
  } else if (config_.weft) {
    out.controls.push_back(kHeardAgain);
  }
}

void Tunnel::on_traffic(TimePoint now, const Traffic& traffic) {
  if (config_.weft) return;
  if (!heard_both_ways()) return one_way_.reset();
  if (!one_way_) one_way_.emplace(now);
  if (now >= one_way_->next_check()) one_way_->on_traffic(now, traffic);
}

void Tunnel::on_control(TimePoint, std::uint8_t tag, ByteView, Effects&) {
  if (tag == kHeard || tag == kHeardAgain) hears_us_ = true;
  if (tag == kSilent) hears_us_ = false;
}

// Ignores larger values: other overlays of the link send oversized probes on purpose, to learn the
// MTU.
void Tunnel::on_path_mtu(TimePoint, int mtu, Effects&) {
  path_mtu_ = mtu < config_.mtu + kOverhead ? mtu : 0;
}

TimePoint Tunnel::silent_at() const {
  return heard_at_ + (config_.weft ? Duration(kSilenceMax) : Duration(kSilenceMaxWeave));
}

std::optional<TimePoint> Tunnel::next_deadline() const {
  auto next = beat_at_;
  if (hearing_) next = std::min(next, silent_at());
  return one_way_ ? std::min(next, one_way_->next_check()) : next;
}

void Tunnel::on_deadline(TimePoint now, Effects& out) {
  if (hearing_ && now >= silent_at()) set_hearing(false, out);
  if (now < beat_at_) return;
  const Duration interval = !heard_both_ways() ? Duration(kBeatFirst)
                            : config_.weft     ? Duration(kBeat)
                                               : Duration(kBeatWeave);
  beat_at_ = overlay::next_beat(now, interval);
  if (!ours_ || !theirs_) return;
  path_mtu_ = 0;  // the kernel's refusal comes again if it still holds
  out.heartbeats.push_back(
      {.from = *ours_, .to = *theirs_, .conn_uid = config_.conn_uid, .mtu = config_.mtu});
}

overlay::Condition Tunnel::condition() const {
  const bool works = heard_both_ways() && !(one_way_ && one_way_->failed());
  return works ? overlay::Condition::established : overlay::Condition::on_hold;
}

int Tunnel::mtu() const {
  return their_mtu_ == 0 ? config_.mtu : std::min(config_.mtu, their_mtu_);
}

std::string Tunnel::waiting_for() const {
  if (condition() == overlay::Condition::established) return {};
  const std::string them = config_.remote.ip.text();
  if (!ours_ || !theirs_) return "short IDs are not known yet";
  if (path_mtu_ != 0) {
    return "the path to " + them + " carries " + std::to_string(path_mtu_) +
           " bytes, the bridge's MTU needs " + std::to_string(config_.mtu + kOverhead);
  }
  if (!hearing_ && wanted_ > kBeatsToReturn && streak_ >= kBeatsToReturn) {
    return "it has failed repeatedly, and is used again after five minutes of heartbeats";
  }
  if (!hearing_)
    return "UDP " + std::to_string(config_.port) + " from " + them + " does not arrive";
  return "UDP " + std::to_string(config_.remote.port) + " from us does not arrive at " + them;
}

}  // namespace weft::fastdp
