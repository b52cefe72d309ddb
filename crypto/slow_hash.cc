// SPDX-License-Identifier: Apache-2.0
#include "crypto/slow_hash.h"

#include <sodium.h>

#include "crypto/internal/sodium_bytes.h"

namespace weft::crypto {

static_assert(std::tuple_size_v<SlowHashSalt> == crypto_pwhash_argon2id_SALTBYTES);

std::optional<Secret<32>> slow_hash(ByteView text, const SlowHashSalt& salt) {
  Secret<32> hash;
  const int failed = crypto_pwhash_argon2id(
      // NOLINTNEXTLINE(bugprone-suspicious-stringview-data-usage): the length is passed too
      out(hash.fill().data()), hash.fill().size(), as_text(text).data(), text.size(),
      in(salt.data()), kSlowHashPasses, kSlowHashMemory, crypto_pwhash_argon2id_ALG_ARGON2ID13);
  if (failed != 0) return std::nullopt;
  return hash;
}

}  // namespace weft::crypto
