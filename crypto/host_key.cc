// SPDX-License-Identifier: Apache-2.0
#include "crypto/host_key.h"

#include <sodium.h>

#include "base/ensure.h"
#include "crypto/internal/sodium_bytes.h"

namespace weft::crypto {

static_assert(HostKey::kSize == crypto_sign_ed25519_PUBLICKEYBYTES);
static_assert(Secret<32>::kSize == crypto_sign_ed25519_SEEDBYTES);

Result<PublicKey> HostKey::to_x25519() const {
  PublicKey converted;
  if (crypto_sign_ed25519_pk_to_curve25519(out(converted.data()), in(bytes.data())) != 0) {
    return Error{.code = Errc::refused, .what = "peer's host key is invalid"};
  }
  return converted;
}

HostKeyPair HostKeyPair::generate(Rng& rng) {
  Secret<32> seed;
  rng.fill(seed.fill());
  return from_seed(std::move(seed));
}

HostKeyPair HostKeyPair::from_seed(Secret<32> seed) {
  HostKeyPair pair;
  Secret<crypto_sign_ed25519_SECRETKEYBYTES> secret_key;
  int failed = crypto_sign_ed25519_seed_keypair(
      out(pair.public_key_.bytes.data()), out(secret_key.fill().data()), in(seed.reveal().data()));
  Secret<32> converted;
  failed |= crypto_sign_ed25519_sk_to_curve25519(out(converted.fill().data()),
                                                 in(secret_key.reveal().data()));
  ensure(failed == 0, "crypto: no key pair for a seed");
  pair.seed_ = std::move(seed);
  pair.x25519_ = KeyPair::from_private(std::move(converted));
  return pair;
}

}  // namespace weft::crypto
