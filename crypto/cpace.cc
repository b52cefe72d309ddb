// SPDX-License-Identifier: Apache-2.0
#include "crypto/cpace.h"

#include <algorithm>
#include <initializer_list>
#include <string_view>

#include <sodium.h>

#include "base/ensure.h"
#include "crypto/internal/sodium_bytes.h"

namespace weft::crypto {
namespace {

static_assert(CpacePoint().size() == crypto_core_ristretto255_BYTES);
static_assert(Secret<32>::kSize == crypto_core_ristretto255_SCALARBYTES);

constexpr std::string_view kGeneratorDomain = "CPaceRistretto255";
constexpr std::string_view kKeyDomain = "CPaceRistretto255_ISK";
// SHA-512's block size in bytes; the secret is padded to fill the first block.
constexpr std::size_t kSha512Block = 128;

// The draft's lv_cat: each part after its length, seven bits a byte, the lowest first.
void add_parts(Bytes& to, std::initializer_list<ByteView> parts) {
  for (ByteView part : parts) {
    std::size_t left = part.size();
    for (; left > 0x7f; left >>= 7)
      to.push_back(static_cast<Byte>((left & 0x7f) | 0x80));
    to.push_back(static_cast<Byte>(left));
    append(to, part);
  }
}

Secret<64> sha512(ByteView text) {
  Secret<64> digest;
  crypto_hash_sha512(out(digest.fill().data()), in(text.data()), text.size());
  return digest;
}

}  // namespace

CpacePoint cpace_generator(const Cpace::Input& input) {
  // Reserve all memory now: growing would leave copies of the secret behind.
  Bytes text;
  text.reserve(2 * kSha512Block + input.secret.size() + input.channel.size() +
               input.session_id.size());
  add_parts(text, {as_bytes(kGeneratorDomain), input.secret});
  const Bytes zeros(text.size() < kSha512Block ? kSha512Block - 1 - text.size() : 0);
  add_parts(text, {zeros, input.channel, input.session_id});
  const Secret<64> digest = sha512(text);
  wipe(text);
  CpacePoint generator;
  crypto_core_ristretto255_from_hash(out(generator.data()), in(digest.reveal().data()));
  return generator;
}

Cpace Cpace::begin(const Input& input, Rng& rng) {
  Secret<64> random;
  rng.fill(random.fill());
  Secret<32> scalar;
  crypto_core_ristretto255_scalar_reduce(out(scalar.fill().data()), in(random.reveal().data()));
  return from_scalar(input, std::move(scalar));
}

Cpace Cpace::from_scalar(const Input& input, Secret<32> scalar) {
  Cpace run;
  run.scalar_ = std::move(scalar);
  run.session_id_ = to_bytes(input.session_id);
  const CpacePoint generator = cpace_generator(input);
  int failed = crypto_scalarmult_ristretto255(
      out(run.point_.data()), in(run.scalar_.reveal().data()), in(generator.data()));
  ensure(failed == 0, "crypto: a secret stands for the neutral point");
  return run;
}

Result<Secret<64>> Cpace::finish(Role role, const CpacePoint& theirs, const CpaceData& said) const {
  Secret<32> shared;
  if (crypto_scalarmult_ristretto255(out(shared.fill().data()), in(scalar_.reveal().data()),
                                     in(theirs.data())) != 0) {
    return Error{.code = Errc::refused, .what = "peer's share is invalid"};
  }
  Bytes text;
  text.reserve(2 * kSha512Block + session_id_.size() + said.ours.size() + said.theirs.size());
  add_parts(text, {as_bytes(kKeyDomain), session_id_, shared.reveal()});
  if (role == Role::initiator) {
    add_parts(text, {point_, said.ours, theirs, said.theirs});
  } else {
    add_parts(text, {theirs, said.theirs, point_, said.ours});
  }
  Secret<64> key = sha512(text);
  wipe(text);
  return Result<Secret<64>>(std::move(key));
}

}  // namespace weft::crypto
