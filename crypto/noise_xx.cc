// SPDX-License-Identifier: Apache-2.0
#include "crypto/noise_xx.h"

#include <algorithm>
#include <string_view>

#include <sodium.h>

#include "base/ensure.h"
#include "crypto/internal/sodium_bytes.h"
#include "crypto/kdf.h"

namespace weft::crypto {
namespace {

// The name is as long as a hash, so it is the first hash without hashing.
constexpr std::string_view kProtocolName = "Noise_XX_25519_ChaChaPoly_SHA256";
static_assert(kProtocolName.size() == crypto_hash_sha256_BYTES);

constexpr std::size_t kNoiseTagSize = crypto_aead_chacha20poly1305_ietf_ABYTES;
using NoiseNonce = std::array<Byte, crypto_aead_chacha20poly1305_ietf_NPUBBYTES>;

// | zero 4 | counter 8, little endian |
NoiseNonce noise_nonce(std::uint64_t counter) {
  NoiseNonce nonce{};
  for (std::size_t i = 4; i < nonce.size(); ++i, counter >>= 8)
    nonce[i] = static_cast<Byte>(counter);
  return nonce;
}

// The specification's HKDF: derives two keys of 32 bytes from one chaining key.
void derive_two(const Secret<32>& chaining_key, ByteView input, Secret<32>& first,
                Secret<32>& second) {
  Secret<64> both;
  hkdf_sha256(input, chaining_key.reveal(), {}, both.fill());
  first = Secret<32>(both.reveal().first<32>());
  second = Secret<32>(both.reveal().last<32>());
}

constexpr Error kNotTheirs{.code = Errc::refused, .what = "cannot decrypt a handshake message"};

}  // namespace

NoiseState::NoiseState(ByteView prologue) {
  std::ranges::copy(as_bytes(kProtocolName), hash_.begin());
  chaining_key_ = Secret<32>(hash_);
  mix_hash(prologue);
}

void NoiseState::mix_hash(ByteView bytes) {
  crypto_hash_sha256_state state;
  crypto_hash_sha256_init(&state);
  crypto_hash_sha256_update(&state, in(hash_.data()), hash_.size());
  crypto_hash_sha256_update(&state, in(bytes.data()), bytes.size());
  crypto_hash_sha256_final(&state, out(hash_.data()));
}

void NoiseState::mix_key(const Secret<32>& shared) {
  Secret<32> next;
  derive_two(chaining_key_, shared.reveal(), next, key_);
  chaining_key_ = std::move(next);
  has_key_ = true;
  nonce_ = 0;
}

Bytes NoiseState::seal(ByteView text) {
  Bytes sealed = to_bytes(text);
  if (has_key_) {
    sealed.resize(text.size() + kNoiseTagSize);
    crypto_aead_chacha20poly1305_ietf_encrypt(
        out(sealed.data()), nullptr, in(text.data()), text.size(), in(hash_.data()), hash_.size(),
        nullptr, in(noise_nonce(nonce_++).data()), in(key_.reveal().data()));
  }
  mix_hash(sealed);
  return sealed;
}

Result<Bytes> NoiseState::open(ByteView sealed) {
  Bytes text = to_bytes(sealed);
  if (has_key_) {
    if (sealed.size() < kNoiseTagSize) return kNotTheirs;
    text.resize(sealed.size() - kNoiseTagSize);
    if (crypto_aead_chacha20poly1305_ietf_decrypt(
            out(text.data()), nullptr, nullptr, in(sealed.data()), sealed.size(), in(hash_.data()),
            hash_.size(), in(noise_nonce(nonce_++).data()), in(key_.reveal().data())) != 0) {
      return kNotTheirs;
    }
  }
  mix_hash(sealed);
  return text;
}

SessionKey NoiseState::first_key() const {
  Secret<32> first;
  Secret<32> second;
  derive_two(chaining_key_, {}, first, second);
  return SessionKey(std::move(first));
}

NoiseXx::NoiseXx(Role role, ByteView prologue, const KeyPair& static_pair, KeyPair ephemeral)
    : role_(role), state_(prologue), static_(static_pair), ephemeral_(std::move(ephemeral)) {}

// -> e      <- e, ee, s, es      -> s, se
Result<Bytes> NoiseXx::write(ByteView payload) {
  ensure(!done() && ours_to_write(), "noise: it is the other end's turn");
  Bytes message;
  if (step_ < 2) {
    state_.mix_hash(ephemeral_.public_key);
    append(message, ephemeral_.public_key);
  }
  if (step_ == 1) {
    if (auto mixed = mix_agreement(ephemeral_, their_ephemeral_); !mixed) return mixed.error();
  }
  if (step_ > 0) {
    append(message, state_.seal(static_.public_key));
    if (auto mixed = mix_agreement(static_, their_ephemeral_); !mixed) return mixed.error();
  }
  append(message, state_.seal(payload));
  ++step_;
  return message;
}

Result<Bytes> NoiseXx::read(ByteView message) {
  ensure(!done() && !ours_to_write(), "noise: it is our turn");
  if (step_ < 2) {
    if (auto read = read_ephemeral(message); !read) return read.error();
  }
  if (step_ == 1) {
    if (auto mixed = mix_agreement(ephemeral_, their_ephemeral_); !mixed) return mixed.error();
  }
  if (step_ > 0) {
    if (auto read = read_static(message); !read) return read.error();
    if (auto mixed = mix_agreement(ephemeral_, their_static_); !mixed) return mixed.error();
  }
  auto payload = state_.open(message);
  if (payload) ++step_;
  return payload;
}

Result<> NoiseXx::mix_agreement(const KeyPair& ours, const PublicKey& theirs) {
  Secret<32> shared;
  if (crypto_scalarmult(out(shared.fill().data()), in(ours.private_key.reveal().data()),
                        in(theirs.data())) != 0) {
    return Error{.code = Errc::refused, .what = "peer's public key is invalid"};
  }
  state_.mix_key(shared);
  return {};
}

Result<> NoiseXx::read_ephemeral(ByteView& message) {
  if (message.size() < kPublicKeySize) return kNotTheirs;
  std::ranges::copy(message.first(kPublicKeySize), their_ephemeral_.begin());
  message = message.subspan(kPublicKeySize);
  state_.mix_hash(their_ephemeral_);
  return {};
}

Result<> NoiseXx::read_static(ByteView& message) {
  constexpr std::size_t kSealedKey = kPublicKeySize + kNoiseTagSize;
  if (message.size() < kSealedKey) return kNotTheirs;
  auto key = state_.open(message.first(kSealedKey));
  if (!key) return key.error();
  std::ranges::copy(*key, their_static_.begin());
  message = message.subspan(kSealedKey);
  return {};
}

}  // namespace weft::crypto
