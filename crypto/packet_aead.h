// SPDX-License-Identifier: Apache-2.0
// Authenticated encryption (AEAD) for one direction of a swift tunnel during one key epoch. One
// interface, two ciphers, and of each the best provider: intel-ipsec-mb on x86 or OpenSSL
// elsewhere, if the processor supports it, otherwise libsodium. The choice is made at start among
// the providers that are present and pass their self-test.
#pragma once

#include <array>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/bytes.h"
#include "crypto/secret.h"

namespace weft::crypto {

// The numbers appear on the wire in key offers.
enum class Cipher : std::uint8_t { aes_256_gcm = 1, chacha20_poly1305 = 2 };
std::string_view to_string(Cipher cipher);
std::optional<Cipher> parse_cipher(std::uint8_t number);

enum class AeadProvider : std::uint8_t { ipsec_mb_vaes, ipsec_mb, openssl, sodium };
std::string_view to_string(AeadProvider provider);

inline constexpr std::size_t kAeadTagSize = 16;
inline constexpr std::size_t kAeadNonceSize = 12;
using AeadNonce = std::array<Byte, kAeadNonceSize>;

// Stateless after construction: one object may serve one thread at a time. The key is wiped with
// the object. The caller chooses nonces: sealing two texts with one nonce breaks all security.
class PacketAead {
 public:
  PacketAead() = default;
  PacketAead(const PacketAead&) = delete;
  PacketAead& operator=(const PacketAead&) = delete;
  virtual ~PacketAead() = default;

  // Seals `text` into `box`, which has kAeadTagSize bytes more. The text may be the beginning of
  // the box itself; otherwise they must not overlap. Sealing into another buffer is no slower than
  // in place, so a caller that needs a copy gets it for free.
  virtual void seal(const AeadNonce& nonce, ByteView aad, ByteView text, ByteSpan box) const = 0;
  // Seals in place: `box` is the text followed by kAeadTagSize bytes of room for the tag.
  void seal(const AeadNonce& nonce, ByteView aad, ByteSpan box) const {
    seal(nonce, aad, box.first(box.size() - kAeadTagSize), box);
  }
  // Opens in place: afterwards the text is box less its last kAeadTagSize bytes. Returns false,
  // with unspecified contents, if forged or too short.
  virtual bool open(const AeadNonce& nonce, ByteView aad, ByteSpan box) const = 0;
};

// Null if this machine cannot run that cipher with that provider.
std::unique_ptr<PacketAead> make_packet_aead(Cipher cipher, AeadProvider provider,
                                             const Secret<32>& key);

struct AeadChoice {
  Cipher cipher = Cipher::chacha20_poly1305;
  AeadProvider provider = AeadProvider::sodium;
  friend bool operator==(const AeadChoice&, const AeadChoice&) = default;
};

// For the log: "aes-256-gcm (ipsec-mb-vaes 2.0.0)".
std::string describe(AeadChoice choice);

// The ciphers of this machine, each with its best provider, fastest first. Every entry has passed
// its known-answer test and agrees with libsodium, if this machine can run both. Never empty:
// libsodium's ChaCha20-Poly1305 runs everywhere.
std::vector<AeadChoice> usable_aeads();

// Whether two providers of one cipher, with the same key, seal texts of many lengths to the same
// bytes, and open one another's. The published answers are shorter than a packet, and a vectorised
// implementation handles longer texts with other code.
bool providers_agree(const PacketAead& one, const PacketAead& other);

// Tests one pair with known answers (NIST for GCM, RFC 8439 for ChaCha20-Poly1305). False: do not
// use it.
bool aead_self_test(AeadChoice choice);

}  // namespace weft::crypto
