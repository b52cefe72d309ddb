// SPDX-License-Identifier: Apache-2.0
#include "router/dataplane/swift/core/nat/pair.h"

#include <algorithm>
#include <utility>

namespace weft::swift {
namespace {

constexpr std::string_view kPairLabel = "weft pair 1";
// Kinds 1 to 5 are the tags of swift's control messages. This one asks for an offer.
constexpr std::uint8_t kWanted = 6;

constexpr crypto::PublicKey kNothingAnswered{};

// `sender` has `key`. The receiver's key is in the text, so that the message is for nobody else.
Bytes signed_text(PeerName sender, PeerName receiver, const crypto::HostKey& receivers_key,
                  std::uint8_t kind, ByteView body, const crypto::PublicKey& answered) {
  Bytes text;
  Writer w(text);
  w.bytes(as_bytes(kPairLabel))
      .u48(sender.value())
      .u48(receiver.value())
      .bytes(receivers_key.bytes);
  w.bytes(answered).u8(kind).bytes(body);
  return text;
}

}  // namespace

Result<std::unique_ptr<Pair>> Pair::make(PairConfig config, Rng& rng) {
  const auto theirs = config.their_key.to_x25519();
  if (!theirs) return theirs.error();
  auto session =
      crypto::SessionKey::agree(config.host->x25519(), *theirs, crypto::Password(kPairLabel));
  if (!session) return session.error();
  return std::unique_ptr<Pair>(new Pair(std::move(config), std::move(*session), rng));
}

std::unique_ptr<Pair::Run> Pair::make_run(TimePoint now) const {
  return std::make_unique<Run>(
      Run{.keys = KeyExchange({.us = config_.us,
                               .them = config_.them,
                               .we_dialled = we_offer(),
                               .session = session_,
                               .aeads = config_.aeads,
                               .rekey_interval = config_.rekey_interval,
                               .renews_unused = false},
                              rng_),
          .hole_punch =
              config_.direct ? std::optional(HolePunch(we_offer(), *config_.direct)) : std::nullopt,
          .since = now});
}

void Pair::give_up(TimePoint now, std::unique_ptr<Run>& run, std::string why, PairEffects& out) {
  run.reset();
  trouble_ = std::move(why);
  trouble_until_ = now + kPatience;
  out.spec_changed = true;
}

template <class Input>
void Pair::with(TimePoint now, std::unique_ptr<Run>& run, PairEffects& out, Input input) {
  TunnelEffects effects;
  input(run->keys, effects);
  for (const TaggedBody& message : effects.controls)
    send(*run, message, out);
  out.spec_changed |= effects.spec_changed;
  if (effects.refused) give_up(now, run, *effects.refused, out);
}

template <class Input>
void Pair::with_index(std::uint32_t index, TimePoint now, PairEffects& out, Input input) {
  for (auto* run : {&current_, &next_}) {
    if (*run && (*run)->keys.index() == index) with(now, *run, out, input);
  }
  settle(now, out);
}

void Pair::settle(TimePoint now, PairEffects& out) {
  for (auto* run : {&current_, &next_}) {
    if (!*run) continue;
    (*run)->worked |= (*run)->keys.ready();
    if ((*run)->keys.ready()) continue;
    // Without an answer the exchange would go on by itself, though nobody may need it any more.
    const std::string why = (*run)->keys.trouble();
    const bool over = !why.empty() || now - (*run)->since >= kPatience;
    // Keys that nobody used were not renewed, which is no trouble.
    if (over) give_up(now, *run, (*run)->worked ? "" : why, out);
  }
  if (replaced_ && now >= replaced_until_) {
    replaced_.reset();
    out.spec_changed = true;
  }
  if (next_ && (!current_ || next_->keys.ready())) {
    replaced_ = std::move(current_);
    replaced_until_ = now + KeyExchange::kOverlap;
    current_ = std::move(next_);
    out.spec_changed = true;
  }
  if (ready() || now >= trouble_until_) trouble_.clear();
  settle_hole_punch(out);
}

template <class Input>
void Pair::with_hole_punch(std::uint32_t index, PairEffects& out, Input input) {
  if (!ready() || !current_->hole_punch || current_->keys.index() != index) return;
  input(*current_->hole_punch, out.hole_punch);
  out.spec_changed |= std::exchange(out.hole_punch.spec_changed, false);
}

// The host that offers keys also seeks the path, and keeps it as long as it renews the keys.
void Pair::settle_hole_punch(PairEffects& out) {
  with_hole_punch(index(), out, [this](HolePunch& hole_punch, auto& effects) {
    const KeyExchange& keys = current_->keys;
    hole_punch.set_in_use(we_offer() ? !keys.resting() : keys.used(), effects);
  });
}

void Pair::on_own_addresses(TimePoint now, const OwnAddresses& own, PairEffects& out) {
  with_hole_punch(index(), out, [&](HolePunch& hole_punch, auto& effects) {
    hole_punch.on_own_addresses(now, own, effects);
  });
}

void Pair::on_candidates(TimePoint now, const CandidatesReceived& received, const OwnAddresses& own,
                         PairEffects& out) {
  with_hole_punch(received.tunnel, out, [&](HolePunch& hole_punch, auto& effects) {
    hole_punch.on_candidates(now, received.candidates, own, effects);
  });
}

void Pair::on_probe(TimePoint now, const ProbeReceived& received, PairEffects& out) {
  with_hole_punch(received.tunnel, out, [&](HolePunch& hole_punch, auto& effects) {
    hole_punch.on_probe(now, received.stream, received.from, received.probe, effects);
  });
}

void Pair::on_path_mtu(TimePoint now, int mtu, PairEffects& out) {
  with_hole_punch(index(), out, [&](HolePunch& hole_punch, auto& effects) {
    hole_punch.on_path_mtu(now, mtu, effects);
  });
}

void Pair::on_traffic(TimePoint now) {
  if (hole_punch() != nullptr) current_->hole_punch->on_traffic(now);
}

void Pair::refuse_path(TimePoint now, std::string why, PairEffects& out) {
  if (hole_punch() == nullptr) return;
  current_->hole_punch->refuse(now, std::move(why), out.hole_punch);
  out.spec_changed |= std::exchange(out.hole_punch.spec_changed, false);
}

void Pair::offer_again(TimePoint now, std::unique_ptr<Run>& run, PairEffects& out) {
  run = make_run(now);
  with(now, run, out, [now](auto& keys, auto& effects) { keys.start(now, effects); });
}

void Pair::want(TimePoint now, PairEffects& out) {
  if (ready() || (asked_at_ && now - *asked_at_ < kAskAgain)) return;
  if (!asked_at_ || now - *asked_at_ > kStartOver) asked_since_ = now;
  asked_at_ = now;
  if (now - asked_since_ >= kReactsWithin && trouble_.empty()) {
    trouble_ = "it does not agree on keys";
    trouble_until_ = now + kPatience;
  }
  if (!we_offer()) return say(kWanted, {}, kNothingAnswered, out);
  if (!current_) return offer_again(now, current_, out);
  with(now, current_, out, [now](auto& keys, auto& effects) { keys.hurry(now, effects); });
}

// If we have keys, such a frame was under way for long, or is nobody's; unless ours have never
// opened any.
void Pair::on_unknown_keys(TimePoint now, PairEffects& out) {
  if (!ready()) return want(now, out);
  if (!current_->heard) start_over(now, out);
}

// The other host lacks the keys that we have.
void Pair::start_over(TimePoint now, PairEffects& out) {
  if (next_ || now - current_->since < kStartOver) return;
  if (we_offer()) return offer_again(now, next_, out);
  if (asked_at_ && now - *asked_at_ < kAskAgain) return;
  asked_at_ = now;
  say(kWanted, {}, kNothingAnswered, out);
}

void Pair::send(Run& run, const TaggedBody& message, PairEffects& out) const {
  const auto sent = parse_tunnel_message(message.tag, message.body);
  if (!sent) return;
  crypto::PublicKey answered = kNothingAnswered;
  if (const auto* offer = std::get_if<Offer>(&*sent)) {
    run.offered = offer->public_key;
  } else if (const auto* accept = std::get_if<Accept>(&*sent)) {
    run.accepted = accept->public_key;
    answered = run.offered;
  } else if (std::holds_alternative<Confirm>(*sent)) {
    answered = run.accepted;
  } else if (std::holds_alternative<Refuse>(*sent)) {
    answered = run.offered;
  }
  say(message.tag, message.body, answered, out);
}

void Pair::say(std::uint8_t kind, ByteView body, const crypto::PublicKey& answered,
               PairEffects& out) const {
  Bytes message{Byte{kind}};
  append(message, body);
  append(message,
         crypto::sign(*config_.host, signed_text(config_.us, config_.them, config_.their_key, kind,
                                                 body, answered)));
  out.messages.push_back(std::move(message));
}

bool Pair::is_signed(const Heard& heard, const crypto::PublicKey& answered) const {
  return crypto::has_signed(config_.their_key,
                            signed_text(config_.them, config_.us, config_.host->public_key(),
                                        heard.kind, heard.body, answered),
                            heard.signature);
}

void Pair::on_message(TimePoint now, ByteView message, PairEffects& out) {
  Heard heard;
  if (message.size() < 1 + heard.signature.size()) return;
  const ByteView signature = message.last(heard.signature.size());
  std::ranges::copy(signature, heard.signature.begin());
  heard.kind = std::to_integer<std::uint8_t>(message.front());
  heard.body = message.subspan(1, message.size() - 1 - signature.size());
  if (heard.kind == kWanted) {
    if (!we_offer() || !is_signed(heard, kNothingAnswered)) return;
    return ready() ? start_over(now, out) : want(now, out);
  }
  if (const auto parsed = parse_tunnel_message(heard.kind, heard.body)) {
    on_tunnel_message(now, heard, *parsed, out);
    settle(now, out);
  }
}

// An offer with another index comes from a host that has restarted, or is an old one that
// somebody repeats: the keys in use stay until the new ones have proved themselves.
std::unique_ptr<Pair::Run>* Pair::run_for(TimePoint now, const Offer& offer) {
  for (auto* run : {&current_, &next_}) {
    if (*run && (*run)->keys.peer_index() == offer.index) return run;
  }
  auto& free = current_ ? next_ : current_;
  if (free && now - free->since < kStartOver) return nullptr;
  free = make_run(now);
  return &free;
}

void Pair::on_tunnel_message(TimePoint now, const Heard& heard, const TunnelMessage& message,
                             PairEffects& out) {
  const auto deliver = [&](auto& run) {
    with(now, run, out, [&](auto& keys, auto& effects) { keys.on_message(now, message, effects); });
  };
  if (const auto* offer = std::get_if<Offer>(&message)) {
    if (we_offer() || !is_signed(heard, kNothingAnswered)) return;
    auto* run = run_for(now, *offer);
    if (run == nullptr || offer->epoch < (*run)->keys.last_epoch()) return;
    (*run)->offered = offer->public_key;
    return deliver(*run);
  }
  for (auto* run : {&current_, &next_}) {
    if (!*run) continue;
    const bool renewal = std::holds_alternative<Renew>(message);
    const bool confirms = std::holds_alternative<Confirm>(message);
    const auto& answered = renewal    ? kNothingAnswered
                           : confirms ? (*run)->accepted
                                      : (*run)->offered;
    if (!is_signed(heard, answered)) continue;
    if (const auto* accept = std::get_if<Accept>(&message)) {
      // A host that has restarted answers once more; the first answer counts.
      if (!(*run)->keys.awaits_answer()) return;
      (*run)->accepted = accept->public_key;
    }
    return deliver(*run);
  }
}

void Pair::on_published(std::uint64_t version) {
  for (auto* run : {&current_, &next_}) {
    if (*run) (*run)->keys.on_published(version);
  }
}

void Pair::on_applied(TimePoint now, std::uint64_t version, PairEffects& out) {
  for (auto* run : {&current_, &next_}) {
    if (!*run) continue;
    with(now, *run, out,
         [&](auto& keys, auto& effects) { keys.on_applied(now, version, effects); });
  }
  settle(now, out);
}

void Pair::on_first_of_epoch(TimePoint now, std::uint32_t index, std::uint32_t epoch,
                             PairEffects& out) {
  if (current_ && current_->keys.index() == index) current_->heard = true;
  with_index(index, now, out,
             [&](auto& keys, auto& effects) { keys.on_first_of_epoch(now, epoch, effects); });
}

void Pair::on_used(TimePoint now, std::uint32_t index, std::uint32_t epoch, PairEffects& out) {
  with_index(index, now, out,
             [&](auto& keys, auto& effects) { keys.on_used(now, epoch, effects); });
}

void Pair::on_counter_high(TimePoint now, std::uint32_t index, std::uint32_t epoch,
                           PairEffects& out) {
  with_index(index, now, out,
             [&](auto& keys, auto& effects) { keys.on_counter_high(now, epoch, effects); });
}

void Pair::on_deadline(TimePoint now, PairEffects& out, int stretch) {
  for (auto* run : {&current_, &next_}) {
    if (!*run) continue;
    with(now, *run, out, [now](auto& keys, auto& effects) { keys.on_deadline(now, effects); });
  }
  settle(now, out);
  with_hole_punch(index(), out, [now, stretch](HolePunch& hole_punch, auto& effects) {
    hole_punch.set_stretch(stretch);
    hole_punch.on_deadline(now, effects);
  });
}

std::optional<TimePoint> Pair::next_deadline() const {
  std::optional<TimePoint> next =
      ready() && hole_punch() ? hole_punch()->next_deadline() : std::nullopt;
  if (replaced_) next = earliest(next, replaced_until_);
  if (!trouble_.empty()) next = earliest(next, trouble_until_);
  for (const auto* run : {&current_, &next_}) {
    if (!*run) continue;
    next = earliest(next, (*run)->keys.next_deadline());
    if (!(*run)->keys.ready()) next = earliest(next, (*run)->since + kPatience);
  }
  // Then it becomes idle.
  return !next && !current_ && asked_at_ ? *asked_at_ + kStartOver : next;
}

std::array<std::optional<std::uint32_t>, 2> Pair::indices() const {
  const auto of = [](const auto& run) {
    return run ? std::optional(run->keys.index()) : std::nullopt;
  };
  return {of(current_), of(next_)};
}

std::optional<std::uint32_t> Pair::epoch() const {
  return current_ ? current_->keys.send_epoch() : std::nullopt;
}

void Pair::append_to(std::vector<TunnelSpec>& pairs) const {
  for (const auto* run : {&current_, &next_, &replaced_}) {
    if (!*run || (*run)->keys.peer_index() == 0) continue;
    const KeyExchange& keys = (*run)->keys;
    const HolePunch* path = run == &current_ ? hole_punch() : nullptr;
    if (path != nullptr && !path->up()) path = nullptr;
    pairs.push_back({.link = {},
                     .peer = config_.them,
                     .index = keys.index(),
                     .peer_index = keys.peer_index(),
                     .remote = path != nullptr ? path->remote() : Endpoint{},
                     .local = {},
                     .path_mtu = path != nullptr ? path->mtu() : kPathMtuMax,
                     .epochs = keys.epochs(),
                     .send_epoch = keys.send_epoch(),
                     .carries_frames = run == &current_ && keys.ready(),
                     .no_batches = path != nullptr && path->path().no_batches()});
  }
}

}  // namespace weft::swift
