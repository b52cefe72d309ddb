// SPDX-License-Identifier: Apache-2.0
// The session key of one mesh connection, and Weave's key agreement, which derives it from the
// password: SHA-256(crypto_box_beforenm(their public, our private) || password); see
// docs/wire/gossip-framing.md. Only links with Weave and older Weft agree on it like that: between
// Weft hosts gossip/handshake.h derives it.
#pragma once

#include "base/rng.h"
#include "crypto/secret.h"

namespace weft::crypto {

inline constexpr std::size_t kPublicKeySize = 32;
using PublicKey = std::array<Byte, kPublicKeySize>;

// A Curve25519 pair, fresh for every connection.
struct KeyPair {
  PublicKey public_key{};
  Secret<32> private_key;

  static KeyPair generate(Rng& rng);
  static KeyPair from_private(Secret<32> private_key);
};

// 32 secret bytes, one key per connection. The stream box and the frame box share it; their nonces
// never collide (bit 0x40 of the first byte). Copyable on purpose: it travels in an effect.
class SessionKey {
 public:
  explicit SessionKey(Secret<32> bytes) : bytes_(std::move(bytes)) {}
  SessionKey(const SessionKey& other) : bytes_(other.bytes_.clone()) {}
  SessionKey& operator=(const SessionKey& other) {
    if (this != &other) bytes_ = other.bytes_.clone();
    return *this;
  }
  SessionKey(SessionKey&&) noexcept = default;
  SessionKey& operator=(SessionKey&&) noexcept = default;
  ~SessionKey() = default;

  // Weave's key for one password: SharedSecret::agree, then with().
  static Result<SessionKey> agree(const KeyPair& ours, const PublicKey& theirs,
                                  const Password& password);
  // A key for another purpose, from which this one cannot be computed.
  SessionKey derive(std::string_view label) const;
  // The successor in a chain of keys; see docs/wire/link.md.
  SessionKey next() const { return derive("weft renew 1"); }
  std::span<const Byte, 32> reveal() const { return bytes_.reveal(); }

 private:
  Secret<32> bytes_;
};

// The shared secret of two key pairs before a password is mixed in: one multiplication, however
// many passwords are then tried.
class SharedSecret {
 public:
  // Returns an Error if their key is a low-order point (anybody would know the shared secret).
  static Result<SharedSecret> agree(const KeyPair& ours, const PublicKey& theirs);
  SessionKey with(const Password& password) const;

 private:
  explicit SharedSecret(Secret<32> bytes) : bytes_(std::move(bytes)) {}

  Secret<32> bytes_;
};

}  // namespace weft::crypto
