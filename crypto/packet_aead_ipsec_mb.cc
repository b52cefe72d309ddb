// SPDX-License-Identifier: Apache-2.0
// AEAD provider with intel-ipsec-mb's direct calls. One manager per process serves only as a table
// of functions. It holds no state of a call, so all workers share it.
#include <array>
#include <cstring>

#include <intel-ipsec-mb.h>
#include <sodium.h>

#include "crypto/internal/aead_makers.h"

namespace weft::crypto {
namespace {

struct FreeManager {
  void operator()(IMB_MGR* manager) const { free_mb_mgr(manager); }
};

// Null if the processor lacks AES-NI and PCLMULQDQ: without them the library is no faster than
// libsodium, and its emulation is less tested.
IMB_MGR* manager() {
  static const std::unique_ptr<IMB_MGR, FreeManager> kManager = [] {
    std::unique_ptr<IMB_MGR, FreeManager> made(alloc_mb_mgr(0));
    if (!made) return made;
    IMB_ARCH arch = IMB_ARCH_NONE;
    init_mb_mgr_auto(made.get(), &arch);
    constexpr std::uint64_t kNeeded = IMB_FEATURE_AESNI | IMB_FEATURE_PCLMULQDQ;
    bool able = arch >= IMB_ARCH_SSE && (made->features & kNeeded) == kNeeded;
    if (!able || imb_get_errno(made.get()) != 0) made.reset();
    return made;
  }();
  return kManager.get();
}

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
  explicit Gcm(const Secret<32>& key) { IMB_AES256_GCM_PRE(manager(), key.reveal().data(), &key_); }
  ~Gcm() override { sodium_memzero(&key_, sizeof key_); }

  using PacketAead::seal;
  void seal(const AeadNonce& nonce, ByteView aad, ByteView text, ByteSpan box) const override {
    gcm_context_data context{};
    auto* out = reinterpret_cast<std::uint8_t*>(box.data());
    IMB_AES256_GCM_ENC(manager(), &key_, &context, out, bytes(text), text.size(), bytes(nonce),
                       bytes(aad), aad.size(), out + text.size(), kAeadTagSize);
  }

  bool open(const AeadNonce& nonce, ByteView aad, ByteSpan box) const override {
    if (box.size() < kAeadTagSize) return false;
    gcm_context_data context{};
    std::array<std::uint8_t, kAeadTagSize> tag{};
    auto* text = reinterpret_cast<std::uint8_t*>(box.data());
    std::size_t size = box.size() - kAeadTagSize;
    IMB_AES256_GCM_DEC(manager(), &key_, &context, text, text, size, bytes(nonce), bytes(aad),
                       aad.size(), tag.data(), tag.size());
    return same_tag(tag.data(), text + size);
  }

 private:
  alignas(64) gcm_key_data key_{};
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
    IMB_CHACHA20_POLY1305_ENC_UPDATE(manager(), key_.data(), &context_, out, bytes(text),
                                     text.size());
    IMB_CHACHA20_POLY1305_ENC_FINALIZE(manager(), &context_, out + text.size(), kAeadTagSize);
  }

  bool open(const AeadNonce& nonce, ByteView aad, ByteSpan box) const override {
    if (box.size() < kAeadTagSize) return false;
    std::array<std::uint8_t, kAeadTagSize> tag{};
    auto* text = reinterpret_cast<std::uint8_t*>(box.data());
    const std::size_t size = box.size() - kAeadTagSize;
    begin(nonce, aad);
    IMB_CHACHA20_POLY1305_DEC_UPDATE(manager(), key_.data(), &context_, text, text, size);
    IMB_CHACHA20_POLY1305_DEC_FINALIZE(manager(), &context_, tag.data(), tag.size());
    return same_tag(tag.data(), text + size);
  }

 private:
  void begin(const AeadNonce& nonce, ByteView aad) const {
    IMB_CHACHA20_POLY1305_INIT(manager(), key_.data(), &context_, bytes(nonce), bytes(aad),
                               aad.size());
  }

  std::array<std::uint8_t, 32> key_{};
  // It holds a packet's key stream and Poly1305 key, so it is not left on the stack.
  mutable chacha20_poly1305_context_data context_{};
};

}  // namespace

std::unique_ptr<PacketAead> make_ipsec_mb_aead(Cipher cipher, const Secret<32>& key) {
  if (manager() == nullptr) return nullptr;
  switch (cipher) {
    case Cipher::aes_256_gcm:
      return std::make_unique<Gcm>(key);
    case Cipher::chacha20_poly1305:
      return std::make_unique<ChaChaPoly>(key);
  }
  return nullptr;
}

}  // namespace weft::crypto
