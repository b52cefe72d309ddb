// SPDX-License-Identifier: Apache-2.0
// Key exchange of a tunnel: agrees on keys with the other end over the link's TCP connection,
// renews them, and forgets them. The end that dialled offers; an epoch is used only when all packet
// workers of both ends can open it, so that no datagram is lost at a change. Driven by the tunnel.
//
//     dialler:   Offer ──Accept──▶ installing ──installed──▶ in use: Confirm
//     acceptor:  Offer ──▶ installing ──installed──▶ Accept ──Confirm or a datagram──▶ in use
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/peer_name.h"
#include "base/rng.h"
#include "base/time_point.h"
#include "base/timers.h"
#include "crypto/key_agreement.h"
#include "router/dataplane/swift/core/spec.h"
#include "router/dataplane/swift/core/tunnel_effects.h"

namespace weft::swift {

struct KeyExchangeConfig {
  PeerName us;
  PeerName them;
  std::uint64_t conn_uid = 0;
  bool we_dialled = false;
  std::optional<crypto::SessionKey> session;  // absent: a plain tunnel, which has no keys
  std::vector<crypto::AeadChoice> aeads;      // of this machine, fastest first
  // How long keys are used before new ones are made.
  Duration rekey_interval = std::chrono::seconds(120);
  // Keys that nobody has used are not renewed, until somebody does.
  bool renews_unused = true;
};

class KeyExchange {
 public:
  // Interval and number of repeats of a message that was not answered.
  static constexpr std::chrono::seconds kRepeatInterval{2};
  static constexpr int kRepeatMax = 5;
  // Delay after an offer that nobody answered.
  static constexpr std::chrono::seconds kOfferAgain{10};
  // Offers that come faster are ignored until they are repeated: each costs a key agreement.
  static constexpr std::chrono::milliseconds kOfferDistance{500};
  // Keys are not renewed sooner, whichever end asks.
  static constexpr std::chrono::seconds kRenewAfter{5};
  // Time for which old keys open datagrams after the other end has changed to the new ones.
  static constexpr std::chrono::seconds kOverlap{10};
  // The same after our own change, if we do not hear whether the other end has changed.
  static constexpr std::chrono::seconds kOverlapMax{60};
  // With a short interval many epochs overlap: the oldest are dropped first.
  static constexpr std::size_t kEpochsMax = 4;
  // After this many intervals without new keys, the tunnel stops rather than go on with old ones.
  static constexpr int kIntervalsMax = 3;

  // `rng` makes private keys and our index; it outlives this.
  KeyExchange(KeyExchangeConfig config, Rng& rng);

  void start(TimePoint now, TunnelEffects& out);
  void on_message(TimePoint now, const TunnelMessage& message, TunnelEffects& out);
  // on_published: a Spec with this version, which never decreases, holds our present keys.
  // on_applied: all workers use that Spec.
  void on_published(std::uint64_t version);
  void on_applied(TimePoint now, std::uint64_t version, TunnelEffects& out);
  void on_first_of_epoch(TimePoint now, std::uint32_t epoch, TunnelEffects& out);
  // A datagram came. Without keys there are no epochs to tell of.
  void on_datagram(TimePoint now, TunnelEffects& out);
  // A frame was sent or received with the keys of `epoch`. Only needed if unused keys are not
  // renewed.
  void on_used(TimePoint now, std::uint32_t epoch, TunnelEffects& out);
  // There are no keys, but they are wanted now: does not wait for the next try.
  void hurry(TimePoint now, TunnelEffects& out);
  // So many datagrams were sent in `epoch` that new keys are needed.
  void on_counter_high(TimePoint now, std::uint32_t epoch, TunnelEffects& out);
  void on_deadline(TimePoint now, TunnelEffects& out);
  std::optional<TimePoint> next_deadline() const;

  bool sealed() const { return config_.session.has_value(); }
  std::uint32_t index() const { return index_; }
  std::uint32_t peer_index() const { return peer_index_; }       // 0: not known yet
  std::vector<std::shared_ptr<const EpochKeys>> epochs() const;  // newest last
  std::optional<std::uint32_t> send_epoch() const { return send_epoch_; }
  // The newest epoch that was offered by either end, and whether our offer of it is unanswered.
  std::uint32_t last_epoch() const { return epoch_last_; }
  bool awaits_answer() const { return pending_.has_value(); }
  // Datagrams can be sent.
  bool ready() const { return sealed() ? send_epoch_.has_value() : plain_ready_; }
  // Whether the keys in use have carried a frame, and whether they were not renewed because they
  // had not. Only told if unused keys are not renewed.
  bool used() const { return used_; }
  bool resting() const { return renewal_skipped_; }
  // Cipher and start of the keys in use.
  std::optional<crypto::AeadChoice> aead() const;
  std::optional<TimePoint> keys_since() const;
  // Why there are no keys; empty if there are, or if the exchange is under way.
  const std::string& trouble() const { return trouble_; }

 private:
  enum class Timer : std::uint8_t { expire, repeat, offer, count };

  struct Epoch {
    std::shared_ptr<const EpochKeys> keys;
    std::optional<TimePoint> forget_at;
  };
  struct Pending {  // an offer of ours
    Offer offer;
    std::optional<crypto::EphemeralKey> key;
  };
  struct Answer {  // to an offer of theirs
    Offer offer;
    Accept accept;
    bool sent = false;
  };

  void offer(TimePoint now, TunnelEffects& out);
  void renew(TimePoint now, std::uint32_t epoch, TunnelEffects& out);
  void repeat(TimePoint now, TunnelEffects& out);
  void on_offer(TimePoint now, const Offer& offer, TunnelEffects& out);
  void on_accept(TimePoint now, const Accept& accept, TunnelEffects& out);
  void refuse(std::uint32_t epoch, Refusal reason, TunnelEffects& out);
  std::optional<crypto::AeadChoice> choose(const std::vector<crypto::Cipher>& theirs) const;
  std::optional<crypto::AeadChoice> provider_of(crypto::Cipher cipher) const;
  bool derive(crypto::EphemeralKey key, const crypto::PublicKey& theirs, std::uint32_t epoch,
              crypto::AeadChoice aead);
  void install(std::uint32_t epoch, TunnelEffects& out);
  void on_timer(TimePoint now, Timer timer, TunnelEffects& out);
  void use(TimePoint now, std::uint32_t epoch, TunnelEffects& out);
  void forget_old(TimePoint now, TunnelEffects& out);
  void expire(TimePoint now, TunnelEffects& out);
  void send(const TunnelMessage& message, TunnelEffects& out) const;

  KeyExchangeConfig config_;
  Rng& rng_;
  std::uint32_t index_;
  std::uint32_t peer_index_ = 0;
  std::uint32_t epoch_last_ = 0;  // offered by us, or taken from them
  std::vector<Epoch> epochs_;     // oldest first
  std::optional<std::uint32_t> send_epoch_;
  bool plain_ready_ = false;
  std::optional<TimePoint> used_since_;
  bool used_ = false;             // the keys in use have carried a frame
  bool renewal_skipped_ = false;  // since they had not

  std::optional<Pending> pending_;
  std::optional<Answer> answer_;
  std::optional<TimePoint> offer_taken_at_;
  // An epoch that the workers do not have yet, and the Spec that gives it to them.
  std::optional<std::uint32_t> installing_;
  std::optional<std::uint64_t> install_version_;
  std::optional<std::uint32_t> confirming_;  // dialler: until the other end uses it

  int repeats_ = 0;
  Timers<Timer> timers_;
  std::string trouble_;
};

}  // namespace weft::swift
