// SPDX-License-Identifier: Apache-2.0
// Keys between this host and one behind a relay: swift's key exchange, in messages that each host
// signs, since they pass relays. The host with the lower name offers. A host that has restarted
// is met by a second exchange, beside the keys in use, so that an old message that somebody repeats
// disturbs nothing.
#pragma once

#include <array>
#include <cstdint>
#include <memory>
#include <optional>
#include <vector>

#include "crypto/signature.h"
#include "router/dataplane/swift/core/nat/hole_punch.h"
#include "router/dataplane/swift/core/output.h"
#include "router/dataplane/swift/core/tunnel/key_exchange.h"

namespace weft::swift {

struct PairConfig {
  PeerName us;
  PeerName them;
  const crypto::HostKeyPair* host = nullptr;  // outlives this
  crypto::HostKey their_key;
  std::vector<crypto::AeadChoice> aeads;  // of this machine, fastest first
  Duration rekey_interval = std::chrono::seconds(120);
  // Both can find a direct path: what ours begins with.
  std::optional<PathConfig> direct;
};

struct PairEffects {
  std::vector<Bytes> messages;  // to the other host
  bool spec_changed = false;    // Pair::append_to() has changed
  HolePunchEffects hole_punch;  // with the keys in use
};

class Pair {
 public:
  // The minimum time between requests for keys, and between exchanges with one host.
  static constexpr std::chrono::seconds kAskAgain{1};
  // The same for exchanges beside the keys in use, which anybody on the way can provoke by
  // repeating an old message.
  static constexpr std::chrono::seconds kStartOver{5};
  // Time after which it counts as trouble that the other host does not react.
  static constexpr std::chrono::seconds kReactsWithin{10};
  // Time after which an exchange that has led to no keys is given up.
  static constexpr std::chrono::seconds kPatience{60};

  // Error: the other host's key is not a usable one. `rng` outlives this.
  static Result<std::unique_ptr<Pair>> make(PairConfig config, Rng& rng);

  // Keys are needed, unless there are some.
  void want(TimePoint now, PairEffects& out);
  // The other host has sealed a frame with keys that are unknown here.
  void on_unknown_keys(TimePoint now, PairEffects& out);
  // Ignores what the other host has not signed.
  void on_message(TimePoint now, ByteView message, PairEffects& out);
  // As in KeyExchange; `index` is ours.
  void on_published(std::uint64_t version);
  void on_applied(TimePoint now, std::uint64_t version, PairEffects& out);
  void on_first_of_epoch(TimePoint now, std::uint32_t index, std::uint32_t epoch, PairEffects& out);
  void on_used(TimePoint now, std::uint32_t index, std::uint32_t epoch, PairEffects& out);
  void on_counter_high(TimePoint now, std::uint32_t index, std::uint32_t epoch, PairEffects& out);
  // `stretch`: see overlay::LocalHealth.
  void on_deadline(TimePoint now, PairEffects& out, int stretch = 1);
  std::optional<TimePoint> next_deadline() const;

  // The direct path: see HolePunch. `index` is that of the keys by which something came.
  void on_own_addresses(TimePoint now, const OwnAddresses& own, PairEffects& out);
  void on_candidates(TimePoint now, const CandidatesReceived& received, const OwnAddresses& own,
                     PairEffects& out);
  void on_probe(TimePoint now, const ProbeReceived& received, PairEffects& out);
  void on_path_mtu(TimePoint now, int mtu, PairEffects& out);
  void on_traffic(TimePoint now);
  void refuse_path(TimePoint now, std::string why, PairEffects& out);
  // Null: there are no keys, or one of the two hosts finds no direct paths.
  const HolePunch* hole_punch() const {
    return current_ && current_->hole_punch ? &*current_->hole_punch : nullptr;
  }

  PeerName peer() const { return config_.them; }
  // Ours, of the keys in use and of an exchange beside them.
  std::array<std::optional<std::uint32_t>, 2> indices() const;
  std::uint32_t index() const {
    return current_ ? current_->keys.index() : 0;
  }  // of the keys in use
  // Frames can be sealed now.
  bool ready() const { return current_ && current_->keys.ready(); }
  std::optional<std::uint32_t> epoch() const;
  // Why the latest attempt failed; empty: it did not, or that is a while ago.
  const std::string& trouble() const { return trouble_; }
  // No key exchange has begun since then.
  bool is_older_than(TimePoint time) const { return current_ && !next_ && current_->since < time; }
  // There is nothing to keep.
  bool idle(TimePoint now) const {
    return !current_ && !next_ && !replaced_ && trouble_.empty() &&
           (!asked_at_ || now - *asked_at_ >= kStartOver);
  }
  // For Spec::pairs.
  void append_to(std::vector<TunnelSpec>& pairs) const;

 private:
  // One exchange, and the public keys that its messages answer: signatures cover them, too.
  struct Run {
    KeyExchange keys;
    // A host that has restarted has another port, too.
    std::optional<HolePunch> hole_punch;
    crypto::PublicKey offered{};
    crypto::PublicKey accepted{};
    TimePoint since;
    bool worked = false;  // there were keys
    bool heard = false;   // something was opened with them
  };

  Pair(PairConfig config, crypto::SessionKey session, Rng& rng)
      : config_(std::move(config)), session_(std::move(session)), rng_(rng) {}

  bool we_offer() const { return config_.us < config_.them; }
  std::unique_ptr<Run> make_run(TimePoint now) const;
  void offer_again(TimePoint now, std::unique_ptr<Run>& run, PairEffects& out);
  void start_over(TimePoint now, PairEffects& out);
  void give_up(TimePoint now, std::unique_ptr<Run>& run, std::string why, PairEffects& out);
  // Runs one input of an exchange and sends its messages.
  template <class Input>
  void with(TimePoint now, std::unique_ptr<Run>& run, PairEffects& out, Input input);
  template <class Input>
  void with_index(std::uint32_t index, TimePoint now, PairEffects& out, Input input);
  // Runs one input of the hole punch, if these keys have one.
  template <class Input>
  void with_hole_punch(std::uint32_t index, PairEffects& out, Input input);
  void settle_hole_punch(PairEffects& out);
  // Gives up what failed, and changes over to the next exchange once it has keys.
  void settle(TimePoint now, PairEffects& out);
  std::unique_ptr<Run>* run_for(TimePoint now, const Offer& offer);

  void send(Run& run, const TaggedBody& message, PairEffects& out) const;
  void say(std::uint8_t kind, ByteView body, const crypto::PublicKey& answered,
           PairEffects& out) const;
  struct Heard {
    std::uint8_t kind = 0;
    ByteView body;
    crypto::Signature signature{};
  };
  bool is_signed(const Heard& heard, const crypto::PublicKey& answered) const;
  void on_tunnel_message(TimePoint now, const Heard& heard, const TunnelMessage& message,
                         PairEffects& out);

  PairConfig config_;
  crypto::SessionKey session_;  // of both hosts' keys
  Rng& rng_;
  std::unique_ptr<Run> current_;
  std::unique_ptr<Run> next_;
  std::unique_ptr<Run> replaced_;  // opens what was under way
  TimePoint replaced_until_;
  std::string trouble_;
  TimePoint trouble_until_;
  std::optional<TimePoint> asked_at_;
  TimePoint asked_since_;  // without a pause
};

}  // namespace weft::swift
