// SPDX-License-Identifier: Apache-2.0
// AEAD provider with intel-ipsec-mb's direct calls.
#include <array>
#include <cstring>

#include <intel-ipsec-mb.h>
#include <sodium.h>

#include "crypto/internal/aead_makers.h"
#include "crypto/internal/ipsec_mb_library.h"

namespace weft::crypto {
namespace {

// In constant time, as sodium_memcmp, whose byte after byte takes a seventh of what the cipher
// takes.
bool same_tag(const std::uint8_t* a, const std::uint8_t* b) {
  static_assert(kAeadTagSize == 2 * sizeof(std::uint64_t));
  std::array<std::uint64_t, 2> x{};
  std::array<std::uint64_t, 2> y{};
  std::memcpy(x.data(), a, kAeadTagSize);
  std::memcpy(y.data(), b, kAeadTagSize);
  return ((x[0] ^ y[0]) | (x[1] ^ y[1])) == 0;
}

const std::uint8_t* bytes(ByteView view) {
  return reinterpret_cast<const std::uint8_t*>(view.data());
}

class Gcm final : public PacketAead {
 public:
  Gcm(const GcmFunctions& functions, const Secret<32>& key) : functions_(functions) {
    functions_.expand_key(key.reveal().data(), &key_.expanded);
  }
  ~Gcm() override { sodium_memzero(&key_, sizeof key_); }

  using PacketAead::seal;
  void seal(const AeadNonce& nonce, ByteView aad, ByteView text, ByteSpan box) const override {
    gcm_context_data context{};
    auto* out = reinterpret_cast<std::uint8_t*>(box.data());
    functions_.encrypt(&key_.expanded, &context, out, bytes(text), text.size(), bytes(nonce),
                       bytes(aad), aad.size(), out + text.size(), kAeadTagSize);
  }

  bool open(const AeadNonce& nonce, ByteView aad, ByteSpan box) const override {
    if (box.size() < kAeadTagSize) return false;
    gcm_context_data context{};
    std::array<std::uint8_t, kAeadTagSize> tag{};
    auto* text = reinterpret_cast<std::uint8_t*>(box.data());
    std::size_t size = box.size() - kAeadTagSize;
    functions_.decrypt(&key_.expanded, &context, text, text, size, bytes(nonce), bytes(aad),
                       aad.size(), tag.data(), tag.size());
    return same_tag(tag.data(), text + size);
  }

 private:
  // It has 1,008 bytes in version 1.3 and 1,264 in 2.0, whichever header this is compiled with.
  union alignas(64) Key {
    std::array<std::uint8_t, 1536> room;
    gcm_key_data expanded;
  };
  GcmFunctions functions_;
  Key key_{};
};

class ChaChaPoly final : public PacketAead {
 public:
  explicit ChaChaPoly(const Secret<32>& key) { std::memcpy(key_.data(), key.reveal().data(), 32); }
  ~ChaChaPoly() override {
    sodium_memzero(key_.data(), key_.size());
    sodium_memzero(&context_, sizeof context_);
  }

  using PacketAead::seal;
  void seal(const AeadNonce& nonce, ByteView aad, ByteView text, ByteSpan box) const override {
    auto* out = reinterpret_cast<std::uint8_t*>(box.data());
    begin(nonce, aad);
    IMB_CHACHA20_POLY1305_ENC_UPDATE(manager_, key_.data(), &context_, out, bytes(text),
                                     text.size());
    IMB_CHACHA20_POLY1305_ENC_FINALIZE(manager_, &context_, out + text.size(), kAeadTagSize);
  }

  bool open(const AeadNonce& nonce, ByteView aad, ByteSpan box) const override {
    if (box.size() < kAeadTagSize) return false;
    std::array<std::uint8_t, kAeadTagSize> tag{};
    auto* text = reinterpret_cast<std::uint8_t*>(box.data());
    const std::size_t size = box.size() - kAeadTagSize;
    begin(nonce, aad);
    IMB_CHACHA20_POLY1305_DEC_UPDATE(manager_, key_.data(), &context_, text, text, size);
    IMB_CHACHA20_POLY1305_DEC_FINALIZE(manager_, &context_, tag.data(), tag.size());
    return same_tag(tag.data(), text + size);
  }

 private:
  void begin(const AeadNonce& nonce, ByteView aad) const {
    IMB_CHACHA20_POLY1305_INIT(manager_, key_.data(), &context_, bytes(nonce), bytes(aad),
                               aad.size());
  }

  const IMB_MGR* manager_ = ipsec_mb_library()->manager;
  std::array<std::uint8_t, 32> key_{};
  // It holds a packet's key stream and Poly1305 key, so it is not left on the stack.
  mutable chacha20_poly1305_context_data context_{};
};

}  // namespace

std::unique_ptr<PacketAead> make_ipsec_mb_aead(Cipher cipher, const Secret<32>& key) {
  const IpsecMbLibrary* library = ipsec_mb_library();
  if (library == nullptr) return nullptr;
  switch (cipher) {
    case Cipher::aes_256_gcm:
      return std::make_unique<Gcm>(library->gcm, key);
    case Cipher::chacha20_poly1305:
      return std::make_unique<ChaChaPoly>(key);
  }
  return nullptr;
}

std::unique_ptr<PacketAead> make_ipsec_mb_vaes_aead(Cipher cipher, const Secret<32>& key) {
  const IpsecMbLibrary* library = ipsec_mb_library();
  if (library == nullptr || !library->vaes_gcm || cipher != Cipher::aes_256_gcm) return nullptr;
  return std::make_unique<Gcm>(*library->vaes_gcm, key);
}

std::string ipsec_mb_version() {
  return ipsec_mb_library() == nullptr ? "" : ipsec_mb_library()->version;
}

}  // namespace weft::crypto
