// SPDX-License-Identifier: Apache-2.0
#include "gossip/link.h"

#include <algorithm>
#include <array>
#include <utility>

#include "base/ensure.h"

namespace weft::gossip {

namespace {

constexpr std::string_view kMagic = "weave";
constexpr std::size_t kHeaderSize = 7;
constexpr Byte kPlain{0};
constexpr Byte kSealed{1};
constexpr const char* kPasswordRequired =
    "we have no password, but the peer requires one (encrypted connection)";
// Consumed bytes are removed from the buffer once there are this many, not one by one.
constexpr std::size_t kCompactAt = 64 * 1024;
// A buffer that grew larger is freed when it is empty. The TCP fallback's frames need less.
constexpr std::size_t kKeptBufferMax = 512UL * 1024;

std::string version_range(unsigned min, unsigned max) {
  return "[" + std::to_string(min) + "," + std::to_string(max) + "]";
}

}  // namespace

Link::Link(TimePoint now, LinkOptions options, Bytes& out)
    : options_(std::move(options)),
      our_features_(write_features(std::exchange(options_.features, {}))),
      limit_(now + kHeaderTimeMax) {
  our_features_.shrink_to_fit();
  ensure(!options_.security || !options_.security->secrets.empty(), "a sealed link has a secret");
  Writer(our_header_).bytes(as_bytes(kMagic)).u8(least_version()).u8(greatest_version());
  append(out, our_header_);
}

void Link::feed(ByteView bytes) {
  if (state_ == State::failed) return;
  if (consumed_ == buffer_.size()) {
    buffer_.clear();
    consumed_ = 0;
  } else if (consumed_ >= kCompactAt) {
    buffer_.erase(buffer_.begin(), buffer_.begin() + static_cast<std::ptrdiff_t>(consumed_));
    consumed_ = 0;
  }
  append(buffer_, bytes);
}

std::optional<Link::Event> Link::next(TimePoint now, Bytes& out) {
  for (bool more = true; more;) {
    switch (state_) {
      case State::header:
        more = read_header(now, out);
        break;
      case State::flag:
        more = read_flag(out);
        break;
      case State::key:
        more = read_key();
        break;
      case State::handshake:
        more = read_handshake(out);
        break;
      case State::secret:
      case State::features:
      case State::open: {
        auto frame = read_frame();
        if (!frame) return std::nullopt;
        auto event = on_frame(now, std::move(*frame), out);
        if (event) return event;
        break;
      }
      case State::failed:
        more = false;
        break;
    }
  }
  return std::nullopt;
}

bool Link::send(ByteView message, Bytes& out) {
  std::size_t size = message.size() + (box_ ? crypto::kBoxOverhead : 0);
  if (size > kMessageMax) return false;
  if (box_) {
    append_frame(out, box_->seal(message));
  } else {
    append_frame(out, message);
  }
  return true;
}

void Link::answer(Bytes& out) {
  handshake_->answer(out);
  go_on_after_handshake(out);
}

void Link::on_deadline(TimePoint now, Bytes& out) {
  if (state_ == State::failed) return;
  if (now >= limit_) {
    switch (state_) {
      case State::header:
        return fail("no protocol header within " + std::to_string(kHeaderTimeMax.count()) + " s");
      case State::secret:
        return fail(
            "the peer offered protocol version 2 but sent nothing more: a port scan, or the header "
            "was modified in transit");
      case State::flag:
      case State::key:
      case State::handshake:
      case State::features:
        return fail("no introduction within " + std::to_string(kIntroductionTimeMax.count()) +
                    " s");
      case State::open:
        return fail("no heartbeat for " + std::to_string(kSilenceMax.count()) + " s");
      case State::failed:
        return;
    }
  }
  const bool renews = renewal_due() && now >= *renewal_due();
  if (state_ != State::open || (now < heartbeat_due_ && !renews)) return;
  const std::array<Byte, 1> message{static_cast<Byte>(renews ? Tag::next_key : Tag::heartbeat)};
  send(message, out);
  if (renews) {
    box_->renew_send_key();
    send_key_since_ = now;
  }
  heartbeat_due_ = now + kHeartbeatInterval;
}

std::optional<TimePoint> Link::next_deadline() const {
  if (state_ == State::failed) return std::nullopt;
  if (state_ != State::open) return limit_;
  return std::min({limit_, heartbeat_due_, renewal_due().value_or(limit_)});
}

void Link::start_key_renewal(TimePoint now, Duration interval) {
  ensure(encrypted(), "only an encrypted link has keys to renew");
  key_.reset();
  renewal_interval_ = interval;
  send_key_since_ = receive_key_since_ = now;
}

std::optional<TimePoint> Link::keys_since() const {
  if (!renewal_interval_) return std::nullopt;
  return std::min(send_key_since_, receive_key_since_);
}

std::optional<TimePoint> Link::renewal_due() const {
  if (!renewal_interval_) return std::nullopt;
  return send_key_since_ + *renewal_interval_;
}

std::string Link::explain_close(std::string_view reason) const {
  // The peer does not know our key, though we know its.
  if (state_ == State::features && peer_ && !secret_) return kNoCommonSecret;
  std::string text(reason.empty() ? "closed by the peer" : reason);
  switch (state_) {
    case State::header:
      // Weave can close on our header before it has sent its own.
      return text + (least_version() == kWeaveVersion ? " (before the protocol header)"
                                                      : " (before the protocol header; if it runs "
                                                        "Weave, see weave secret join-policy)");
    case State::flag:
    case State::key:
    case State::secret:
    case State::handshake:
    case State::features:
      return text + (cause_of_close() == trust::LinkCause::wrong_password
                         ? " (during the introduction; perhaps the passwords differ)"
                         : " (during the introduction)");
    case State::open:
    case State::failed:
      break;
  }
  return text;
}

// Weave sends and receives at the same time, so it can hang up on a mismatch before we have seen
// it.
trust::LinkCause Link::cause_of_close() const {
  const bool compares = state_ == State::flag || state_ == State::secret;
  return compares && !options_.outbound ? trust::LinkCause::wrong_password
                                        : trust::LinkCause::other;
}

void Link::fail(std::string why) {
  state_ = State::failed;
  error_ = std::move(why);
  buffer_ = Bytes();
  consumed_ = 0;
}

bool Link::read_header(TimePoint now, Bytes& out) {
  // Refuse at the first wrong byte instead of waiting for a port scanner.
  auto seen = as_text(ByteView(buffer_).subspan(consumed_));
  auto common = std::min(seen.size(), kMagic.size());
  if (seen.substr(0, common) != kMagic.substr(0, common)) {
    fail("not the mesh protocol: the header does not start with 'weave'");
    return false;
  }
  auto header = take(kHeaderSize);
  if (!header) return false;
  greeted_ = true;
  choose_version(*header, out);
  limit_ = now + kIntroductionTimeMax;
  return !failed();
}

void Link::choose_version(ByteView theirs, Bytes& out) {
  const auto min = std::to_integer<std::uint8_t>(theirs[5]);
  const auto max = std::to_integer<std::uint8_t>(theirs[6]);
  const std::uint8_t ours = greatest_version();
  if (min == kProvenVersion && min == max && !options_.security) return fail(kPasswordRequired);
  if (max == kWeaveVersion && max < least_version()) return fail(kKeylessRefused);
  if (min > ours || max < kWeaveVersion || min > max) {
    return fail("remote version range " + version_range(min, max) + " is incompatible with ours " +
                version_range(least_version(), ours));
  }
  if (std::min(ours, max) == kProvenVersion) return begin_handshake(theirs, out);
  state_ = State::flag;
  Writer writer(out);
  writer.u8(std::to_integer<std::uint8_t>(options_.security ? kSealed : kPlain));
  if (options_.security) writer.bytes(options_.security->keys.public_key);
}

void Link::begin_handshake(ByteView theirs, Bytes& out) {
  auto& security = *options_.security;
  auto headers = options_.outbound ? our_header_ : to_bytes(theirs);
  append(headers, options_.outbound ? theirs : ByteView(our_header_));
  state_ = State::handshake;
  handshake_ =
      std::make_unique<Handshake>(Handshake::Options{.outbound = options_.outbound,
                                                     .headers = std::move(headers),
                                                     .secrets = std::move(security.secrets),
                                                     .host = security.host,
                                                     .ephemeral = std::move(security.keys),
                                                     .rng = security.rng,
                                                     .recognises = std::move(security.recognises),
                                                     .retired = std::move(security.retired)},
                                  out);
}

std::size_t Link::frame_size_max() const {
  if (state_ == State::handshake) return kHandshakeMessageMax;
  if (state_ == State::secret) return kWeaveIntroductionMax;
  return state_ == State::open ? message_max_ : kIntroductionMax;
}

std::uint8_t Link::least_version() const {
  return options_.security && !options_.security->admits_keyless ? greatest_version()
                                                                 : kWeaveVersion;
}

std::uint8_t Link::greatest_version() const {
  return options_.security && options_.security->host != nullptr ? kProvenVersion : kWeaveVersion;
}

bool Link::read_flag(Bytes& out) {
  auto flag = take(1);
  if (!flag) return false;
  bool sealed = flag->front() == kSealed;
  if (!sealed && flag->front() != kPlain) {
    fail("invalid encryption flag " + to_hex(*flag));
    return false;
  }
  if (sealed != options_.security.has_value()) {
    fail(sealed ? kPasswordRequired
                : "we have a password, but the peer has none (unencrypted connection)");
    return false;
  }
  if (sealed) {
    state_ = State::key;
  } else {
    state_ = State::features;
    send_features(out);
  }
  return true;
}

bool Link::read_key() {
  auto bytes = take(crypto::kPublicKeySize);
  if (!bytes) return false;
  crypto::PublicKey theirs;
  std::copy(bytes->begin(), bytes->end(), theirs.begin());
  auto shared = crypto::SharedSecret::agree(options_.security->keys, theirs);
  if (!shared) {
    fail("unusable public key: " + to_string(shared.error()));
    return false;
  }
  shared_ = std::move(*shared);
  state_ = State::secret;
  return true;
}

bool Link::read_handshake(Bytes& out) {
  if (handshake_->asked()) {
    // A stranger that goes on talking while it waits would fill our memory.
    if (available() != 0) fail("the peer sent data before our handshake reply");
    return false;
  }
  auto frame = take_frame();
  if (!frame) return false;
  handshake_->on_frame(*frame, out);
  go_on_after_handshake(out);
  return !failed();
}

void Link::go_on_after_handshake(Bytes& out) {
  if (handshake_->failed()) {
    unproved_ = handshake_->unproved();
    return fail(handshake_->error());
  }
  if (!handshake_->agreed()) return;
  const auto& agreed = *handshake_->agreed();
  key_ = agreed.key;
  secret_ = agreed.secret;
  peer_ = agreed.peer;
  box_.emplace(agreed.key, options_.outbound);
  handshake_.reset();
  state_ = State::features;
  // The acceptor waits for the dialler's map, so that no stranger learns a name.
  if (options_.outbound) send_features(out);
}

std::optional<ByteView> Link::take_frame() {
  // Give back the memory of a large message: most links are idle most of the time.
  if (available() == 0 && buffer_.capacity() > kKeptBufferMax) {
    buffer_ = Bytes();  // Assigning {} would keep the capacity.
    consumed_ = 0;
  }
  if (available() < 4) return std::nullopt;
  std::size_t size = load_u32(ByteView(buffer_).subspan(consumed_));
  const std::size_t max = frame_size_max();
  if (size > max) {
    fail("message of " + std::to_string(size) + " bytes exceeds the limit of " +
         std::to_string(max));
    return std::nullopt;
  }
  if (available() < 4 + size) return std::nullopt;
  take(4);
  return take(size);
}

std::optional<Bytes> Link::read_frame() {
  auto body = take_frame();
  if (!body) return std::nullopt;
  if (state_ == State::secret) return open_by_secrets(*body);
  if (!box_) return to_bytes(*body);
  auto plain = box_->open(*body);
  if (!plain) {
    fail("cannot decrypt a message: corrupted or forged");
    return std::nullopt;
  }
  return std::move(*plain);
}

std::optional<Bytes> Link::open_by_secrets(ByteView sealed) {
  const auto& secrets = options_.security->secrets;
  for (std::size_t i = 0; i < secrets.size(); ++i) {
    auto key = shared_->with(secrets[i]);
    crypto::StreamBox box(key, options_.outbound);
    auto plain = box.open(sealed);
    if (!plain) continue;
    secret_ = i;
    key_ = std::move(key);
    box_ = std::move(box);
    shared_.reset();
    return std::move(*plain);
  }
  unproved_ = Unproved{};
  if (options_.security->retired) {
    for (const auto& secret : options_.security->retired(std::nullopt, SIZE_MAX)) {
      crypto::StreamBox box(shared_->with(secret), options_.outbound);
      unproved_->earlier = unproved_->earlier || box.open(sealed).has_value();
      ++unproved_->tried;
    }
  }
  fail("the password differs from ours");
  return std::nullopt;
}

std::optional<Link::Event> Link::on_frame(TimePoint now, Bytes frame, Bytes& out) {
  limit_ = now + kSilenceMax;
  if (state_ == State::open) {
    // An empty message is legal and means nothing.
    if (frame.empty()) return std::nullopt;
    if (renewal_interval_ && static_cast<Tag>(frame.front()) == Tag::next_key) {
      box_->renew_receive_key();
      receive_key_since_ = now;
    }
    return Message{std::move(frame)};
  }
  auto features = parse_features(frame);
  if (!features) {
    fail("unreadable introduction: " + to_string(features.error()));
    return std::nullopt;
  }
  if (!our_features_.empty()) send_features(out);
  state_ = State::open;
  options_ = {};  // the secrets are not needed any more
  heartbeat_due_ = now + kHeartbeatInterval;
  return Introduced{std::move(*features)};
}

void Link::send_features(Bytes& out) {
  send(std::exchange(our_features_, Bytes()), out);
}

std::optional<ByteView> Link::take(std::size_t n) {
  if (available() < n) return std::nullopt;
  auto taken = ByteView(buffer_).subspan(consumed_, n);
  consumed_ += n;
  return taken;
}

}  // namespace weft::gossip
