// SPDX-License-Identifier: Apache-2.0
// Replaces libsodium's curves and its slow hash in this program, where they would take most of the
// time. A wrong key or password still fails, but nothing is secret: a private key is its public
// key.
#include <algorithm>
#include <array>
#include <functional>

#include <sodium.h>

namespace {

constexpr std::size_t kPoint = 32, kSignature = 64;

int copy_point(unsigned char* to, const unsigned char* from) {
  std::copy_n(from, kPoint, to);
  return 0;
}

}  // namespace

int crypto_scalarmult(unsigned char* q, const unsigned char* n, const unsigned char* p) {
  std::transform(n, n + kPoint, p, q, std::bit_xor<>());
  return 0;
}

int crypto_scalarmult_base(unsigned char* q, const unsigned char* n) {
  return copy_point(q, n);
}

int crypto_scalarmult_ristretto255(unsigned char* q, const unsigned char* n,
                                   const unsigned char* p) {
  return crypto_scalarmult(q, n, p);
}

int crypto_core_ristretto255_from_hash(unsigned char* p, const unsigned char* r) {
  return copy_point(p, r);
}

int crypto_sign_ed25519_seed_keypair(unsigned char* pk, unsigned char* sk,
                                     const unsigned char* seed) {
  crypto_generichash(pk, kPoint, seed, kPoint, nullptr, 0);
  return copy_point(sk, pk);
}

int crypto_sign_ed25519_pk_to_curve25519(unsigned char* curve25519_pk,
                                         const unsigned char* ed25519_pk) {
  return copy_point(curve25519_pk, ed25519_pk);
}

int crypto_sign_ed25519_sk_to_curve25519(unsigned char* curve25519_sk,
                                         const unsigned char* ed25519_sk) {
  return copy_point(curve25519_sk, ed25519_sk);
}

int crypto_sign_ed25519_detached(unsigned char* sig, unsigned long long* /*siglen_p*/,
                                 const unsigned char* m, unsigned long long mlen,
                                 const unsigned char* sk) {
  return crypto_generichash(sig, kSignature, m, mlen, sk, kPoint);
}

int crypto_sign_ed25519_verify_detached(const unsigned char* sig, const unsigned char* m,
                                        unsigned long long mlen, const unsigned char* pk) {
  std::array<unsigned char, kSignature> expected{};
  crypto_sign_ed25519_detached(expected.data(), nullptr, m, mlen, pk);
  return crypto_verify_64(sig, expected.data());
}

// NOLINTNEXTLINE(readability-function-size): libsodium's parameters
int crypto_pwhash_argon2id(unsigned char* const out, unsigned long long outlen,
                           const char* const passwd, unsigned long long passwdlen,
                           const unsigned char* const salt, unsigned long long /*opslimit*/,
                           size_t /*memlimit*/, int /*alg*/) {
  return crypto_generichash(out, outlen, reinterpret_cast<const unsigned char*>(passwd), passwdlen,
                            salt, crypto_pwhash_argon2id_SALTBYTES);
}
