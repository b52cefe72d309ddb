// SPDX-License-Identifier: Apache-2.0
// One mesh connection as a stream machine: headers, from which the version follows; keys and, in
// version 3, the proof of a secret; the feature maps; then length-prefixed messages, sealed when
// there is a password. It keeps the time limits and the heartbeats. Bytes come in by feed(), events
// go out by next(). docs/wire/link.md, docs/wire/gossip-framing.md.
#pragma once

#include <chrono>
#include <memory>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "base/time_point.h"
#include "crypto/stream_box.h"
#include "gossip/features_wire.h"
#include "gossip/handshake.h"
#include "gossip/tag.h"
#include "gossip/trust/link_cause.h"

namespace weft::gossip {

// Time limits of Weave's connections (docs/wire/gossip.md).
inline constexpr std::chrono::seconds kHeaderTimeMax{10};
inline constexpr std::chrono::seconds kIntroductionTimeMax{60};
inline constexpr std::chrono::seconds kSilenceMax{60};
inline constexpr std::chrono::seconds kHeartbeatInterval{30};
// The largest frame in bytes, its seal included. Weave's limit.
inline constexpr std::size_t kMessageMax = 10 * 1024 * 1024;
// A feature map comes from a peer that may not have the password, so its limit is low.
inline constexpr std::size_t kIntroductionMax = 64 * 1024;
// The first message of a peer that is not admitted yet: the largest member list and roster.
inline constexpr std::size_t kCredentialsMax = 1024UL * 1024;
// Limits until the peer has proved a password: a message of the handshake has under 300 bytes, and
// Weave's feature map little more than its nickname.
inline constexpr std::size_t kHandshakeMessageMax = 512;
inline constexpr std::size_t kWeaveIntroductionMax = 2048;
// No Weave 2.x needs version 1. Version 2 is Weave's; version 3 is used if both ends have a
// password.
inline constexpr std::uint8_t kWeaveVersion = 2;
inline constexpr std::uint8_t kProvenVersion = 3;

// Keys and passwords of a link in a mesh that encrypts.
struct LinkSecurity {
  std::vector<crypto::Password> secrets;      // accepted, newest first; at least one
  crypto::KeyPair keys;                       // fresh for this connection
  const crypto::HostKeyPair* host = nullptr;  // outlives the link; none: version 2 only
  Rng* rng = nullptr;                         // outlives it, too
  std::function<bool(const crypto::HostKey&)> recognises{};  // see Handshake::Options
  RetiredSecrets retired{};                                  // the same; and in version 2 for both
  bool admits_keyless = true;                                // false: version 3 only
};

struct LinkOptions {
  bool outbound = false;                 // we dialled
  std::optional<LinkSecurity> security;  // none: nothing is sealed
  FeatureMap features;                   // ours
};

// header ─▶ flag ─▶ features ─▶ open               version 2, plain
//        ─▶ flag ─▶ key ─▶ secret ─▶ open          version 2, sealed: the peer speaks first
//        ─▶ handshake ─▶ features ─▶ open          version 3; from each to failed
class Link {
 public:
  struct Introduced {
    FeatureMap features;
  };
  struct Message {
    Bytes body;  // tag and payload; never empty
  };
  using Event = std::variant<Introduced, Message>;

  // Appends our header to `out`; later calls append their answers.
  Link(TimePoint now, LinkOptions options, Bytes& out);

  void feed(ByteView bytes);
  // Returns the peer's next message, or nothing: more bytes are needed, or the link has failed.
  std::optional<Event> next(TimePoint now, Bytes& out);
  // Returns false if the message is larger than a peer would accept; then nothing is appended.
  bool send(ByteView message, Bytes& out);

  void limit_messages(std::size_t size) { message_max_ = size; }

  // Forgets key(), and from now on renews the key of our direction at this interval.
  void start_key_renewal(TimePoint now, Duration interval);
  // When the older key of the two directions was made; nothing: keys are not renewed.
  std::optional<TimePoint> keys_since() const;

  void on_deadline(TimePoint now, Bytes& out);
  std::optional<TimePoint> next_deadline() const;
  // The peer of an open link was heard in another way.
  void on_sign_of_life(TimePoint now) { limit_ = now + kSilenceMax; }

  // Version 3, dialled by the peer: it waits for answer() (see Handshake::asked).
  bool asked() const { return handshake_ && handshake_->asked(); }
  bool asked_by_member() const { return asked() && handshake_->knows_peer(); }
  void answer(Bytes& out);

  bool failed() const { return state_ == State::failed; }
  const std::string& error() const { return error_; }
  // Explains for people what it means that the stream ended at this point.
  std::string explain_close(std::string_view reason) const;
  trust::LinkCause cause_of_close() const;
  // Available from the introduction on, if the link is sealed: its key, also for the overlay's
  // traffic; the index of our secret that the peer has, if it has one; and in version 3 the peer's
  // host key.
  const std::optional<crypto::SessionKey>& key() const { return key_; }
  bool encrypted() const { return box_.has_value(); }
  std::optional<std::size_t> secret() const { return secret_; }
  const std::optional<crypto::HostKey>& peer() const { return peer_; }
  // Of a link that failed because the peer has no secret that counts.
  const std::optional<Unproved>& unproved() const { return unproved_; }
  // Also if we know the peer's key, and it has ended the link without introducing itself.
  bool lacks_common_secret() const {
    return unproved_ || (state_ == State::features && peer_ && !secret_);
  }
  // Whether the other end has shown that it speaks the protocol.
  bool greeted() const { return greeted_; }

 private:
  enum class State : std::uint8_t { header, flag, key, secret, handshake, features, open, failed };

  std::optional<TimePoint> renewal_due() const;
  void fail(std::string why);
  // Each of these reads one step if its bytes are there; false: more are needed.
  bool read_header(TimePoint now, Bytes& out);
  void choose_version(ByteView theirs, Bytes& out);
  void begin_handshake(ByteView theirs, Bytes& out);
  std::uint8_t least_version() const;
  std::uint8_t greatest_version() const;
  std::size_t frame_size_max() const;
  bool read_flag(Bytes& out);
  bool read_key();
  bool read_handshake(Bytes& out);
  void go_on_after_handshake(Bytes& out);
  // Returns the next frame's content, opened; nothing if it has not come, or does not open.
  std::optional<ByteView> take_frame();
  std::optional<Bytes> read_frame();
  // Version 2: the secret that opens the peer's first frame is the one to answer with.
  std::optional<Bytes> open_by_secrets(ByteView sealed);
  std::optional<Event> on_frame(TimePoint now, Bytes frame, Bytes& out);
  void send_features(Bytes& out);
  // Consumes the next n bytes, if they have come.
  std::optional<ByteView> take(std::size_t n);
  std::size_t available() const { return buffer_.size() - consumed_; }

  LinkOptions options_;
  State state_ = State::header;
  std::string error_;
  Bytes buffer_;
  std::size_t consumed_ = 0;  // consumed bytes at the front of the buffer
  std::size_t message_max_ = kMessageMax;
  Bytes our_header_;
  Bytes our_features_;  // until they are sent; encoded, because a map needs more memory
  std::optional<crypto::SharedSecret> shared_;  // version 2, until a secret is found
  std::unique_ptr<Handshake> handshake_;        // version 3, until it is complete
  std::optional<crypto::SessionKey> key_;
  std::optional<std::size_t> secret_;
  std::optional<crypto::HostKey> peer_;
  std::optional<Unproved> unproved_;
  bool greeted_ = false;
  std::optional<crypto::StreamBox> box_;
  TimePoint limit_;  // when the current step must be complete, or the peer be heard
  TimePoint heartbeat_due_;
  std::optional<Duration> renewal_interval_;
  TimePoint send_key_since_, receive_key_since_;
};

}  // namespace weft::gossip
